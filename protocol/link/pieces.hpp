// Bytes of any length over a link whose messages have a limit. On the wire:
//
//   all of them   as they are
//   a piece       u8 0 | u64 hash of all | varint size of all | varint offset | its bytes
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::protocol {

/// To be sent in this order. @pre there is a first byte, and it is not 0.
std::vector<std::string> cut_into_pieces(std::string bytes, size_t bytes_max);

/// What has come over one link. Pieces of several senders may take turns. If one is lost, so is its whole.
class joined_pieces {
public:
  /// @returns the whole, if this was the last piece of it.
  std::optional<std::string> add(std::string piece);

private:
  std::map<uint64_t, std::string> begun_; // By their hashes.
};

} // namespace crema::protocol
