// Applies what one master sends, and knows how far the cluster is behind it.
#pragma once

#include "apps/import/replayer.hpp"
#include "apps/import/replica_link.hpp"

#include <functional>

namespace crema::cli::importer {

class follower {
public:
  /// @param index the stream of the checkpoint that belongs to this master.
  follower(const source_server& server, size_t index, batch_writer& writer, held_expiry& expiry);

  /// Takes the current status of the link. The other functions use that one.
  const replica_link::status& look() { return seen_ = link_.look(); }
  const replica_link::status& seen() const { return seen_; }
  /// True if the link has a snapshot that is not loaded yet.
  bool needs_load() const { return seen_.generation != generation_ && seen_.snapshot; }
  /// @pre The keys of this master have been deleted. @param selected_db see survey::stream_dbs().
  result<void> load(uint64_t selected_db);
  /// Applies received commands for a short time. @returns false if there were none.
  /// @param on_write is called at each write, before this function waits for the cluster.
  result<bool> apply(const std::function<void()>& on_write);

  /// Asks the master for its offset. @returns the masters that it knows, if the source is a cluster and answers.
  result<std::vector<master>> poll();
  void move_to(const address& where);

  /// True if the link is up and the last poll has succeeded.
  bool is_reachable() const { return seen_.is_connected && is_polled_ && seen_.generation == generation_; }
  uint64_t polled_offset() const { return polled_offset_; }
  uint64_t applied() const { return applied_; }
  uint64_t lag_bytes() const { return std::max({polled_offset_, seen_.received, applied_}) - applied_; }
  /// For how long this program has known of the oldest command that is not applied.
  uint64_t lag_ms() const;
  uint64_t writes() const { return player_ ? player_->writes() : 0; }
  uint64_t last_write() const { return player_ ? player_->last_write() : 0; }

private:
  void begin_stream();

  const source_server& server_;
  size_t index_;
  batch_writer& writer_;
  held_expiry& expiry_;
  address where_;
  replica_link link_;
  replica_link::status seen_;
  uint64_t generation_ = 0, applied_ = 0, polled_offset_ = 0, discarded_ = 0;
  /// A replication offset that the master has reported, and the time of that report. Later polls replace them only
  /// after the link has delivered this offset, so they measure how long the link has been stalled.
  uint64_t awaited_offset_ = 0, awaited_since_ms_ = 0;
  bool is_polled_ = false;
  std::optional<replayer> player_;
  std::optional<file_source> in_;
  std::unique_ptr<resp_client> control_;
};

} // namespace crema::cli::importer
