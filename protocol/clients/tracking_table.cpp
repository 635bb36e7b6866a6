#include "protocol/clients/tracking_table.hpp"

namespace crema::protocol {

bool tracking_table::add(uint64_t client, std::string_view key) {
  auto found = clients_by_key_.lower_bound(key);
  if (found == clients_by_key_.end() || found->first != key) {
    found = clients_by_key_.emplace_hint(found, key, std::set<uint64_t>{});
    key_bytes_ += key.size();
  }
  if (!found->second.insert(client).second)
    return false;
  keys_by_client_[client].insert(&found->first);
  ++items_;
  return true;
}

void tracking_table::erase(uint64_t client, key_map::iterator key) {
  if (key->second.erase(client) == 0)
    return;
  --items_;
  auto own = keys_by_client_.find(client);
  own->second.erase(&key->first);
  if (own->second.empty())
    keys_by_client_.erase(own);
  if (!key->second.empty())
    return;
  key_bytes_ -= key->first.size();
  clients_by_key_.erase(key);
}

void tracking_table::remove(uint64_t client, std::string_view key) {
  if (auto found = clients_by_key_.find(key); found != clients_by_key_.end())
    erase(client, found);
}

void tracking_table::remove(uint64_t client) {
  for (auto own = keys_by_client_.find(client); own != keys_by_client_.end(); own = keys_by_client_.find(client))
    remove(client, **own->second.begin());
}

std::vector<uint64_t> tracking_table::take(std::string_view key, uint64_t spared) {
  std::vector<uint64_t> taken;
  auto found = clients_by_key_.find(key);
  if (found == clients_by_key_.end())
    return taken;
  for (auto client : found->second)
    if (client != spared)
      taken.push_back(client);
  for (auto client : taken) // Only the last one can remove the key.
    erase(client, found);
  return taken;
}

std::optional<std::string> tracking_table::next_to_evict(size_t keys_max, size_t bytes_max) {
  if (keys() <= keys_max && bytes() <= bytes_max)
    return std::nullopt;
  auto next = clients_by_key_.upper_bound(last_evicted_);
  last_evicted_ = (next != clients_by_key_.end() ? next : clients_by_key_.begin())->first;
  return last_evicted_;
}

} // namespace crema::protocol
