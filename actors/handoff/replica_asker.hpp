// Sends the requests of anti-entropy to replicas. A request or reply with a large key travels in pieces: sent whole, it
// would hold up the leases on its link, and a link refuses a message beyond protocol::link_message_bytes_max. The asker
// drives each transfer, with one message_piece in flight:
//
//   request  The asker sends the pieces. The replica joins them, and answers the last one as it would the request.
//   reply    The replica keeps the reply (kept_messages.hpp) and answers with an error that names it. The asker fetches
//            the pieces.
#pragma once

#include "actors/errors.hpp"
#include "actors/link/kept_messages.hpp"
#include "actors/node_env.hpp"

#include <caf/event_based_actor.hpp>

#include <functional>
#include <map>
#include <memory>

namespace crema {

class replica_asker {
public:
  struct question {
    node_id node{};
    caf::actor replica;
    uint16_t version = 0;
    std::chrono::nanoseconds timeout{}; ///< For each piece.
    std::function<void(const caf::error&)> on_error;
    /// Called before each piece. @returns false to abandon the transfer.
    std::function<bool()> before_piece = [] { return true; };
  };

  replica_asker(caf::event_based_actor& self, env_ptr env) : self_(self), env_(std::move(env)) {}

  template <class Reply, class Request, class OnReply>
  void ask(question asked, Request request, const OnReply& on_reply) {
    auto q = std::make_shared<const question>(std::move(asked));
    auto on_error = [this, q, on_reply](const caf::error& e) {
      fetch_or_fail(q, e, [q, on_reply](caf::message& m) {
        m.match_elements<Reply>() ? on_reply(m.get_mutable_as<Reply>(0)) : q->on_error(caf::sec::unexpected_response);
      });
    };
    auto send = [this, q, on_reply, on_error](auto last) {
      self_.request(q->replica, q->timeout, std::move(last)).then([on_reply](Reply& x) { on_reply(x); }, on_error);
    };
    if constexpr (std::is_same_v<Request, page_message> || std::is_same_v<Request, key_repairs>) {
      auto bytes = request.bytes();
      if (q->node != env_->self && bytes > env_->pages.piece_bytes && q->version >= first_with_message_pieces)
        return send_pieces(q, caf::make_message(std::move(request)), send);
      if (q->node != env_->self && !is_sendable(q, bytes))
        return;
    }
    send(std::move(request));
  }

private:
  using question_ptr = std::shared_ptr<const question>;
  using bytes_ptr = std::shared_ptr<std::string>;
  using last_piece_fn = std::function<void(message_piece)>;
  using reply_fn = std::function<void(caf::message&)>;

  /// Fails the question if one message cannot carry so many bytes.
  bool is_sendable(const question_ptr& q, size_t bytes);
  void send_pieces(const question_ptr& q, const caf::message& request, const last_piece_fn& send_last);
  void send_from(const question_ptr& q, const bytes_ptr& whole, message_piece next, const last_piece_fn& send_last);
  void fetch_or_fail(const question_ptr& q, const caf::error& e, const reply_fn& on_reply);
  void fetch_rest(const question_ptr& q, const bytes_ptr& begun, uint64_t id, uint64_t size, const reply_fn& on_reply);
  void exchange(const question_ptr& q, message_piece piece, const std::function<void(message_piece&)>& next);
  size_t& piece_bytes(node_id node);

  caf::event_based_actor& self_;
  env_ptr env_;
  std::map<node_id, size_t> piece_bytes_; // The size of the next piece.
};

} // namespace crema
