#include "protocol/convergent/causes.hpp"

#include "protocol/canonical.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/data/past.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

/// Adds an entry with the counter 0 if the replica has none.
causes::write& latest_write_of(causes& all, replica_id replica) {
  auto at = std::partition_point(all.latest.begin(), all.latest.end(),
                                 [replica](const causes::write& x) { return x.id.replica < replica; });
  return at != all.latest.end() && at->id.replica == replica ? *at : *all.latest.insert(at, causes::write{});
}

} // namespace

void causes::add(const dot& id, timestamp time) {
  auto& own = latest_write_of(*this, id.replica);
  own = {id, time, own.id.counter};
}

void causes::forget(timestamp settled) {
  std::erase_if(latest, [settled](const write& x) { return x.time <= settled; });
}

dot_clock causes::needed_before(const dot& id) const {
  dot_clock needed;
  for (const auto& x : latest)
    needed.add(x.id == id ? dot{id.replica, x.previous} : x.id); // A clock ignores the counter 0.
  return needed;
}

timestamp causes::newest() const {
  timestamp result = 0;
  for (const auto& x : latest)
    result = std::max(result, x.time);
  return result != 0 ? result : newest_of_past(past); // A write is later than its session's past.
}

std::string causes::encode() const {
  std::string bytes;
  if (latest.empty() && past.empty())
    return bytes;
  byte_writer out{bytes};
  out.varint(latest.size());
  for (const auto& x : latest) {
    out.u64(x.id.replica);
    out.varint(x.id.counter);
    out.u64(x.time);
    out.varint(x.previous);
  }
  out.raw(past);
  return bytes;
}

std::optional<causes> causes::decode(std::string_view bytes) {
  causes result;
  if (bytes.empty())
    return result;
  byte_reader in{bytes};
  for (auto left = canonical_varint(in); left > 0 && in.ok(); --left) {
    write x{{in.u64(), canonical_varint(in)}, in.u64(), canonical_varint(in)};
    auto is_sorted = result.latest.empty() || result.latest.back().id.replica < x.id.replica;
    if (!valid(x.id) || x.previous >= x.id.counter || !is_sorted)
      return std::nullopt;
    result.latest.push_back(x);
  }
  result.past = in.rest();
  return in.ok() ? std::optional{std::move(result)} : std::nullopt;
}

causes causes_of(std::string_view object) { return causes::decode(past_in(object)).value_or(causes{}); }

std::string join_causes(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty() || a == b)
    return std::string{a.empty() ? b : a};
  auto both = causes::decode(a).value_or(causes{});
  auto other = causes::decode(b).value_or(causes{});
  for (const auto& x : other.latest)
    if (auto& known = latest_write_of(both, x.id.replica); known.id.counter < x.id.counter)
      known = x;
  both.past = join_pasts(both.past, other.past);
  return both.encode();
}

} // namespace crema::protocol::convergent
