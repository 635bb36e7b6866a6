#include "actors/loop/client_sockets.hpp"

#include <caf/io/network/event_handler.hpp>

#include <utility>

namespace crema {

using io_operation = caf::io::network::operation;

/// Closes its socket when it is destroyed.
class client_sockets::guest final : public caf::io::network::event_handler {
public:
  guest(links_loop& loop, int socket) : event_handler(loop, socket), loop_(loop) {}

  void await(watcher& who, directions wanted) {
    who_ = &who;
    change(io_operation::read, awaited_.in, wanted.in);
    change(io_operation::write, awaited_.out, wanted.out);
  }
  void leave() {
    who_ = nullptr;
    change(io_operation::read, awaited_.in, false);
    change(io_operation::write, awaited_.out, false);
  }

  void handle_event(io_operation op) override {
    loop_.on_event(true);
    if (op == io_operation::propagate_error) // CAF forgets the socket then.
      awaited_ = {};
    if (who_ != nullptr)
      who_->on_socket({op != io_operation::write, op != io_operation::read});
  }
  void removed_from_loop(io_operation) override {}
  void graceful_shutdown() override {}

private:
  void change(io_operation op, bool& before, bool now) {
    if (std::exchange(before, now) == now)
      return;
    now ? loop_.add(op, fd(), this) : loop_.del(op, fd(), this);
    loop_.on_sockets_changed();
  }

  links_loop& loop_;
  watcher* who_ = nullptr;
  directions awaited_;
};

client_sockets::client_sockets(links_loop& loop) : loop_(loop) {}

client_sockets::~client_sockets() = default;

void client_sockets::post(std::function<void()> what) { loop_.post(std::move(what)); }

void client_sockets::watch(int socket, watcher& who, directions awaited) {
  auto& x = guests_[socket];
  if (!x)
    x = std::make_unique<guest>(loop_, socket);
  x->await(who, awaited);
}

void client_sockets::close(int socket) {
  auto found = guests_.find(socket);
  if (found == guests_.end())
    return;
  found->second->leave();
  loop_.add_due(std::move(found->second));
  guests_.erase(found);
}

} // namespace crema
