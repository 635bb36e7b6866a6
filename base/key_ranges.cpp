#include "base/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema {

void key_ranges::add(std::string first, std::string end) {
  if (end <= first)
    return;
  auto at = ends_.upper_bound(first);
  if (at != ends_.begin() && first <= std::prev(at)->second)
    first = (--at)->first;
  for (; at != ends_.end() && at->first <= end; at = ends_.erase(at))
    end = std::max(end, at->second);
  ends_.emplace(std::move(first), std::move(end));
}

void key_ranges::add(const key_ranges& other) {
  for (const auto& [first, end] : other)
    add(first, end);
}

void key_ranges::remove(const std::string& first, const std::string& end) {
  if (end <= first)
    return;
  auto at = ends_.upper_bound(first);
  if (at != ends_.begin() && first < std::prev(at)->second)
    --at;
  while (at != ends_.end() && at->first < end) {
    auto [old_first, old_end] = *at;
    at = ends_.erase(at);
    if (old_first < first)
      ends_.emplace(old_first, first);
    if (end < old_end)
      ends_.emplace(end, std::move(old_end));
  }
}

void key_ranges::remove(const key_ranges& other) {
  for (const auto& [first, end] : other)
    remove(first, end);
}

bool key_ranges::contains(std::string_view key) const {
  auto at = ends_.upper_bound(key);
  return at != ends_.begin() && key < std::prev(at)->second;
}

key_ranges key_ranges::common_with(const key_ranges& other) const {
  key_ranges common;
  for (auto a = begin(), b = other.begin(); a != end() && b != other.end(); a->second < b->second ? ++a : ++b)
    common.add(std::max(a->first, b->first), std::min(a->second, b->second));
  return common;
}

void key_ranges::encode(protocol::byte_writer& out) const {
  out.varint(size());
  for (const auto& [first, end] : ends_) {
    out.bytes(first);
    out.bytes(end);
  }
}

key_ranges key_ranges::decode(protocol::byte_reader& in) {
  key_ranges ranges;
  for (auto left = in.varint(); left > 0 && in.ok(); --left) {
    auto first = in.bytes(), end = in.bytes();
    if (end <= first || (!ranges.empty() && first <= ranges.ends_.rbegin()->second))
      in.fail();
    else
      ranges.ends_.emplace_hint(ranges.ends_.end(), first, end);
  }
  return ranges;
}

} // namespace crema
