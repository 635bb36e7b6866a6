#include "config/resolve.hpp"

#include <sys/socket.h>

#include <future>
#include <system_error>
#include <thread>

namespace crema::config {

namespace {

addresses ask(const std::string& host, const std::string& service, int flags) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addresses result;
  addrinfo* list = nullptr;
  result.error = ::getaddrinfo(host.c_str(), service.empty() ? nullptr : service.c_str(), &hints, &list);
  result.list.reset(list);
  return result;
}

addresses nothing_now() {
  addresses result;
  result.error = EAI_AGAIN;
  return result;
}

} // namespace

addresses resolve(const std::string& host, const std::string& service, int flags, std::chrono::milliseconds limit,
                  const std::function<bool()>& cancelled) {
  constexpr std::chrono::milliseconds slice{50};
  if (auto result = ask(host, service, flags | AI_NUMERICHOST); result.error != EAI_NONAME)
    return result; // An address: nobody else is asked.
  std::packaged_task<addresses()> lookup{[host, service, flags] { return ask(host, service, flags); }};
  auto answer = lookup.get_future();
  try {
    std::thread{std::move(lookup)}.detach(); // A lookup cannot be stopped, so its thread may outlive this call.
  } catch (const std::system_error&) {
    return nothing_now(); // No thread to be had.
  }
  auto deadline = std::chrono::steady_clock::now() + limit;
  while (answer.wait_for(slice) == std::future_status::timeout)
    if (std::chrono::steady_clock::now() >= deadline || (cancelled && cancelled()))
      return nothing_now();
  return answer.get();
}

} // namespace crema::config
