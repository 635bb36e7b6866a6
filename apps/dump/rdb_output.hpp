// Writes the records of a dump as an RDB file. An RDB gives the size of a collection before its elements, and a dump
// may cancel a collection, so each one waits until its last part: in memory, or in a temporary file if it is large.
#pragma once

#include "apps/dump/output.hpp"
#include "apps/dump/record.hpp"
#include "apps/transfer/pipeline.hpp"
#include "apps/transfer/temporary_file.hpp"
#include "commands/rdb/writer.hpp"

#include <map>

namespace crema::cli {

/// Every failure is reported through dump_output::error().
class rdb_output {
public:
  /// Writes the header and the source code of the function libraries.
  /// @param partitions those of the ring. Each lies within one partition of a bucket, before and after a sharding.
  rdb_output(dump_output& out, commands::rdb::dialect format, uint32_t partitions,
             const std::vector<std::string>& libraries);

  void begin_bucket(const bucket_facts& bucket);
  /// Forgets the keys of the bucket, which the output has taken back.
  void rewind_bucket();
  /// Redis refuses a file that has a key twice. A partition is listed in the order of its keys, and begins again after
  /// a change of nodes or a sharding. @returns false for a key that is not behind the written ones.
  bool is_new(const std::string& key) const;
  void write(const record& x);
  /// Writes an auxiliary field, which Redis passes over.
  void write_mark(const std::string& text);
  /// Without this, the file has no end, and Redis refuses it.
  void finish();
  /// The facts that the user must know before starting a server from the file.
  std::vector<std::string> notes() const;

private:
  void emit(std::string_view bytes);
  std::string key_record(uint8_t encoding, const std::string& key, uint64_t expires_at);
  result<void> write_part(const std::string& key, const collection_part& part);
  void raise_version();

  dump_output& out_;
  commands::rdb::dialect format_;
  bool needs_redis_7_4_ = false; // A hash has deadlines, which the version in the header lacks.
  uint32_t partitions_;
  uint64_t checksum_ = 0, checksum_before_bucket_ = 0;
  bucket_facts bucket_;
  std::optional<uint64_t> selected_db_;
  std::map<uint32_t, std::string> last_keys_; // By partition.
  std::optional<commands::rdb::collection_encoder> collection_;
  temporary_file waiting_;     // The beginning of the body of collection_.
  std::string unportable_key_; // The last stream that the newest servers cannot read.
};

} // namespace crema::cli
