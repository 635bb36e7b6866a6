#include "apps/backup/target/local_target.hpp"

#include "apps/transfer/interrupt.hpp"

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <thread>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

namespace crema::cli {

namespace {

namespace fs = std::filesystem;

unexpected disk_failure(std::string text) { return fail(errc::storage_failure, std::move(text)); }

unexpected system_failure(const std::string& path, const char* verb) {
  return disk_failure(storage::system_error(path, verb).error);
}

result<void> sync_parent_of(const std::string& path) {
  auto error = storage::sync_directory(storage::parent_of(path)).error;
  return error.empty() ? result<void>{} : disk_failure(error);
}

/// Also succeeds on a file system without locks, as some network file systems are.
bool wait_for_flock(int file, int kind, std::chrono::seconds patience) {
  auto deadline = std::chrono::steady_clock::now() + patience;
  while (::flock(file, kind | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    if (interrupted() || std::chrono::steady_clock::now() > deadline)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
  return true;
}

/// @returns false if the file system has no record locks.
bool announce_writer(int directory) {
  struct flock own{};
  own.l_type = F_RDLCK;
  own.l_start = ::getpid();
  own.l_len = 1;
  return ::fcntl(directory, F_OFD_SETLK, &own) == 0;
}

std::optional<int64_t> find_other_writer(int directory) {
  struct flock any{};
  any.l_type = F_WRLCK;
  if (::fcntl(directory, F_OFD_GETLK, &any) != 0 || any.l_type == F_UNLCK)
    return std::nullopt;
  return any.l_start;
}

class local_source final : public file_source {
public:
  local_source(std::string path, storage::descriptor file) : path_(std::move(path)), file_(std::move(file)) {}

  result<std::string_view> read() override {
    for (;;) {
      if (auto got = ::read(file_.get(), piece_.data(), piece_.size()); got >= 0)
        return std::string_view{piece_.data(), static_cast<size_t>(got)};
      if (errno != EINTR)
        return system_failure(path_, "read");
    }
  }

private:
  std::string path_;
  storage::descriptor file_;
  std::string piece_ = std::string(size_t{16} << 10, '\0'); ///< Small, since hundreds of files are read at once.
};

class local_sink final : public file_sink {
public:
  explicit local_sink(const std::string& path) : path_(path), unfinished_(path + std::string{unfinished_ending}) {}

  ~local_sink() override {
    if (file_.valid())
      ::unlink(unfinished_.c_str());
  }

  result<void> create() {
    file_ = storage::descriptor{::open(unfinished_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)};
    return file_.valid() ? result<void>{} : system_failure(path_, "create");
  }

  result<void> write(std::string_view bytes) override {
    while (!bytes.empty())
      if (auto written = ::write(file_.get(), bytes.data(), bytes.size()); written > 0)
        bytes.remove_prefix(static_cast<size_t>(written));
      else if (errno != EINTR)
        return system_failure(path_, "write");
    return {};
  }

  result<void> finish() override {
    if (::fsync(file_.get()) != 0)
      return system_failure(path_, "sync");
    if (::rename(unfinished_.c_str(), path_.c_str()) != 0)
      return system_failure(path_, "rename");
    file_ = storage::descriptor{};
    return sync_parent_of(path_);
  }

private:
  std::string path_, unfinished_;
  storage::descriptor file_;
};

} // namespace

std::string local_target::path_of(const std::string& name) const {
  return name.empty() ? directory_ : directory_ + "/" + name;
}

result<void> local_target::lock(use what) {
  std::error_code error;
  if (what == use::write)
    fs::create_directories(directory_, error);
  if (error)
    return disk_failure("cannot make the directory " + directory_ + ": " + error.message());
  lock_ = storage::descriptor{::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!lock_.valid())
    return system_failure(directory_, "open");
  auto is_announced = what == use::write && announce_writer(lock_.get());
  other_writer_ = find_other_writer(lock_.get());
  if (what == use::write && other_writer_)
    return fail(errc::busy, directory_ + " is in use by another backup, with the pid " +
                                std::to_string(*other_writer_) + " (allowed: one at a time)");
  is_announced_ = is_announced;
  if (!wait_for_flock(lock_.get(), what == use::write && !is_announced ? LOCK_EX : LOCK_SH, std::chrono::seconds{30}))
    return fail(errc::busy, directory_ +
                                " is in use by a run that removes old backups, or by an older release, or is the "
                                "directory of a running node (allowed: when that has ended, or another directory)");
  return {};
}

result<bool> local_target::exclude_readers() { return wait_for_flock(lock_.get(), LOCK_EX, std::chrono::seconds{2}); }

/// A writer that could not announce itself keeps others out only by its exclusive lock.
void local_target::admit_readers() {
  if (is_announced_)
    wait_for_flock(lock_.get(), LOCK_SH, std::chrono::seconds{2});
}

result<std::vector<std::string>> local_target::list(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator x{path_of(folder), error}; !error && x != end(x); x.increment(error))
    names.push_back(x->path().filename());
  if (error && error != std::errc::no_such_file_or_directory)
    return disk_failure("cannot read " + path_of(folder) + ": " + error.message());
  return names;
}

result<std::optional<uint64_t>> local_target::size_of(const std::string& name) {
  std::error_code error;
  auto bytes = fs::file_size(path_of(name), error);
  if (error == std::errc::no_such_file_or_directory)
    return std::nullopt;
  if (error)
    return disk_failure(path_of(name) + ": " + error.message());
  return bytes;
}

result<std::optional<std::string>> local_target::read(const std::string& name) {
  CREMA_TRY(auto size, size_of(name));
  if (!size)
    return std::nullopt;
  CREMA_TRY(auto file, open(name));
  for (std::string bytes;;) {
    CREMA_TRY(auto piece, file->read());
    if (piece.empty())
      return bytes;
    bytes += piece;
  }
}

result<void> local_target::write(const std::string& name, std::string_view bytes) {
  auto folder = storage::parent_of(path_of(name));
  std::error_code error;
  if (fs::create_directory(folder, error))
    CREMA_CHECK(sync_parent_of(folder));
  if (error)
    return disk_failure("cannot make the directory " + folder + ": " + error.message());
  CREMA_TRY(auto file, create(name));
  CREMA_CHECK(file->write(bytes));
  return file->finish();
}

result<std::unique_ptr<file_source>> local_target::open(const std::string& name) {
  auto path = path_of(name);
  storage::descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!file.valid())
    return system_failure(path, "open");
  return std::make_unique<local_source>(path, std::move(file));
}

result<std::unique_ptr<file_sink>> local_target::create(const std::string& name) {
  auto file = std::make_unique<local_sink>(path_of(name));
  CREMA_CHECK(file->create());
  return file;
}

result<void> local_target::remove(const std::string& name) {
  std::error_code error;
  fs::remove(path_of(name), error);
  return !error ? result<void>{} : disk_failure("cannot remove " + path_of(name) + ": " + error.message());
}

} // namespace crema::cli
