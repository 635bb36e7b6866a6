// Clients that take locks with an expiry in strong buckets, and watch them expire. A lock must last for its time, and
// must stay gone once it has been seen gone.
#pragma once

#include "apps/simulation/world/world.hpp"
#include "protocol/modes/strong/request.hpp"

#include <functional>
#include <list>
#include <set>
#include <string>

namespace crema::simulation {

class lock_clients {
public:
  /// Two confirmed times may be 5 s off each, and clocks drift.
  static constexpr std::chrono::milliseconds clocks_apart{12'000};

  struct hooks {
    std::function<bool()> most_clocks_were_touched; ///< Then a lock may end early.
    std::function<void()> found_expired;
  };
  /// There is one client for each strong bucket with fsync that the world begins with.
  lock_clients(world& w, random_stream random, hooks h);
  void start();
  void stop() { stopped_ = true; }

private:
  struct client {
    bucket_id bucket = 0;
    std::string held{};    // The value of the last lock that it was granted, until it has seen that one gone.
    sim_time safe_until{}; // That lock cannot expire before.
    sim_time expires{};
    std::set<std::string> gone{};
  };
  using reply_fn = std::function<void(const protocol::strong::reply&)>;

  void go_on(client& c);
  void acquire(client& c);
  void read(client& c);
  void list(client& c);
  /// @param value what the key holds; empty: nothing.
  void saw(client& c, const std::string& value);
  /// Calls `then` if there is a reply, and then goes on.
  void send(client& c, protocol::strong::arguments command, reply_fn then);

  world& w_;
  random_stream random_;
  hooks hooks_;
  std::list<client> clients_;
  uint64_t locks_ = 0;
  bool stopped_ = false;
};

} // namespace crema::simulation
