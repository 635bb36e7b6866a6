// The keys of a partition as commands see them: what is stored, under what the commands before have changed. One
// command, a transaction and a script are the same thing here: a list of commands with one set of changes, which is
// applied as a whole or not at all. What is replicated are the changes, never the commands.
#pragma once

#include "base/listed_range.hpp"
#include "base/result.hpp"
#include "base/scan_pace.hpp"
#include "base/tunable.hpp"
#include "commands/collections/pages.hpp"
#include "commands/events.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace crema::commands {

/// Redis' types of values. The numbers are stored.
enum class value_type : uint8_t { string = 0, list = 1, set = 2, zset = 3, hash = 4, stream = 5 };
/// As TYPE reports it.
std::string_view type_name(value_type type);
unsigned event_class_of(value_type type);
unexpected wrong_type();

/// What a key holds.
struct entry {
  std::string value;        ///< A string, or the head of a collection (collections/head.hpp).
  expiry_ms expires_at = 0; ///< 0: never.
  value_type type = value_type::string;
  size_t omitted_bytes = 0; ///< The length of a value that was not fetched (flag `metadata_only`).
  bool paged = false;       ///< A string that is stored like a collection (collections/paged_string.hpp).

  bool is_head() const { return paged || type != value_type::string; }
  size_t length() const { return value.size() + omitted_bytes; }
  friend bool operator==(const entry& a, const entry& b) {
    return a.value == b.value && a.expires_at == b.expires_at && a.type == b.type && a.paged == b.paged;
  }
};

struct listed_page {
  std::vector<std::string> keys;
  std::optional<std::string> ended; ///< The last key that was examined. Nothing: the range has no more.
  size_t examined = 0;
};

/// By itself it has no keys.
class stored_keys : public page_source {
public:
  /// Nothing: there is no such key. What has expired may still be there.
  virtual std::optional<entry> read(const std::string& /*key*/) { return std::nullopt; }
  /// The live ones among about `count` keys at the beginning of the range.
  virtual listed_page list(const listed_range& /*range*/, size_t /*count*/) { return {}; }
  /// A random live key. Empty: the caller has to find one with list().
  virtual std::string sample(uint64_t /*seed*/) { return {}; }
  /// False if the bucket has keys that list() does not find.
  virtual bool is_whole_bucket() { return false; }
  /// The cursor with which SCAN goes on from this place. 0: there are no cursors.
  virtual uint64_t cursor_after(const scan_place& /*place*/, uint64_t /*previous*/) { return 0; }
  /// The reverse.
  virtual scan_place place_of_cursor(uint64_t /*cursor*/) { return {}; }
  /// The number of keys in the bucket. Nothing: it is not known without a listing.
  virtual std::optional<uint64_t> count() { return std::nullopt; }
  /// False if a flush of the bucket has to remove the keys one by one.
  virtual bool may_flush() { return false; }
  /// False if the key certainly has no pages. It can then be overwritten without being read.
  virtual bool may_have_pages(const std::string& /*key*/) { return false; }
};

/// How far the cluster is from storing collections, or another format that older releases cannot read.
enum class collection_support : uint8_t {
  refused,    ///< A member runs an older release.
  on_request, ///< The first use waits until the members have agreed on the new format.
  ready,      ///< The same, and all members are up, so they agree at once.
  enabled,
};

/// The disk space that commands may use.
enum class free_space : uint8_t {
  enough,
  reserve, ///< Commands that add data are refused, unless keyspace::may_use_reserve is set.
  none,    ///< They are all refused.
};
/// Thrown in place of running such a command.
struct out_of_space : request_aborted {};
/// Thrown by stored keys that lack a record for now. The request runs again later.
struct run_interrupted {};

constexpr const char* over_budget_error = "OOM command not allowed when used memory > 'maxmemory'.";
class key_uses;

struct keyspace_options {
  collection_support collections = collection_support::on_request;
  unsigned events = 0; ///< The event classes to report.
  uint64_t seed = 0;
  bool in_script = false;
  bool for_subscriber = false; ///< The client speaks RESP2 and has subscriptions, so it expects only messages.
  bool for_tracker = false;    ///< The client tracks keys, so a script reports those that it has read.
  free_space space = free_space::enough;
  uint16_t db = 0;             ///< The number of the bucket.
  bool is_over_budget = false; ///< Commands with the flag denyoom are refused, unless keyspace::may_use_reserve is set.
  key_uses* uses = nullptr;    ///< Null: uses are not recorded.
  bool has_redis_7_0_member = false; ///< A member lacks the newer commands (redis_version.hpp).
  /// Set if the request may run several times, and on guessed values. Its scripts then draw their random numbers from
  /// `seed`, and are stopped when this returns false.
  const std::function<bool()>* script_goes_on = nullptr;
  uint64_t* last_time_us = nullptr; ///< The last reply of TIME, which the next one exceeds.
};

/// The report of a blocking command that has found nothing to return.
struct blocked_on {
  std::vector<std::string> keys;
  uint64_t timeout_ms = 0; ///< 0: none.
  /// If a key has nothing for one command, it has nothing for others with the same interest. Empty: this is not known.
  std::string interest{};
  bool ends_on_removal = false;          ///< The removal of a key ends the wait.
  std::vector<std::string> retry_args{}; ///< The command to run next time; empty: the same one.
};

class keyspace {
public:
  /// @param now_ms the moment at which everything happens.
  keyspace(stored_keys& stored, uint64_t now_ms, keyspace_options options = {})
      : stored_(stored), now_ms_(now_ms), options_(options), pages_(stored) {}

  uint64_t now_ms() const { return now_ms_; }
  const keyspace_options& options() const { return options_; }
  /// As page_source::meter.
  work_meter& meter() { return stored_.meter(); }
  uint64_t random_below(uint64_t bound);

  /// Null: there is no such key, or it has expired. Valid until the key is changed, or two others are asked for.
  const entry* find(const std::string& key);
  /// True if the key has been looked up or removed, and does not exist. Reads nothing.
  bool is_known_missing(const std::string& key) const;
  /// As find(), but fails with WRONGTYPE if the key holds another type.
  result<const entry*> find_as(const std::string& key, value_type type);
  /// As find_as(), and the entry has the whole value even if the string is paged. Charges for one copy of the value.
  result<const entry*> find_string(const std::string& key);
  bool may_have_pages(const std::string& key) { return changed_.contains(key) || stored_.may_have_pages(key); }
  // These are as in stored_keys. A page has at most `count` keys.
  listed_page list(const listed_range& range, size_t count);
  std::string sample(uint64_t seed) { return changed_.empty() && !is_flushed_ ? stored_.sample(seed) : ""; }
  bool is_whole_bucket() { return stored_.is_whole_bucket(); }
  uint64_t cursor_after(const scan_place& place, uint64_t previous) { return stored_.cursor_after(place, previous); }
  scan_place place_of_cursor(uint64_t cursor) { return stored_.place_of_cursor(cursor); }

  /// As stored_keys::count.
  std::optional<uint64_t> count();
  bool may_flush() { return is_flushed_ || stored_.may_flush(); }
  /// Removes all keys without reading them. @pre may_flush()
  void flush();
  /// True if the stored keys are void, and the changes are all that is left.
  bool is_flushed() const { return is_flushed_; }

  // These replace whatever the key holds, and free its pages.
  void put(const std::string& key, entry x);
  /// Reports the event `del`. @returns whether the key was there.
  bool erase(const std::string& key);
  /// Nothing in place of an entry: the key is removed.
  void change(const std::string& key, std::optional<entry> x);

  /// As change(), but the caller takes care of the key's pages.
  void update(const std::string& key, std::optional<entry> x);
  /// @param at 0: never. @pre The key exists.
  void set_expiry(const std::string& key, expiry_ms at);
  page_overlay& pages() { return pages_; }
  void notify(unsigned event_class, std::string_view name, const std::string& key);

  /// The size of the values and pages that were written, and are still there.
  size_t bytes() const { return changed_bytes_ + pages_.bytes(); }
  /// The memory that all changes and events take, with their keys.
  size_t held_bytes() const { return bytes() + key_bytes_; }
  /// Nothing in place of an entry: the key is removed. Changed pages are taken from pages().
  std::map<std::string, std::optional<entry>> take();
  std::vector<key_event> take_events() { return std::exchange(events_, {}); }
  /// Moves all changes and events of a keyspace that lies on top of this one.
  void absorb(keyspace& upper);

  std::optional<blocked_on> blocked; ///< A blocking command sets it, and returns the reply for "nothing".
  bool was_blocked = false;          ///< The command runs again for a client that is waiting.
  bool may_use_reserve = false;      ///< The script has begun to write, or has the flag allow-oom.

private:
  static constexpr protocol::tunable<size_t> read_bytes_max{size_t{32} << 20, 1,
                                                            200}; // Then they are read again if they are needed.
  using entries = std::map<std::string, std::optional<entry>>;
  const std::optional<entry>& at(const std::string& key);
  bool has_read_too_much() const;
  bool is_live(const std::optional<entry>& x) const;
  bool is_stored(const std::string& key);
  void store(const std::string& key, std::optional<entry> x);

  stored_keys& stored_;
  uint64_t now_ms_;
  keyspace_options options_;
  entries read_, changed_; // No key is in both.
  std::string last_read_;
  size_t read_bytes_ = 0, changed_bytes_ = 0, key_bytes_ = 0;
  page_overlay pages_;
  std::vector<key_event> events_;
  std::vector<entry> assembled_; // The last two paged strings that find_string() has returned.
  size_t assembled_count_ = 0;
  bool is_flushed_ = false;
  std::optional<int64_t> keys_added_; // By the changes, less those removed. Kept up to date once count() is called.
};

/// Adds the pages of a key that is being removed to the garbage.
void discard_pages(const entry& x, page_overlay& pages);

} // namespace crema::commands
