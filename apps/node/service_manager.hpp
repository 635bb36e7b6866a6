// Tells systemd that the node is ready, and keeps its watchdog quiet (sd_notify(3)). Without NOTIFY_SOCKET in the
// environment it does nothing.
#pragma once

#include "config/periodic_thread.hpp"

#include <functional>
#include <string>

namespace crema {

class service_manager {
public:
  /// @param is_live is asked on another thread. While it is false the watchdog runs out, and systemd restarts the node.
  explicit service_manager(std::function<bool()> is_live);

  void ready(const std::string& status) const { notify("READY=1\nSTATUS=" + status); }
  /// Postpones the timeout of the start by a minute.
  void still_starting(const std::string& status) const { notify("EXTEND_TIMEOUT_USEC=60000000\nSTATUS=" + status); }
  void stopping() const { notify("STOPPING=1"); }

private:
  void notify(const std::string& state) const;

  std::string socket_;
  config::periodic_thread watchdog_;
};

} // namespace crema
