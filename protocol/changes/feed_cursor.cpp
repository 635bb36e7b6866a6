// Consumers store this format, so later releases have to read it.
//
//   cursor     u64 cluster | varint founding | be16 bucket | varint turn | u8 reachable | varint newest time |
//              varint count | partitions
//   partition  u8 parts | [bytes listed] | [varint time before the newest] | [log place] | [clock] ...
//   log place  varint term, index, names, seen term, seen index, seal
//   clock      varint count | per range: varint number of the replica id | [u64 id, at its first use] | varint first |
//              varint length - 1
#include "protocol/changes/feed_cursor.hpp"

#include "base/containers.hpp"
#include "protocol/ring/slot.hpp"
#include "protocol/sealed_text.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>

namespace crema::protocol {

namespace {

constexpr std::string_view text_prefix = "f1";
constexpr size_t text_bytes_max = size_t{4} << 20;
constexpr uint8_t has_listed = 2, has_time = 4, has_log = 8, has_have = 16, has_doubtful = 32, has_closed = 64;

void encode_clock(byte_writer& out, const dot_clock& x, std::map<replica_id, size_t>& numbers) {
  auto ranges = x.ranges();
  out.varint(ranges.size());
  for (const auto& r : ranges) {
    auto [known, is_new] = numbers.emplace(r.replica, numbers.size());
    out.varint(known->second);
    if (is_new)
      out.u64(r.replica);
    out.varint(r.first);
    out.varint(r.last - r.first);
  }
}

/// The ranges have to ascend, so that each is added at the end.
dot_clock decode_clock(byte_reader& in, std::vector<replica_id>& ids) {
  dot_clock x;
  dot last{};
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    auto number = in.varint();
    if (number == ids.size())
      ids.push_back(in.u64());
    dot first{number < ids.size() ? ids[number] : 0, in.varint()};
    auto more = in.varint();
    if (!valid(first) || !(last < first) || more > counter_max - first.counter) {
      in.fail();
      break;
    }
    last = {first.replica, first.counter + more};
    x.add(dot_range{first.replica, first.counter, last.counter});
  }
  return x;
}

uint8_t parts_of(const partition_cursor& x) {
  auto flag = [](bool is_set, uint8_t value) { return is_set ? value : 0U; };
  return static_cast<uint8_t>(flag(x.listed.has_value(), has_listed) | flag(x.complete_ms != 0, has_time) |
                              flag(x.log.seen != strong::position{}, has_log) | flag(!x.dots.have.empty(), has_have) |
                              flag(!x.dots.doubtful.empty(), has_doubtful) | flag(!x.dots.closed.empty(), has_closed));
}

} // namespace

void encode(byte_writer& out, const log_place& x) {
  for (auto number : {x.after.term, x.after.index, x.names, x.seen.term, x.seen.index, uint64_t{x.seal}})
    out.varint(number);
}

log_place decode_log_place(byte_reader& in) {
  return {{in.varint(), in.varint()}, in.varint(), {in.varint(), in.varint()}, static_cast<uint32_t>(in.varint())};
}

void feed_cursor::allow_for(const feed_cursor& later) {
  for (auto&& [x, y] : std::views::zip(partitions, later.partitions)) {
    if (x.log.seen < y.log.seen)
      std::tie(x.log.seen, x.log.seal) = std::tie(y.log.seen, y.log.seal);
    auto seen = x.dots.seen();
    seen.join(y.dots.seen());
    x.dots.have.meet(y.dots.have);
    seen.subtract(x.dots.have);
    x.dots.doubtful = std::move(seen);
    x.dots.closed.join(y.dots.closed);
  }
}

void feed_cursor::encode(byte_writer& out) const {
  uint64_t newest_ms = 0;
  for (const auto& x : partitions)
    newest_ms = std::max(newest_ms, x.complete_ms);
  out.u64(cluster);
  out.varint(founding);
  out.be16(bucket);
  out.varint(turn);
  out.u8(is_reachable ? 1 : 0);
  out.varint(newest_ms);
  out.varint(partitions.size());
  std::map<replica_id, size_t> numbers;
  for (const auto& x : partitions) {
    auto parts = parts_of(x);
    out.u8(parts);
    if (x.listed)
      out.bytes(*x.listed);
    if ((parts & has_time) != 0)
      out.varint(newest_ms - x.complete_ms);
    if ((parts & has_log) != 0)
      protocol::encode(out, x.log);
    for (const auto* clock : {&x.dots.have, &x.dots.doubtful, &x.dots.closed})
      if (!clock->empty())
        encode_clock(out, *clock, numbers);
  }
}

feed_cursor feed_cursor::decode(byte_reader& in) {
  feed_cursor all{in.u64(), static_cast<uint32_t>(in.varint()), in.be16(), static_cast<uint32_t>(in.varint()),
                  in.u8() != 0};
  auto newest_ms = in.varint();
  auto count = in.varint();
  if (count == 0 || count > slot_count)
    in.fail();
  std::vector<replica_id> ids;
  for (; count > 0 && in.ok(); --count) {
    auto parts = in.u8();
    auto& x = all.partitions.emplace_back();
    if ((parts & has_listed) != 0)
      x.listed = in.bytes();
    if ((parts & has_time) != 0)
      x.complete_ms = newest_ms - std::min(newest_ms, in.varint());
    if ((parts & has_log) != 0)
      x.log = decode_log_place(in);
    for (auto [part, clock] :
         {std::pair{has_have, &x.dots.have}, {has_doubtful, &x.dots.doubtful}, {has_closed, &x.dots.closed}})
      if ((parts & part) != 0)
        *clock = decode_clock(in, ids);
  }
  return all;
}

std::string feed_cursor::text() const {
  if (!is_placed)
    return "0";
  std::string bytes;
  byte_writer out{bytes};
  encode(out);
  return seal(text_prefix, std::move(bytes));
}

result<feed_cursor> feed_cursor::parse(std::string_view text) {
  std::string why;
  auto bytes = unseal(text_prefix, text, text_bytes_max, why);
  if (!bytes)
    return fail(why);
  byte_reader in{*bytes};
  auto x = decode(in);
  if (!in.finished())
    return fail("it is malformed");
  x.is_placed = true;
  return x;
}

} // namespace crema::protocol
