// The number of a database's last write, kept in shared memory: /dev/shm/crema-witness-<id>.
//
// A volume can lose its unsynced writes while the machine keeps running, as when it is mounted again. Nothing on that
// volume can show the loss. The witness outlives both the process and the mount, so the next start can prove that a
// killed process has lost nothing. A missing witness proves nothing, so it is always safe to delete one.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace crema::storage {

class write_witness {
public:
  /// Also removes the witnesses of data directories that no longer exist.
  static result<std::shared_ptr<write_witness>> create(uint64_t id, const std::string& data_directory);
  /// Null if this user has no such witness.
  static std::shared_ptr<write_witness> find(uint64_t id);
  static void remove(uint64_t id);

  ~write_witness();
  write_witness(const write_witness&) = delete;
  write_witness& operator=(const write_witness&) = delete;

  /// Raises the number. Thread-safe, and needs no system call.
  void note(uint64_t written);
  /// For a new replica id, which has no writes yet.
  void reset();
  uint64_t written() const;

private:
  struct content;
  explicit write_witness(content* mapped) : content_(mapped) {}
  static std::shared_ptr<write_witness> open(const std::string& path, bool is_new);
  void remove_orphans() const;

  content* content_;
};

} // namespace crema::storage
