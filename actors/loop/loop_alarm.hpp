// Wakes a loop from another thread. The loop needs no system call to reset it, unlike CAF's pipe, which it has to read.
#pragma once

#include <caf/io/network/event_handler.hpp>

namespace crema {

class links_loop;

class loop_alarm final : public caf::io::network::event_handler {
public:
  explicit loop_alarm(links_loop& loop);

  /// From any thread.
  void ring() const;

private:
  void handle_event(caf::io::network::operation op) override;
  void removed_from_loop(caf::io::network::operation) override {}
  void graceful_shutdown() override {}

  links_loop& loop_;
};

} // namespace crema
