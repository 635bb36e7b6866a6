#include "actors/link/lobby.hpp"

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

void lobby::recognise(std::string id) {
  std::lock_guard lock{mutex_};
  known_.insert(std::move(id));
}

void lobby::recognise(const caf::node_id& id) { recognise(bytes_of(id)); }

bool lobby::knows(const std::string& id) const {
  std::lock_guard lock{mutex_};
  return known_.count(id) > 0;
}

void lobby::heard(int socket, time_point now) {
  std::lock_guard lock{mutex_};
  strangers_[socket] = now;
  if (strangers_.size() > strangers_max)
    send_away(std::min_element(strangers_.begin(), strangers_.end(),
                               [](const auto& a, const auto& b) { return a.second < b.second; }));
}

void lobby::leave(int socket) {
  std::lock_guard lock{mutex_};
  strangers_.erase(socket);
}

void lobby::send_away_silent(time_point now) {
  std::lock_guard lock{mutex_};
  for (auto s = strangers_.begin(); s != strangers_.end();) {
    auto who = s++;
    if (now - who->second >= silence_max)
      send_away(who);
  }
}

/// Its socket is closed by whoever reads from it, and finds the end; it is open here, since it has not left.
void lobby::send_away(std::map<int, time_point>::iterator who) {
  ::shutdown(who->first, SHUT_RDWR);
  strangers_.erase(who);
}

void lobby::refused(const std::string& from, std::string_view why, time_point now) {
  std::lock_guard lock{mutex_};
  ++untold_;
  if (log_ == nullptr || (told_ != time_point{} && now - told_ < tell_interval))
    return;
  told_ = now;
  log_->warn("closed {} connection(s) to the peer port that no node of a cluster makes, the last one from {}: {}",
             std::exchange(untold_, 0), from, why);
}

void lobby::warn_once(const std::string& text) {
  std::lock_guard lock{mutex_};
  if (log_ != nullptr && warned_.insert(text).second)
    log_->warn("{}", text);
}

void lobby::vouch(const std::string& id, std::vector<std::string> names) {
  std::lock_guard lock{mutex_};
  certified_[id] = std::move(names);
}

std::string lobby::objection(const caf::node_id& id, const std::string& name) const {
  std::lock_guard lock{mutex_};
  auto found = certified_.find(bytes_of(id));
  if (found == certified_.end() || std::find(found->second.begin(), found->second.end(), name) != found->second.end())
    return {};
  return fmt::format("{} shows a certificate that is for {}", name, tls::in_words(found->second));
}

uint64_t lobby::give_ticket(caf::actor end) {
  std::random_device random;
  auto ticket = std::uniform_int_distribution<uint64_t>{}(random);
  std::lock_guard lock{mutex_};
  tickets_[ticket] = std::move(end);
  return ticket;
}

caf::actor lobby::take_ticket(uint64_t ticket) {
  std::lock_guard lock{mutex_};
  auto found = tickets_.extract(ticket);
  return found ? std::move(found.mapped()) : nullptr;
}

} // namespace crema
