#include "apps/node/history_keeper.hpp"

#include <unistd.h>

namespace crema {

namespace {

uint64_t host_time_ms() {
  return static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1});
}

} // namespace

history_keeper::history_keeper(std::string data_dir, std::vector<config::address> configured, spdlog::logger& log)
    : data_dir_(std::move(data_dir)), configured_(std::move(configured)) {
  if (auto stored = storage::read_history(data_dir_))
    history_ = std::move(*stored);
  else if (::access(data_dir_.c_str(), X_OK) == 0) // Else the start fails, and says why.
    log.warn("{}, so earlier repairs and restarts are forgotten", stored.error().text);
}

std::vector<config::address> history_keeper::peers() const {
  auto all = configured_;
  for (const auto& text : history_.members)
    if (config::address x; config::read_address(text, x).empty() && std::count(all.begin(), all.end(), x) == 0)
      all.push_back(std::move(x));
  return all;
}

protocol::incidents history_keeper::recent() const {
  using protocol::count_recent, protocol::incidents;
  auto now_ms = host_time_ms();
  return {"", count_recent(history_.repairs_ms, now_ms, incidents::repairs_window),
          count_recent(history_.restarts_ms, now_ms, incidents::restarts_window)};
}

result<void> history_keeper::note_restart() {
  has_crashed_ = true;
  auto next = history_;
  next.restarts_ms.push_back(host_time_ms());
  return save(std::move(next));
}

result<void> history_keeper::note_repair(bool is_resumed, bool rejoins) {
  auto next = history_;
  if (!is_resumed)
    next.repairs_ms.push_back(host_time_ms());
  next.rejoins = rejoins;
  return save(std::move(next));
}

result<void> history_keeper::note_ring(const protocol::ring& ring, uint64_t origin, node_id self) {
  std::vector<std::string> members;
  for (const auto& m : ring.members)
    if (m.id != self && !m.host.empty())
      members.push_back(config::to_string({m.host, m.peer_port}));
  if (!history_.rejoins && history_.origin == origin && history_.members == members)
    return {};
  return save({origin, std::move(members), history_.repairs_ms, history_.restarts_ms, false});
}

result<void> history_keeper::save(storage::node_history next) {
  CREMA_CHECK(storage::write_history(data_dir_, next));
  history_ = std::move(next);
  return {};
}

} // namespace crema
