// Backups in a directory of this machine.
//
// Every run holds a shared flock() on the directory, and pruning an exclusive one. Older releases write under an
// exclusive one. A directory allows no exclusive record lock, so a writer takes a shared one on the byte at its pid,
// and then looks for that of another. Of two writers, at least one sees the other.
#pragma once

#include "apps/backup/target/backup_target.hpp"
#include "storage/files.hpp"

namespace crema::cli {

class local_target final : public backup_target {
public:
  explicit local_target(std::string directory) : directory_(std::move(directory)) {}

  std::string path_of(const std::string& name) const override;
  result<void> lock(use what) override;
  result<bool> exclude_readers() override;
  void admit_readers() override;
  bool has_other_writer() const override { return other_writer_.has_value(); }
  result<std::vector<std::string>> list(const std::string& folder) override;
  result<std::optional<uint64_t>> size_of(const std::string& name) override;
  result<std::optional<std::string>> read(const std::string& name) override;
  result<void> write(const std::string& name, std::string_view bytes) override;
  result<std::unique_ptr<file_source>> open(const std::string& name) override;
  result<std::unique_ptr<file_sink>> create(const std::string& name) override;
  result<void> remove(const std::string& name) override;

private:
  std::string directory_;
  storage::descriptor lock_;
  std::optional<int64_t> other_writer_; ///< Its pid.
  bool is_announced_ = false;           ///< Other writers see this one without its exclusive lock.
};

} // namespace crema::cli
