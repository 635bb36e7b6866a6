// Connects the command_line of a connection with its pipeline and its node.
#pragma once

#include "messages/client.hpp"
#include "protocol/pipelines/command_line.hpp"

namespace crema::gateway::resp {

class requester;

using protocol::lined_command;

class primary_line final : private protocol::line_connection {
public:
  explicit primary_line(requester& requests) : requests_(requests) {}

  bool empty() const { return line_.empty(); }
  uint64_t first_waiting() const { return line_.first_waiting(); }
  void add(lined_command x) { line_.add(std::move(x)); }
  void send_ready() { line_.send_ready(*this); }
  /// Splits the reply among the commands of a batch. @returns false if `sequence` is not the first of a batch.
  bool take_batch_reply(uint64_t sequence, const client_reply& reply);

private:
  void set_in_flight(uint64_t sequence, bool is_in_flight) override;
  bool has_any_in_flight() const override;
  bool conflicts(uint64_t sequence) const override;
  void send(protocol::line_request&& x) override;
  void answer(uint64_t sequence, const result<std::string_view>& told) override;

  requester& requests_;
  protocol::command_line line_;
  client_reply* share_ = nullptr; // During take_batch_reply(): the reply that is filled in for each command.
};

} // namespace crema::gateway::resp
