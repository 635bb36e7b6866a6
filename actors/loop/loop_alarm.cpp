#include "actors/loop/loop_alarm.hpp"

#include "actors/loop/links_loop.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <cerrno>
#include <system_error>

namespace crema {

/// The counter is never read, so the socket has to be edge-triggered. CAF adds its flags to those of the handler.
loop_alarm::loop_alarm(links_loop& loop) : event_handler(loop, ::eventfd(0, EFD_CLOEXEC)), loop_(loop) {
  if (fd() < 0)
    throw std::system_error(errno, std::generic_category(), "eventfd");
  eventbf(static_cast<int>(EPOLLET));
  activate();
  eventbf(0); // It is not registered yet.
}

void loop_alarm::ring() const {
  if (::eventfd_write(fd(), 1) != 0)
    throw std::system_error(errno, std::generic_category(), "eventfd_write");
}

void loop_alarm::handle_event(caf::io::network::operation) { loop_.on_event(); }

} // namespace crema
