// What a gateway thread does with all its connections.
#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/worker.hpp"
#include "protocol/health/node_condition.hpp"

#include <algorithm>

namespace crema::gateway::resp {

template <class F>
void worker::for_each_session(F what) {
  std::vector<client_socket*> all;
  all.reserve(sessions_.size());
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
    if (env_.condition()->fault.steps_aside) // Only pops are worth waiting for.
      for_each_session([](client_socket& s) {
        if (!s.asked_by_operator())
          s.pops().empty() ? s.close() : s.drain();
      });
  });
}

void worker::ready() {
  loop_.post([this, stopped = stopped_] {
    if (*stopped || env_.doubts_users())
      return;
    follow_users();
    look_at_clock();
    auto held = std::exchange(held_, {});
    for_each_session([](client_socket& s) { s.pump(); });
    for (const auto& what : held)
      if (!*stopped)
        what();
  });
}

void worker::follow_users() {
  if (auto version = env_.users_version(); std::exchange(users_version_, version) == version)
    return;
  look_at_clock();
  for_each_session([this](client_socket& s) {
    s.follow_view();
    if (!std::exchange(s.client().rights_have_changed, false))
      return;
    if (s.has_write_in_flight() || s.has_abandoned_requests())
      revoked_[&s] = s.next_sequence();
    end_revoked_waits(s);
    s.pump();
  });
}

void worker::await_revoked_writes(std::function<void()> then) {
  post([this, then = std::move(then)] {
    follow_users();
    auto have_ended = [this] {
      std::erase_if(revoked_, [](const auto& x) {
        auto& s = *x.first;
        return !s.has_abandoned_requests() && (s.has_answered_before(x.second) || !s.has_write_in_flight());
      });
      return revoked_.empty();
    };
    write_waits_.push_back({have_ended, then});
    poll_write_waits();
  });
}

void worker::poll_write_waits() {
  look_at_clock();
  for (auto& wait : std::exchange(write_waits_, {}))
    wait.is_over() ? wait.then() : write_waits_.push_back(std::move(wait));
  if (!write_waits_.empty())
    writes_timer_.start(std::chrono::milliseconds{1}, [this] { poll_write_waits(); });
}

/// Ends what a connection waits for without sending commands, if its user may no longer ask for it.
void worker::end_revoked_waits(client_socket& s) {
  tracking_.forget_reads(s);
  const auto* command = poller_.command_of(s);
  if (command == nullptr)
    return;
  argument_views args{command->begin(), command->end()};
  auto allowed = s.closing() ? result<void>{} : s.client().check_right(*find_command(args), args);
  // An open attempt may still pop. Closing the connection pushes that element back.
  if (s.closing() || (!allowed && !poller_.is_waiting(s)))
    s.close();
  else if (!allowed)
    poller_.unblock(s, commands::reply::error(allowed.error().text));
}

void worker::close_idle_clients() {
  auto timeout_us = static_cast<uint64_t>(env_.idle_timeout_s) * 1'000'000;
  if (timeout_us == 0)
    return timeout_timer_.cancel();
  look_at_clock();
  for_each_session([timeout_us](client_socket& s) {
    if (s.idle_us() > timeout_us)
      s.close();
  });
  timeout_timer_.start(std::chrono::seconds{1}, [this] { close_idle_clients(); });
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

void worker::follow_pause(uint64_t spared, std::function<void()> then) {
  constexpr uint64_t patience_us = 1'000'000; // Less than a peer waits for the answer.
  post([this, spared, then = std::move(then)] {
    review_paused();
    auto is_over = [this, spared, until_us = stats_.now_us + patience_us] {
      auto writes = [spared](const auto& x) { return x.first->info().id != spared && x.first->has_write_in_flight(); };
      return env_.pause.mode_at(stats_.now_us) == pause_mode::none || stats_.now_us >= until_us ||
             none_of(sessions_, writes);
    };
    write_waits_.push_back({is_over, then});
    poll_write_waits();
  });
}

/// Offers each paused command again, now and at the end of the pause. The command of a client that has left is dropped.
void worker::review_paused() {
  constexpr uint64_t timer_ms_max = 3'600'000;
  look_at_clock();
  auto left_us = env_.pause.left_us(stats_.now_us);
  if (left_us > 0)
    pause_timer_.start(std::chrono::milliseconds{std::min(left_us / 1000 + 1, timer_ms_max)},
                       [this] { review_paused(); });
  for_each_session([](client_socket& s) {
    if (!s.paused())
      return;
    s.client().set_paused(false);
    s.is_gone() ? s.close() : s.pump();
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
      if (!s.awaits_outcome() && !s.owes_script_reply())
        s.close();
    });
  });
}

void worker::end_if_settled() {
  auto has_pops = [](const auto& session) { return session.first->holds_pops(); };
  if (draining_ && open_ == 0 && poller_.is_settled() && stepped_.empty() &&
      std::none_of(sessions_.begin(), sessions_.end(), has_pops))
    end();
}

void worker::end() {
  if (std::exchange(*stopped_, true))
    return;
  inbox_->detach();
  grace_timer_.cancel();
  timeout_timer_.cancel();
  reminder_timer_.cancel();
  pause_timer_.cancel();
  writes_timer_.cancel();
  poller_.stop();
  tracking_.stop();
  end_.set_value(); // This object may go now.
}

} // namespace crema::gateway::resp
