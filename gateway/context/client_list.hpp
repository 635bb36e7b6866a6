// The clients of this node, for CLIENT LIST and CLIENT KILL.
#pragma once

#include "base/types.hpp"
#include "gateway/wire/command_table.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace crema::gateway::resp {

/// What changes with every batch of commands.
struct client_activity {
  const command* last = nullptr; ///< The newest command; null: none, or an unknown one.
  uint64_t last_us = 0;          ///< When it came, by environment::steady_us().
  uint64_t input_bytes = 0;      ///< Read, but not carried out.
  uint64_t output_bytes = 0;     ///< Replies that are to be written.
  uint64_t output_memory = 0;    ///< ... and the memory that they are in.
  uint64_t waiting_bytes = 0;    ///< Replies that wait for an earlier one.
  uint64_t queued = not_queuing; ///< Commands since MULTI, in a strong bucket.
  uint64_t blocked = 0;          ///< 1 while a blocking command waits, or the client is paused.
  uint64_t paused = 0;
  uint64_t watched = 0; ///< The number of keys.

  uint64_t memory() const { return input_bytes + output_memory + waiting_bytes; }

  static constexpr uint64_t not_queuing = UINT64_MAX;
};

/// The keys of a client's last blocking command.
struct awaited_keys {
  static constexpr size_t counted_max = 32; ///< INFO leaves out further keys.
  std::vector<uint64_t> hashes{};
  bool ends_on_removal = false;
};

/// Where the thread of a connection shows it, at the price of some stores without a lock.
class activity_board {
public:
  void show(const client_activity& x) {
    last_.store(x.last, std::memory_order_relaxed);
    for (size_t i = 0; i < std::size(fields); ++i)
      values_[i].store(x.*fields[i], std::memory_order_relaxed);
  }
  /// From any thread. The fields may be of two batches.
  client_activity seen() const {
    client_activity x;
    x.last = last_.load(std::memory_order_relaxed);
    for (size_t i = 0; i < std::size(fields); ++i)
      x.*fields[i] = values_[i].load(std::memory_order_relaxed);
    return x;
  }

  void show(awaited_keys keys) {
    std::lock_guard lock{mutex_};
    awaited_ = std::move(keys);
  }
  awaited_keys awaited() const {
    std::lock_guard lock{mutex_};
    return awaited_;
  }

  std::atomic<bool> killed{false}; ///< By client_list::kill().

private:
  static constexpr uint64_t client_activity::* fields[] = {
      &client_activity::last_us,       &client_activity::input_bytes,   &client_activity::output_bytes,
      &client_activity::output_memory, &client_activity::waiting_bytes, &client_activity::queued,
      &client_activity::blocked,       &client_activity::paused,        &client_activity::watched};
  std::atomic<const command*> last_{nullptr};
  std::atomic<uint64_t> values_[std::size(fields)]{};
  mutable std::mutex mutex_; // For awaited_.
  awaited_keys awaited_;
};

/// What CLIENT LIST shows of a connection.
struct client_info {
  uint64_t id = 0;
  std::string address; ///< "ip:port" of the client.
  std::string local_address;
  int descriptor = -1;
  size_t fixed_bytes = 0; ///< The memory of the connection without its buffers.
  std::string name;
  std::string library;
  std::string library_version;
  size_t channels = 0, patterns = 0, shard_channels = 0; ///< Its subscriptions.
  std::string tracking_flags;
  int64_t redirect = -1; ///< As CLIENT GETREDIR tells it.
  std::string user;      ///< Empty: nobody has logged in.
  bucket_id db = 0;
  bool resp3 = false;
  bool no_touch = false;
  uint64_t connected_at_ms = 0;
  /// The name in the certificate that it has shown; empty: none.
  std::string certificate;
  bool needs_tls = false; ///< It came through options::tls_port.
  bool late = false;      ///< It came when the node was drained.
  bool beyond = false;    ///< It came when there were max_clients, and has no place of a client.
  bool on_sentinel_port = false;
  bool on_unix_socket = false;
  bool saw_replica_role = false; ///< INFO has told it that this node is a replica.

  bool is_subscriber() const { return channels + patterns + shard_channels > 0; }
};

/// Thread-safe; touched when clients come, go or change their name, not per command.
class client_list {
public:
  struct client {
    client_info info;
    client_activity activity;
  };
  struct counts {
    size_t subscribers = 0, watchers = 0, awaited_keys = 0, awaited_removals = 0;
  };

  void give_ids_after(uint64_t id) { next_id_ = id + 1; }
  uint64_t next_id() { return next_id_.fetch_add(1, std::memory_order_relaxed); }
  /// @param board valid until remove().
  void update(const client_info& info, activity_board& board);
  void remove(uint64_t id);
  /// From now on they begin no command and are not listed, although their threads close them only later.
  void kill(const std::vector<uint64_t>& ids);
  /// @param ids if not empty, other clients are left out.
  std::vector<client> all(const std::set<uint64_t>& ids = {}) const;
  bool has(uint64_t id) const;
  counts count() const;

private:
  struct entry {
    client_info info;
    activity_board* board = nullptr;
  };
  std::atomic<uint64_t> next_id_{1};
  mutable std::mutex mutex_;
  std::map<uint64_t, entry> clients_;
};

} // namespace crema::gateway::resp
