// The bytes of a tree node. They are stored, so a change here needs a new format (docs/internals/formats.md).
//
//   node         cell ...
//   cell         bytes key | bytes value
//   inner value  varint page number | varint elements below
//
// A node has no header and no offset table, so that an edit changes one short run of bytes and replicates as a small
// patch. In an inner node, a cell's key is the lower bound of its child; the key of the first cell is ignored.
#pragma once

#include "base/bytes.hpp"
#include "commands/collections/pages.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::commands {

struct child_link {
  uint64_t page = 0, count = 0;
};

struct cell {
  std::string_view key, value; ///< These point into the node.
  size_t begin = 0, end = 0;   ///< Offsets in the node.

  size_t size() const { return end - begin; }
  child_link child() const {
    protocol::byte_reader in{value};
    child_link link{in.varint(), in.varint()};
    if (!in.finished())
      abort_as_damaged();
    return link;
  }
};

inline cell cell_at(std::string_view node, size_t begin) {
  protocol::byte_reader in{node.substr(begin)};
  cell x{in.bytes(), in.bytes(), begin};
  if (!in.ok())
    abort_as_damaged();
  x.end = node.size() - in.left();
  return x;
}

std::vector<cell> cells_of(std::string_view node);
std::string leaf_cell(std::string_view key, std::string_view value);
std::string inner_cell(std::string_view key, child_link child);

/// Where in its tree a node has grown or shrunk.
enum class tree_edge : uint8_t { none, front, back };

/// A part of a node that was split.
struct node_piece {
  std::string_view lower_bound, bytes;
  uint64_t count = 0;
};

/// Splits a node into pieces of at most `bytes_max`. A larger leaf cell gets a piece of its own, and an inner node
/// keeps up to three cells whatever their size. At an edge only the outermost cell is split off, so that a queue fills
/// its pages.
std::vector<node_piece> split_node(std::string_view node, bool is_leaf, size_t bytes_max, tree_edge grown_at);

} // namespace crema::commands
