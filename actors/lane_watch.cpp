#include "actors/lane_watch.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>
#include <vector>

namespace crema {

namespace {

struct lane_watch_state {
  static constexpr const char* name = "lane watch";
  static constexpr std::chrono::seconds interval{2}, patience{10};

  std::vector<std::pair<std::string, caf::actor>> watched;
  std::function<void(std::string)> tell;
};
using lane_watch_self = caf::stateful_actor<lane_watch_state>*;

/// One at a time, and the same one again until it answers.
void ask_from(lane_watch_self self, size_t index) {
  const auto& st = self->state;
  if (index == st.watched.size()) {
    st.tell({});
    return self->delayed_send(self, lane_watch_state::interval, tick{});
  }
  self->request(st.watched[index].second, lane_watch_state::patience, stats_request{})
      .then([self, index](const stats&) { ask_from(self, index + 1); },
            [self, index](const caf::error& why) {
              if (why != caf::sec::request_timeout)
                return self->quit(); // The node stops.
              self->state.tell(fmt::format("{} has not answered for {} s", self->state.watched[index].first,
                                           lane_watch_state::patience.count()));
              ask_from(self, index);
            });
}

} // namespace

void watch_lanes(caf::actor_system& system, const node_children& children, std::function<void(std::string)> tell) {
  system.spawn([children, tell = std::move(tell)](lane_watch_self self) -> caf::behavior {
    auto& st = self->state;
    st.tell = tell;
    for (size_t i = 0; i < children.coordinators.size(); ++i)
      st.watched.emplace_back(fmt::format("the lane of coordinator {}", i), children.coordinators[i]);
    for (size_t i = 0; i < children.replicas.size(); ++i)
      st.watched.emplace_back(fmt::format("the replica of shard {}", i), children.replicas[i]);
    self->monitor(children.replicas.front());
    self->set_down_handler([self](const caf::down_msg&) { self->quit(); });
    self->send(self, tick{});
    return {[self](tick) { ask_from(self, 0); }};
  });
}

} // namespace crema
