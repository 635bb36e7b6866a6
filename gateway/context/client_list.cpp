#include "gateway/context/client_list.hpp"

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
    if (!x.board->killed && (ids.empty() || ids.count(id) > 0))
      result.push_back({x.info, x.board->seen()});
  return result;
}

} // namespace crema::gateway::resp
