#include "gateway/context/client_list.hpp"

#include <unordered_set>

namespace crema::gateway::resp {

void client_list::update(const client_info& info, activity_board& board) {
  std::lock_guard lock(mutex_);
  clients_[info.id] = {info, &board};
}

void client_list::remove(uint64_t id) {
  std::lock_guard lock(mutex_);
  clients_.erase(id);
}

void client_list::kill(const std::vector<uint64_t>& ids) {
  std::lock_guard lock{mutex_};
  for (auto id : ids)
    if (auto found = clients_.find(id); found != clients_.end())
      found->second.board->killed = true;
}

bool client_list::has(uint64_t id) const {
  std::lock_guard lock{mutex_};
  auto found = clients_.find(id);
  return found != clients_.end() && !found->second.board->killed;
}

std::vector<client_list::client> client_list::all(const std::set<uint64_t>& ids) const {
  std::lock_guard lock(mutex_);
  std::vector<client> result;
  for (const auto& [id, x] : clients_)
    if (!x.board->killed && (ids.empty() || ids.contains(id)))
      result.push_back({x.info, x.board->seen()});
  return result;
}

client_list::counts client_list::count() const {
  counts sum;
  std::unordered_set<uint64_t> keys, removals;
  std::lock_guard lock{mutex_};
  for (const auto& [id, x] : clients_) {
    auto now = x.board->seen();
    sum.subscribers += x.info.is_subscriber() ? 1 : 0;
    sum.watchers += now.watched > 0 ? 1 : 0;
    if (now.blocked == 0 || now.paused != 0)
      continue;
    auto awaited = x.board->awaited();
    keys.insert(awaited.hashes.begin(), awaited.hashes.end());
    if (awaited.ends_on_removal)
      removals.insert(awaited.hashes.begin(), awaited.hashes.end());
  }
  sum.awaited_keys = keys.size();
  sum.awaited_removals = removals.size();
  return sum;
}

} // namespace crema::gateway::resp
