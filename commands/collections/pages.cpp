#include "commands/collections/pages.hpp"

#include <utility>

namespace crema::commands {

namespace {

constexpr uint64_t page_lookup_units = 150;

} // namespace

void abort_as_damaged() {
  throw request_aborted{"ERR a page of the collection is missing or damaged on the primary, and nothing was changed: "
                        "run `crema ctl repair`, or delete the key"};
}

void check_request_bytes(size_t bytes) {
  if (bytes > request_bytes_max)
    throw request_aborted{"TOOBIG a request that writes or combines more than " + std::to_string(request_bytes_max) +
                          " bytes; nothing was changed"};
}

std::string page_source::read_page(const std::string& /*name*/) { abort_as_damaged(); }
std::string page_source::new_tree_id() { abort_as_damaged(); }

/// The number is big-endian, so that pages that were created together are neighbours on disk.
std::string page_name(const std::string& tree_id, uint64_t number) {
  auto name = tree_id;
  for (int shift = 40; shift >= 0; shift -= 8)
    name.push_back(static_cast<char>(number >> shift));
  return name;
}

void page_overlay::charge(uint64_t units, size_t bytes) {
  if (is_bounded_)
    meter().charge(units + bytes / 4);
}

const std::string* page_overlay::find_changed(const std::string& name) const {
  auto found = changes_.find(name);
  if (found != changes_.end() && found->second.what == page_change::kind::erased)
    abort_as_damaged();
  return found != changes_.end() ? &found->second.bytes : nullptr;
}

std::string page_overlay::read_below(const std::string& name) {
  auto page = below_.read_page(name);
  charge(stored_read_units, page.size());
  return page;
}

std::string page_overlay::read_page(const std::string& name) {
  const auto* changed = find_changed(name);
  if (changed == nullptr)
    return read_below(name);
  charge(page_lookup_units, changed->size());
  return *changed;
}

std::shared_ptr<const std::string> page_overlay::share_page(const std::string& name) {
  constexpr size_t large_bytes_min = size_t{32} << 10, kept_bytes_max = size_t{64} << 20;
  charge(page_lookup_units, 0);
  if (const auto* changed = find_changed(name))
    return {std::shared_ptr<void>{}, changed}; // The overlay stays the owner.
  if (auto found = large_.find(name); found != large_.end())
    return found->second;
  auto page = std::make_shared<const std::string>(read_below(name));
  if (page->size() < large_bytes_min)
    return page;
  if (large_bytes_ += page->size(); large_bytes_ > kept_bytes_max) {
    large_.clear();
    large_bytes_ = page->size();
  }
  return large_[name] = std::move(page);
}

void page_overlay::change(std::string name, page_change x) {
  charge(page_lookup_units, x.bytes.size());
  created_ += x.what == page_change::kind::created ? 1 : 0;
  auto [at, is_first] = changes_.try_emplace(std::move(name));
  auto& known = at->second;
  bytes_ += x.bytes.size() - known.bytes.size();
  if ((is_first ? x.what : known.what) == page_change::kind::created)
    created_bytes_ += x.bytes.size() - known.bytes.size();
  if (is_first || known.what != page_change::kind::created)
    known = std::move(x);
  else if (x.what == page_change::kind::erased)
    changes_.erase(at);
  else
    known.bytes = std::move(x.bytes);
  if (is_bounded_)
    check_request_bytes(bytes_);
}

void page_overlay::absorb(page_overlay& upper) {
  for (auto& [name, x] : upper.take_changes())
    change(name, std::move(x));
  for (auto& x : upper.take_garbage())
    discard(std::move(x));
}

std::map<std::string, page_change> page_overlay::take_changes() {
  large_.clear();
  bytes_ = created_ = created_bytes_ = large_bytes_ = 0;
  return std::exchange(changes_, {});
}

std::vector<garbage> page_overlay::take_garbage() { return std::exchange(garbage_, {}); }

} // namespace crema::commands
