// Gathers the writes of an import into one transaction per bucket, and keeps the checkpoint that goes with them.
//
// Invariant: a bucket holds the effects of exactly those writes of a stream that the newest checkpoint counts as
// applied, apart from repeatable work on the very next one (rewrite() and wipe()).
#pragma once

#include "apps/import/checkpoint.hpp"
#include "apps/import/findings.hpp"
#include "apps/import/marked_target.hpp"
#include "apps/import/options.hpp"

namespace crema::cli::importer {

class batch_writer {
public:
  /// @param left_out receives what --skip-unsupported lets pass.
  batch_writer(const import_options& options, marked_target& target, findings& left_out)
      : options_(options), target_(target), left_out_(left_out) {}

  /// Takes over the unfinished import of this source, so that no transaction of an earlier process can still run.
  /// @param source empty: any. @returns false if there is none.
  result<bool> resume(const std::string& source);
  /// Positions may be changed only after flush(). The next transaction stores all changes.
  checkpoint& state() { return state_; }
  marked_target& target() { return target_; }
  const import_options& options() const { return options_; }
  std::vector<const bucket_facts*> claimed() const;

  /// Fails if the import may not write this db of the source into the bucket.
  result<void> check_claim(const bucket_facts& bucket, uint64_t source_db);
  /// Checks that, empties the bucket for --flush, and puts a marker into it.
  result<void> claim(const bucket_facts& bucket, uint64_t source_db);

  /// Chooses the stream that the calls below refer to. @pre flush() was called.
  void use_stream(size_t index);
  stream_progress& stream() { return state_.streams[stream_]; }
  bool has_applied(const bucket_facts& bucket, uint64_t position);
  /// Without commands it only records that the bucket has reached the position.
  void add(const bucket_facts& bucket, uint64_t position, std::vector<command_words> commands);
  /// Says that all writes up to this position have been added.
  void reach(uint64_t position, uint64_t selected_db);
  /// @param in_multi allows a larger batch, so that a transaction of the source stays whole.
  bool is_full(bool in_multi) const;
  /// Sends what was added. The last transaction is still in flight afterwards.
  result<void> commit();
  /// Waits for the transaction in flight. The target may then be used for reads.
  result<void> settle();
  /// commit() and settle().
  result<void> flush();
  /// Drops what was added and not committed.
  void discard();

  /// Runs commands that may be repeated, and stores the checkpoint.
  result<void> rewrite(const bucket_facts& bucket, std::vector<command_words> commands);
  result<void> save();
  /// Deletes the keys in these slots (see stream_progress).
  result<void> wipe(const bucket_facts& bucket, const std::string& slots);
  result<void> delete_keys(const bucket_facts& bucket, const std::function<bool(const std::string&)>& is_chosen);
  /// Reports a write that cannot be applied. Fails, and records that in the checkpoint, unless it may be left out.
  result<void> refuse(const std::string& what);
  /// Ends the import. @pre The checkpoint is finishing.
  result<void> remove_markers();

private:
  struct batch {
    const bucket_facts* bucket = nullptr;
    std::vector<command_words> commands;
    std::vector<uint64_t> positions; ///< The position of the last write in each command.
    uint64_t last = 0;
  };
  struct sent_batch {
    batch writes;
    stream_progress before;
  };

  result<std::optional<checkpoint>> adopt(const bucket_facts& bucket, const std::string& source);
  result<void> begin(const bucket_facts& bucket, std::vector<command_words> commands);
  result<void> run_in_halves(const batch& writes, size_t first, size_t end, std::vector<std::string>& failures);

  const import_options& options_;
  marked_target& target_;
  findings& left_out_;
  checkpoint state_;
  std::set<uint64_t> marked_; ///< The dbs of the buckets that have a marker of this import.
  size_t stream_ = 0;
  uint64_t reached_ = 0, reached_db_ = 0;
  std::map<uint64_t, batch> batches_; ///< By db.
  size_t weight_ = 0, count_ = 0;
  std::optional<sent_batch> in_flight_;
};

} // namespace crema::cli::importer
