#include "commands/collections/tree.hpp"

#include <algorithm>

namespace crema::commands {

namespace {

using page_kind = page_change::kind;

/// The head is written whole with every change, so a root is smaller than a page.
size_t root_bytes_max(int height) { return tree::page_bytes_max() / (height == 0 ? 2 : 6); }

/// Most keys differ within their first bytes, where a call of memcmp would cost more than the comparison.
inline int compare_keys(std::string_view a, std::string_view b) {
  size_t at = 0;
  for (auto end = std::min({a.size(), b.size(), size_t{8}}); at < end; ++at)
    if (a[at] != b[at])
      return static_cast<uint8_t>(a[at]) - static_cast<uint8_t>(b[at]);
  return a.substr(at).compare(b.substr(at));
}

/// @param before if not null, it grows by the number of elements in the children before the one that is returned.
[[gnu::flatten]] cell child_for_key(std::string_view node, std::string_view key, uint64_t* before = nullptr) {
  auto found = cell_at(node, 0);
  while (found.end < node.size()) {
    auto next = cell_at(node, found.end);
    if (compare_keys(key, next.key) < 0)
      break;
    if (before != nullptr)
      *before += found.child().count;
    found = next;
  }
  return found;
}

/// A rank behind the last element belongs to the last child. @param rank becomes the rank within the child.
[[gnu::flatten]] cell child_for_rank(std::string_view node, uint64_t& rank) {
  for (auto x = cell_at(node, 0);; x = cell_at(node, x.end)) {
    auto count = x.child().count;
    if (rank < count || x.end == node.size())
      return x;
    rank -= count;
  }
}

uint64_t elements_below(std::string_view node, int height) {
  uint64_t count = 0;
  for (cell x; x.end < node.size(); count += height == 0 ? 1 : x.child().count)
    x = cell_at(node, x.end);
  return count;
}

size_t offset_after(std::string_view node, size_t offset, uint64_t cells) {
  for (; cells > 0; --cells)
    offset = cell_at(node, offset).end;
  return offset;
}

} // namespace

/// An insertion, replacement or removal of one element, or an insertion of several at one rank.
struct tree::edit {
  std::optional<std::string_view> key; ///< Nothing: the place is `rank`.
  uint64_t rank = 0;
  std::string inserted{};             ///< The cells of `growth` new elements. The element at `rank` is kept.
  const updater* new_value = nullptr; ///< Null: the element is removed.
  std::optional<std::string> removed{};
  int64_t growth = 0;
  bool leftmost = true, rightmost = true; ///< The path to the element runs along this edge of the tree.

  tree_edge edge() const { return rightmost ? tree_edge::back : leftmost ? tree_edge::front : tree_edge::none; }
};

/// A search reads the cells of a node one by one. A node beyond the size of a page has only a few cells.
void tree::charge_search(std::string_view node, std::string_view key) const {
  meter_.charge(50 + std::min(node.size(), page_bytes_max()) / 3 + key.size() / 4);
}

/// Calls `at_leaf(leaf, elements before it)` with the leaf in which the key belongs.
template <class Visit>
void tree::descend(std::string_view key, bool counts, const Visit& at_leaf) const {
  std::shared_ptr<const std::string> page;
  std::string_view node = root_.node;
  uint64_t before = 0;
  for (int height = root_.height; height > 0; --height) {
    charge_search(node, key);
    page = share(child_for_key(node, key, counts ? &before : nullptr).child().page);
    node = *page;
  }
  charge_search(node, key);
  at_leaf(node, before);
}

std::optional<std::string> tree::find(std::string_view key) const {
  std::optional<std::string> found;
  look_up(key, [&](std::string_view value) {
    meter_.charge_bytes(value.size());
    found = value;
  });
  return found;
}

[[gnu::flatten]] bool tree::look_up(std::string_view key, const std::function<void(std::string_view value)>& f) const {
  auto found = false;
  descend(key, false, [&](std::string_view leaf, uint64_t /*before*/) {
    for (cell x; x.end < leaf.size();) {
      x = cell_at(leaf, x.end);
      auto order = compare_keys(x.key, key);
      found = order == 0;
      if (found)
        f(x.value);
      if (order >= 0)
        return;
    }
  });
  return found;
}

uint64_t tree::rank_of(std::string_view key) const {
  uint64_t rank = 0;
  descend(key, true, [&](std::string_view leaf, uint64_t before) {
    rank = before;
    for (cell x; x.end < leaf.size(); ++rank)
      if (x = cell_at(leaf, x.end); compare_keys(x.key, key) >= 0)
        return;
  });
  return rank;
}

void tree::visit(uint64_t first, uint64_t end, const visitor& f, bool backwards) const {
  if (first < std::min(end, size()))
    visit_node(root_.node, root_.height, first, std::min(end, size()), f, backwards);
}

bool tree::visit_node(std::string_view node, int height, uint64_t first, uint64_t end, const visitor& f,
                      bool backwards) const {
  auto enter = [&](const cell& x, uint64_t rank) {
    meter_.charge(30 + x.size() / 8);
    if (height == 0)
      return f(x.key, x.value);
    auto [page, count] = x.child();
    auto child = share(page);
    if (end - rank >= count && elements_below(*child, height - 1) != count)
      abort_as_damaged();
    return visit_node(*child, height - 1, first - std::min(first, rank), std::min(end - rank, count), f, backwards);
  };
  charge_search(node);
  std::vector<std::pair<cell, uint64_t>> postponed;
  uint64_t rank = 0;
  for (cell x; x.end < node.size() && rank < end;) {
    x = cell_at(node, x.end);
    auto count = height == 0 ? 1 : x.child().count;
    if (rank + count > first && backwards)
      postponed.emplace_back(x, rank);
    else if (rank + count > first && !enter(x, rank))
      return false;
    rank += count;
  }
  if (rank < end) // The page is of another age than its parent.
    abort_as_damaged();
  return std::all_of(postponed.rbegin(), postponed.rend(), [&](const auto& x) { return enter(x.first, x.second); });
}

std::pair<std::string, std::string> tree::at(uint64_t rank) const {
  std::pair<std::string, std::string> found;
  visit(rank, rank + 1, [&found](std::string_view key, std::string_view value) {
    found = {std::string{key}, std::string{value}};
    return false;
  });
  return found;
}

std::string tree::key_at(uint64_t rank) const {
  std::string found;
  visit(rank, rank + 1, [&found](std::string_view key, std::string_view /*value*/) {
    found = key;
    return false;
  });
  return found;
}

void tree::update(std::string_view key, const updater& f) {
  edit x{key, 0, {}, &f};
  apply(x);
}

bool tree::put(std::string_view key, std::string_view value) {
  auto before = size();
  update(key, [value](auto old) { return old == value ? std::nullopt : std::optional<std::string>{value}; });
  return size() > before;
}

std::optional<std::string> tree::erase(std::string_view key) {
  edit x{key};
  apply(x);
  return std::move(x.removed);
}

/// Cells go into a leaf many at a time, which is then split, so that each does not need a descent of its own.
template <class Item, class WriteCell>
void tree::insert_cells(uint64_t rank, const std::vector<Item>& items, const WriteCell& write_cell) {
  for (auto next = items.begin(); next != items.end();) {
    edit x{std::nullopt, rank + static_cast<uint64_t>(next - items.begin())};
    for (protocol::byte_writer out{x.inserted}; next != items.end() && x.inserted.size() < page_bytes_max() / 4;) {
      write_cell(out, *next++);
      ++x.growth;
    }
    meter_.charge(20 * static_cast<uint64_t>(x.growth));
    apply(x);
  }
}

void tree::insert_all_at(uint64_t rank, const std::vector<std::string_view>& values) {
  insert_cells(rank, values, [](protocol::byte_writer& out, std::string_view value) {
    out.bytes({});
    out.bytes(value);
  });
}

void tree::append_keys(const std::vector<std::string>& keys) {
  insert_cells(size(), keys, [](protocol::byte_writer& out, std::string_view key) {
    out.bytes(key);
    out.bytes({});
  });
}

void tree::append_all(const std::vector<element>& elements) {
  insert_cells(size(), elements, [](protocol::byte_writer& out, const element& x) {
    out.bytes(x.first);
    out.bytes(x.second);
  });
}

void tree::replace_at(uint64_t rank, std::string_view value) {
  updater f = [value](auto /*old*/) { return std::string{value}; };
  edit x{std::nullopt, rank, {}, &f};
  apply(x);
}

void tree::apply(edit& x) {
  if (!edit_node(root_.node, root_.height, x))
    return;
  root_.count += static_cast<uint64_t>(x.growth);
  fit_root(x.growth < 0, x.edge());
}

/// @returns whether the bytes of `node` have changed.
bool tree::edit_node(std::string& node, int height, edit& x) {
  charge_search(node, x.key.value_or(""));
  if (height == 0)
    return edit_leaf(node, x);
  auto link = x.key ? child_for_key(node, *x.key) : child_for_rank(node, x.rank);
  x.leftmost = x.leftmost && link.begin == 0;
  x.rightmost = x.rightmost && link.end == node.size();
  auto child = read(link.child().page);
  return edit_node(child, height - 1, x) && store_child(node, link, std::move(child), height - 1, x.growth, x.edge());
}

[[gnu::flatten]] bool tree::edit_leaf(std::string& node, edit& x) {
  auto begin = x.key ? 0 : offset_after(node, 0, x.rank);
  std::optional<cell> old;
  while (begin < node.size() && x.inserted.empty()) {
    auto next = cell_at(node, begin);
    auto order = x.key ? compare_keys(next.key, *x.key) : 0;
    if (order == 0)
      old = next;
    if (order >= 0)
      break;
    begin = next.end;
  }
  auto end = old ? old->end : begin;
  x.leftmost = x.leftmost && begin == 0;
  x.rightmost = x.rightmost && end == node.size();
  if (!x.inserted.empty()) {
    node.insert(begin, x.inserted);
    return true;
  }
  auto old_value = old ? std::optional{old->value} : std::nullopt;
  auto value = x.new_value != nullptr ? (*x.new_value)(old_value) : std::nullopt;
  if (x.new_value != nullptr ? !value : !old)
    return false;
  if (!value)
    x.removed = old_value;
  x.growth = (value ? 1 : 0) - (old ? 1 : 0);
  node.replace(begin, end - begin, value ? leaf_cell(x.key.value_or(""), *value) : "");
  return true;
}

void tree::erase_range(uint64_t first, uint64_t end) {
  if (first >= end)
    return;
  auto edge = first == 0 ? tree_edge::front : end == size() ? tree_edge::back : tree_edge::none;
  erase_in_node(root_.node, root_.height, first, end - first, edge);
  root_.count -= end - first;
  fit_root(true, edge);
}

void tree::erase_in_node(std::string& node, int height, uint64_t first, uint64_t count, tree_edge edge) {
  charge_search(node);
  if (height == 0) {
    auto begin = offset_after(node, 0, first);
    node.erase(begin, offset_after(node, begin, count) - begin);
    return;
  }
  while (count > 0) {
    auto rank = first;
    auto link = child_for_rank(node, rank);
    auto end = link.begin;
    for (; rank == 0 && end < node.size() && cell_at(node, end).child().count <= count; end = cell_at(node, end).end)
      count -= cell_at(node, end).child().count;
    if (end > link.begin) {
      pages_.discard({numbers_.tree_id, static_cast<uint8_t>(height), node.substr(link.begin, end - link.begin)});
      node.erase(link.begin, end - link.begin);
      continue;
    }
    if (rank >= link.child().count)
      abort_as_damaged();
    auto part = std::min(count, link.child().count - rank);
    auto child = read(link.child().page);
    erase_in_node(child, height - 1, rank, part, edge);
    store_child(node, link, std::move(child), height - 1, -static_cast<int64_t>(part), edge);
    count -= part;
  }
}

uint64_t tree::create(std::string bytes) {
  if (numbers_.tree_id.empty())
    numbers_.tree_id = pages_.new_tree_id();
  write(numbers_.next, {page_kind::created, std::move(bytes)});
  return numbers_.next++;
}

/// Writes a changed child, and frees, merges or splits it as its size demands.
/// @param link the child's cell in `parent`. @param height of the child. @returns whether `parent` has changed.
bool tree::store_child(std::string& parent, const cell& link, std::string child, int height, int64_t growth,
                       tree_edge edge) {
  auto [page, count] = link.child();
  count += static_cast<uint64_t>(growth);
  std::string cells;
  if (count == 0) {
    write(page, {page_kind::erased});
  } else if (child.size() > page_bytes_max()) {
    meter_.charge(4 * page_bytes_max());
    auto pieces = split_node(child, height == 0, page_bytes_max(), growth > 0 ? edge : tree_edge::none);
    pieces.front().lower_bound = link.key;
    // The largest piece keeps the page, because then the fewest bytes change.
    const auto* largest = &*std::max_element(
        pieces.begin(), pieces.end(), [](const auto& a, const auto& b) { return a.bytes.size() < b.bytes.size(); });
    for (const auto& x : pieces)
      cells += inner_cell(x.lower_bound, {&x == largest ? page : create(std::string{x.bytes}), x.count});
    write(page, {page_kind::changed, std::string{largest->bytes}});
  } else {
    // A node at the edge of a queue is not merged: it will soon be empty.
    if (growth < 0 && edge == tree_edge::none && child.size() < page_bytes_max() / 3 &&
        merge_with_neighbour(parent, link, child, height, count))
      return true;
    write(page, {page_kind::changed, std::move(child)});
    if (growth == 0)
      return false;
    cells = inner_cell(link.key, {page, count});
  }
  parent.replace(link.begin, link.size(), cells);
  return true;
}

/// @returns false if there is no neighbour, or the two do not fit into a page.
bool tree::merge_with_neighbour(std::string& parent, const cell& link, const std::string& child, int height,
                                uint64_t count) {
  if (link.size() == parent.size())
    return false;
  auto is_left = link.end < parent.size();
  auto other = cell_at(parent, is_left ? link.end : 0);
  while (!is_left && other.end < link.begin)
    other = cell_at(parent, other.end);
  auto neighbour = read(other.child().page);
  const auto &left = is_left ? link : other, &right = is_left ? other : link;
  auto merged = is_left ? child : neighbour;
  std::string_view rest = is_left ? neighbour : child;
  if (height > 0) { // The first cell of the right node needs its true lower bound now.
    auto first = cell_at(rest, 0);
    merged += inner_cell(right.key, first.child());
    rest.remove_prefix(first.end);
  }
  if (merged.size() + rest.size() > page_bytes_max())
    return false;
  write(left.child().page, {page_kind::changed, std::move(merged.append(rest))});
  write(right.child().page, {page_kind::erased});
  parent.replace(left.begin, right.end - left.begin,
                 inner_cell(left.key, {left.child().page, count + other.child().count}));
  return true;
}

/// Moves a root that is too large into a page, and takes a small only child into the root.
void tree::fit_root(bool has_shrunk, tree_edge edge) {
  auto has_one_child = [this] { return root_.height > 0 && cell_at(root_.node, 0).end == root_.node.size(); };
  if (root_.count == 0)
    root_ = {};
  while (has_shrunk && has_one_child()) {
    auto page = cell_at(root_.node, 0).child().page;
    auto child = share(page);
    if (child->size() > root_bytes_max(root_.height - 1) / 2)
      break;
    root_.node = *child;
    write(page, {page_kind::erased});
    --root_.height;
  }
  while (root_.node.size() > root_bytes_max(root_.height) && !has_one_child()) {
    auto child = std::move(root_.node);
    root_.node = inner_cell("", {create({}), root_.count});
    store_child(root_.node, cell_at(root_.node, 0), std::move(child), root_.height++, 0, edge);
  }
}

} // namespace crema::commands
