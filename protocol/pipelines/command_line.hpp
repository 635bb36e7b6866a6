// The commands and transactions of one connection that wait to be sent to the primaries of strong buckets.
//
// Commands leave in their order. One that is ordered only per key leaves when no earlier one that conflicts with it is
// in flight. Any other is in flight alone. The commands behind it within its scope leave with it, as one request. So
// they take effect in their order whichever primary receives them, and they share one commit.
//
// Invariant: a command leaves again only if its batch is known to have changed nothing.
#pragma once

#include "base/result.hpp"
#include "protocol/pipelines/lined_command.hpp"

#include <map>
#include <optional>

namespace crema::protocol {

/// A request for one or more commands. The fields are those of client_request.
struct line_request {
  uint64_t sequence = 0; ///< The sequence number of the first command.
  bucket_id bucket = 0;
  std::string key{}, value{};
  uint16_t pipelined = 1;
  bool read_only = true, needs_outcome = false, crosses = false;
  std::vector<std::shared_ptr<const std::string>> scripts{};
};

/// The connection of a line. It names commands by their sequence numbers.
class line_connection {
public:
  virtual ~line_connection() = default;
  /// A command is in flight from set_in_flight(true) until it is answered or set_in_flight(false).
  virtual void set_in_flight(uint64_t sequence, bool is_in_flight) = 0;
  virtual bool has_any_in_flight() const = 0;
  /// True if the command writes a key of one in flight, or reads a key that such a one writes.
  virtual bool conflicts(uint64_t sequence) const = 0;
  virtual void send(line_request&& request) = 0;
  /// @param told the encoded reply.
  virtual void answer(uint64_t sequence, const result<std::string_view>& told) = 0;
};

class command_line {
public:
  bool empty() const { return waiting_.empty(); }
  /// The sequence number of the first command that has not left. UINT64_MAX: there is none.
  uint64_t first_waiting() const { return empty() ? UINT64_MAX : waiting_.front().sequence; }
  void add(lined_command x);
  void send_ready(line_connection& to);
  /// Takes the reply to a request, and answers the commands of a batch or lets them wait again.
  /// @returns false if the request was no batch. The caller then answers its command.
  bool take_reply(uint64_t sequence, const result<std::string_view>& told, line_connection& to);

private:
  using iterator = lined_commands::iterator;
  struct ordered_request {
    uint64_t sequence;
    lined_command::scope within;
  };

  bool may_leave(const lined_command& x, const line_connection& to) const;
  iterator end_of_batch(iterator first, const line_connection& to);
  void send(iterator first, iterator end, line_connection& to);
  void end_batch(lined_commands all, const result<std::string_view>& told, line_connection& to);
  void take_back(lined_commands all, line_connection& to);
  void note_timeout(line_connection& to);

  lined_commands waiting_;
  std::map<uint64_t, lined_commands> batches_; // The batches in flight, by their first sequence number.
  std::optional<ordered_request> ordered_;     // The request that is in flight alone.
};

} // namespace crema::protocol
