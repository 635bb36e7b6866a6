// Operations on containers that may have millions of items. The standard ones would grow, sort or free such a container
// in one piece. These charge the meter as they go. If the meter throws, the container is fit only for its destructor.
#pragma once

#include "base/work_meter.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <vector>

namespace crema::commands {

/// The cost of moving an item to memory that has not been touched yet.
template <class Item>
constexpr uint64_t move_units = 10 + sizeof(Item) / 2;

/// Frees the items of a vector.
template <class Item>
void metered_clear(work_meter& meter, std::vector<Item>& items) {
  for (; !items.empty(); items.pop_back())
    meter.charge(move_units<Item>);
}

template <class Item>
void metered_push(work_meter& meter, std::vector<Item>& items, Item x) {
  constexpr size_t moved_at_once_max = 4096;
  if (items.size() == items.capacity() && items.size() > moved_at_once_max) {
    std::vector<Item> larger;
    larger.reserve(2 * items.size());
    for (auto& item : items) {
      meter.charge(move_units<Item>);
      larger.push_back(std::move(item));
    }
    items.swap(larger);
    metered_clear(meter, larger);
  }
  meter.charge(move_units<Item>);
  items.push_back(std::move(x));
}

/// A stable sort. Short runs are sorted in place, and then merged in pairs.
/// @param bytes the total size of the texts that `less` compares.
template <class Item, class Less = std::less<>>
void metered_sort(work_meter& meter, std::vector<Item>& items, size_t bytes, const Less& less = {}) {
  constexpr ptrdiff_t first_run = 4096;
  auto is_less = [&, units = move_units<Item> + bytes / (items.size() + 1) / 16](const Item& a, const Item& b) {
    meter.charge(units);
    return less(a, b);
  };
  auto advanced = [&items](auto from, ptrdiff_t count) { return from + std::min(count, items.end() - from); };
  for (auto first = items.begin(); first != items.end(); first = advanced(first, first_run))
    std::stable_sort(first, advanced(first, first_run), is_less);
  std::vector<Item> merged;
  for (auto run = first_run; static_cast<size_t>(run) < items.size(); run *= 2) {
    merged.reserve(items.size());
    for (auto right = items.begin(); right != items.end();) {
      auto left = right, middle = right = advanced(left, run), end = advanced(middle, run);
      while (left != middle || right != end) {
        meter.charge(move_units<Item>);
        merged.push_back(std::move(left == middle || (right != end && is_less(*right, *left)) ? *right++ : *left++));
      }
    }
    items.swap(merged);
    metered_clear(meter, merged);
  }
}

} // namespace crema::commands
