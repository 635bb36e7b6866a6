// The commands that nodes send to a primary beside those of clients. Each has a row in internal_commands.cpp, and a
// function here that builds it. Their names and arguments travel between releases.
#pragma once

#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

class execution;

namespace internal {

namespace name {
constexpr const char *page = "kv.page", *clear = "kv.clear", *copies = "kv.copies", *describe = "kv.describe";
constexpr const char *stamp = "kv.stamp", *versions = "kv.versions", *watch = "kv.watch", *snapshot = "kv.snapshot";
constexpr const char *block = "kv.block", *await = "kv.await", *unblock = "kv.unblock"; ///< See wait_orders.hpp.
constexpr const char *outcome = "kv.outcome", *put_back = "kv.putback", *counts = "kv.counts";
constexpr const char *range = "kv.range", *sample = "kv.sample"; ///< Since first_with_listed_ranges.
constexpr const char* deadlines = "kv.deadlines";                ///< Since first_with_field_deadlines.
constexpr const char* restored = "kv.restored";                  ///< Since first_with_transactions.
/// Takes an encoded range_query, and returns a range_page. A backup may answer it. Since first_with_ranges.
constexpr const char* span = "kv.span";
/// Takes an encoded page_query, and returns an encoded change_page. Since first_with_changes.
constexpr const char* feed = "kv.feed";
} // namespace name

enum flag : uint8_t {
  takes_long = 1, ///< It is never tried on a lane.
  flushes = 2,    ///< Tracking clients are told that all keys have changed.
};

struct row {
  std::string_view name;
  size_t arguments_min; ///< Including the name.
  unsigned flags;
  /// Null: the command is an order to the primary, which does not run on keys.
  reply (*run)(const arguments& args, execution& attempt, keyspace& keys);

  bool has(flag x) const { return (flags & x) != 0; }
  bool accepts(const arguments& args) const { return run != nullptr && args.size() >= arguments_min; }
};
/// Null: there is no such internal command.
const row* find(std::string_view command);
inline bool begins_with(const request& x, std::string_view command) {
  return !x.commands.empty() && x.commands[0][0] == command;
}

/// True if the request only uses a snapshot that is open already, and therefore committed.
bool reads_open_snapshot(const request& x);

inline bool is_span(const arguments& args) { return args.size() == 2 && args[0] == name::span; }

/// -> [where it ended or nil, key ...]. @param size a number, "all", or empty for the usual size of a page.
inline arguments page(const std::string& after, const std::string& size = {}, const std::string& type = {}) {
  arguments args{name::page, after};
  for (const auto* optional : {&size, &type})
    if (!optional->empty())
      args.push_back(*optional);
  return args;
}
/// -> [where it ended or nil, number of examined keys, key ...]. A limit of 0 asks for a page of all keys.
inline arguments range(const listed_range& keys, size_t keys_max, size_t bytes_max, const std::string& type = {}) {
  return {name::range, keys.after, keys.until, std::to_string(keys_max), std::to_string(bytes_max), type};
}
/// Opens snapshots at one moment, of this partition and of as many following ones as hold more than `keys` keys.
/// -> [id ...]. An empty partition gets no snapshot, and an empty id. Since first_with_transactions.
inline arguments listing_cut(uint32_t keys) { return {name::snapshot, "cut", std::to_string(keys)}; }
/// Makes a range() read a snapshot. The reply is nil if that has ended.
inline arguments in_snapshot(arguments range, const std::string& id) {
  range.push_back(id);
  return range;
}
inline arguments close_snapshot(const std::string& id) { return {name::snapshot, "close", id}; }
/// -> As range(), from a random key on. An attempt that has waited for the disk reads the same keys again.
inline arguments sample(uint64_t seed) { return {name::sample, std::to_string(seed >> 1)}; }
/// -> [keys, expiring keys, bytes, mean deadline], or nil while the partition is being counted.
inline arguments counts() { return {name::counts}; }
/// Removes all keys, or during an upgrade as many as a page of all keys has. -> 1 if there are more.
inline arguments clear() { return {name::clear}; }
/// -> The number of owners that have every acknowledged write.
inline arguments copies() { return {name::copies}; }
/// -> As commands::describe_key().
inline arguments describe(const std::string& key) { return {name::describe, key}; }
/// -> [field, deadline ...] for the expiring fields among those that this HSCAN returns.
inline arguments deadlines(arguments hscan) {
  hscan.front() = name::deadlines;
  return hscan;
}
/// -> The version of all that this request changes.
inline arguments stamp() { return {name::stamp}; }
/// -> [version], which is empty for a missing key.
inline arguments versions(const std::string& key) { return {name::versions, key}; }
/// -> [version ...], for request::watched.
inline arguments watch(arguments keys) {
  keys.insert(keys.begin(), name::watch);
  return keys;
}
/// These two record a use of the key for eviction, the second as commands::key_uses::restore does.
inline arguments used(const std::string& key) { return {"touch", key}; }
inline arguments restored(const std::string& key, uint64_t idle_seconds, std::optional<uint64_t> frequency) {
  return {name::restored, key, std::to_string(idle_seconds), frequency ? std::to_string(*frequency) : ""};
}
/// The first command of a push-back, which is not refused by a node that leaves or by a full disk. It does nothing.
inline arguments put_back() { return {name::put_back}; }
/// An inquiry is sent under the id of a request, in place of its commands. The answer is the reply that the request
/// got, or not_run_reply(). After that answer no earlier copy of the request runs. An error reply means that the
/// primary cannot tell.
inline std::string inquiry() { return encode_command({name::outcome}); }
inline reply not_run_reply() { return reply::status("NOTRUN"); }

} // namespace internal

} // namespace crema::protocol::strong
