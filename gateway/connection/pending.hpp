// Commands whose replies are not written yet, in the order in which they came.
#pragma once

#include "gateway/acl/user_table.hpp"
#include "gateway/connection/recent_peak.hpp"
#include "gateway/context/key_scan.hpp"
#include "gateway/stats/command_head.hpp"
#include "messages/client.hpp"

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace crema::gateway::resp {

/// What a command makes of the backend's reply.
enum class shape : uint8_t {
  ready,           ///< The reply is text already.
  set_ok,          ///< SET, MSET: +OK
  value,           ///< GET: the newest value or nothing
  length,          ///< STRLEN
  ttl_s,           ///< TTL
  ttl_ms,          ///< PTTL
  type,            ///< TYPE
  existed,         ///< DEL: how many keys existed
  found,           ///< EXISTS: how many were found
  values,          ///< MGET
  memory,          ///< MEMORY USAGE
  size_there,      ///< The same in a strong bucket: the primary says whether the key exists, and how long its value is
  kv_get,          ///< [context, [value ...]]
  kv_get_ttl,      ///< [context, [value ...], [milliseconds ...]]
  kv_write,        ///< context
  version,         ///< KV.VERSION: of what was read, or nothing
  version_all,     ///< [version, [value ...], [moment ...]]
  version_there,   ///< Both in a strong bucket: the primary tells the expiry, the version and, if asked for, the value
  explain,         ///< KV.EXPLAIN key: the explanation alone
  text,            ///< KV.STATUS, KV.SYNCPOINT, KV.REPAIR, KV.TOPOLOGY: the text in the first value
  verbatim,        ///< INFO: the same, in RESP3 as text to be shown as it is
  integer,         ///< DBSIZE: the number in the first value
  strong,          ///< What the primary of a strong partition says
  of_partition,    ///< The same to a request that names its partition instead of a key
  transaction,     ///< The same to EXEC
  watched,         ///< The same to WATCH: versions of keys
  walked,          ///< SCAN and others that look at all keys
  replicas,        ///< WAIT
  synced_replicas, ///< WAITAOF
  login,           ///< AUTH, HELLO ... AUTH: whether the password is right
};

/// Does the reply depend on what time it is?
constexpr bool tells_ttl(shape how) { return how == shape::ttl_s || how == shape::ttl_ms || how == shape::kv_get_ttl; }

constexpr bool counts_replicas(shape how) { return how == shape::replicas || how == shape::synced_replicas; }

/// A command on several keys: one request per key, at most `window` of them at a time.
struct wide_command {
  static constexpr size_t window = 128;
  struct item {
    uint32_t key_offset, key_size, value_offset, value_size; ///< In `bytes`.
  };
  client_request::kind what = client_request::kind::get;
  bool read_first = false;
  bool sizes_only = false;
  bucket_id bucket = 0;
  std::string bytes; ///< Its own copy: the connection's buffer moves on.
  std::vector<item> items;
  std::vector<uint64_t> hashes; ///< Of the keys that are locked.
  size_t next = 0;              ///< The first item that has not been sent.
  size_t outstanding = 0;
  size_t succeeded = 0;
  uint64_t count = 0;                             ///< DEL.
  std::vector<std::optional<std::string>> values; ///< MGET and, without the bytes, EXISTS; by item.
  size_t value_bytes = 0;
  size_t failed_item = SIZE_MAX; ///< The first item, in the client's order, that failed, and why.
  errc failure = errc::ok;
  std::string error;
  std::shared_ptr<const explanation> explained; ///< Of an item that failed, or else of one that was slow.

  std::string_view key(const item& x) const { return std::string_view(bytes).substr(x.key_offset, x.key_size); }
  std::string_view value(const item& x) const { return std::string_view(bytes).substr(x.value_offset, x.value_size); }
};

struct command;

/// A command on its way to the primary of a strong partition (conversation_primaries.cpp).
struct lined_up {
  uint64_t sequence = 0;
  bucket_id bucket = 0;
  std::string key;     ///< The first one.
  std::string request; ///< By encode_command().
  bool only_looks = false;
  bool in_one_partition = false; ///< Of its bucket.
  bool alone = false;            ///< It was refused together with others.
};

struct pending_command {
  const command* spec = nullptr;
  uint64_t began_us = 0; ///< By environment::steady_us().
  shape how = shape::ready;
  bool resp3 = false;
  bool write = false;
  bool explained = false; ///< The reply is two: its own, and how it came about.
  bool locked = false;
  bool done = false;     ///< `text` is the whole reply.
  bool counted = false;  ///< In the statistics.
  bool muted = false;    ///< The client does not want the reply.
  uint16_t timed_as = 0; ///< The bucket that it is about, in bucket_times.
  uint64_t hash = 0;     ///< Of the locked key, unless wide.
  size_t bytes = 0;      ///< Of the command, for the limit on what is in flight.
  size_t key_bytes = 0;
  vnode_id where; ///< kv_*: what the context is bound to.
  std::string text;
  std::unique_ptr<wide_command> wide;
  std::unique_ptr<key_walk> walk{};
  std::vector<uint64_t> more_hashes{}; ///< Of further keys that are locked, in a strong bucket.
  std::vector<lined_up> together{};    ///< It and those behind it, if they were sent as one request.
  acl::user_ptr by{};                  ///< Of a script.
};

/// A ring of pending commands by sequence number, which counts from 1 and is never reused.
class command_queue {
public:
  bool empty() const { return head_ == tail_; }
  size_t size() const { return tail_ - head_; }
  size_t capacity() const { return ring_.size(); }
  uint64_t head() const { return head_; }
  pending_command& front() { return at(head_); }
  pending_command& back() { return at(tail_ - 1); }
  pending_command& at(uint64_t sequence) {
    assert(sequence - head_ < size());
    return ring_[sequence & (ring_.size() - 1)];
  }
  command_head& head_of(uint64_t sequence) { return heads_[sequence & (heads_.size() - 1)]; }
  uint64_t push(pending_command&& command) {
    if (size() == ring_.size())
      resize(ring_.empty() ? 2 : 2 * ring_.size());
    else if (peak_.fits_half(size() + 1, ring_.size()))
      resize(ring_.size() / 2);
    ring_[tail_ & (ring_.size() - 1)] = std::move(command);
    return tail_++;
  }
  void pop() {
    std::string().swap(front().text); // An assignment would keep its memory.
    front() = {};
    ++head_;
  }
  void clear() {
    while (!empty())
      pop();
  }

private:
  void resize(size_t room) {
    std::vector<pending_command> ring(room);
    std::vector<command_head> heads(room);
    for (auto i = head_; i != tail_; ++i) {
      ring[i & (room - 1)] = std::move(at(i));
      heads[i & (room - 1)] = head_of(i);
    }
    ring_ = std::move(ring);
    heads_ = std::move(heads);
  }

  std::vector<pending_command> ring_; // A power of two.
  std::vector<command_head> heads_;   // Beside it: commands are moved, and these need not be.
  uint64_t head_ = 1;
  uint64_t tail_ = 1;
  recent_peak peak_;
};

} // namespace crema::gateway::resp
