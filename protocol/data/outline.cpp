#include "protocol/data/outline.hpp"

#include "protocol/canonical.hpp"
#include "protocol/data/object.hpp"

namespace crema::protocol {

namespace {

std::string size_of(std::string_view value) {
  std::string bytes;
  byte_writer{bytes}.varint(value.size());
  return bytes;
}

} // namespace

std::optional<std::string> outline(std::string_view object) {
  if (auto x = decode_lww(object)) {
    auto size = size_of(x->value);
    x->value = size;
    return encode_lww(*x);
  }
  auto x = view_siblings(object);
  if (!x)
    return std::nullopt;
  std::vector<std::string> sizes;
  sizes.reserve(x->siblings.size()); // The siblings get views of these strings, which must not move.
  for (auto& s : x->siblings)
    s.value = sizes.emplace_back(size_of(s.value));
  return encode_siblings(*x);
}

std::optional<uint64_t> size_in_outline(std::string_view value) {
  byte_reader in{value};
  auto size = canonical_varint(in);
  return in.finished() ? std::optional{size} : std::nullopt;
}

} // namespace crema::protocol
