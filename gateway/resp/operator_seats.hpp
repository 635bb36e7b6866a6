// The few connections beyond max_clients: operators get in when clients have taken every place.
//
// Nobody can be told from an operator before he asks for something. So anybody is seated, and of what he asks only what
// operators need is answered (connection::is_sent_away). Who says nothing leaves after a moment, and who waits for
// nothing makes room for the next: however many clients try to get in, the one who came last is heard.
#pragma once

#include "gateway/context/options.hpp"
#include "gateway/resp/timer.hpp"

#include <functional>
#include <vector>

namespace crema::gateway::resp {

class client_socket;

/// Of one gateway thread, and for that thread only.
class operator_seats {
public:
  /// @param send_away ends the connection at once, which leaves its seat.
  operator_seats(boost::asio::io_context& clock, client_loop& home, std::function<void(client_socket&)> send_away)
      : silence_(clock, home), send_away_(std::move(send_away)) {}

  /// @returns false if all seats are taken by connections that wait for replies.
  bool make_room();
  void take(client_socket& s);
  /// Does nothing if it has none.
  void leave(client_socket& s);
  /// Nobody is sent away any more.
  void stop() { silence_.cancel(); }

private:
  struct seat {
    client_socket* who;
    bool was_silent; // When last looked at.
  };
  void free_those_of_clients();
  void watch_silence();

  std::vector<seat> seats_; // The one who came first is the first.
  timer silence_;
  std::function<void(client_socket&)> send_away_;
};

} // namespace crema::gateway::resp
