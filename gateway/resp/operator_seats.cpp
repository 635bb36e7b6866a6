#include "gateway/resp/operator_seats.hpp"

#include "gateway/resp/client_socket.hpp"

#include <algorithm>

namespace crema::gateway::resp {

/// Some have got the place of a client meanwhile.
void operator_seats::free_those_of_clients() {
  auto is_client = [](const seat& x) { return !x.who->info().beyond; };
  seats_.erase(std::remove_if(seats_.begin(), seats_.end(), is_client), seats_.end());
}

bool operator_seats::make_room() {
  free_those_of_clients();
  if (seats_.size() < operators_max)
    return true;
  auto idle = std::find_if(seats_.begin(), seats_.end(), [](const seat& x) { return x.who->idle(); });
  if (idle == seats_.end())
    return false;
  send_away_(*idle->who);
  return true;
}

void operator_seats::take(client_socket& s) {
  seats_.push_back({&s, false});
  if (seats_.size() == 1)
    watch_silence();
}

void operator_seats::leave(client_socket& s) {
  auto is_it = [&s](const seat& x) { return x.who == &s; };
  seats_.erase(std::remove_if(seats_.begin(), seats_.end(), is_it), seats_.end());
}

void operator_seats::watch_silence() {
  constexpr std::chrono::seconds patience{1};
  silence_.start(patience, [this] {
    free_those_of_clients();
    std::vector<client_socket*> silent;
    for (auto& x : seats_)
      if (!x.who->asked_by_operator() && std::exchange(x.was_silent, true))
        silent.push_back(x.who);
    for (auto* s : silent)
      send_away_(*s);
    if (!seats_.empty())
      watch_silence();
  });
}

} // namespace crema::gateway::resp
