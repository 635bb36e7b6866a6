// A consumer group, stored in the second tree of its stream:
//
//   'a' group                              -> varints: last delivered id, entries read + 1 or 0 if unknown
//   'c' bytes group | consumer             -> varint seen time | varint active time, left out if it is the same
//   'p' bytes group | id                   -> bytes consumer | varint delivery time | varint delivery count
//   'q' bytes group | bytes consumer | id  -> empty; the pending entries by consumer
//
// Changes go to the tree at once. The caller commits the stream afterwards.
#pragma once

#include "commands/collections/stream.hpp"

namespace crema::commands {

/// An entry that was delivered and is not acknowledged yet.
struct pending_entry {
  stream_id id;
  std::string consumer;
  uint64_t delivered_ms = 0, deliveries = 0;
};

struct stream_consumer {
  std::string name;
  uint64_t seen_ms = 0;         ///< When it was created, got an entry or read its history.
  uint64_t active_ms = seen_ms; ///< When it last got a pending entry; 0: never.
};

class consumer_group {
public:
  /// A group that exists once it is saved. `of` outlives it.
  consumer_group(stream& of, std::string name) : stream_(&of), name_(std::move(name)) {}
  static std::optional<consumer_group> find(stream& of, const std::string& name);
  /// As find(), but fails with NOGROUP.
  static result<consumer_group> require(stream& of, const std::string& name);
  /// The same, in the words of the commands that have checked that the key exists.
  static result<consumer_group> require_in_existing(stream& of, const std::string& name);
  static std::vector<consumer_group> all_of(stream& of);
  /// The command that restores the record with this rank, without the key; empty if none is needed.
  static arguments export_record(stream& of, uint64_t rank);

  const std::string& name() const { return name_; }
  /// Stores last_id and entries_read.
  void save();
  void destroy();
  /// Moves last_id to an entry that is being delivered for the first time.
  void advance_to(stream_id id);
  /// The number of entries that are not delivered yet, if it is known.
  std::optional<int64_t> lag() const;

  std::vector<stream_consumer> consumers() const;
  uint64_t consumer_count() const;
  std::optional<stream_consumer> find_consumer(const std::string& consumer) const;
  /// Creates the consumer if it is new, and notes that it was seen now.
  void touch(const std::string& consumer, bool is_active);
  /// As touch(), after an attempt that changed nothing else. A consumer that polls causes few writes, because a recent
  /// time is left alone. @returns true if the stream has to be committed.
  bool touch_if_stale(const std::string& consumer);
  /// As touch(), with a given time and without an event. @returns true if the consumer is new.
  bool put_consumer(const stream_consumer& x);
  /// Also drops its pending entries.
  void remove_consumer(const std::string& consumer);

  /// These two take null for the whole group.
  uint64_t pending_count(const std::string* consumer = nullptr) const;
  /// Visits the pending entries from `first` on, until `f` returns false. `f` must not change the stream.
  void visit_pending(const std::string* consumer, stream_id first, const std::function<bool(pending_entry)>& f) const;
  /// @pre pending_count() > 0
  stream_id last_pending() const;
  std::optional<pending_entry> find_pending(stream_id id) const;
  /// The entry may be pending for another consumer, which then loses it.
  void put_pending(const pending_entry& x);
  bool erase_pending(stream_id id);

  stream_id last_id;
  std::optional<int64_t> entries_read;

private:
  std::string prefix(char kind) const;
  std::string pending_prefix(const std::string* consumer) const;
  void read_state(std::string_view stored);

  stream* stream_;
  std::string name_;
};

} // namespace crema::commands
