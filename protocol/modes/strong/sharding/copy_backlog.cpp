#include "protocol/modes/strong/sharding/copy_backlog.hpp"

#include "base/pause_point.hpp"
#include "commands/collections/pages.hpp"
#include "commands/collections/tree.hpp"
#include "protocol/modes/strong/records.hpp"

namespace crema::protocol::strong {

namespace {

void add_record(copy_backlog::taken& to, std::string name, std::string record) {
  pause_point(record.size());
  to.weight += copy_backlog::weight_of(name, record.size());
  to.batch.records.push_back({std::move(name), std::move(record)});
}

} // namespace

size_t copy_backlog::add_written(const std::string& name, size_t record_bytes) {
  auto [x, is_new] = written_.try_emplace(name);
  auto weight = weight_of(name, record_bytes);
  written_weight_ += weight - std::exchange(x->second, weight);
  name_bytes_ += is_new ? name.size() : 0;
  return weight;
}

void copy_backlog::add_scanned(std::string key, size_t record_bytes) {
  auto weight = weight_of(key, record_bytes);
  scanned_weight_ += weight;
  scanned_.emplace_back(std::move(key), weight);
}

void copy_backlog::add_tree(const std::string& tree, uint64_t pages_end) {
  trees_[tree] = {bounds_of_tree(tree).first, full_page_name(commands::page_name(tree, pages_end))};
}

void copy_backlog::add_moved_tree(const std::string& tree, uint64_t pages_end) {
  auto weight = pages_end * weight_of(tree, commands::tree::page_bytes_max());
  auto& range = moved_[tree];
  written_weight_ += weight - range.written_weight;
  range = {bounds_of_tree(tree).first, full_page_name(commands::page_name(tree, pages_end)), weight};
}

bool copy_backlog::drop_tree(const std::string& tree) {
  auto [first, end] = bounds_of_tree(tree);
  for (auto x = written_.lower_bound(first); x != written_.end() && x->first < end;)
    x = forget(x);
  trees_.erase(tree);
  dropped_.insert(tree);
  auto moved = moved_.extract(tree);
  written_weight_ -= moved ? moved.mapped().written_weight : 0;
  return !moved.empty();
}

copy_backlog::written_map::iterator copy_backlog::forget(written_map::iterator written) {
  written_weight_ -= written->second;
  name_bytes_ -= written->first.size();
  return written_.erase(written);
}

copy_backlog::taken copy_backlog::take(log_store& store, int64_t& credit) {
  taken x;
  for (; !dropped_.empty() && x.weight < batch_weight_max(); x.weight += record_overhead)
    x.batch.dropped_trees.push_back(std::move(dropped_.extract(dropped_.begin()).value()));
  if (!dropped_.empty())
    return x;
  auto weight_max = x.weight + batch_weight_max();
  for (; !written_.empty() && x.weight < weight_max; forget(written_.begin())) {
    const auto& [name, weight] = *written_.begin();
    x.written_weight += weight;
    add_record(x, name, store.read(name));
  }
  while (!moved_.empty() && x.weight < weight_max)
    take_moved_pages(store, x, weight_max);
  weight_max = x.weight + batch_weight_max();
  for (; !scanned_.empty() && x.weight < weight_max; scanned_.pop_front()) {
    const auto& [key, weight] = scanned_.front();
    scanned_weight_ -= weight;
    add_record(x, key, store.read(key));
  }
  while (!trees_.empty() && credit > 0 && x.weight < weight_max)
    if (!take_pages(store, trees_.begin()->second, credit, x, weight_max))
      trees_.erase(trees_.begin());
  return x;
}

void copy_backlog::take_moved_pages(log_store& store, taken& to, size_t weight_max) {
  auto& range = moved_.begin()->second;
  auto credit = INT64_MAX;
  auto before = to.weight;
  auto has_more = take_pages(store, range, credit, to, weight_max);
  to.written_weight += to.weight - before;
  auto done = has_more ? std::min(range.written_weight, to.weight - before) : range.written_weight;
  range.written_weight -= done;
  written_weight_ -= done;
  if (!has_more)
    moved_.erase(moved_.begin());
}

bool copy_backlog::take_pages(log_store& store, page_range& range, int64_t& credit, taken& to, size_t weight_max) {
  auto has_more = false;
  store.scan_pages(std::string{range.after}, [&](std::string_view name, std::string_view record) {
    if (name >= range.end)
      return false;
    range.after = name;
    credit -= static_cast<int64_t>(name.size() + record.size());
    if (record.empty()) // A run of deleted pages.
      to.weight += record_overhead;
    else
      add_record(to, range.after, std::string{record});
    has_more = credit <= 0 || to.weight >= weight_max;
    return !has_more;
  });
  return has_more;
}

} // namespace crema::protocol::strong
