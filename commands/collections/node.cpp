#include "commands/collections/node.hpp"

#include <algorithm>

namespace crema::commands {

namespace {

/// The shortest key that is above `left` and not above `right`.
std::string_view separator(std::string_view left, std::string_view right) {
  auto differ = std::mismatch(right.begin(), right.end(), left.begin(), left.end()).first;
  return right.substr(0, static_cast<size_t>(differ - right.begin()) + 1);
}

struct node_splitter {
  std::string_view node;
  bool is_leaf;
  size_t bytes_max;
  std::vector<cell> cells = cells_of(node);
  std::vector<node_piece> pieces{};

  /// Adds the pieces of the cells [first, end).
  void split(size_t first, size_t end, tree_edge grown_at) {
    auto begin = cells[first].begin, bytes = cells[end - 1].end - begin;
    size_t least = is_leaf ? 1 : 2;
    if (bytes <= bytes_max || end - first < 2 * least)
      return add_piece(first, end);
    auto cut = first + least;
    while (cut < end - least && cells[cut].begin + cells[cut].size() / 2 < begin + bytes / 2)
      ++cut;
    if (grown_at != tree_edge::none)
      cut = grown_at == tree_edge::front ? first + 1 : end - 1;
    split(first, cut, tree_edge::none);
    split(cut, end, tree_edge::none);
  }

  void add_piece(size_t first, size_t end) {
    auto& piece = pieces.emplace_back();
    piece.lower_bound = is_leaf && first > 0 ? separator(cells[first - 1].key, cells[first].key) : cells[first].key;
    piece.bytes = node.substr(cells[first].begin, cells[end - 1].end - cells[first].begin);
    for (auto i = first; i < end; ++i)
      piece.count += is_leaf ? 1 : cells[i].child().count;
  }
};

} // namespace

std::vector<cell> cells_of(std::string_view node) {
  std::vector<cell> cells;
  for (size_t at = 0; at < node.size(); at = cells.back().end)
    cells.push_back(cell_at(node, at));
  return cells;
}

std::string leaf_cell(std::string_view key, std::string_view value) {
  std::string bytes;
  bytes.reserve(key.size() + value.size() + 4);
  protocol::byte_writer out{bytes};
  out.bytes(key);
  out.bytes(value);
  return bytes;
}

std::string inner_cell(std::string_view key, child_link child) {
  std::string value;
  protocol::byte_writer out{value};
  out.varint(child.page);
  out.varint(child.count);
  return leaf_cell(key, value);
}

std::vector<node_piece> split_node(std::string_view node, bool is_leaf, size_t bytes_max, tree_edge grown_at) {
  node_splitter splitter{node, is_leaf, bytes_max};
  splitter.split(0, splitter.cells.size(), grown_at);
  return std::move(splitter.pieces);
}

} // namespace crema::commands
