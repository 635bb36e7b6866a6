// The first pass over a source. It finds damage and everything that crema cannot represent, before anything is written.
#pragma once

#include "apps/import/batch_writer.hpp"
#include "apps/import/byte_file.hpp"
#include "apps/import/key_sorter.hpp"
#include "apps/transfer/collection_gatherer.hpp"

namespace crema::cli::importer {

/// The bucket for a db of the source; null if the db is not chosen. Fails with errc::not_owner if there is no such
/// bucket. @param for_log the db receives commands of a log, which need transactions.
result<const bucket_facts*> route_db(const import_options& options, const marked_target& target, uint64_t db,
                                     bool for_log);

class survey final : public source_handler {
public:
  /// Reads the files, and shortens the last one of a shard if it ends within a command or a transaction.
  static result<survey> of(std::vector<byte_file>& files, bool quiet);

  /// Reports all problems, and fails unless they may be left out. Then claims the buckets.
  /// @param is_live a log follows, so every bucket needs transactions.
  result<void> prepare(batch_writer& writer, findings& left_out, bool is_live) const;

  uint64_t keys() const;
  /// How much prepare() reports for a cluster with so many dbs of `crema serve`, apart from the size of libraries.
  uint64_t unsupported(uint64_t dbs) const;
  const keys_by_heat& heats() const { return heats_; }
  uint64_t commands() const { return commands_; }
  const std::map<std::string, std::string>& libraries() const { return libraries_; }
  /// Maps each db that SWAPDB has moved to the number that its content has at the end.
  std::map<uint64_t, uint64_t> final_dbs() const;
  /// For each snapshot of a replica, the db that its replication stream has selected; otherwise 0.
  const std::vector<uint64_t>& stream_dbs() const { return stream_dbs_; }

  result<void> on_part(key_part&& part) override;
  result<void> on_function(const std::string& code) override;
  void on_unsupported(std::optional<uint64_t> db, const std::string& what) override;
  void on_aux(std::string_view name, std::string_view value) override;
  void on_log() override { selected_ = 0; }
  result<void> on_command(command_words&& command) override;

private:
  struct flaw_list {
    uint64_t count = 0;
    std::vector<std::string> shown;

    void add(const std::string& what);
    void report(const std::string& prefix, findings& out) const;
  };
  struct content {
    std::optional<uint64_t> first_db; ///< Set if SWAPDB has named the db.
    uint64_t keys = 0, writes = 0, collections = 0;
    std::string first_collection;
    data_volume volume; ///< The keys of the snapshot that have not expired.
    flaw_list flaws;
    flaw_list strong_only; ///< The collections that a crdt bucket cannot hold.
  };

  result<void> check_libraries(batch_writer& writer) const;

  std::map<uint64_t, content> dbs_;
  content server_;
  collection_gatherer gathered_{collection_gatherer::limit::of_clients};
  std::map<std::string, std::string> libraries_; ///< The last code of each library, by its name.
  std::vector<uint64_t> stream_dbs_;
  flaw_list marks_; ///< What `crema dump` has said that the file may lack.
  uint64_t selected_ = 0, commands_ = 0;
  bool has_scripts_ = false;
  keys_by_heat heats_{};
};

} // namespace crema::cli::importer
