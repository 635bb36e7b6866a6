#include "gateway/resp/client_socket.hpp"

#include "base/large_buffer.hpp"
#include "config/tls/credentials.hpp"
#include "gateway/resp/worker.hpp"
#include "gateway/wire/sockets.hpp"

#include <fmt/format.h>
#include <spdlog/logger.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

namespace crema::gateway::resp {

using error = boost::system::error_code;

namespace {

// A connection with more to read lets the others have their turn after so many reads.
constexpr int reads_per_turn = 4;
// Of what a client still sends when it is sent away, this much is read: bytes left unread make the system reset the
// connection, and then the client may lose the last reply.
constexpr int last_reads = 16;

// So much of one connection is not worth counting; all that is counted is together at most this on a node.
constexpr size_t unfinished_free = size_t{64} << 10;
constexpr uint64_t unfinished_max = uint64_t{256} << 20;
// So much is taken from one client that does not read its replies, and from all such clients.
constexpr size_t kept_max = size_t{32} << 20;
constexpr uint64_t kept_by_all_max = uint64_t{128} << 20;
// A client whose kept commands are at their limit, and that reads nothing for so long, is taken to wait for the node.
constexpr std::chrono::seconds deadlock_after{30};
// A connection whose kept commands run lets the others have their turn after so much output.
constexpr int outputs_per_turn = 4;

/// Sets TCP_NODELAY, which also flushes pending output.
void send_at_once(int socket) {
  int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

/// Sets TCP_CORK, to hold back output under TLS, whose records this code does not send itself.
void keep_back(int socket, bool on) {
  int value = on ? 1 : 0;
  ::setsockopt(socket, IPPROTO_TCP, TCP_CORK, &value, sizeof value);
}

/// What the client has sent, and was not read yet.
size_t unread_bytes(int socket) {
  int size = 0;
  return ::ioctl(socket, FIONREAD, &size) == 0 ? static_cast<size_t>(size) : 0;
}

} // namespace

client_socket::client_socket(worker& home, client_info info)
    : connection(home.env(), home.stats(), home, std::move(info)), home_(home), socket_(this->info().descriptor),
      read_at_us_(env().steady_us()), begun_(env().opts().tls == nullptr || this->info().on_unix_socket),
      backlog_(uint64_t{env().opts().backlog_ms} * 1000) {
  send_at_once(socket_);
  watch_for_life(socket_);
}

void client_socket::start() { await({true, false}); }

void client_socket::await(client_loop::directions wanted) {
  if (closed_ || (wanted.in == awaited_.in && wanted.out == awaited_.out))
    return;
  awaited_ = wanted;
  home_.loop().watch(socket_, *this, awaited_);
}

void client_socket::on_socket(client_loop::directions ready) {
  home_.look_at_clock();
  if (ready.out && awaited_.out)
    pump();
  if (ready.in && awaited_.in && !closed_) {
    if (!begun_ || may_read())
      on_readable();
    else
      await({false, awaited_.out}); // Until pump() finds that there is room.
  }
  if (finished())
    home_.destroy(*this);
}

void client_socket::later(bool& waiting, void (client_socket::*go_on)()) {
  if (closed_ || std::exchange(waiting, true))
    return;
  ++turns_;
  home_.post([this, &waiting, go_on] {
    home_.look_at_clock();
    --turns_;
    waiting = false;
    if (!closed_)
      (this->*go_on)();
    if (finished())
      home_.destroy(*this);
  });
}

bool client_socket::begin() {
  const auto& own = *env().opts().tls;
  if (tls_)
    return shake_hands();
  char first = 0;
  auto got = ::recv(socket_, &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return false;
  if (got == 1 && first == tls::first_byte) {
    tls_ = std::make_unique<tls::socket>(own.connection(tls::credentials::role::client), socket_,
                                         tls::socket::side::accepted);
    after(handshake_max, &client_socket::close);
    return shake_hands();
  }
  begun_ = true;
  if (got == 1 && (own.how().clients == tls::use::require || info().needs_tls))
    break_off("ERR this node takes clients by TLS only: redis-cli --tls --cacert ca.crt, or rediss:// in place of "
              "redis://");
  return true;
}

bool client_socket::shake_hands() {
  auto state = tls_->handshake();
  if (state == tls::socket::state::closed || state == tls::socket::state::failed) {
    eof_ = true;
    check_end(); // The client may read why.
  }
  if (state != tls::socket::state::done)
    return false;
  begun_ = true;
  timer_.reset();
  if (const auto* certificate = tls_->shown(); certificate != nullptr && env().opts().tls->how().certificates_log_in())
    log_in_by_certificate(tls::holder_of(certificate));
  return true;
}

void client_socket::after(std::chrono::milliseconds delay, void (client_socket::*go_on)()) {
  if (!timer_)
    timer_ = std::make_unique<timer>(home_.clock(), home_.loop());
  timer_->start(delay, [this, go_on] {
    home_.look_at_clock();
    (this->*go_on)();
    if (finished())
      home_.destroy(*this);
  });
}

void client_socket::on_readable() try {
  if (home_.sockets().has_ended(socket_)) // Its commands could not be answered.
    return close();
  if (!begun_ && !begin())
    return;
  for (int i = 0; i < reads_per_turn && may_read() && read_once(); ++i) {
  }
  pump();
} catch (const std::exception& e) {
  fail(e);
}

bool client_socket::read_once() {
  auto& buffer = home_.read_buffer();
  error e;
  auto size = read_some(socket_, tls_.get(), buffer.data(), buffer.size(), e);
  if (e) {
    if (e == boost::asio::error::eof)
      eof_ = true; // It may still read the replies to what it sent.
    else if (!would_block(e))
      close();
    return false;
  }
  home_.stats().bytes_in.add(size);
  read_at_us_ = home_.stats().now_us;
  home_.tracking().catch_up();
  take_in(std::string_view(buffer.data(), size));
  return size == buffer.size();
}

bool client_socket::take_in(std::string_view fresh) {
  if (input_.empty()) { // The usual case: nothing is left over, and nothing will be.
    auto consumed = run_commands(fresh);
    input_.assign(fresh.substr(consumed));
    return consumed > 0;
  }
  reserve_for_request(input_, fresh.size());
  input_.append(fresh);
  auto owner = input_.size() >= shared_input_bytes_min ? std::make_shared<std::string>() : nullptr;
  set_input_owner(owner);
  auto consumed = run_commands(std::string_view(input_).substr(used_));
  used_ += consumed;
  set_input_owner(nullptr);
  if (owner.use_count() > 1) { // The bytes keep their address.
    owner->swap(input_);
    input_.assign(*owner, std::exchange(used_, 0));
  }
  if (used_ == input_.size()) {
    std::string().swap(input_);
    used_ = 0;
  } else if (used_ > input_.size() / 2) {
    input_.erase(0, used_);
    used_ = 0;
  }
  count_input();
  return consumed > 0;
}

size_t client_socket::run_commands(std::string_view input) {
  auto consumed = consume(input, backlog_.overdue());
  backlog_.consumed(consumed);
  return consumed;
}

void client_socket::look_at_backlog() {
  auto is_held_up = !input_.empty() && !wants_input();
  // The commands behind a long script wait for that script, which says nothing of the node's load.
  auto now_us = home_.stats().now_us;
  auto awaits_script =
      is_held_up && awaits_script_since(now_us - std::min(now_us, uint64_t{env().opts().backlog_ms} * 1000 / 2));
  if (closed_ || awaited_.out || blocked() || awaits_script ||
      (nothing_in_flight() && behind_ && unread_bytes(socket_) == 0))
    backlog_.excuse();
  else if (is_held_up && !nothing_in_flight())
    measure_backlog();
  if (std::exchange(behind_, backlog_.is_behind()) != backlog_.is_behind())
    behind_ ? ++env().counters.behind : --env().counters.behind;
  auto refusing = behind_ && backlog_.refuses(now_us);
  if (std::exchange(refusing_, refusing) != refusing)
    refusing ? ++home_.refusing : --home_.refusing;
}

void client_socket::measure_backlog() {
  if (auto now_us = home_.stats().now_us; backlog_.wants_look(now_us))
    backlog_.look(input_.size() - used_ + unread_bytes(socket_), env().counters.behind, now_us);
}

/// Each connection may hold one large command that is not whole yet, and some that wait, but not all of them at once.
void client_socket::count_input() {
  auto now = input_.size() > unfinished_free ? input_.size() : 0;
  auto waits = !wants_input();
  if (now == counted_ && waits == kept_)
    return;
  auto counter = [this]() -> std::atomic<uint64_t>& { return kept_ ? env().counters.kept : env().counters.unfinished; };
  counter() -= counted_;
  kept_ = waits;
  auto all = counter() += now;
  auto before = std::exchange(counted_, now);
  auto limit = kept_ ? kept_by_all_max : unfinished_max;
  if (now <= before || all <= limit)
    return;
  drop_input(fmt::format("BUSY {} MiB of commands that {} are held for all clients together; {}", limit >> 20,
                         kept_ ? "wait until their replies are read" : "are not whole yet",
                         kept_ ? "read replies while you send" : "send large values over fewer connections at once"));
}

void client_socket::drop_input(std::string_view error) {
  break_off(error);
  std::string().swap(input_);
  used_ = 0;
  count_input();
}

void client_socket::watch_for_deadlock() {
  if (closed_ || eof_ || paused() || !is_logged_in() || !awaited_.out || may_read())
    return;
  if (std::chrono::microseconds{quiet_us(env().steady_us())} < deadlock_after)
    return after(std::chrono::seconds{1}, &client_socket::pump);
  drop_input(fmt::format("BUSY {} MiB of commands have waited for {} s until their replies are read, and were not run; "
                         "read replies while you send, or send smaller pipelines",
                         kept_max >> 20, deadlock_after.count()));
}

bool client_socket::may_keep() const {
  if (paused()) // Enough to notice that the client leaves. TCP holds back the rest.
    return input_.size() - used_ < unfinished_free;
  auto limit = is_logged_in() ? kept_max : unfinished_free;
  return (awaited_.out || blocked()) &&
         (closing() || input_.size() - used_ < limit); // What comes behind the end is dropped.
}

void client_socket::pump() try {
  write();
  home_.tracking().on_progress(*this);
  if (refusing_ && !awaited_.out) // Else the room would go to commands that have become overdue since the last look.
    measure_backlog();
  // What was too much to take in may not be any more, now that this is written.
  int turns = 0;
  while (!closed_ && !input_.empty() && wants_input() && take_in({})) {
    write();
    if (++turns == outputs_per_turn)
      return later(pumping_, &client_socket::pump);
  }
  show_activity(input_.size() - used_);
  look_at_backlog();
  watch_for_deadlock();
  if (closed_)
    return;
  if (may_read()) {
    await({true, awaited_.out});
    if (tls_ && tls_->has_more()) // The system does not know of it.
      later(reading_more_, &client_socket::on_readable);
  }
  check_end();
} catch (const std::exception& e) {
  fail(e);
}

void client_socket::write() {
  auto last = env().sends_clients_away() && !unsent().empty() && leaves_after_this();
  if (last && tls_)
    keep_back(socket_, true);
  auto has_pops = !closed_ && !pops().empty() && !unsent().empty();
  if (has_pops && !receipts_)
    receipts_ = std::make_unique<receipt_watch>(home_, *this, socket_);
  // A host acknowledges the end of a connection at once, and with it the reply that travels in the same segment.
  auto ends_next = has_pops && receipts_->before_write() && nothing_in_flight();
  for (size_t written = 0; !closed_ && !unsent().empty();) {
    if (written >= reply_steps::step_bytes && !last) // The other clients have their turn, even if this one reads fast.
      return await({awaited_.in, true});
    error e;
    auto rest = unsent();
    // The end of the connection travels with the reply: a client that looks before it asks again sends nothing in vain.
    auto size = write_some(socket_, tls_.get(), rest, e, last || ends_next);
    if (would_block(e)) {
      if (last && tls_)
        keep_back(socket_, false);
      return await({awaited_.in, true});
    }
    if (e)
      return close();
    home_.stats().bytes_out.add(size);
    written += size;
    written_at_us_ = home_.stats().now_us;
    sent(size);
    if (receipts_)
      receipts_->on_written(size);
  }
  await({awaited_.in, false});
  if (last && leaves_after_this())
    eof_ = true; // pump() closes.
  else if (last)
    tls_ ? keep_back(socket_, false) : send_at_once(socket_);
}

bool client_socket::leaves_after_this() {
  return !closed_ && has_done_its_work() && nothing_in_flight() && input_.empty() && unread_bytes(socket_) == 0;
}

void client_socket::on_blocked() {
  if (closed_)
    return;
  mark_blocked();
  later(pumping_, &client_socket::pump);
}

void client_socket::leave_if_idle() {
  if (blocked()) // It reconnects elsewhere.
    return close_blocked();
  constexpr int seconds_max = 10; // A client that does not take its elements must not keep a member from leaving.
  if (!pops().empty() && ++seconds_sent_away_ >= seconds_max && !awaits_outcome() && !owes_script_reply())
    return close();
  if (closed_ || !idle() || !input_.empty() || unread_bytes(socket_) > 0 || asked_by_operator())
    return;
  if (env().drained() && pops().empty() && redirects().keeps_idle())
    return;
  eof_ = true;
  check_end();
}

bool client_socket::has_hung_up() const { return eof_ || is_gone(); }

bool client_socket::is_gone() const {
  return closed_ || has_closed_its_side(socket_) || home_.sockets().has_ended(socket_);
}

uint64_t client_socket::idle_us() {
  auto waits = !nothing_in_flight() || blocked() || client().is_listening() || (!input_.empty() && !env().ready());
  return waits ? 0 : quiet_us(home_.stats().now_us);
}

bool client_socket::awaits_outcome() { return pops().awaits_reply() || home_.poller().has(*this); }

bool client_socket::owes_script_reply() {
  if (closed_ || !pops().has_script())
    return false;
  if (unsent().empty())
    return !nothing_in_flight() && !is_parked();
  return std::chrono::microseconds{env().steady_us() - written_at_us_} < unsent_pops::script_patience;
}

void client_socket::close_blocked() {
  if (is_gone() || ((paused() || home_.poller().is_waiting(*this)) && !owes_script_reply()))
    return close();
  if (eof_ || closing())
    after(std::chrono::milliseconds{10}, &client_socket::check_end);
}

void client_socket::check_end() {
  if (blocked() && (eof_ || closing()))
    return close_blocked();
  if (closed_ || !idle() || !(eof_ || closing()))
    return;
  if (tls_)
    tls_->say_end();
  auto& rest = home_.read_buffer();
  auto read_more = [&] { return ::recv(socket_, rest.data(), rest.size(), MSG_DONTWAIT) > 0; };
  for (int i = 0; i < last_reads && read_more(); ++i) {
  }
  ::shutdown(socket_, SHUT_WR);
  close();
}

void client_socket::drain() {
  if (closed_)
    return;
  eof_ = true;
  input_.clear();
  used_ = 0;
  check_end();
}

void client_socket::send_away(std::string_view error) {
  if (closed_)
    return;
  break_off(error);
  pump();
  close();
}

void client_socket::fail(const std::exception& e) {
  env().opts().log->error("the connection of {} is closed after an internal error: {}", info().address, e.what());
  close();
}

void client_socket::close() {
  if (closed_)
    return;
  if (receipts_)
    await({false, false});
  closed_ = true;
  home_.sockets().remove(socket_);
  input_.clear();
  count_input();
  look_at_backlog();
  abandon();
  home_.poller().unblock(*this, {});
  timer_.reset();
  auto close_later = [this] {
    home_.loop().close(socket_);
    if (finished())
      home_.destroy(*this);
  };
  if (!receipts_ || !receipts_->linger(close_later))
    home_.loop().close(socket_);
  home_.closed(*this);
}

} // namespace crema::gateway::resp
