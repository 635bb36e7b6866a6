#include "protocol/link/pieces.hpp"

#include "base/bytes.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

std::vector<std::string> cut_into_pieces(std::string bytes, size_t bytes_max) {
  std::vector<std::string> pieces;
  if (bytes.size() <= bytes_max) {
    pieces.push_back(std::move(bytes));
    return pieces;
  }
  auto hash = XXH3_64bits(bytes.data(), bytes.size());
  for (size_t at = 0; at < bytes.size(); at += bytes_max) {
    byte_writer out{pieces.emplace_back()};
    out.u8(0);
    out.u64(hash);
    out.varint(bytes.size());
    out.varint(at);
    out.raw(std::string_view{bytes}.substr(at, bytes_max));
  }
  return pieces;
}

std::optional<std::string> joined_pieces::add(std::string piece) {
  byte_reader in{piece};
  if (in.u8() != 0)
    return piece;
  auto hash = in.u64();
  auto size = in.varint();
  auto offset = in.varint();
  auto begun = begun_.extract(hash);
  auto bytes = begun && offset > 0 ? std::move(begun.mapped()) : std::string{};
  if (!in.ok() || offset != bytes.size())
    return std::nullopt;
  constexpr uint64_t reserved_max = uint64_t{64} << 20; // Only the sender vouches for the size.
  if (offset == 0)
    bytes.reserve(std::min(size, reserved_max));
  bytes.append(in.rest());
  if (bytes.size() >= size)
    return bytes;
  begun_.emplace(hash, std::move(bytes));
  return std::nullopt;
}

} // namespace crema::protocol
