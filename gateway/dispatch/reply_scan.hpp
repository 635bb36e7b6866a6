// Walks over the encoded replies of a script or transaction. It finds where each one ends, and publishes the messages
// that scripts have returned. A long walk goes on in steps, even if the client leaves meanwhile.
#pragma once

#include "base/bytes.hpp"
#include "gateway/dispatch/requester.hpp"

#include <map>
#include <memory>

namespace crema::gateway::resp {

class reply_scan : public std::enable_shared_from_this<reply_scan> {
public:
  /// Takes the text out of `reply`. @param offset where the first of `count` replies begins.
  /// @param by the client's user when it sent the command, whose permissions apply to the messages.
  reply_scan(client_state& client, requester& requests, client_reply& reply, size_t offset, size_t count,
             acl::user_ptr by);

  /// Has `act` called with the position of each reply that has messages, before they are published.
  void before_messages(std::function<void(size_t position)> act) { before_messages_ = std::move(act); }
  /// @returns false if the scan goes on. The completion of this command is then called again at its end.
  bool start(uint64_t sequence);

  // The results.
  bool is_well_formed() const { return in_.finished(); }
  const std::shared_ptr<const std::string>& encoded() const { return encoded_; }
  std::vector<std::string_view> take_replies() { return std::move(replies_); }
  /// The second item of the report of script_reads in this reply. An older primary sends none.
  const commands::reply* read_report(size_t position) const;

private:
  bool step();
  void begin_reply();
  size_t publish_next();
  bool is_between_replies() const { return items_left_ == 0 && messages_left_ == 0; }

  client_state& client_; // A connection lives until its requests are answered.
  requester& requests_;
  acl::user_ptr by_;
  std::function<void(size_t)> before_messages_;
  std::shared_ptr<const std::string> encoded_;
  protocol::byte_reader in_;
  size_t count_;
  std::vector<std::string_view> replies_;
  uint64_t items_left_ = 0, messages_left_ = 0; // In the current reply.
  std::map<size_t, commands::reply> reports_;   // By the position of their reply.
};

} // namespace crema::gateway::resp
