#include "apps/backup/target/s3_target.hpp"

#include "apps/backup/target/s3_upload.hpp"
#include "base/whole_number.hpp"

#include <fmt/format.h>

namespace crema::cli {

namespace {

/// Reads an object in ranges, so that no connection waits for a slow reader and a failure repeats only one range.
class s3_download final : public file_source {
public:
  s3_download(s3_client& client, std::string name, size_t& downloads)
      : client_(client), name_(std::move(name)), downloads_(downloads) {
    ++downloads_;
  }
  s3_download(const s3_download&) = delete;
  s3_download& operator=(const s3_download&) = delete;
  ~s3_download() override { --downloads_; }

  result<std::string_view> read() override {
    if (offset_ == size_)
      return std::string_view{};
    s3_request request{"GET", name_};
    request.headers = {fmt::format("Range: bytes={}-{}", offset_, offset_ + range_bytes() - 1)};
    if (offset_ == 0)
      request.expected_errors = {416}; // The object is empty.
    CREMA_TRY(auto reply, client_.send(request));
    piece_ = reply.is_success() ? std::move(reply.body) : "";
    auto range = reply.is_success() ? reply.headers["content-range"] : ""; // rclone sends a range with the status 200.
    auto expected = fmt::format("bytes {}-{}/", offset_, offset_ + piece_.size() - 1);
    auto size = range.starts_with(expected)     ? protocol::parse_whole<uint64_t>(range.substr(expected.size()))
                : range.empty() && offset_ == 0 ? std::optional<uint64_t>{piece_.size()}
                                                : std::nullopt;
    if (!size || (offset_ > 0 && size != size_))
      return fail(client_.settings().url_of(name_) + ": the server has sent another range than was asked for");
    size_ = size;
    offset_ += piece_.size();
    return piece_;
  }

private:
  /// A chain of backups is read with hundreds of open files, which share the memory. The ranges of a file grow as it
  /// is read, since the first files are opened before the number of the others is known.
  uint64_t range_bytes() const {
    constexpr uint64_t bytes_min = 64 << 10, bytes_max = 8 << 20, shared_bytes = 16 << 20;
    return std::max(bytes_min, std::min({3 * offset_, bytes_max, shared_bytes / downloads_}));
  }

  s3_client& client_;
  std::string name_, piece_;
  size_t& downloads_;
  uint64_t offset_ = 0;
  std::optional<uint64_t> size_;
};

} // namespace

result<void> s3_target::lock(use what) {
  // Some servers create a bucket at the first write, which would hide a mistyped name.
  CREMA_CHECK(client_.list("locks"));
  auto writes = what == use::write;
  CREMA_TRY(auto is_held, lock_.emplace(client_, writes ? s3_lock::kind::write : s3_lock::kind::read).acquire());
  if (!is_held)
    return fail(errc::busy,
                path_of("") + (writes ? " is in use by another backup (allowed: one at a time)"
                                      : " is in use by a run that removes old backups (allowed: when that has ended)"));
  return writes ? s3_upload::abort_all(client_, *lock_) : result<void>{};
}

result<bool> s3_target::exclude_readers() { return pruning_lock_.emplace(client_, s3_lock::kind::prune).acquire(); }

result<std::vector<std::string>> s3_target::list(const std::string& folder) {
  CREMA_TRY(auto entries, client_.list(folder));
  std::vector<std::string> names;
  names.reserve(entries.size());
  for (auto& x : entries)
    names.push_back(std::move(x.name));
  return names;
}

result<std::optional<s3_reply>> s3_target::fetch(const char* method, const std::string& name) {
  s3_request request{method, name};
  request.expected_errors = {404};
  CREMA_TRY(auto reply, client_.send(request));
  etags_[name] = reply.is_success() ? reply.headers["etag"] : "";
  return reply.is_success() ? std::optional{std::move(reply)} : std::nullopt;
}

result<std::optional<uint64_t>> s3_target::size_of(const std::string& name) {
  CREMA_TRY(auto reply, fetch("HEAD", name));
  auto size = reply ? protocol::parse_whole<uint64_t>(reply->headers["content-length"]) : std::nullopt;
  if (reply && !size)
    return fail(path_of(name) + ": the server does not tell its size");
  return size;
}

result<std::optional<std::string>> s3_target::read(const std::string& name) {
  CREMA_TRY(auto reply, fetch("GET", name));
  return reply ? std::optional{std::move(reply->body)} : std::nullopt;
}

result<void> s3_target::write(const std::string& name, std::string_view bytes) {
  s3_request put{"PUT", name, {}, bytes};
  put.guard = [this] { return lock_->check(); };
  if (has_conditional_writes_) {
    CREMA_TRY(has_conditional_writes_, write_if_unchanged(put));
  }
  if (!has_conditional_writes_)
    CREMA_CHECK(client_.send(put));
  return lock_->check(); // A run that has lost the lock meanwhile must not report a success.
}

/// An attempt that was given up may still arrive. The condition keeps it from replacing a later version.
result<bool> s3_target::write_if_unchanged(s3_request put) {
  const auto& name = *put.name;
  if (!etags_.contains(name))
    CREMA_CHECK(fetch("HEAD", name));
  auto known = etags_.extract(name).mapped(); // After a failure the ETag is unknown.
  put.former_etag = known;
  put.expected_errors = {412, 501};
  CREMA_TRY(auto reply, client_.send(put));
  if (reply.status != 412) {
    etags_[name] = reply.headers["etag"];
    return reply.is_success();
  }
  CREMA_TRY(auto stored, read(name));
  if (stored == put.body) // An earlier attempt has succeeded.
    return true;
  if (etags_[name] == known)
    return false;
  etags_[name] = known;
  return fail(path_of(name) + " was changed by another program during this run");
}

result<std::unique_ptr<file_source>> s3_target::open(const std::string& name) {
  return std::make_unique<s3_download>(client_, name, downloads_);
}

result<std::unique_ptr<file_sink>> s3_target::create(const std::string& name) {
  return std::make_unique<s3_upload>(client_, *lock_, name);
}

result<void> s3_target::remove(const std::string& name) {
  etags_.erase(name);
  auto guard = [this] {
    return lock_->check().and_then([this] { return pruning_lock_ ? pruning_lock_->check() : result<void>{}; });
  };
  // In Amazon S3 a folder ends with its last file. Other servers list it until it is removed.
  return client_.remove(!name.contains('/') ? name + "/" : name, guard);
}

} // namespace crema::cli
