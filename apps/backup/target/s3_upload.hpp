// Writes an object from memory: a small one with one request, a larger one as a multipart upload.
#pragma once

#include "apps/backup/target/backup_target.hpp"
#include "apps/backup/target/s3_lock.hpp"

namespace crema::cli {

class s3_upload final : public file_sink {
public:
  s3_upload(s3_client& client, s3_lock& lock, std::string name)
      : client_(client), lock_(lock), name_(std::move(name)) {}
  s3_upload(const s3_upload&) = delete;
  s3_upload& operator=(const s3_upload&) = delete;
  ~s3_upload() override;

  result<void> write(std::string_view bytes) override;
  result<void> finish() override;

  /// Aborts the uploads that killed runs have left, whose parts take space. @pre the caller has the lock for writing.
  static result<void> abort_all(s3_client& client, s3_lock& lock);

private:
  result<s3_reply> send(s3_request x);
  result<void> begin();
  result<void> send_part();
  result<void> complete();

  s3_client& client_;
  s3_lock& lock_;
  std::string name_;
  std::string buffer_;
  std::string upload_id_; ///< Empty: no multipart upload is open.
  std::string token_;     ///< Stored with the object, to tell it from an earlier one of the same name.
  std::vector<std::string> etags_;
  uint64_t bytes_ = 0; ///< In the parts that were sent.
};

} // namespace crema::cli
