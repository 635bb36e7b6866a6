#include "apps/dump/dump_follower.hpp"

#include "apps/commands.hpp"
#include "apps/dump/cursor_file.hpp"
#include "apps/dump/key_dumper.hpp"
#include "apps/dump/text_output.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "apps/transfer/feed_client.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "config/json_reader.hpp"
#include "protocol/changes/feed_cursor.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include <filesystem>
#include <iostream>
#include <thread>
#include <utility>

#include <unistd.h>

namespace crema::cli {

namespace {

class dump_follower {
public:
  explicit dump_follower(const dump_options& o)
      : o_(o), nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate),
        text_(out_, o.format == "json" ? text_output::format::json : text_output::format::resp, true) {}

  int run() {
    if (auto begun = begin(); !begun)
      return failed(begun.error().text);
    auto followed = follow();
    if (!followed && followed.error().text == "interrupted")
      followed = {};
    auto is_stopped = interrupted();
    forget_interrupt();
    auto stored = store_last_place();
    if (shows_in_place_)
      std::cerr << "\n";
    if (!followed || !stored)
      return failed((followed ? stored : followed).error().text);
    if (is_stopped && o_.until_caught_up)
      return failed("interrupted before it had caught up");
    if (!o_.quiet)
      std::cerr << fmt::format("{} after {}\n", is_stopped ? "stopped" : "caught up",
                               protocol::number(changes_, "change"));
    return exit_ok;
  }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds pause{40};
  /// Linux lets the buffers of a connection grow to 4 MiB at the sender and 32 MiB at the receiver.
  static constexpr uint64_t socket_bytes_max = uint64_t{64} << 20;

  /// A place that waits until the output has delivered it.
  struct pending_place {
    followed_place place;
    uint64_t awaited_bytes = 0, changes = 0;
    bool is_taken = false; ///< The reader has taken its lines, and `awaited_bytes` include a later one.
    clock::time_point taken_at{};
  };

  result<void> begin() {
    if (!o_.cursor_file.empty()) {
      CREMA_TRY(lock_, lock_cursor_file(o_.cursor_file));
    }
    if (!nodes_.open())
      return fail(nodes_.why());
    CREMA_TRY(auto stored,
              o_.cursor_file.empty() ? result<std::optional<followed_place>>{} : read_cursor_file(o_.cursor_file));
    std::error_code error;
    place_ = {{}, o_.match, o_.output.empty() ? "" : std::filesystem::absolute(o_.output, error).string(), o_.format};
    if (stored && stored->match != o_.match)
      return fail(fmt::format("{} is of a dump with --match {}", o_.cursor_file, shell_word(stored->match)));
    if (stored)
      place_.cursors = stored->cursors;
    CREMA_CHECK(choose_buckets());
    for (const auto& b : buckets_) // A user without the rights is refused before an old file is replaced.
      CREMA_CHECK(read(b, "0", "0"));
    auto continues_file =
        stored && stored->output == place_.output && std::filesystem::is_regular_file(o_.output, error);
    if (stored && !continues_file && !o_.output.empty() && !o_.quiet)
      std::cerr << fmt::format("{} gets only the changes since the place in {}\n", o_.output, o_.cursor_file);
    if (continues_file) {
      if (stored->format != o_.format)
        return fail(fmt::format("{} was written with --format {}", o_.output, stored->format));
      if (std::filesystem::file_size(o_.output, error) < stored->output_bytes)
        return fail(
            fmt::format("{} is shorter than {} says: move it away to go on in a new file", o_.output, o_.cursor_file));
      // A run that was killed may have left half a record.
      if (std::filesystem::resize_file(o_.output, stored->output_bytes, error); error)
        return fail("cannot cut off the end of " + o_.output + ": " + error.message());
    }
    if (!out_.open(o_.output, o_.append || stored, false) || !out_.end_page())
      return fail(out_.error());
    note_output_size();
    CREMA_CHECK(store(place_));
    return write_checkpoint();
  }

  result<void> choose_buckets() {
    const auto* only = o_.bucket.empty() ? nullptr : nodes_.find_bucket(o_.bucket);
    if (only == nullptr && !o_.bucket.empty())
      return fail(
          fmt::format("there is no bucket {} (there are: {})", config::quoted(o_.bucket), nodes_.bucket_names()));
    buckets_ = only != nullptr ? std::vector{*only} : nodes_.buckets();
    CREMA_CHECK(require_feeds(nodes_, buckets_, "--follow"));
    std::erase_if(buckets_, [](const bucket_facts& b) { return !b.has_feed(); });
    for (const auto& followed : place_.cursors)
      if (nodes_.find_bucket(followed.first) == nullptr) { // Its cursor stays, and fits no later bucket of that name.
        if (dropped_.insert(followed.first).second)
          std::cerr << "warning: bucket " << followed.first << " has been dropped, and the copy keeps its keys\n";
      } else if (none_of(buckets_, [&](const bucket_facts& b) { return b.name == followed.first; })) {
        return fail(fmt::format("bucket {} was followed so far, and is now not chosen or without its feed{}",
                                followed.first, how_to_begin_again()));
      }
    for (const auto& b : buckets_)
      place_.cursors.try_emplace(b.name, "0");
    chosen_at_ = clock::now();
    return {};
  }

  unexpected lost() const { return fail(interrupted() ? "interrupted" : nodes_.why()); }

  std::string how_to_begin_again() const {
    return fmt::format(": empty the copy{}, and begin again",
                       o_.cursor_file.empty() ? "" : ", remove " + o_.cursor_file);
  }

  result<feed_batch> read(const bucket_facts& b, const std::string& cursor, const std::string& count) {
    if (!nodes_.select(b.name))
      return lost();
    command_words options{"MATCH", o_.match, "COUNT", count};
    if (o_.reachable)
      options.emplace_back("REACHABLE");
    auto batch = read_feed(nodes_, cursor, options);
    if (batch || is_cluster_lost(batch.error()))
      return batch;
    auto is_final = batch.error().why == errc::behind || batch.error().text.starts_with("invalid cursor");
    return fail("bucket " + b.name + ": " + batch.error().text + (is_final ? how_to_begin_again() : ""));
  }

  /// @returns true if the buckets have changed.
  result<bool> choose_again() {
    auto names = [this] { return joined(buckets_, " ", &bucket_facts::name); };
    auto before = names();
    auto status = nodes_.ask_status();
    if (!status)
      return lost();
    if (!why_outdated(*status).empty()) { // Another node may reach the members that this one misses.
      chosen_at_ = clock::now();
      return nodes_.move_on() ? result<bool>{false} : lost();
    }
    nodes_.learn(*status);
    CREMA_CHECK(choose_buckets());
    if (names() != before)
      return true;
    chosen_ms_ = complete_ms_;
    return false;
  }

  /// A new bucket gets its place in the file before its first key is written. Otherwise a second listing would miss
  /// the keys that were deleted since the first.
  result<feed_batch> read_next(const bucket_facts& b) {
    if (const auto& cursor = place_.cursors[b.name]; cursor != "0")
      return read(b, cursor, o_.rate != 0 ? std::to_string(nodes_.page_keys()) : feed_batch_keys);
    CREMA_TRY(auto first, read(b, "0", "0"));
    if (first.cursor == "0")
      return first;
    stored_.cursors[b.name] = first.cursor;
    if (pending_)
      pending_->place.cursors[b.name] = first.cursor;
    return store(stored_).transform([&first] { return std::move(first); });
  }

  /// The reader of a pipe applies a batch long before its place is stored. So the cursors that a resumed dump may begin
  /// with learn first what the batch may show. A file is cut back to its cursor instead.
  result<void> allow_for(const bucket_facts& b, const feed_batch& batch) {
    if (o_.cursor_file.empty() || (out_.is_file() && !o_.output.empty()) || batch.changes.empty())
      return {};
    CREMA_TRY(auto later, protocol::feed_cursor::parse(batch.cursor));
    for (auto* place : {&stored_, &place_, pending_ ? &pending_->place : nullptr})
      if (place != nullptr) {
        CREMA_TRY(auto earlier, protocol::feed_cursor::parse(place->cursors[b.name]));
        earlier.allow_for(later);
        place->cursors[b.name] = earlier.text();
      }
    return write_cursor_file(o_.cursor_file, stored_);
  }

  result<void> follow() {
    constexpr std::chrono::seconds rest_max{10};
    for (auto progress_at = clock::now();;) {
      auto round = read_round();
      auto is_at_end = round && o_.until_caught_up && round->state == "end";
      std::chrono::seconds choice_interval{owes_checkpoint_ || (round && round->state == "waiting") ? 1 : 10};
      // A failure may come from a dropped bucket, and the end must not miss a new one.
      if ((!round && !is_cluster_lost(round.error())) || is_at_end || clock::now() > chosen_at_ + choice_interval) {
        CREMA_TRY(auto has_changed, choose_again());
        if (has_changed)
          continue;
      }
      if (!round)
        return unexpected{round.error()};
      if (owes_checkpoint_ && chosen_ms_ == complete_ms_ && !round->repeats)
        CREMA_CHECK(write_checkpoint());
      if (is_at_end)
        return {};
      if (round->state != "waiting" || !(o_.until_caught_up || round->repeats))
        progress_at = clock::now();
      else if (clock::now() > progress_at + std::chrono::seconds{o_.patience_s})
        return fail(
            "cannot catch up: " + round->cause +
            (round->repeats || o_.reachable ? "" : " (--reachable ends without the members that cannot be asked)"));
      if (!pending_ && !o_.cursor_file.empty() && clock::now() > stored_at_ + std::chrono::seconds{1})
        propose_place();
      CREMA_CHECK(advance_stored_place(true));
      // A large key is read whole after each change, so busy ones get at most a tenth of the time.
      auto rest = std::clamp<clock::duration>(9 * std::exchange(time_of_large_keys_, {}), pause, rest_max);
      extra_rest_ = o_.until_caught_up || round->state == "more" ? clock::duration{} : rest - pause;
      for (auto end = clock::now() + pause + extra_rest_;
           round->state != "more" && clock::now() < end && !interrupted();)
        std::this_thread::sleep_for(pause);
    }
  }

  struct round_outcome {
    std::string state = "end", cause; ///< Those of the bucket that is furthest from its end.
    bool repeats = false;             ///< A batch has to be read again.
  };

  /// Reads each bucket once.
  result<round_outcome> read_round() {
    round_outcome round;
    uint64_t complete_ms = UINT64_MAX, lag_ms = 0, bytes_before = out_.bytes();
    for (const auto& b : buckets_) {
      CREMA_TRY(auto batch, read_next(b));
      CREMA_CHECK(allow_for(b, batch));
      // Under steady load, some transaction is always under way.
      begun_ms_ = begun_ms_ != 0 ? begun_ms_ : batch.now_ms;
      if (o_.until_caught_up && batch.state == "waiting" && batch.complete_ms >= begun_ms_)
        batch.state = "end";
      auto written = write_changes(b, batch);
      if (!written && written.error().why == errc::not_owner)
        return round_outcome{"waiting", written.error().text, true};
      CREMA_CHECK(written);
      place_.cursors[b.name] = std::move(batch.cursor);
      note_output_size();
      if (!nodes_.pace(batch.changes.size()))
        return lost();
      round.state = round.state == "more" || batch.state == "end" ? round.state : batch.state;
      round.cause = batch.cause.empty() ? round.cause : "bucket " + b.name + ": " + batch.cause;
      complete_ms = std::min(complete_ms, batch.complete_ms);
      lag_ms = std::max(lag_ms, batch.now_ms - std::min(batch.now_ms, batch.complete_ms));
      for (const auto& name : batch.unread)
        if (o_.reachable && unread_.insert(name).second)
          std::cerr << "warning: " << harmless(name) << " cannot be asked, so writes that only it has are missing\n";
    }
    complete_ms_ = complete_ms;
    if (out_.bytes() != bytes_before)
      CREMA_CHECK(write_checkpoint());
    show_lag(lag_ms + static_cast<uint64_t>(extra_rest_ / std::chrono::milliseconds{1}), round);
    return round;
  }

  result<void> write_changes(const bucket_facts& b, feed_batch& batch) {
    using kind = protocol::change::kind;
    if (batch.changes.empty())
      return {};
    if (o_.bucket.empty())
      text_.select(b.db);
    std::map<std::string, std::string> large; // With their owners.
    for (auto& x : batch.changes) {
      large.erase(x.key);
      if (x.what == kind::large) {
        large.emplace(std::move(x.key), std::move(x.owner));
        continue;
      }
      record line{b.name, std::move(x.key), {}};
      for (auto& value : x.values)
        line.values.push_back({std::move(value.bytes), 0, value.expires_at});
      if (x.what == kind::collection)
        line.part = part_of(x);
      if (x.what == kind::gone || x.what == kind::flush)
        line.what = x.what == kind::gone ? record::kind::gone : record::kind::flush;
      write(std::move(line));
    }
    auto began = clock::now();
    auto written = write_large_keys(b, large, batch);
    time_of_large_keys_ += clock::now() - began;
    text_.end_page();
    return written && !out_.end_page() ? fail(out_.error()) : written;
  }

  /// The keys of a leaderless bucket may have different owners.
  result<void> write_large_keys(const bucket_facts& b, const std::map<std::string, std::string>& owners,
                                feed_batch& batch) {
    std::map<std::string, std::vector<std::string>> by_owner;
    std::set<std::string> absent;
    for (const auto& [key, owner] : owners) {
      by_owner[owner].push_back(key);
      absent.insert(key);
    }
    std::string error;
    auto take = [&](record&& x) {
      x.part&& x.part->cancelled ? void(absent.insert(x.key)) : void(absent.erase(x.key));
      return write(std::move(x));
    };
    auto note_failure = [&](const std::string& key, const std::string& why) {
      error = fmt::format("key {} of {}: {}", config::quoted(key), b.name, why);
    };
    for (auto& [owner, keys] : by_owner) {
      bucket_scan scan{nodes_, b};
      for (const auto& key : keys)
        scan.read_from(key, owner);
      auto is_dumped = key_dumper{nodes_, scan, take, note_failure}.dump(std::move(keys));
      auto owner_is_lost = [&] {
        return fail(errc::not_owner, fmt::format("the large keys of {} cannot be read at {}", b.name, owner));
      };
      if (scan.has_lost_owner())
        return owner_is_lost();
      if (!is_dumped || !error.empty())
        return !out_.error().empty() ? fail(out_.error()) : !error.empty() ? fail(error) : lost();
      if (b.strong)
        continue;
      // The owner may have shown newer writes than the batch. The cursor has to know them, in case they are lost.
      CREMA_TRY(auto later, read(b, batch.cursor, "0"));
      if (contains(later.unread, owner))
        return owner_is_lost();
      batch.cursor = std::move(later.cursor);
      CREMA_CHECK(allow_for(b, batch));
    }
    for (const auto& key : absent)
      write({b.name, key, {}, {}, record::kind::gone});
    return {};
  }

  bool write(record&& x) {
    if (x.values.size() > 1 && o_.format != "json") { // No item follows when a sibling expires and another remains.
      auto end_of = [](const stored_value& v) { return v.expires_at != 0 ? v.expires_at : UINT64_MAX; };
      std::stable_sort(x.values.begin(), x.values.end(),
                       [&](const auto& a, const auto& b) { return end_of(a) > end_of(b); });
      if (!std::exchange(has_dropped_siblings_, true))
        std::cerr << "warning: bucket " << x.bucket
                  << " has siblings, of which RESP takes the newest that lasts longest\n";
    }
    changes_ += !x.part || x.part->last ? 1 : 0;
    text_.write(std::move(x));
    return out_.error().empty();
  }

  /// A bucket may have appeared since they were chosen, so a checkpoint for all of them claims no later time.
  result<void> write_checkpoint() {
    owes_checkpoint_ = o_.bucket.empty() && chosen_ms_ < complete_ms_;
    text_.write({{}, {}, {}, {}, record::kind::checkpoint, owes_checkpoint_ ? chosen_ms_ : complete_ms_});
    if (!out_.end_page())
      return fail(out_.error());
    note_output_size();
    return {};
  }

  void note_output_size() {
    std::error_code error;
    if (!o_.output.empty() && out_.is_file())
      if (auto size = std::filesystem::file_size(o_.output, error); !error)
        place_.output_bytes = size;
  }

  result<void> store(followed_place x) {
    if (!out_.sync())
      return fail(out_.error());
    stored_ = std::move(x);
    stored_at_ = clock::now();
    return o_.cursor_file.empty() ? result<void>{} : write_cursor_file(o_.cursor_file, stored_);
  }

  /// A place without new changes is stored at once, so that an idle cursor does not become too old.
  void propose_place() {
    pending_ = {place_, out_.bytes(), changes_, out_.is_file() || changes_ == delivered_changes_};
  }

  /// redis-cli passes on what it reads without waiting for Redis, and whatever is on its way is lost if it is killed.
  /// So a place counts only once more bytes than the sockets hold have followed it.
  bool may_be_on_its_way(const pending_place& x) const {
    return o_.format != "json" && !out_.is_file() && x.changes != delivered_changes_ &&
           out_.taken_bytes() < x.awaited_bytes + socket_bytes_max;
  }

  /// Supplies those bytes if changes do not, before the stored cursor becomes too old.
  result<void> push_through(const pending_place& x) {
    uint64_t kept_s = 1200;
    for (const auto& b : buckets_)
      kept_s = std::min(kept_s, b.keep_changes_s);
    if (clock::now() < x.taken_at + std::chrono::seconds{kept_s / 4})
      return {};
    while (out_.bytes() < x.awaited_bytes + socket_bytes_max && !interrupted()) {
      text_.write_padding();
      if (!out_.end_page())
        return fail(out_.error());
    }
    return {};
  }

  /// @param goes_on false if the output ends now. redis-cli then waits for all replies, and reports them.
  result<void> advance_stored_place(bool goes_on) {
    if (!out_.check_reader())
      return fail(out_.error());
    if (!pending_ || out_.taken_bytes() < pending_->awaited_bytes)
      return {};
    if (goes_on && pending_->is_taken && may_be_on_its_way(*pending_))
      return push_through(*pending_);
    if (std::exchange(pending_->is_taken, true)) {
      delivered_changes_ = pending_->changes;
      return store(std::exchange(pending_, std::nullopt).value().place);
    }
    CREMA_CHECK(write_checkpoint());
    pending_->awaited_bytes = out_.bytes();
    pending_->taken_at = clock::now();
    return {};
  }

  /// Waits for the reader of a pipe, unless it has ended.
  result<void> store_last_place() {
    text_.end_page();
    if (!out_.break_off())
      return fail(out_.error());
    if (o_.cursor_file.empty())
      return out_.sync() ? result<void>{} : fail(out_.error());
    CREMA_CHECK(out_.is_file() ? result<void>{} : write_checkpoint());
    auto end = clock::now() + std::chrono::seconds{o_.patience_s};
    for (propose_place(); pending_; std::this_thread::sleep_for(std::chrono::milliseconds{2})) {
      if (clock::now() > end || interrupted())
        return fail("the reader has not taken the last changes, so the next run repeats them");
      CREMA_CHECK(advance_stored_place(false));
    }
    return {};
  }

  void show_lag(uint64_t lag_ms, const round_outcome& round) {
    constexpr uint64_t usual_lag_ms = 1000;
    auto is_terminal = ::isatty(STDERR_FILENO) != 0 && (!o_.output.empty() || ::isatty(STDOUT_FILENO) == 0);
    if (o_.quiet || clock::now() < shown_at_ + std::chrono::seconds{is_terminal ? 1 : 10})
      return;
    shown_at_ = clock::now();
    auto lag = complete_ms_ == 0 ? std::string{round.state == "more" ? "still listing the keys" : "waiting"}
                                 : fmt::format("lag {:.1f} s", static_cast<double>(lag_ms) / 1000);
    auto line = fmt::format("{}, {}{}", protocol::number(changes_, "change"), lag,
                            round.cause.empty() || lag_ms < usual_lag_ms ? "" : "; " + harmless(round.cause));
    shows_in_place_ = is_terminal;
    std::cerr << (is_terminal ? "\r\x1b[K" + line : line + "\n");
  }

  const dump_options& o_;
  storage::descriptor lock_;
  pipeline nodes_;
  dump_output out_;
  text_output text_;
  std::vector<bucket_facts> buckets_;
  followed_place place_, stored_; // After the last whole page, and in the cursor file.
  std::optional<pending_place> pending_;
  uint64_t delivered_changes_ = 0, changes_ = 0, complete_ms_ = 0, begun_ms_ = 0;
  uint64_t chosen_ms_ = 0; // `complete_ms_` before the buckets were last found unchanged.
  bool owes_checkpoint_ = false;
  clock::time_point chosen_at_, stored_at_, shown_at_;
  clock::duration time_of_large_keys_{}, extra_rest_{};
  std::set<std::string> dropped_, unread_; // The buckets and members that have had their warning.
  bool shows_in_place_ = false, has_dropped_siblings_ = false;
};

} // namespace

int follow_changes(const dump_options& options) { return dump_follower{options}.run(); }

} // namespace crema::cli
