#include "protocol/modes/strong/key_changes.hpp"

#include <utility>

namespace crema::protocol::strong {

const std::optional<entry>& key_changes::at(const std::string& key) {
  if (auto changed = changed_.find(key); changed != changed_.end())
    return changed->second;
  auto found = read_.find(key);
  return (found != read_.end() ? found : read_.emplace(key, stored_.read(key)).first)->second;
}

void key_changes::change(const std::string& key, std::optional<entry> x) {
  changed_.insert(read_.extract(key));
  changed_[key] = std::move(x);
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
  return std::exchange(changed_, {});
}

} // namespace crema::protocol::strong
