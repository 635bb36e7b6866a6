#include "apps/dump/dump_follower.hpp"

#include "apps/commands.hpp"
#include "apps/dump/cursor_file.hpp"
#include "apps/dump/key_dumper.hpp"
#include "apps/dump/text_output.hpp"
#include "apps/transfer/feed_client.hpp"
#include "apps/transfer/interrupt.hpp"
#include "config/json_reader.hpp"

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
      std::cerr << fmt::format("{} after {} changes\n", is_stopped ? "stopped" : "caught up", changes_);
    return exit_ok;
  }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds pause{40};

  /// A place that waits until the output has delivered it.
  struct pending_place {
    followed_place place;
    uint64_t awaited_bytes = 0, changes = 0;
    bool is_taken = false; ///< The reader has taken its lines, and `awaited_bytes` include a later one.
  };

  result<void> begin() {
    if (!nodes_.open())
      return fail(nodes_.why());
    CREMA_TRY(auto stored,
              o_.cursor_file.empty() ? result<std::optional<followed_place>>{} : read_cursor_file(o_.cursor_file));
    std::error_code error;
    place_ = {{}, o_.match, o_.output.empty() ? "" : std::filesystem::absolute(o_.output, error).string()};
    if (stored && stored->match != o_.match)
      return fail(fmt::format("{} is of a dump with --match {}", o_.cursor_file, shell_word(stored->match)));
    if (stored)
      place_.cursors = stored->cursors;
    CREMA_CHECK(choose_buckets());
    // A run that was killed may have left half a record.
    if (stored && stored->output == place_.output && std::filesystem::is_regular_file(o_.output, error) &&
        std::filesystem::file_size(o_.output, error) > stored->output_bytes)
      if (std::filesystem::resize_file(o_.output, stored->output_bytes, error); error)
        return fail("cannot cut off the end of " + o_.output + ": " + error.message());
    if (!out_.open(o_.output, o_.append || stored, false) || !out_.end_page())
      return fail(out_.error());
    note_output_size();
    CREMA_CHECK(store(place_));
    return write_checkpoint();
  }

  /// A new bucket gets its place in the file before its first key is written. Otherwise a second listing would miss
  /// the keys that were deleted since the first.
  result<void> choose_buckets() {
    const auto* only = o_.bucket.empty() ? nullptr : nodes_.find_bucket(o_.bucket);
    if (only == nullptr && !o_.bucket.empty())
      return fail(
          fmt::format("there is no bucket {} (there are: {})", config::quoted(o_.bucket), nodes_.bucket_names()));
    buckets_ = only != nullptr ? std::vector{*only} : nodes_.buckets();
    CREMA_CHECK(require_feeds(nodes_, buckets_, "--follow"));
    erase_if(buckets_, [](const bucket_facts& b) { return !b.has_feed; });
    for (const auto& followed : place_.cursors)
      if (none_of(buckets_, [&](const bucket_facts& b) { return b.name == followed.first; }))
        return fail(fmt::format("bucket {} was followed so far, and is now dropped, not chosen or without its feed{}",
                                followed.first, how_to_begin_again()));
    for (const auto& b : buckets_)
      if (place_.cursors.count(b.name) == 0) {
        CREMA_TRY(auto first, read(b, "0", "0"));
        stored_.cursors[b.name] = place_.cursors[b.name] = std::move(first.cursor);
        if (pending_)
          pending_->place.cursors[b.name] = place_.cursors[b.name];
      }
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
    auto batch = read_feed(nodes_, cursor, {"MATCH", o_.match, "COUNT", count});
    if (batch || is_cluster_lost(batch.error()))
      return batch;
    return fail("bucket " + b.name + ": " + batch.error().text +
                (batch.error().why == errc::behind ? how_to_begin_again() : ""));
  }

  result<void> follow() {
    constexpr std::chrono::seconds choice_interval{10};
    for (auto was_at_end = false;;) {
      // A bucket may have been created, so the end is confirmed with the present ones.
      if (was_at_end || clock::now() > chosen_at_ + choice_interval) {
        auto before = buckets_.size();
        auto status = nodes_.ask_status();
        if (!status)
          return lost();
        nodes_.learn(*status);
        CREMA_CHECK(choose_buckets());
        if (was_at_end && buckets_.size() == before)
          return {};
        if (buckets_.size() != before)
          CREMA_CHECK(store(stored_));
      }
      CREMA_TRY(auto state, read_round());
      if (!pending_ && !o_.cursor_file.empty() && clock::now() > stored_at_ + std::chrono::seconds{1})
        propose_place();
      CREMA_CHECK(advance_stored_place());
      was_at_end = o_.until_caught_up && state == "end";
      if (state != "more" && !was_at_end)
        std::this_thread::sleep_for(pause);
    }
  }

  /// Reads each bucket once. @returns the state of the one that is furthest from its end.
  result<std::string> read_round() {
    std::string state = "end", cause;
    uint64_t complete_ms = UINT64_MAX, lag_ms = 0, bytes_before = out_.bytes();
    for (const auto& b : buckets_) {
      CREMA_TRY(auto batch,
                read(b, place_.cursors[b.name], o_.rate != 0 ? std::to_string(nodes_.page_keys()) : feed_batch_keys));
      CREMA_CHECK(write_changes(b, batch.changes));
      place_.cursors[b.name] = std::move(batch.cursor);
      note_output_size();
      if (!nodes_.pace(batch.changes.size()))
        return lost();
      state = state == "more" || batch.state == "end" ? state : batch.state;
      cause = batch.cause.empty() ? cause : "bucket " + b.name + ": " + batch.cause;
      complete_ms = std::min(complete_ms, batch.complete_ms);
      lag_ms = std::max(lag_ms, batch.now_ms - std::min(batch.now_ms, batch.complete_ms));
    }
    complete_ms_ = complete_ms;
    if (out_.bytes() != bytes_before)
      CREMA_CHECK(write_checkpoint());
    show_lag(lag_ms, cause);
    return state;
  }

  result<void> write_changes(const bucket_facts& b, std::vector<protocol::change>& changes) {
    using kind = protocol::change::kind;
    if (changes.empty())
      return {};
    if (o_.bucket.empty())
      text_.select(b.db);
    std::map<std::string, std::string> large; // With their owners.
    for (auto& x : changes) {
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
    auto written = write_large_keys(b, large);
    text_.end_page();
    return written && !out_.end_page() ? fail(out_.error()) : written;
  }

  /// The keys of a leaderless bucket may have different owners.
  result<void> write_large_keys(const bucket_facts& b, const std::map<std::string, std::string>& owners) {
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
      if (!key_dumper{nodes_, scan, take, note_failure}.dump(std::move(keys)) || !error.empty())
        return !out_.error().empty() ? fail(out_.error()) : !error.empty() ? fail(error) : lost();
    }
    for (const auto& key : absent)
      write({b.name, key, {}, {}, record::kind::gone});
    return {};
  }

  bool write(record&& x) {
    if (x.values.size() > 1 && o_.format != "json" && !std::exchange(has_dropped_siblings_, true))
      std::cerr << "warning: bucket " << x.bucket << " has siblings, of which RESP takes only the newest\n";
    changes_ += !x.part || x.part->last ? 1 : 0;
    text_.write(std::move(x));
    return out_.error().empty();
  }

  result<void> write_checkpoint() {
    text_.write({{}, {}, {}, {}, record::kind::checkpoint, complete_ms_});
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

  result<void> advance_stored_place() {
    if (!out_.check_reader())
      return fail(out_.error());
    if (!pending_ || out_.taken_bytes() < pending_->awaited_bytes)
      return {};
    if (std::exchange(pending_->is_taken, true)) {
      delivered_changes_ = pending_->changes;
      return store(std::exchange(pending_, std::nullopt).value().place);
    }
    CREMA_CHECK(write_checkpoint());
    pending_->awaited_bytes = out_.bytes();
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
      CREMA_CHECK(advance_stored_place());
    }
    return {};
  }

  void show_lag(uint64_t lag_ms, const std::string& cause) {
    constexpr uint64_t usual_lag_ms = 1000;
    auto is_terminal = ::isatty(STDERR_FILENO) != 0 && (!o_.output.empty() || ::isatty(STDOUT_FILENO) == 0);
    if (o_.quiet || clock::now() < shown_at_ + std::chrono::seconds{is_terminal ? 1 : 10})
      return;
    shown_at_ = clock::now();
    auto lag = complete_ms_ == 0 ? std::string{"still listing the keys"}
                                 : fmt::format("lag {:.1f} s", static_cast<double>(lag_ms) / 1000);
    auto line = fmt::format("{} changes, {}{}", changes_, lag,
                            cause.empty() || lag_ms < usual_lag_ms ? "" : "; " + harmless(cause));
    shows_in_place_ = is_terminal;
    std::cerr << (is_terminal ? "\r\x1b[K" + line : line + "\n");
  }

  const dump_options& o_;
  pipeline nodes_;
  dump_output out_;
  text_output text_;
  std::vector<bucket_facts> buckets_;
  followed_place place_, stored_; // After the last whole page, and in the cursor file.
  std::optional<pending_place> pending_;
  uint64_t delivered_changes_ = 0, changes_ = 0, complete_ms_ = 0;
  clock::time_point chosen_at_, stored_at_, shown_at_;
  bool shows_in_place_ = false, has_dropped_siblings_ = false;
};

} // namespace

int follow_changes(const dump_options& options) { return dump_follower{options}.run(); }

} // namespace crema::cli
