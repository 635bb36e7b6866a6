#include "protocol/modes/strong/page_round.hpp"

#include "base/pause_point.hpp"
#include "protocol/planted.hpp"

#include <xxhash.h>

namespace crema::protocol::strong {

using commands::garbage;
using page_kind = commands::page_change::kind;

namespace {

constexpr size_t filter_bytes = 2048;
constexpr size_t bytes_per_work = size_t{32} << 10; // Freeing a page of this size counts twice.

size_t filter_bit_of(const std::string& key) { return XXH3_64bits(key.data(), key.size()) % (filter_bytes * 8); }

} // namespace

std::string encode_garbage(const garbage& x) {
  std::string bytes;
  byte_writer out{bytes};
  out.bytes(x.tree_id);
  out.u8(x.height);
  out.raw(x.node);
  return bytes;
}

garbage decode_garbage(std::string_view bytes) {
  byte_reader in{bytes};
  return {std::string{in.bytes()}, in.u8(), std::string{in.rest()}};
}

std::string page_round::read_page(const std::string& name) {
  auto record = stored(name);
  auto page = decode_page(record);
  if (!page)
    commands::abort_as_damaged();
  record.erase(0, record.size() - page->body.size());
  return record;
}

/// A node that restarts gets a new term before it serves, so the counter need not be stored.
std::string page_round::new_tree_id() {
  std::string id;
  byte_writer out{id};
  out.varint(term_);
  out.varint(++trees_);
  return id;
}

/// Empty if no key has ever had pages. A damaged filter has every bit set.
std::string& page_round::filter() {
  if (!filter_) {
    auto record = stored(page_filter_name);
    auto page = decode_page(record);
    auto is_whole = page && page->body.size() == filter_bytes;
    filter_ = is_whole ? std::string{page->body} : std::string(record.empty() ? 0 : filter_bytes, '\xff');
  }
  return *filter_;
}

bool page_round::may_have_pages(const std::string& key) {
  if (filter().empty() || planted(bug::overwrite_leaks_pages))
    return false;
  auto bit = filter_bit_of(key);
  return (static_cast<uint8_t>(filter()[bit / 8]) >> bit % 8 & 1) != 0;
}

void page_round::note_pages_of(const std::string& key) {
  if (may_have_pages(key))
    return;
  auto bit = filter_bit_of(key);
  auto& bits = filter();
  bits.resize(filter_bytes);
  bits[bit / 8] = static_cast<char>(static_cast<uint8_t>(bits[bit / 8]) | 1U << bit % 8);
  changes_.change(page_filter_name, {page_kind::changed, bits});
}

void page_round::flush() {
  changes_.take_changes();
  changes_.take_garbage();
  freed_.clear();
  filter_.emplace();
  has_list_ = sweeps_ = false;
  is_flushed_ = true;
}

void page_round::collect(log_entry& entry) {
  if (!has_work())
    return;
  free_garbage();
  for (auto& name : std::exchange(freed_, {}))
    entry.states.push_back({std::move(name), {}});
  for (auto& [name, change] : changes_.take_changes()) {
    pause_point(change.bytes.size());
    key_state state{full_page_name(name), {}};
    auto old = change.what != page_kind::created ? stored(name) : "";
    if (change.what != page_kind::erased) {
      auto base = decode_page(old);
      if (base && base->body == change.bytes)
        continue;
      state.object = page_record(base, {entry.at.term, entry.at.index}, change.bytes);
      counts_ += partition_counts::of_page(state.key, change.bytes.size());
    }
    counts_ -= partition_counts::of_record(state.key, old);
    entry.states.push_back(std::move(state));
  }
  is_flushed_ = false;
}

size_t page_round::free_early(size_t budget, bool may_wait) {
  if (has_list_ && !sweeps_)
    sweeps_ = has_list_ = !stored(garbage_list_name).empty();
  size_t work = 0;
  auto pending = changes_.take_garbage();
  while (work < budget && !pending.empty()) {
    auto x = std::move(pending.back());
    pending.pop_back();
    work += free_children(x, pending, may_wait ? SIZE_MAX : budget - work);
  }
  for (auto* left : {&pending, &cold_})
    for (auto& x : std::exchange(*left, {}))
      changes_.discard(std::move(x));
  return work;
}

/// A round frees twice as many pages as it creates, if there is garbage, so that writers cannot outrun the sweep.
void page_round::free_garbage() {
  auto earned = 2 * (changes_.created() + changes_.bytes() / bytes_per_work) +
                (std::exchange(sweeps_, false) ? freed_per_tick() : 0);
  auto pending = changes_.take_garbage();
  auto budget = earned + (pending.empty() ? 0 : freed_at_once());
  while (budget > 0 && !pending.empty()) {
    auto x = std::move(pending.back());
    pending.pop_back();
    budget -= std::min(budget, free_children(x, pending, budget));
  }
  if (pending.empty() && cold_.empty() && (earned == 0 || !has_list_))
    return;
  try {
    sweep(std::move(pending), budget);
  } catch (const commands::request_aborted&) { // The list itself is damaged, so a new one is begun.
    ++leaks_;
    cold_.clear();
    changes_.take_garbage();
    changes_.change(garbage_list_name, {page_kind::erased});
  }
}

/// Erases the children of a node. Each is read, because the counts need its size. Without a budget, this waits for the
/// disk. @param more gets the children that have children themselves, and those beyond the budget.
/// @returns the work done.
size_t page_round::free_children(const garbage& x, std::vector<garbage>& more, size_t budget) {
  constexpr size_t work_of_load = 64;
  size_t work = 1;
  try {
    for (const auto& link : commands::cells_of(x.node)) {
      auto name = commands::page_name(x.tree_id, link.child().page);
      auto full_name = full_page_name(name);
      auto record = work > budget ? std::nullopt : budget == SIZE_MAX ? stored(name) : store_.read_if_loaded(full_name);
      if (!record) {
        (work > budget ? more : cold_).push_back({x.tree_id, x.height, x.node.substr(link.begin)});
        return work + work_of_load;
      }
      pause_point(record->size());
      work += 1 + record->size() / bytes_per_work;
      if (x.height > 1)
        more.push_back({x.tree_id, static_cast<uint8_t>(x.height - 1), changes_.read_page(name)});
      if (changes_.has(name)) {
        changes_.change(std::move(name), {page_kind::erased});
      } else {
        if (!planted(bug::freed_pages_counted))
          counts_ -= partition_counts::of_record(full_name, *record);
        freed_.push_back(std::move(full_name));
      }
    }
  } catch (const commands::request_aborted&) {
    ++leaks_;
  }
  return work;
}

/// Frees the newest garbage of the list within the budget, and adds what is left of `pending` to the list.
void page_round::sweep(std::vector<garbage> pending, size_t budget) {
  auto was_stored = !stored(garbage_list_name).empty();
  auto head =
      was_stored ? commands::collection_head::decode(read_page(garbage_list_name)) : commands::collection_head{};
  if (!head)
    commands::abort_as_damaged();
  commands::tree list{changes_, head->numbers, head->roots[0]};
  while (budget > 0 && (!pending.empty() || list.size() > 0)) {
    if (pending.empty()) {
      auto last = decode_garbage(list.at(list.size() - 1).second);
      list.erase_range(list.size() - 1, list.size());
      pending.push_back(std::move(last));
      for (auto own = changes_.take_garbage(); !own.empty();) { // The list's own pages are freed at once.
        auto x = std::move(own.back());
        own.pop_back();
        free_children(x, own);
      }
    }
    auto x = std::move(pending.back());
    pending.pop_back();
    budget -= std::min(budget, free_children(x, pending, budget));
  }
  for (auto& x : std::exchange(cold_, {}))
    pending.push_back(std::move(x));
  for (const auto& x : pending)
    list.insert_at(list.size(), encode_garbage(x));
  has_list_ = list.size() > 0;
  if (has_list_ || was_stored)
    changes_.change(garbage_list_name,
                    {has_list_ ? page_kind::changed : page_kind::erased, has_list_ ? head->encode() : ""});
}

} // namespace crema::protocol::strong
