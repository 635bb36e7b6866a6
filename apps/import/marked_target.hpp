// The cluster that an import writes to. In a strong bucket, each transaction takes effect once:
//
//   WATCH marker, GET marker; if it still has the old value: MULTI, the writes, SET marker new, EXEC
//
// After an unknown outcome the marker says whether the transaction has run, and WATCH rejects a delayed copy of it.
// Other buckets get only writes that may be repeated, and the marker follows when they are acknowledged.
#pragma once

#include "apps/import/key_parts.hpp"
#include "apps/transfer/collection_writer.hpp"
#include "apps/transfer/options.hpp"
#include "apps/transfer/room_check.hpp"

#include <map>

namespace crema::cli::importer {

class marked_target {
public:
  explicit marked_target(const transfer_options& options) : options_(options) {}

  /// Connects, and learns the buckets, the members to fail over to, and the cluster's time.
  result<void> open();
  result<void> announce(const std::string& text) { return nodes_->announce(text) ? result<void>{} : lost(); }
  const std::vector<bucket_facts>& buckets() const { return nodes_->buckets(); }
  const bucket_facts* find_bucket(const std::string& name) const { return nodes_->find_bucket(name); }
  const bucket_facts* bucket_with_db(uint64_t db) const;
  /// Fails if a snapshot cannot fit. @param keys by the name of the bucket. @param flushes no other keys stay in them.
  result<void> check_room_for(const std::map<std::string, const data_volume*>& keys, bool flushes);
  uint64_t now_ms() const;
  bool has_transactions(const bucket_facts& bucket) const {
    return bucket.strong && (bucket.one_partition || crosses_partitions_);
  }
  /// Spares sharded buckets the cost of transactions. Call it before the first write, if all writes may be repeated.
  void allow_repeated_writes() { crosses_partitions_ = false; }

  /// Sends the writes and the new marker without waiting. An empty marker is deleted. Call end() before anything else.
  /// @pre read_marker() was called for the bucket.
  result<void> begin(const bucket_facts& bucket, std::vector<command_words> commands, std::string marker);
  /// Waits until the transaction has run, and repeats it if necessary. Fails with errc::too_big if it was too large to
  /// run, and with errc::stale_epoch if somebody else has changed the marker.
  /// @returns a description of each write that has failed.
  result<std::vector<std::string>> end();
  /// Writes a collection into a bucket without such transactions. The next end() reports a failure.
  result<void> write_collection(const bucket_facts& bucket, key_part&& part);

  /// @returns "" if there is none.
  result<std::string> read_marker(const bucket_facts& bucket);
  /// Runs commands that may be repeated. An error reply is a failure. @param bucket null: any.
  result<std::vector<resp_reply>> ask(const bucket_facts* bucket, const std::vector<command_words>& commands);
  /// Passes the keys of a bucket except the marker to `take`, a page at a time, until it returns false.
  /// @param type empty: any.
  result<void> list_keys(const bucket_facts& bucket, const std::function<result<bool>(command_words& keys)>& take,
                         const std::string& type = {});
  /// PEXPIRETIME for each key.
  result<std::vector<resp_reply>> expiry_of(const bucket_facts& bucket, const command_words& keys);
  /// The code of each function library by its name.
  result<std::map<std::string, std::string>> libraries();
  /// The connection, with this bucket selected.
  result<pipeline*> nodes_in(const bucket_facts& bucket);
  /// The failure of a call of that connection.
  unexpected lost() const;

private:
  struct transaction {
    const bucket_facts* bucket = nullptr;
    std::vector<command_words> commands; ///< From MULTI to EXEC.
    std::string marker;
    std::vector<resp_reply> replies{}; ///< Empty: the outcome is unknown.
    bool has_run = false;
  };

  result<void> check_room(const bucket_facts& bucket, uint64_t bytes);
  result<void> attempt();
  result<void> await_transaction();
  result<void> write_one_by_one(const bucket_facts& bucket, std::vector<command_words> commands, command_words marking);
  void note_failure(const command_words& command, const resp_reply& reply);

  const transfer_options& options_;
  std::optional<pipeline> nodes_;
  std::optional<collection_writer> collections_;
  std::optional<room_check> room_;
  int64_t clock_offset_ms_ = 0;
  bool crosses_partitions_ = true;
  std::map<uint64_t, std::string> markers_; ///< By db.
  std::optional<transaction> open_;
  std::vector<std::string> failures_;
};

} // namespace crema::cli::importer
