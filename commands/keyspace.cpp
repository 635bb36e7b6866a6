#include "commands/keyspace.hpp"

#include <utility>

namespace crema::commands {

namespace {

size_t value_bytes_of(const std::optional<entry>& x) { return x ? x->value.size() : 0; }

} // namespace

std::string_view type_name(value_type type) {
  constexpr std::string_view names[] = {"string", "list", "set", "zset", "hash", "stream"};
  return names[static_cast<size_t>(type)];
}

const std::optional<entry>& keyspace::at(const std::string& key) {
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

void keyspace::change(const std::string& key, std::optional<entry> x) {
  auto read = read_.extract(key);
  if (read)
    read.mapped().reset();
  changed_.insert(std::move(read));
  auto& holds = changed_[key];
  changed_bytes_ += value_bytes_of(x) - value_bytes_of(holds);
  holds = std::move(x);
}

const entry* keyspace::find(const std::string& key) {
  const auto& x = at(key);
  return x && !expired(x->expires_at, now_ms_) ? &*x : nullptr;
}

result<const entry*> keyspace::find_string(const std::string& key) {
  const auto* found = find(key);
  if (found != nullptr && found->type != value_type::string)
    return fail("WRONGTYPE Operation against a key holding the wrong kind of value");
  return found;
}

void keyspace::put(const std::string& key, entry x) { change(key, std::move(x)); }

void keyspace::set_expiry(const std::string& key, expiry_ms at) {
  auto changed = *find(key);
  changed.expires_at = at;
  put(key, std::move(changed));
}

bool keyspace::erase(const std::string& key) {
  if (find(key) == nullptr)
    return false;
  change(key, std::nullopt);
  return true;
}

std::optional<key_names> keyspace::names() {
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

std::map<std::string, std::optional<entry>> keyspace::take() {
  read_.clear();
  read_bytes_ = changed_bytes_ = 0;
  return std::exchange(changed_, {});
}

} // namespace crema::commands
