#include "actors/link/pending_peers.hpp"

#include "config/tls/certificate.hpp"

#include <caf/binary_serializer.hpp>
#include <fmt/format.h>

#include <sys/socket.h>

#include <algorithm>
#include <random>
#include <vector>

namespace crema {

std::string bytes_of(const caf::node_id& id) {
  std::vector<char> bytes;
  caf::binary_serializer sink{nullptr, bytes};
  if (sink(id))
    return {};
  return {bytes.begin(), bytes.end()};
}

void pending_peers::recognise(std::string id) {
  std::lock_guard lock{mutex_};
  known_.insert(std::move(id));
}

void pending_peers::recognise(const caf::node_id& id) { recognise(bytes_of(id)); }

bool pending_peers::knows(const std::string& id) const {
  std::lock_guard lock{mutex_};
  return known_.contains(id);
}

void pending_peers::heard(int socket, time_point now) {
  std::lock_guard lock{mutex_};
  unauthenticated_[socket] = now;
  if (unauthenticated_.size() > unauthenticated_max)
    send_away(std::min_element(unauthenticated_.begin(), unauthenticated_.end(),
                               [](const auto& a, const auto& b) { return a.second < b.second; }));
}

void pending_peers::leave(int socket) {
  std::lock_guard lock{mutex_};
  unauthenticated_.erase(socket);
}

void pending_peers::send_away_silent(time_point now) {
  std::lock_guard lock{mutex_};
  for (auto s = unauthenticated_.begin(); s != unauthenticated_.end();) {
    auto who = s++;
    if (now - who->second >= silence_max)
      send_away(who);
  }
}

/// Its socket is closed by whoever reads from it, and finds the end; it is open here, since it has not left.
void pending_peers::send_away(std::map<int, time_point>::iterator who) {
  ::shutdown(who->first, SHUT_RDWR);
  unauthenticated_.erase(who);
}

void pending_peers::refused(const std::string& from, std::string_view why, time_point now) {
  std::lock_guard lock{mutex_};
  ++untold_;
  if (log_ == nullptr || (told_ != time_point{} && now - told_ < tell_interval))
    return;
  told_ = now;
  log_->warn("closed {} connection(s) to the peer port that no node of a cluster makes, the last one from {}: {}",
             std::exchange(untold_, 0), from, why);
}

void pending_peers::warn_once(const std::string& text) {
  std::lock_guard lock{mutex_};
  if (log_ != nullptr && warned_.insert(text).second)
    log_->warn("{}", text);
}

void pending_peers::vouch(const std::string& id, std::vector<std::string> names) {
  std::lock_guard lock{mutex_};
  certified_[id] = std::move(names);
}

std::string pending_peers::objection(const caf::node_id& id, const std::string& name) const {
  std::lock_guard lock{mutex_};
  auto found = certified_.find(bytes_of(id));
  if (found == certified_.end() || std::find(found->second.begin(), found->second.end(), name) != found->second.end())
    return {};
  return fmt::format("{} shows a certificate that is for {}", name, tls::in_words(found->second));
}

void pending_peers::note_source(const std::string& id, const std::string& host) {
  std::lock_guard lock{mutex_};
  if (sources_.size() >= unauthenticated_max)
    sources_.clear();
  sources_[id] = host;
}

std::string pending_peers::source_of(const caf::node_id& id) const {
  std::lock_guard lock{mutex_};
  auto found = sources_.find(bytes_of(id));
  return found != sources_.end() ? found->second : "";
}

void pending_peers::note_call(peer_call call) {
  std::lock_guard lock{mutex_};
  if (calls_.size() < calls_max)
    calls_.insert(std::move(call));
}

std::set<peer_call> pending_peers::take_calls() {
  std::lock_guard lock{mutex_};
  return std::exchange(calls_, {});
}

uint64_t pending_peers::give_ticket(caf::actor end) {
  std::random_device random;
  auto ticket = std::uniform_int_distribution<uint64_t>{}(random);
  std::lock_guard lock{mutex_};
  tickets_[ticket] = std::move(end);
  return ticket;
}

caf::actor pending_peers::take_ticket(uint64_t ticket) {
  std::lock_guard lock{mutex_};
  auto found = tickets_.extract(ticket);
  return found ? std::move(found.mapped()) : nullptr;
}

} // namespace crema
