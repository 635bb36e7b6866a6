#include "actors/loop/lanes.hpp"

#include "config/start_thread.hpp"

namespace crema {

class lanes::own_thread {
public:
  own_thread(caf::actor_system& system, size_t lane)
      : loop_(&system, loop_of(system), lane), keeps_running_(loop_.make_supervisor()),
        thread_(config::start_thread("crema-lane", [this] { loop_.run(); })) {
    loop_.thread_id(thread_.get_id()); // Before anybody can give it work.
  }
  own_thread(const own_thread&) = delete;
  own_thread& operator=(const own_thread&) = delete;
  ~own_thread() { stop(); }

  void stop() {
    if (!thread_.joinable())
      return;
    // The supervisor posts the removal of CAF's pipe. If a helper runs that, it has to wake the loop's own thread.
    keeps_running_.reset();
    loop_.post([this] { loop_.on_sockets_changed(); });
    thread_.join();
  }

  links_loop& loop() { return loop_; }

private:
  links_loop loop_;
  links_loop::supervisor_ptr keeps_running_;
  std::thread thread_;
};

lanes::lanes(caf::actor_system& system, size_t count) : system_(system) {
  for (size_t i = 0; i < count; ++i) {
    auto& loop = count == 1 ? loop_of(system) : threads_.emplace_back(std::make_unique<own_thread>(system, i))->loop();
    loops_.push_back(&loop);
    clients_.emplace_back(loop);
  }
}

lanes::~lanes() {
  system_.await_all_actors_done();
  for (auto& x : threads_) // Each may still be helping the loop of another.
    x->stop();
}

std::vector<client_loop*> lanes::for_clients() {
  std::vector<client_loop*> all;
  all.reserve(clients_.size());
  for (auto& x : clients_)
    all.push_back(&x);
  return all;
}

} // namespace crema
