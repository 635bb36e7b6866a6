// What a gateway thread does with all its connections.
#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/worker.hpp"
#include "protocol/health/node_condition.hpp"

#include <algorithm>

namespace crema::gateway::resp {

template <class F>
void worker::for_each_session(F what) {
  std::vector<client_socket*> all;
  for (const auto& [s, owned] : sessions_)
    all.push_back(s);
  for (auto* s : all) {
    what(*s);
    if (s->finished())
      destroy(*s);
  }
}

void worker::drained() {
  post([this] {
    idle_timer_.cancel();
    if (env_.sends_clients_away())
      send_idle_away();
    if (env_.condition()->fault.steps_aside) // Commands in flight would only wait for their deadlines.
      for_each_session([](client_socket& s) {
        if (!s.asked_by_operator())
          s.close();
      });
  });
}

void worker::ready() {
  post([this] {
    look_at_clock();
    for_each_session([](client_socket& s) { s.pump(); });
  });
}

void worker::close_clients(const std::vector<uint64_t>& ids) {
  post([this, ids] {
    for_each_session([&ids](client_socket& s) {
      if (std::find(ids.begin(), ids.end(), s.info().id) != ids.end())
        s.close();
    });
  });
}

void worker::unblock_client(uint64_t id, const commands::reply& last) {
  post([this, id, last] {
    for (const auto& [s, owned] : sessions_)
      if (s->info().id == id && s->blocked())
        poller_.unblock(*s, last);
  });
}

void worker::tell_monitors(const std::shared_ptr<const std::string>& line) {
  if (!has_monitors_)
    return;
  post([this, line] {
    for (auto* s : std::vector<client_socket*>(monitors_)) {
      if (s->closing())
        continue;
      s->tell([&line](writer& out) { out.simple(*line); });
      s->closing() ? s->close() : s->pump(); // Who does not read is not waited for.
      if (s->finished())
        destroy(*s);
    }
  });
}

void worker::follow_tracking(connection& who) { tracking_.follow_options(static_cast<client_socket&>(who)); }

void worker::watch_commands(connection& who, bool on) {
  auto* s = static_cast<client_socket*>(&who);
  if (on)
    monitors_.push_back(s);
  else
    monitors_.erase(std::find(monitors_.begin(), monitors_.end(), s));
  has_monitors_ = !monitors_.empty();
}

/// Who does not ask for anything does not notice that it is to go elsewhere.
void worker::send_idle_away() {
  constexpr std::chrono::seconds patience{1};
  idle_timer_.start(patience, [this] {
    if (!env_.sends_clients_away())
      return;
    for_each_session([](client_socket& s) { s.leave_if_idle(); });
    send_idle_away();
  });
}

void worker::begin_drain(std::chrono::milliseconds grace) {
  draining_ = true;
  idle_timer_.cancel();
  seats_.stop();
  close_after(grace);
  for_each_session([](client_socket& s) { s.drain(); });
  end_if_settled();
}

void worker::close_after(std::chrono::milliseconds grace) {
  grace_timer_.start(grace, [this, grace] {
    close_after(grace);
    for_each_session([](client_socket& s) {
      if (!s.awaits_outcome())
        s.close();
    });
  });
}

void worker::end_if_settled() {
  auto has_pops = [](const auto& session) { return session.first->holds_pops(); };
  if (draining_ && open_ == 0 && poller_.is_settled() && std::none_of(sessions_.begin(), sessions_.end(), has_pops))
    end();
}

void worker::end() {
  if (std::exchange(*stopped_, true))
    return;
  inbox_->detach();
  grace_timer_.cancel();
  reminder_timer_.cancel();
  poller_.stop();
  tracking_.stop();
  end_.set_value(); // This object may go now.
}

} // namespace crema::gateway::resp
