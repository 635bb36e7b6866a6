// The connection of one lane with the same lane of a peer (lane_link.cpp). It carries batches in CAF's frames, and no
// other thread touches it.
#pragma once

#include "actors/link/open_connection.hpp"
#include "actors/link/wide_scribe.hpp"
#include "actors/loop/client_sockets.hpp"
#include "protocol/link/basp_gate.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace crema {

class lane_socket final : private client_loop::watcher {
public:
  /// @param there an actor of the peer. Nothing is delivered after its end, or after the loss of CAF's link with it.
  /// @param broken is told why, once. It must not destroy this object at once.
  lane_socket(links_loop& lane, open_connection connection, caf::strong_actor_ptr there,
              std::function<void(const std::string&)> broken);
  lane_socket(const lane_socket&) = delete;
  lane_socket& operator=(const lane_socket&) = delete;
  ~lane_socket();

  /// From now on the lane's batches for the peer go this way.
  void begin_sending();
  void begin_reading();

  /// Whole frames are appended to it.
  std::vector<char>& output() { return output_; }
  /// What the socket takes at once; the rest when it takes more.
  void send();

private:
  void on_socket(client_loop::directions ready) override;
  void write();
  void read();
  void take_frames();
  void deliver(protocol::basp_gate::actors between, std::string_view payload);
  void fail(const std::string& why);
  void close();

  links_loop& lane_;
  client_sockets sockets_{lane_};
  int fd_; // -1: closed.
  const std::unique_ptr<tls::socket> tls_;
  const caf::strong_actor_ptr there_;
  const std::function<void(const std::string&)> broken_;
  client_loop::directions awaited_;
  protocol::basp_gate gate_{protocol::basp_gate::side::dialled, {}};
  std::vector<char> input_, output_;
  size_t received_ = 0, sent_ = 0; // At the front of them.
  // CAF's own tables are behind locks that all lanes share.
  boost::unordered_flat_map<caf::actor_id, caf::strong_actor_ptr> senders_, receivers_;
};

} // namespace crema
