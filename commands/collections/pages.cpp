#include "commands/collections/pages.hpp"

#include <utility>

namespace crema::commands {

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

std::string page_overlay::read_page(const std::string& name) {
  auto found = changes_.find(name);
  if (found == changes_.end())
    return below_.read_page(name);
  if (found->second.what == page_change::kind::erased)
    abort_as_damaged();
  meter().charge_items();
  return found->second.bytes;
}

void page_overlay::change(std::string name, page_change x) {
  created_ += x.what == page_change::kind::created ? 1 : 0;
  auto [at, is_first] = changes_.try_emplace(std::move(name));
  auto& known = at->second;
  bytes_ += x.bytes.size() - known.bytes.size();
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
  bytes_ = created_ = 0;
  return std::exchange(changes_, {});
}

std::vector<garbage> page_overlay::take_garbage() { return std::exchange(garbage_, {}); }

} // namespace crema::commands
