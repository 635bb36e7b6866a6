// Frees the large values that a sound copy has passed (sound_copy.hpp), on a disk that cannot hold them twice.
//
// A blob file has keys from anywhere, so none can be deleted before the end. But its records are in the order of their
// keys, and the file system can take back the blocks of those in front.
#pragma once

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "storage/rocksdb_open.hpp"

#include <map>

namespace crema::storage {

class copied_blobs {
public:
  copied_blobs() = default;
  /// Has no files if the file system cannot punch holes.
  explicit copied_blobs(database& original);

  /// The bytes that will be freed. It reads the header of each record.
  uint64_t freed_bytes() const;

  /// Moves past the records whose keys are below `next`, but not past one whose header is damaged.
  void pass(const std::string& next);
  /// Frees the passed records. The result of encode() must be on disk by then, because it can no longer be derived.
  result<void> free_passed() const;

  /// On disk: varint count | per file: bytes name, varint offset of the first record that is not passed.
  void encode(protocol::byte_writer& out) const;
  void resume(protocol::byte_reader& in);

private:
  std::string directory_;
  std::map<std::string, uint64_t, std::less<>> offsets_; // By the name of the file.
};

} // namespace crema::storage
