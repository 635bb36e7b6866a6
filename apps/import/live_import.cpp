#include "apps/import/live_import.hpp"

#include "apps/import/barrier_writes.hpp"
#include "apps/import/file_import.hpp"
#include "apps/import/follower.hpp"
#include "apps/import/survey.hpp"
#include "apps/transfer/interrupt.hpp"

#include <fmt/format.h>

#include <deque>
#include <iostream>

#include <unistd.h>

namespace crema::cli::importer {

namespace {

using namespace std::chrono_literals;

/// One set of links. Fails with errc::late or errc::behind if the source has to be copied again.
class live_run {
public:
  live_run(const source_server& server, batch_writer& writer, held_expiry& expiry, findings& left_out)
      : server_(server), options_(writer.options()), writer_(writer), expiry_(expiry), left_out_(left_out) {
    for (size_t i = 0; i < server.masters().size(); ++i)
      followers_.emplace_back(server, i, writer, expiry);
  }

  /// Returns when the import may be finished.
  result<void> run() {
    for (;;) {
      CREMA_TRY(auto is_busy, step());
      CREMA_CHECK(expiry_.keep_up());
      CREMA_TRY(auto is_over, judge());
      if (is_over)
        return {};
      auto is_stop_new = interrupted();
      if (is_stop_new) {
        forget_interrupt();
        remark("catching up with the source before finishing; another Ctrl-C leaves the import unfinished");
        is_stopping_ = true;
      }
      if (is_stop_new || clock::now() - polled_at_ >= 250ms)
        CREMA_CHECK(poll());
      if (!is_busy)
        std::this_thread::sleep_for(5ms);
    }
  }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds quiet_min{2};

  template <class Predicate>
  bool all(Predicate holds) const {
    return all_of(followers_, holds);
  }

  /// @returns false if there was nothing to do.
  result<bool> step() {
    for (auto& x : followers_)
      if (const auto& end = x.look().end)
        return unexpected{*end};
    if (!all([](const follower& x) { return x.seen().generation > 0; }))
      return false;
    if (!all([](const follower& x) { return !x.needs_load(); }))
      CREMA_CHECK(load_snapshots());
    auto is_busy = false;
    for (auto& x : followers_) {
      CREMA_TRY(auto has_applied, x.apply([this] { on_write(); }));
      is_busy = is_busy || has_applied;
    }
    return is_busy;
  }

  void on_write() {
    written_at_ = clock::now();
    withdraw_safety("clients write to the source again");
  }

  void withdraw_safety(const std::string& why) {
    if (std::exchange(is_safe_, false) && !is_stopping_)
      announce("do not switch: " + why);
  }

  /// A server that has restarted without its data must not take the only copy with it.
  result<void> check_not_emptied(const survey& found, const std::vector<size_t>& fresh) const {
    auto& state = writer_.state();
    for (auto i : fresh)
      if (const auto& old_id = state.streams[i].replication_id; found.keys() == 0 && !state.dbs.empty() &&
                                                                !options_.flush && !old_id.empty() &&
                                                                old_id != followers_[i].seen().replication_id)
        return fail("the source has lost its history and has no keys, so the imported keys are left as they are: "
                    "'crema import --finish' keeps them, and --flush follows the empty source");
    return {};
  }

  result<void> load_snapshots() {
    constexpr uint64_t keys_per_hold_ms = 5; // The first estimate of how long a sweep takes.
    std::vector<size_t> fresh;
    std::vector<byte_file> files;
    for (size_t i = 0; i < followers_.size(); ++i)
      if (followers_[i].needs_load()) {
        fresh.push_back(i);
        files.push_back(*followers_[i].seen().snapshot);
      }
    auto& state = writer_.state();
    CREMA_TRY(auto found, survey::of(files, options_.quiet));
    CREMA_CHECK(check_not_emptied(found, fresh));
    if (found.keys() == 0 && state.dbs.empty()) // Most likely the first write will go there.
      CREMA_CHECK(route_db(options_, writer_.target(), 0, true));
    auto remains = writer_.claimed();
    CREMA_CHECK(found.prepare(writer_, left_out_, true));
    if (!remains.empty())
      remark("replacing the imported keys with the new snapshot");
    auto is_whole = fresh.size() == followers_.size();
    for (auto i : fresh)
      state.streams[i] = {state.streams[i].slots, 0, {}, 0, state.streams[i].replication_id};
    auto slots = joined(fresh, " ", [&state](size_t i) { return state.streams[i].slots; });
    for (const auto* bucket : remains)
      CREMA_CHECK(writer_.wipe(*bucket, is_whole ? "" : slots));
    for (const auto& name : std::set<std::string>{state.libraries})
      if (is_whole && !found.libraries().contains(name))
        CREMA_CHECK(delete_library(writer_, name));
    state.earliest_expiry = is_whole ? 0 : state.earliest_expiry;
    state.hold_ms = std::max(state.hold_ms, found.keys() / keys_per_hold_ms);
    for (size_t i = 0; i < fresh.size(); ++i)
      CREMA_CHECK(followers_[fresh[i]].load(found.stream_dbs()[i]));
    written_at_ = reachable_at_ = clock::now();
    goal_.clear();
    is_in_sync_ = false;
    return {};
  }

  result<void> poll() {
    polled_at_ = clock::now();
    const auto& known = server_.masters();
    for (auto& x : followers_) {
      CREMA_TRY(auto masters, x.poll());
      if (!masters.empty() && !std::equal(masters.begin(), masters.end(), known.begin(), known.end(),
                                          [](const auto& a, const auto& b) { return a.slots == b.slots; }))
        return fail("slots have moved between the masters of the source: run the command again after the resharding");
      for (size_t i = 0; i < masters.size(); ++i)
        followers_[i].move_to(masters[i].where);
    }
    if (goal_.empty() && (options_.once || is_stopping_) && all([](const follower& x) { return x.is_reachable(); }))
      for (const auto& x : followers_)
        goal_.push_back(x.polled_offset());
    return {};
  }

  bool has_reached_goal() const {
    return std::equal(followers_.begin(), followers_.end(), goal_.begin(), goal_.end(),
                      [](const follower& x, uint64_t offset) { return x.applied() >= offset; });
  }

  /// Tells the user where the import stands. @returns true if it may be finished.
  result<bool> judge() {
    auto is_reachable = all([](const follower& x) { return x.is_reachable(); });
    auto awaits_snapshot = all([](const follower& x) { return !x.seen().is_failing; }) &&
                           !all([](const follower& x) { return x.seen().is_connected; });
    if (is_reachable || awaits_snapshot)
      reachable_at_ = clock::now();
    auto has_caught_up = is_reachable && all([](const follower& x) { return x.applied() >= x.polled_offset(); });
    auto is_quiet = is_reachable && polled_at_ - written_at_ >= quiet_min;
    if (is_reachable)
      show_lag();
    if (options_.once && !is_stopping_) {
      if (clock::now() - reachable_at_ > std::chrono::seconds{options_.patience_s})
        return fail(errc::shutting_down, "the source cannot be reached");
      return has_reached_goal();
    }
    if (is_stopping_) {
      if (!is_reachable)
        return fail(errc::shutting_down,
                    "interrupted while the source is not being followed, so it may have newer writes");
      for (size_t i = 0; i < goal_.size(); ++i)
        if (followers_[i].last_write() > goal_[i])
          return fail(errc::shutting_down, "interrupted while clients still write to the source");
      return has_caught_up && is_quiet;
    }
    if (has_caught_up && !std::exchange(is_in_sync_, true))
      announce("in sync: following the writes of the source. To switch, stop the clients that write to it");
    if (!is_quiet)
      withdraw_safety(is_reachable ? "the source is copied again" : "the source is out of reach");
    // A short lag proves no write, because the pings of the source count in its offset.
    if (!all([](const follower& x) { return std::chrono::milliseconds{x.lag_ms()} < quiet_min; }))
      withdraw_safety("what the source has sent does not arrive");
    if (is_quiet && has_caught_up && !std::exchange(is_safe_, true))
      announce("safe to switch: crema has every write, and the source has had none for 2 s. Press Ctrl-C to finish");
    return false;
  }

  void show_lag() {
    if (options_.quiet || clock::now() - shown_at_ < (is_terminal_ ? 200ms : 2000ms))
      return;
    shown_at_ = clock::now();
    uint64_t bytes = 0, lag_ms = 0, writes = 0;
    for (const auto& x : followers_) {
      bytes += x.lag_bytes();
      lag_ms = std::max(lag_ms, x.lag_ms());
      writes += x.writes();
    }
    auto line =
        fmt::format("lag: {} bytes, {:.1f} s; {} writes applied", bytes, static_cast<double>(lag_ms) / 1000, writes);
    if (is_terminal_)
      std::cerr << "\r\033[K" + line;
    else if (std::exchange(shown_, line) != line)
      remark(line);
  }

  const source_server& server_;
  const import_options& options_;
  batch_writer& writer_;
  held_expiry& expiry_;
  findings& left_out_;
  std::deque<follower> followers_;
  std::vector<uint64_t> goal_; ///< The offsets of the masters when the user asked to finish.
  clock::time_point polled_at_{}, shown_at_{}, written_at_ = clock::now(), reachable_at_ = written_at_;
  bool is_stopping_ = false, is_in_sync_ = false, is_safe_ = false;
  bool is_terminal_ = ::isatty(STDERR_FILENO) != 0;
  std::string shown_;
};

/// The checkpoint keeps only the replication ids, by which an emptied source is recognized.
void forget_snapshots(checkpoint& state) {
  for (auto& x : state.streams)
    x.has_snapshot = false;
  state.earliest_expiry = 0;
}

} // namespace

result<std::string> follow_server(const import_options& options, const source_server& server, marked_target& target) {
  findings left_out;
  batch_writer writer{options, target, left_out};
  held_expiry expiry{writer, held_expiry::scope::near};
  CREMA_CHECK(writer.resume(server.name()));
  auto& state = writer.state();
  if (state.is_finishing) {
    CREMA_CHECK(finish_import(writer));
    announce("finished: the import was interrupted during its clean-up, which is now complete");
    return "";
  }
  const auto& masters = server.masters();
  if (!std::equal(masters.begin(), masters.end(), state.streams.begin(), state.streams.end(),
                  [](const auto& a, const auto& b) { return a.slots == b.slots; })) {
    state.streams.clear();
    for (const auto& x : masters)
      state.streams.push_back({x.slots});
    forget_snapshots(state);
  }
  if (expiry.is_too_late()) {
    remark("keys may have expired in crema during the interruption, so the source is copied again");
    forget_snapshots(state);
  }
  state.hold_ms = std::max(state.hold_ms, uint64_t{options.hold_s} * 1000);
  for (;;) {
    auto followed = live_run{server, writer, expiry, left_out}.run();
    if (followed)
      break;
    const auto& cause = followed.error();
    if (cause.why == errc::removed)
      return cause.text;
    if (cause.why != errc::late && cause.why != errc::behind)
      return state.dbs.empty() ? unexpected{cause} : unfinished(cause);
    remark(cause.text + ", so the source is copied again");
    CREMA_CHECK(writer.settle());
    writer.discard();
    forget_snapshots(state);
    CREMA_CHECK(writer.save());
    state.hold_ms *= cause.why == errc::late ? 2 : 1;
  }
  if (auto finished = finish_import(writer); !finished)
    return unfinished(finished.error());
  report_left_out(left_out);
  announce(options.once ? "finished: crema has the data that the source had a moment ago"
                        : "finished: crema has every write of the source. Point the clients at crema now");
  return "";
}

} // namespace crema::cli::importer
