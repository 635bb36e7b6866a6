//   question  varint partition | varint term | varint index | u8 permitted | varint backup
//   result    bytes reply | u8 1: age, 2: committed, 4: deadlines | [varint age in ns] |
//             [varint term | varint index | varint ms] | [varint passed | varint next]
#include "protocol/modes/strong/reads/round_part.hpp"

#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::strong {

namespace {

constexpr uint8_t result_has_age = 1, result_has_commit = 2, result_has_deadlines = 4;

} // namespace

void round_question::write(byte_writer& out) const {
  out.varint(partition);
  out.varint(known.term);
  out.varint(known.index);
  out.u8(is_permitted ? 1 : 0);
  out.varint(to_index(backup));
}

round_question round_question::read(byte_reader& in) {
  return {static_cast<partition_id>(in.varint()),
          {in.varint(), in.varint()},
          in.u8() != 0,
          static_cast<node_id>(in.varint())};
}

/// The two times are measured by different clocks, whose rates may differ as much as leases allow.
bool round_result::predates(std::chrono::nanoseconds elapsed) const {
  constexpr auto percent = lease_times::by_any_clock(std::chrono::milliseconds{100}).count();
  return !age || *age / percent * 100 > elapsed || planted(bug::round_position_not_fixed);
}

void round_result::write(byte_writer& out) const {
  auto has_deadlines = deadlines.passed != 0 || deadlines.next != 0;
  out.bytes(reply);
  out.u8(static_cast<uint8_t>((age ? result_has_age : 0) | (committed ? result_has_commit : 0) |
                              (has_deadlines ? result_has_deadlines : 0)));
  if (age)
    out.varint(static_cast<uint64_t>(age->count()));
  if (committed) {
    out.varint(committed->term);
    out.varint(committed->index);
    out.varint(static_cast<uint64_t>(permit_time.count()));
  }
  if (has_deadlines) {
    out.varint(deadlines.passed);
    out.varint(deadlines.next);
  }
}

round_result round_result::read(byte_reader& in) {
  round_result x{in.bytes()};
  auto fields = in.u8();
  if ((fields & result_has_age) != 0)
    x.age = std::chrono::nanoseconds{in.varint()};
  if ((fields & result_has_commit) != 0) {
    x.committed = position{in.varint(), in.varint()};
    x.permit_time = std::chrono::milliseconds{std::min<uint64_t>(in.varint(), log_leader::reads_for.count())};
  }
  if ((fields & result_has_deadlines) != 0)
    x.deadlines = {in.varint(), in.varint()};
  return x;
}

} // namespace crema::protocol::strong
