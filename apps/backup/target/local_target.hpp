// Backups in a directory of this machine.
#pragma once

#include "apps/backup/target/backup_target.hpp"
#include "storage/files.hpp"

namespace crema::cli {

class local_target final : public backup_target {
public:
  explicit local_target(std::string directory) : directory_(std::move(directory)) {}

  std::string path_of(const std::string& name) const override;
  result<void> lock(use what) override;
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
};

} // namespace crema::cli
