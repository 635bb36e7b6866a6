#include "protocol/modes/strong/key_changes.hpp"

#include <utility>

namespace crema::protocol::strong {

namespace {

size_t value_bytes_of(const std::optional<entry>& x) { return x ? x->value.size() : 0; }

} // namespace

const std::optional<entry>& key_changes::at(const std::string& key) {
  if (auto changed = changed_.find(key); changed != changed_.end())
    return changed->second;
  auto found = read_.find(key);
  if (found == read_.end()) {
    if (read_bytes_ > read_bytes_max()) {
      auto last = read_.extract(last_read_);
      read_.clear();
      read_.insert(std::move(last));
      read_bytes_ = 0;
    }
    found = read_.emplace(key, stored_.read(key)).first;
    read_bytes_ += value_bytes_of(found->second);
  }
  if (read_bytes_ > read_bytes_max())
    last_read_ = key;
  return found->second;
}

void key_changes::change(const std::string& key, std::optional<entry> x) {
  auto read = read_.extract(key);
  if (read)
    read.mapped().reset();
  changed_.insert(std::move(read));
  auto& holds = changed_[key];
  changed_bytes_ += value_bytes_of(x) - value_bytes_of(holds);
  holds = std::move(x);
}

const entry* key_changes::find(const std::string& key) {
  const auto& x = at(key);
  return x && !expired(x->expires_at, now_ms_) ? &*x : nullptr;
}

void key_changes::put(const std::string& key, entry x) { change(key, std::move(x)); }

bool key_changes::erase(const std::string& key) {
  if (find(key) == nullptr)
    return false;
  change(key, std::nullopt);
  return true;
}

std::optional<key_names> key_changes::names() {
  auto all = stored_.names(now_ms_);
  if (!all)
    return all;
  for (const auto& [key, holds] : changed_)
    if (find(key) != nullptr)
      all->insert(key);
    else
      all->erase(key);
  return all;
}

std::map<std::string, std::optional<entry>> key_changes::take() {
  read_.clear();
  read_bytes_ = changed_bytes_ = 0;
  return std::exchange(changed_, {});
}

} // namespace crema::protocol::strong
