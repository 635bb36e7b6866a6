#include "actors/handoff/replica_asker.hpp"

#include "messages/local.hpp"
#include "messages/register.hpp"
#include "protocol/link/pieces.hpp"

#include <algorithm>

namespace crema {

size_t& replica_asker::piece_bytes(node_id node) {
  return piece_bytes_.try_emplace(node, env_->pages.piece_bytes / 4).first->second;
}

/// The size of the pieces doubles while they are answered quickly, and halves if they would hold up a lease. Only one
/// piece is in flight, so the short delay of a protocol::copy_window would leave a distant link idle most of the time.
void replica_asker::exchange(const question_ptr& q, message_piece piece,
                             const std::function<void(message_piece&)>& next) {
  static constexpr std::chrono::milliseconds quick{200}, slow{500};
  if (!q->before_piece())
    return;
  auto on_answer = [this, q, next, sent = piece.bytes.size(), began = self_.clock().now()](message_piece& answer) {
    auto took = self_.clock().now() - began;
    auto& bytes = piece_bytes(q->node);
    if (took < quick && sent + answer.bytes.size() >= bytes)
      bytes = std::min(2 * bytes, 8 * env_->pages.piece_bytes);
    else if (took > slow)
      bytes = std::max(bytes / 2, env_->pages.piece_bytes / 4);
    next(answer);
  };
  self_.request(q->replica, q->timeout, std::move(piece)).then(on_answer, [q](const caf::error& e) { q->on_error(e); });
}

bool replica_asker::is_sendable(const question_ptr& q, size_t bytes) {
  auto fits = protocol::fits_one_message(bytes);
  auto refuse = [q] { q->on_error(make_errc(errc::too_big, "an older crema cannot be sent so large a key")); };
  if (!fits)
    self_.send(&self_, resume_session{refuse});
  return fits;
}

void replica_asker::send_pieces(const question_ptr& q, const caf::message& request, const last_piece_fn& send_last) {
  auto bytes = to_piece_bytes(self_.system(), request);
  if (!bytes)
    return q->on_error(make_errc(bytes.error().why, bytes.error().text));
  message_piece first{q->version, 0, 0, bytes->size()};
  send_from(q, std::make_shared<std::string>(std::move(*bytes)), std::move(first), send_last);
}

void replica_asker::send_from(const question_ptr& q, const bytes_ptr& whole, message_piece next,
                              const last_piece_fn& send_last) {
  next.bytes = whole->substr(next.offset, piece_bytes(q->node));
  auto end = next.offset + next.bytes.size();
  if (end == whole->size())
    return send_last(std::move(next));
  exchange(q, std::move(next), [this, q, whole, end, send_last](const message_piece& receipt) {
    send_from(q, whole, {q->version, receipt.transfer, end, whole->size()}, send_last);
  });
}

void replica_asker::fetch_or_fail(const question_ptr& q, const caf::error& e, const reply_fn& on_reply) {
  if (e.category() != kept_reply_category || !e.context().match_elements<uint64_t, uint64_t>())
    return q->on_error(e);
  fetch_rest(q, std::make_shared<std::string>(), e.context().get_as<uint64_t>(0), e.context().get_as<uint64_t>(1),
             on_reply);
}

void replica_asker::fetch_rest(const question_ptr& q, const bytes_ptr& begun, uint64_t id, uint64_t size,
                               const reply_fn& on_reply) {
  if (begun->size() < size)
    return exchange(q, {q->version, id, begun->size(), piece_bytes(q->node)},
                    [this, q, begun, id, size, on_reply](const message_piece& piece) {
                      *begun += piece.bytes;
                      fetch_rest(q, begun, id, size, on_reply);
                    });
  auto reply = from_piece_bytes(self_.system(), std::exchange(*begun, {}));
  reply ? on_reply(*reply) : q->on_error(make_errc(reply.error().why, reply.error().text));
}

} // namespace crema
