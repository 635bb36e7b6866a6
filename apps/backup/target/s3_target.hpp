// Backups under a prefix of an S3 bucket, with the same names as in a directory. Nothing passes through a local file.
#pragma once

#include "apps/backup/target/backup_target.hpp"
#include "apps/backup/target/s3_lock.hpp"

namespace crema::cli {

class s3_target final : public backup_target {
public:
  explicit s3_target(s3_settings settings) : client_(std::move(settings), std::chrono::seconds{15}) {}

  std::string path_of(const std::string& name) const override { return client_.settings().url_of(name); }
  result<void> lock(use what) override;
  result<bool> exclude_readers() override;
  void admit_readers() override { pruning_lock_.reset(); }
  bool has_other_writer() const override { return lock_->has_seen_writer(); }
  result<std::vector<std::string>> list(const std::string& folder) override;
  result<std::optional<uint64_t>> size_of(const std::string& name) override;
  result<std::optional<std::string>> read(const std::string& name) override;
  result<void> write(const std::string& name, std::string_view bytes) override;
  result<std::unique_ptr<file_source>> open(const std::string& name) override;
  result<std::unique_ptr<file_sink>> create(const std::string& name) override;
  result<void> remove(const std::string& name) override;

private:
  /// GET or HEAD, which also notes the object's ETag. @returns nothing if there is no such object.
  result<std::optional<s3_reply>> fetch(const char* method, const std::string& name);
  /// @returns false if the server cannot evaluate the condition, and has stored nothing.
  result<bool> write_if_unchanged(s3_request put);

  s3_client client_;
  std::optional<s3_lock> lock_, pruning_lock_;
  std::map<std::string, std::string> etags_; ///< As last seen; empty: the object did not exist.
  bool has_conditional_writes_ = true;
  size_t downloads_ = 0; ///< The open sources.
};

} // namespace crema::cli
