// What a client asks of a strong bucket, and the reply, on their way between nodes. One command, a transaction and a
// script are one request each, and happen as a whole.
#pragma once

#include "base/bytes.hpp"
#include "commands/script_call.hpp"
#include "commands/table.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::strong {

using commands::arguments, commands::entry, commands::listed_page, commands::keyspace, commands::stored_keys;
using commands::exchange_bytes_max, commands::reply, commands::script_call_of;

/// WATCH: a transaction does nothing if the key has changed since.
struct watched_key {
  std::string key, version; ///< As `kv.watch` or `kv.versions` told it.
  friend bool operator==(const watched_key& a, const watched_key& b) {
    return a.key == b.key && a.version == b.version;
  }
};

struct request {
  std::vector<arguments> commands;
  bool transaction = false; ///< The reply is the list of those to the commands; nil: a watched key has changed.
  std::vector<watched_key> watched;
  bool together = false;        ///< A transaction that no client has asked for: it is refused if it would take long.
  uint64_t tracking_client = 0; ///< The id of the client, if it tracks keys. Since message version 23.
  bool no_touch = false;        ///< CLIENT NO-TOUCH. Since first_with_eviction.
};

/// True if a backup may answer it (partition::follower_read).
bool read_only(const request& x);
bool has_script(const request& x);
std::string encode(const request& x);
/// A request of this one command.
std::string encode_command(const std::vector<std::string_view>& args);
/// Appends a command in the form that encode_transaction() takes.
void append_command(std::string& encoded, const std::vector<std::string_view>& args);
/// As encode_command(), for the result of append_command().
std::string request_of_command(std::string encoded);
std::string encode_transaction(size_t count, std::string encoded, const std::vector<watched_key>& watched);
/// The commands of these requests, `together` or as an ordinary transaction.
/// @pre Each is by encode_command(), or by encode_transaction() without watched keys.
std::string encode_together(const std::vector<std::string_view>& requests, bool as_transaction = false);
/// Sets request::tracking_client in an encoded request that has none.
void add_tracking_client(std::string& request, uint64_t client);
/// Sets request::no_touch in an encoded request, after any tracking client.
inline void add_no_touch(std::string& request) { request.push_back(0); }
std::optional<request> decode_request(std::string_view bytes);

using is_slow_fn = std::function<bool(const commands::script_call& call, std::string_view script)>;
/// True if the encoded request is large, or has commands about whole partitions or many large values, or scripts that
/// are known to be slow.
bool may_take_long(std::string_view request, const is_slow_fn& is_slow);
std::string encode(const reply& x);
/// As encode(), and frees the items between pause points.
std::string encode_and_free(reply x);
std::optional<reply> decode_reply(std::string_view bytes);
/// The encoded items of an encoded array. Empty if the bytes are anything else.
std::vector<std::string_view> items_of_array(std::string_view bytes);

/// Begins an encoded array, whose items have to follow.
void write_array_head(byte_writer& out, size_t items);

/// An encoded reply without its items, which follow it.
struct reply_head {
  reply::kind what = reply::kind::nil;
  int64_t number = 0;
  std::string_view text{};
  uint64_t items = 0;
};
/// Fails `in` if the reply is malformed. @param depth the number of replies that this one is an item of.
reply_head read_reply_head(byte_reader& in, int depth);

} // namespace crema::protocol::strong
