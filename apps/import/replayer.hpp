// Applies one stream of records to the cluster: the keys of a snapshot, and the commands of a log. Records that the
// checkpoint counts as applied are passed over.
#pragma once

#include "apps/import/held_expiry.hpp"
#include "apps/import/log_effect.hpp"
#include "apps/import/shard_check.hpp"
#include "apps/transfer/collection_gatherer.hpp"

namespace crema::cli::importer {

class replayer final : public source_handler {
public:
  /// @param final_dbs see survey::final_dbs(). A file's keys go straight to the db in which they end up.
  replayer(batch_writer& writer, held_expiry& expiry, std::map<uint64_t, uint64_t> final_dbs = {})
      : writer_(writer), expiry_(expiry), final_dbs_(std::move(final_dbs)) {}

  // Each record of a file is one position.
  result<void> on_part(key_part&& part) override;
  result<void> on_function(const std::string& code) override;
  void on_aux(std::string_view name, std::string_view value) override;
  void on_log() override { selected_ = 0; }
  result<void> on_command(command_words&& command) override;

  /// A command of a replication stream. Fails with errc::behind if the source has to be copied again.
  /// @param offset the end of the command. @param received_ms relative times count from here.
  result<void> apply(command_words&& command, uint64_t offset, uint64_t received_ms);
  void begin_stream(uint64_t selected_db, bool is_before_redis_7) {
    selected_ = selected_db;
    is_before_redis_7_ = is_before_redis_7;
  }
  bool is_in_multi() const { return in_multi_; }
  /// Commits all that was applied, and waits for it.
  result<void> flush();
  /// FLUSHDB and FLUSHALL delete only the keys in these slots, because the others belong to other shards.
  void limit_flushes_to(slot_set slots) { flushed_slots_ = std::move(slots); }

  uint64_t keys() const { return keys_; }
  uint64_t expired_keys() const { return expired_keys_; }
  uint64_t writes() const { return writes_; }
  /// The position of the last write of a client. Deletions by expiry do not count. Exact after flush().
  uint64_t last_write() const { return last_write_; }

private:
  struct deletion {
    const bucket_facts* bucket;
    command_words question; ///< Asks for the expiry of the deleted key or fields.
    uint64_t position;
  };

  bool is_live() const { return expiry_.held() == held_expiry::scope::near; }
  uint64_t final_db(uint64_t db) const;
  result<const bucket_facts*> bucket_of(uint64_t db);
  result<void> write_part(const bucket_facts& bucket, key_part&& part);
  result<void> perform(log_effect&& x);
  result<bool> is_certain(const bucket_facts& bucket, const uncertainty& doubt);
  result<void> write(const bucket_facts& bucket, std::vector<command_words> commands);
  result<void> restore(const bucket_facts& bucket, const log_effect& x);
  result<void> copy(const bucket_facts* from, const log_effect& x);
  result<void> empty(const bucket_facts& bucket);
  result<void> change_functions(const log_effect& x);
  result<void> report(const std::string& unsupported);
  result<void> end_record();
  result<void> commit();
  void note_write();
  command_words expiry_question(const command_words& command) const;
  result<void> judge_deletions();

  batch_writer& writer_;
  held_expiry& expiry_;
  collection_gatherer gathered_{collection_gatherer::limit::of_clients};
  std::map<uint64_t, uint64_t> final_dbs_;
  std::map<uint64_t, const bucket_facts*> routes_; ///< By final db. Null: the db is left out.
  std::set<std::string> notes_;
  slot_set flushed_slots_;          ///< Empty: those of the stream.
  std::vector<deletion> deletions_; ///< The deletions of single keys and of fields since the last other write.
  uint64_t position_ = 0, selected_ = 0, last_write_ = 0;
  uint64_t keys_ = 0, expired_keys_ = 0, writes_ = 0;
  bool in_multi_ = false, is_before_redis_7_ = false;
};

} // namespace crema::cli::importer
