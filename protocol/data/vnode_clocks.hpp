// The wire format of a list of vnodes, each with a set of writes.
#pragma once

#include "base/bytes.hpp"
#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::protocol {

using vnode_clocks = std::vector<std::pair<vnode_id, dot_clock>>;

/// be16 bucket | be16 partition | clock.
inline void append_clock(std::string& bytes, vnode_id vnode, const dot_clock& clock) {
  byte_writer out{bytes};
  out.be16(vnode.bucket);
  out.be16(vnode.partition);
  clock.encode(out);
}

/// Decodes a sequence of append_clock() results. @returns nothing if the bytes are malformed.
inline std::optional<vnode_clocks> decode_clocks(std::string_view bytes) {
  vnode_clocks result;
  byte_reader in{bytes};
  while (in.ok() && in.left() > 0) {
    vnode_id vnode{in.be16(), in.be16()}; // Braces evaluate from left to right.
    auto clock = dot_clock::decode(in);
    if (!clock)
      return std::nullopt;
    result.emplace_back(vnode, std::move(*clock));
  }
  return in.finished() ? std::optional{std::move(result)} : std::nullopt;
}

} // namespace crema::protocol
