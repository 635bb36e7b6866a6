#include "apps/import/replica_link.hpp"

#include "apps/import/findings.hpp"
#include "apps/import/log_reader.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"

#include <csignal>

namespace crema::cli::importer {

namespace {

constexpr std::chrono::milliseconds guard_interval{100};

/// A master sends empty lines while it prepares the snapshot.
result<std::string> next_line(socket_source& in) {
  for (;;) {
    CREMA_TRY(auto line, read_line(in));
    if (line && !line->empty())
      return std::move(*line);
  }
}

/// "$SIZE" precedes a snapshot from the master's disk. A diskless one stands between "$EOF:MARK" and the mark.
result<void> receive_snapshot(socket_source& in, byte_file& file) {
  CREMA_TRY(auto head, next_line(in));
  auto append = [&file](std::string_view bytes) { return file.append(bytes); };
  if (auto size = protocol::parse_whole<uint64_t>(head.substr(1)); size && head[0] == '$') {
    CREMA_CHECK(read_bytes(in, *size, append));
    return {};
  }
  constexpr std::string_view diskless = "$EOF:";
  if (!head.starts_with(diskless) || head.size() == diskless.size())
    return fail("the source sends no snapshot: " + head);
  auto mark = head.substr(diskless.size());
  for (std::string tail; tail != mark;) { // Nothing follows the mark until the replica has acknowledged it.
    CREMA_TRY(auto bytes, in.peek());
    CREMA_CHECK(append(bytes));
    tail += bytes.substr(bytes.size() - std::min(bytes.size(), mark.size()));
    tail.erase(0, tail.size() - std::min(tail.size(), mark.size()));
    in.consume(bytes.size());
  }
  file.size -= mark.size();
  return {};
}

/// Tells a passing state of the server from a rule against replication.
unexpected refusal_of_source(const std::string& error) {
  for (const auto* code : {"NOMASTERLINK", "LOADING", "BUSY", "MASTERDOWN", "ERR BGSAVE", "ERR max number"})
    if (error.starts_with(code))
      return fail(without_code(error));
  return fail(errc::removed, without_code(error.substr(0, error.find(", with args"))));
}

} // namespace

replica_link::replica_link(const source_server& server, address where, std::string spool_dir,
                           std::string replication_id, uint64_t offset)
    : server_(server), spool_dir_(std::move(spool_dir)), where_(std::move(where)) {
  status_.replication_id = std::move(replication_id);
  status_.received = offset;
  thread_ = std::thread{[this] { run(); }};
}

replica_link::~replica_link() {
  is_stopping_ = true;
  thread_.join();
}

replica_link::status replica_link::look() const {
  std::lock_guard lock{mutex_};
  return status_;
}

void replica_link::acknowledge(uint64_t generation, uint64_t offset) {
  std::lock_guard lock{mutex_};
  if (generation != status_.generation)
    return;
  applied_ = offset;
  status_.snapshot.reset();
  if (auto later = arrivals_.upper_bound(offset); later != arrivals_.begin())
    arrivals_.erase(arrivals_.begin(), std::prev(later));
}

uint64_t replica_link::arrival_ms(uint64_t offset) const {
  std::lock_guard lock{mutex_};
  auto later = arrivals_.upper_bound(offset);
  return later != arrivals_.begin() ? std::prev(later)->second : ms_since_1970();
}

void replica_link::move_to(const address& where) {
  std::lock_guard lock{mutex_};
  where_ = where;
}

address replica_link::where() const {
  std::lock_guard lock{mutex_};
  return where_;
}

void replica_link::run() {
  sigset_t signals;
  ::sigfillset(&signals);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  while (!is_stopping_) {
    auto problem = follow().error();
    if (problem.why == errc::busy) {
      stay_away();
      continue;
    }
    leave_at_.reset();
    {
      std::lock_guard lock{mutex_};
      status_.is_connected = is_streaming_ = false;
      status_.is_failing = true;
      if (problem.why == errc::storage_failure || (problem.why == errc::removed && status_.generation == 0)) {
        status_.end = problem;
        return;
      }
    }
    if (!is_stopping_ && std::exchange(last_problem_, problem.text) != problem.text)
      remark("the link to the source is down, and is tried again: " + problem.text);
    for (int i = 0; i < 10 && !is_stopping_; ++i)
      std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

/// Returns when the source has no objection, or has writes that justify a short visit.
void replica_link::stay_away() {
  constexpr std::chrono::seconds visit_interval{5};
  is_streaming_ = false;
  auto known = look();
  for (auto next_visit = std::chrono::steady_clock::now() + visit_interval; !is_stopping_;) {
    std::this_thread::sleep_for(guard_interval);
    auto source = guard_.look(where(), false);
    if (source.objection.empty() || source.replication_id != known.replication_id) {
      leave_at_.reset();
      return;
    }
    if (std::exchange(last_problem_, source.objection) != source.objection)
      remark(source.objection + ", so the import connects only to fetch writes");
    leave_at_ = source.offset;
    if (source.offset > known.received && std::chrono::steady_clock::now() >= next_visit)
      return;
  }
}

/// Publishes the commands that are complete, and keeps the link alive. Fails with errc::busy if it has to stay away.
result<void> replica_link::before_wait(resp_client& client) {
  if (is_stopping_)
    return fail("stopped");
  if (!is_streaming_)
    return {};
  std::unique_lock lock{mutex_};
  status_.received = complete_;
  auto has_news = applied_ > acknowledged_ + 1;
  acknowledged_ = has_news ? applied_ - 1 : acknowledged_;
  lock.unlock();
  auto now = std::chrono::steady_clock::now();
  if ((has_news || now >= next_look_) &&
      (!client.queue({"REPLCONF", "ACK", std::to_string(acknowledged_)}) || !client.flush()))
    return fail(client.error());
  if (now >= next_look_) {
    next_look_ = now + guard_interval;
    auto source = guard_.look(where(), true);
    leave_at_ = source.objection.empty() ? std::nullopt : std::optional{leave_at_.value_or(source.offset)};
  }
  return leave_at_ && complete_ >= *leave_at_ ? fail(errc::busy, "the source objects") : result<void>{};
}

/// @param answer "+FULLRESYNC ID OFFSET", or "+CONTINUE" with the new id after a failover of the source.
result<void> replica_link::begin_generation(socket_source& in, const std::string& answer) {
  auto words = split(answer);
  auto next = look();
  auto is_full = words[0] == "+FULLRESYNC" && words.size() == 3 && protocol::parse_whole<uint64_t>(words[2]);
  if (!is_full && (words[0] != "+CONTINUE" || next.replication_id.empty()))
    return refusal_of_source(answer.substr(1));
  std::unique_lock lock{mutex_};
  status_.is_failing = next.is_failing = false;
  lock.unlock();
  if (words.size() > 1)
    next.replication_id = words[1];
  if (is_full) {
    remark("receiving a snapshot from the source");
    next.received = protocol::parse_whole<uint64_t>(words[2]).value_or(0);
    CREMA_TRY(next.snapshot, byte_file::temporary(spool_dir_, "the snapshot of the source"));
    CREMA_CHECK(receive_snapshot(in, *next.snapshot));
  } else if (!leave_at_) {
    remark("continuing at replication offset " + std::to_string(next.received));
  }
  auto is_new = is_full || next.generation == 0;
  if (is_new) {
    CREMA_TRY(next.stream, byte_file::temporary(spool_dir_, "the writes of the source"));
    next.start = next.received;
    ++next.generation;
  }
  lock.lock();
  if (is_new) {
    status_ = next;
    applied_ = 0;
    arrivals_.clear();
  }
  status_.replication_id = next.replication_id;
  status_.is_connected = true;
  return {};
}

/// Ends only with a failure.
result<void> replica_link::follow() {
  constexpr uint64_t arrival_precision_ms = 100;
  CREMA_TRY(auto client, server_.connect(where()));
  // Valkey sends the newer types only to a replica that names a version. Other servers refuse that option.
  auto capable = client->call({"REPLCONF", "capa", "eof", "capa", "psync2"});
  if (!capable || !client->call({"REPLCONF", "version", "9.0.0"}))
    return fail(client->error());
  if (capable->is_error())
    return refusal_of_source(capable->text);
  auto from = look();
  auto has_place = !from.replication_id.empty();
  // A new replica counts as having acknowledged 0, which is also the offset of a new master. No command ends at 1 or 2.
  if (!client->queue(
          {"PSYNC", has_place ? from.replication_id : "?", has_place ? std::to_string(from.received + 1) : "-1"}) ||
      !client->queue({"REPLCONF", "ACK", "1"}) || !client->flush())
    return fail(client->error());
  socket_source in{*client, [&] { return before_wait(*client); }};
  CREMA_TRY(auto answer, next_line(in));
  CREMA_CHECK(begin_generation(in, answer));
  if (!leave_at_)
    last_problem_.clear();
  from = look();
  from.snapshot.reset();
  auto written = complete_ = from.received;
  acknowledged_ = complete_ == 1 ? 2 : 1; // A master without replicas counts the writes to its append-only file.
  next_look_ = {};
  is_streaming_ = true;
  CREMA_CHECK(in.tee([&](std::string_view bytes) {
    std::lock_guard guard{mutex_};
    if (auto now_ms = ms_since_1970(); arrivals_.empty() || now_ms > arrivals_.rbegin()->second + arrival_precision_ms)
      arrivals_.emplace(written, now_ms);
    return from.stream.write_at(std::exchange(written, written + bytes.size()) - from.start, bytes);
  }));
  auto first = in.consumed();
  for (auto in_multi = false;;) {
    CREMA_TRY(auto command, read_command(in));
    in_multi = command && is_in_multi_after(*command, in_multi);
    if (!in_multi)
      complete_ = from.received + in.consumed() - first;
  }
}

} // namespace crema::cli::importer
