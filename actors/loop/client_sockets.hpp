// Clients' connections on a lane (lanes.hpp), beside the actors that serve them.
#pragma once

#include "actors/loop/links_loop.hpp"
#include "messages/client_loop.hpp"

#include <memory>
#include <unordered_map>

namespace crema {

class client_sockets final : public client_loop {
public:
  /// @param loop outlives this object.
  explicit client_sockets(links_loop& loop);
  ~client_sockets() override;

  void post(std::function<void()> what) override;
  void watch(int socket, watcher& who, directions awaited) override;
  void close(int socket) override;

private:
  class guest;

  links_loop& loop_;
  std::unordered_map<int, std::unique_ptr<guest>> guests_;
};

} // namespace crema
