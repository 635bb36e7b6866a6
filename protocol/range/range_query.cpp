#include "protocol/range/range_query.hpp"

#include "base/bytes.hpp"
#include "base/listed_range.hpp"
#include "base/types.hpp"
#include "protocol/ring/slot.hpp"
#include "protocol/sealed_text.hpp"

namespace crema::protocol {

namespace {

constexpr std::string_view range_cursor_prefix = "r1";

} // namespace

std::string range_query::encode() const {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(static_cast<uint8_t>((keys.reverse ? 1 : 0) | (with_contexts ? 2 : 0) | (digest_only ? 4 : 0)));
  out.bytes(keys.low);
  out.bytes(keys.high);
  out.varint(limit);
  out.varint(now_ms);
  return bytes;
}

std::optional<range_query> range_query::decode(std::string_view bytes) {
  byte_reader in{bytes};
  range_query x;
  auto flags = in.u8();
  x.keys.reverse = (flags & 1) != 0;
  x.with_contexts = (flags & 2) != 0;
  x.digest_only = (flags & 4) != 0;
  x.keys.low = in.bytes();
  x.keys.high = in.bytes();
  x.limit = in.varint();
  x.now_ms = in.varint();
  return in.finished() && flags < 8 && x.limit > 0 ? std::optional{std::move(x)} : std::nullopt;
}

result<key_span> range_bounds::to_span() const {
  if (hash_tag_of(prefix).empty())
    return fail("the prefix of a range must contain a whole hash tag, as in {sensor:7}: only keys with one tag lie "
                "sorted in one partition");
  if ((from && after) || (to && before))
    return fail("a range has one lower bound (from or after) and one upper bound (to or before)");
  auto has_prefix = [this](std::string_view key) { return key.starts_with(prefix); };
  for (auto key : {from.value_or(after.value_or(prefix)), to.value_or(before.value_or(prefix))}) {
    if (key.size() > key_bytes_max)
      return fail("the prefix or a bound of the range is longer than " + std::to_string(key_bytes_max) + " bytes");
    if (!has_prefix(key))
      return fail("the bounds of a range are whole keys, and must begin with its prefix");
  }
  key_span keys{std::string{prefix}, end_of_prefix(prefix), reverse};
  if (from || after)
    keys.raise_low(from ? *from : *after, from.has_value());
  if (to || before)
    keys.lower_high(to ? *to : *before, to.has_value());
  if (!cursor || cursor == no_range_cursor)
    return keys;
  std::string why;
  auto place = unseal(range_cursor_prefix, *cursor, 2 * key_bytes_max, why);
  if (!place || place->empty())
    return fail("invalid cursor: " + (place ? "it is empty" : why));
  auto last_key = std::string_view{*place}.substr(1);
  if (place->front() != (reverse ? 'r' : 'f') || !has_prefix(last_key))
    return fail("invalid cursor: it belongs to another prefix or direction");
  keys.continue_after(last_key);
  return keys;
}

std::string range_cursor(std::string_view last_key, bool reverse) {
  return seal(range_cursor_prefix, std::string{reverse ? "r" : "f"}.append(last_key));
}

bool page_limiter::admit(std::string_view key, size_t bytes, found what) {
  auto size = key.size() + bytes;
  has_ended_ = has_ended_ || has_met_limit() || hidden_ >= hidden_keys_max() || gaps_ >= page_gaps_max() ||
               (bytes_ > 0 && bytes_ + size > bytes_max());
  if (has_ended_)
    return false;
  last_ = key;
  bytes_ += size;
  live_ += what == found::live_key ? 1 : 0;
  hidden_ += what == found::hidden_key ? 1 : 0;
  gaps_ += what == found::gap ? 1 : 0;
  return true;
}

uint64_t page_limiter::work() const {
  constexpr uint64_t units_per_seek = 1000, units_per_key = 300;
  return units_per_seek + (live_ + hidden_) * units_per_key + gaps_ * gap_units + bytes_ / 4;
}

} // namespace crema::protocol
