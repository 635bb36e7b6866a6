// A counted B+tree of (key, value) elements, in which an element is found by its key or by its rank. All collection
// types are made of such trees. A list leaves the keys empty and uses ranks only.
//
// The root node is a part of the collection's head, so a small collection has no pages. Pages have no links to
// siblings or parents, so an operation touches one page per level.
#pragma once

#include "base/tunable.hpp"
#include "commands/collections/node.hpp"

#include <functional>
#include <optional>

namespace crema::commands {

struct tree_root {
  uint8_t height = 0; ///< 0: `node` is a leaf.
  uint64_t count = 0;
  std::string node;
};

/// Names the pages that the trees of one collection share.
struct page_numbers {
  std::string tree_id; ///< Empty until the first page is created.
  uint64_t next = 0;
};

class tree {
public:
  static constexpr protocol::tunable<size_t> page_bytes_max{2048, 24, 120};

  /// All three outlive the tree, which is only a view of them.
  tree(page_overlay& pages, page_numbers& numbers, tree_root& root)
      : pages_(pages), meter_(pages.meter()), numbers_(numbers), root_(root) {}

  uint64_t size() const { return root_.count; }
  std::optional<std::string> find(std::string_view key) const;
  /// As find(), but shows the value to `f` without copying it. @returns whether the key is there.
  bool look_up(std::string_view key, const std::function<void(std::string_view value)>& f) const;
  bool contains(std::string_view key) const {
    return look_up(key, [](std::string_view /*value*/) {});
  }
  /// The number of elements whose key is less than `key`.
  uint64_t rank_of(std::string_view key) const;

  /// Returns false to end the visit. It must not change the tree.
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;
  /// Visits the elements with the ranks [first, end). Ranks beyond the tree are ignored.
  void visit(uint64_t first, uint64_t end, const visitor& f, bool backwards = false) const;
  void visit_all(const visitor& f) const { visit(0, size(), f); }
  /// The key and the value. @pre rank < size()
  std::pair<std::string, std::string> at(uint64_t rank) const;
  std::string key_at(uint64_t rank) const;

  /// Gets the old value, if there is one. Returns the new value, or nothing to leave the tree as it is.
  using updater = std::function<std::optional<std::string>(std::optional<std::string_view> old)>;
  void update(std::string_view key, const updater& f);
  /// @returns true if the key is new.
  bool put(std::string_view key, std::string_view value);
  /// Adds keys with empty values, many per descent. @pre They ascend, and are greater than all keys of the tree.
  void append_keys(const std::vector<std::string>& keys);
  using element = std::pair<std::string, std::string>;
  /// As append_keys(), with values.
  void append_all(const std::vector<element>& elements);
  /// @returns the value that the key had.
  std::optional<std::string> erase(std::string_view key);

  /// These three are for trees without keys.
  void insert_at(uint64_t rank, std::string_view value) { insert_all_at(rank, {value}); }
  void insert_all_at(uint64_t rank, const std::vector<std::string_view>& values);
  void replace_at(uint64_t rank, std::string_view value);
  /// Erases the ranks [first, end). Whole subtrees become garbage without being read. @pre end <= size()
  void erase_range(uint64_t first, uint64_t end);

private:
  struct edit;
  std::string read(uint64_t page) const { return pages_.read_page(page_name(numbers_.tree_id, page)); }
  auto share(uint64_t page) const { return pages_.share_page(page_name(numbers_.tree_id, page)); }
  void charge_search(std::string_view node, std::string_view key = {}) const;
  void write(uint64_t page, page_change x) { pages_.change(page_name(numbers_.tree_id, page), std::move(x)); }
  uint64_t create(std::string bytes);

  template <class Visit>
  void descend(std::string_view key, bool counts, const Visit& at_leaf) const;
  bool visit_node(std::string_view node, int height, uint64_t first, uint64_t end, const visitor& f,
                  bool backwards) const;
  template <class Item, class WriteCell>
  void insert_cells(uint64_t rank, const std::vector<Item>& items, const WriteCell& write_cell);
  void apply(edit& x);
  bool edit_node(std::string& node, int height, edit& x);
  static bool edit_leaf(std::string& node, edit& x);
  void erase_in_node(std::string& node, int height, uint64_t first, uint64_t count, tree_edge edge);
  bool store_child(std::string& parent, const cell& link, std::string child, int height, int64_t growth,
                   tree_edge edge);
  bool merge_with_neighbour(std::string& parent, const cell& link, const std::string& child, int height,
                            uint64_t count);
  void fit_root(bool has_shrunk, tree_edge edge);

  page_overlay& pages_;
  work_meter& meter_;
  page_numbers& numbers_;
  tree_root& root_;
};

} // namespace crema::commands
