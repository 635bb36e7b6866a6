// The head record, which is stored under the key of a collection. Its format is persistent (docs/internals/formats.md):
//
//   head  bytes tree id | varint next page number | bytes meta | twice: u8 height | varint count | bytes root node
//
// The layout is the same for all types, so copying and freeing a collection need not know its type.
#pragma once

#include "commands/collections/tree.hpp"

#include <array>

namespace crema::commands {

struct collection_head {
  page_numbers numbers;
  std::string meta; ///< The type decides what it means.
  std::array<tree_root, 2> roots;

  static std::optional<collection_head> decode(std::string_view bytes);
  std::string encode() const;

  struct outline {
    std::string_view meta;
    std::array<uint64_t, 2> counts{};
  };
  /// Reads parts of an encoded head without copying it. They are empty if the head is damaged.
  static outline outline_of(std::string_view bytes);
  /// A quick test of an encoded head: has the collection ever had a page?
  static bool may_have_pages(std::string_view bytes) { return !protocol::byte_reader{bytes}.bytes().empty(); }
  bool has_pages() const { return roots[0].height > 0 || roots[1].height > 0; }
  /// The roots that have pages below them.
  std::vector<garbage> as_garbage() const;
  /// Copies all pages under a new tree id, which this head then has.
  void copy_pages(page_overlay& pages);
};

} // namespace crema::commands
