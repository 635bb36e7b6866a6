#include "protocol/data/key_prefixes.hpp"

#include "base/containers.hpp"
#include "protocol/data/bit_string.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

constexpr size_t path_bytes_max = 15;

bool is_key_separator(char c) {
  auto is_between = [c](char first, char last) { return first <= c && c <= last; };
  return static_cast<unsigned char>(c) < 0x80 && !is_between('0', '9') && !is_between('A', 'Z') &&
         !is_between('a', 'z');
}

/// Stored paths are compared with its results, so this function must not change.
std::string path_of_prefix(std::string_view prefix) {
  constexpr size_t plain_bytes = 3, examined_max = 256;
  std::string path{prefix.substr(0, plain_bytes)};
  for (size_t i = plain_bytes; i < std::min(prefix.size(), examined_max) && path.size() < path_bytes_max; ++i)
    if (is_key_separator(prefix[i])) {
      auto hash = XXH3_64bits(prefix.data(), i + 1);
      path += {static_cast<char>(hash), static_cast<char>(hash >> 8)};
    }
  return path;
}

std::string path_of_key(std::string_view key) {
  auto path = path_of_prefix(key);
  return path.size() < path_bytes_max ? path + '\0' : path;
}

size_t shared_path_bytes(std::string_view a, std::string_view b) {
  return static_cast<size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first - a.begin());
}

bool path_leads_to(std::string_view start, std::string_view path) { return path.starts_with(start); }

} // namespace

key_prefixes key_prefixes::of_all_keys() {
  key_prefixes result;
  result.paths_.emplace_back();
  return result;
}

void key_prefixes::add_path(std::string_view path) {
  auto first = std::upper_bound(paths_.begin(), paths_.end(), path);
  if (first != paths_.begin() && path_leads_to(*std::prev(first), path))
    return;
  auto end = std::find_if(first, paths_.end(), [path](const std::string& x) { return !path_leads_to(path, x); });
  paths_.emplace(paths_.erase(first, end), path);
}

void key_prefixes::add(std::string_view key) {
  add_path(path_of_key(key));
  shrink(bytes_max());
}

void key_prefixes::join(const key_prefixes& other) {
  for (const auto& path : other.paths_)
    add_path(path);
  shrink(bytes_max());
}

void key_prefixes::shrink(size_t bytes) {
  for (auto length = path_bytes_max; length > 0 && this->bytes() > bytes;) {
    --length;
    for (auto& path : paths_)
      path.resize(std::min(path.size(), length));
    paths_.erase(std::unique(paths_.begin(), paths_.end()), paths_.end());
  }
}

bool key_prefixes::may_have(std::string_view key) const {
  return any_of(paths_, [path = path_of_key(key)](const std::string& x) { return path_leads_to(x, path); });
}

bool key_prefixes::may_have_prefix(std::string_view prefix) const {
  return any_of(paths_, [path = path_of_prefix(prefix)](const std::string& x) {
    return path_leads_to(x, path) || path_leads_to(path, x);
  });
}

size_t key_prefixes::bytes() const {
  size_t sum = 1;
  std::string_view before;
  for (const auto& path : paths_)
    sum += 1 + path.size() - shared_path_bytes(std::exchange(before, path), path);
  return sum;
}

void key_prefixes::encode(bit_string& out) const {
  out.append(paths_.size(), 8);
  std::string_view before;
  for (const auto& path : paths_) {
    auto shared = shared_path_bytes(std::exchange(before, path), path);
    out.append(shared, 4);
    out.append(path.size() - shared, 4);
    for (auto i = shared; i < path.size(); ++i)
      out.append(static_cast<unsigned char>(path[i]), 8);
  }
}

key_prefixes key_prefixes::decode(bit_reader& in) {
  key_prefixes result;
  std::string path;
  for (auto left = in.read(8); left > 0 && in.ok(); --left) {
    auto shared = in.read(4);
    auto more = in.read(4);
    in.require(shared <= path.size() && shared + more <= path_bytes_max);
    for (path.resize(shared); more > 0; --more)
      path += static_cast<char>(in.read(8));
    result.add_path(path);
  }
  in.require(!result.paths_.empty());
  return result;
}

} // namespace crema::protocol
