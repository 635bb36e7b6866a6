// What the clients of a run did and saw: every operation with its invocation, its completion and its outcome, in
// virtual time. Values are unique and name their write, so a value found anywhere leads back to the operation that
// wrote it.
//
//   c3-17            the 17th write of client 3
//   c3-18|c1-4,c3-17 one that grew a set: its own element, and those it had read
#pragma once

#include "apps/simulation/world/world.hpp"

#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace crema::simulation {

enum class outcome : uint8_t {
  pending, ///< No reply yet.
  ok,
  not_done, ///< Refused: the cluster says that nothing was written.
  unknown,  ///< Timed out, or an owner was lost: a write may have happened, or may yet.
  lost,     ///< The connection was lost: as unknown.
};

struct operation {
  uint64_t id = 0;
  size_t client = 0;
  size_t node = 0;
  client_request request; ///< As submitted: with value, context and levels.
  bool must_succeed = false;
  sim_time invoked{}, completed{};
  uint64_t wall_invoked = 0, wall_completed = 0; ///< What time the node went by then, milliseconds.
  outcome result = outcome::pending;
  errc status = errc::ok;
  std::string error;
  std::vector<client_value> values;
  protocol::dot_clock context; ///< Of the reply.
  dot written{};               ///< The dot of the write, in a crdt bucket.
  timestamp latest = 0;        ///< Of the reply, in a bucket with sessions: the time of what was read or written.
  bool in_session = false;     ///< It was told what its client had seen.
  std::optional<size_t> merged_client;     ///< Just before it, its client merged this one's session into its own.
  uint64_t begin_order = 0, end_order = 0; ///< Among all beginnings and ends; 0: it has not ended.
  bool existed = false;                    ///< As the reply to a write that reads first said.
  /// The context may name increments that no answering replica had, because a removal of the key has overtaken them.
  bool has_wider_context = false;
  std::optional<size_t> part_of; ///< The range read from whose page this read was derived (range_parts.hpp).

  bool is_read() const { return request.what == client_request::kind::get; }
  bool acknowledged() const { return result == outcome::ok && !is_read(); }
};

class history {
public:
  static constexpr size_t none = std::numeric_limits<size_t>::max();

  /// @returns the index of the new operation.
  size_t invoke(operation op);
  void complete(size_t index, const client_reply& reply, sim_time now, uint64_t wall_ms);
  void lose(size_t index, sim_time now, uint64_t wall_ms);
  void widen_context(size_t index) { operations_[index].has_wider_context = true; }
  /// Adds an operation that has begun and ended together with another one.
  void add_part(operation op);
  /// For hand-made histories.
  void add(operation op);

  const std::vector<operation>& operations() const { return operations_; }
  const operation& operator[](size_t index) const { return operations_[index]; }
  size_t acknowledged() const { return acknowledged_; }
  /// The put that wrote `value`, or `none`.
  size_t writer_of(std::string_view value) const;

private:
  std::vector<operation> operations_;
  std::unordered_map<std::string, size_t> writers_; // By the name in the value.
  size_t acknowledged_ = 0;
  uint64_t order_ = 0;
};

/// What `status` says of a request that got it.
outcome outcome_of(errc status, bool read);

/// "c3-18" of "c3-18|c1-4,c3-17".
std::string_view write_name(std::string_view value);
/// "c3-18", "c1-4", "c3-17" of the same.
std::vector<std::string_view> elements_of(std::string_view value);

/// "12.345678 s"
std::string show(sim_time at);
/// "client 3 wrote c3-17 to loose/r1 through n2 (W quorum) at 12.345678 s, acknowledged at 12.350000 s"
std::string describe(const operation& op, const config::cluster_config& cluster);

} // namespace crema::simulation
