#include "storage/write_witness.hpp"

#include "storage/files.hpp"

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::storage {

namespace fs = std::filesystem;

/// The layout of the file. A later release may read it.
struct write_witness::content {
  static_assert(std::atomic<uint64_t>::is_always_lock_free);
  std::atomic<uint64_t> written;
  /// Both are padded with zeros. Containers that share the folder do not see each other's data directories.
  std::array<char, 72> host;
  std::array<char, 4016> data_directory;
};

namespace {

constexpr const char* witness_folder = "/dev/shm";
constexpr const char* witness_prefix = "crema-witness-";

std::string witness_path(uint64_t id) { return fmt::format("{}/{}{:016x}", witness_folder, witness_prefix, id); }

} // namespace

std::shared_ptr<write_witness> write_witness::open(const std::string& path, bool is_new) {
  descriptor file{::open(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | (is_new ? O_CREAT | O_EXCL : 0), 0600)};
  struct stat facts{};
  // Without allocated space, a write to the mapping could end the process.
  if (!file.valid() || (is_new && ::fallocate(file.get(), 0, 0, sizeof(content)) != 0) ||
      ::fstat(file.get(), &facts) != 0 || facts.st_uid != ::geteuid() || facts.st_size != sizeof(content))
    return nullptr;
  auto* mapped = ::mmap(nullptr, sizeof(content), PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  return std::shared_ptr<write_witness>{mapped != MAP_FAILED ? new write_witness{static_cast<content*>(mapped)}
                                                             : nullptr};
}

write_witness::~write_witness() { ::munmap(content_, sizeof(content)); }

void write_witness::remove_orphans() const {
  std::error_code code;
  for (fs::directory_iterator entry{witness_folder, code}; !code && entry != fs::directory_iterator{};
       entry.increment(code)) {
    auto other = entry->path().filename().string().starts_with(witness_prefix) ? open(entry->path(), false) : nullptr;
    if (!other || other->content_->host != content_->host)
      continue;
    const auto& text = other->content_->data_directory;
    std::string directory{text.data(), ::strnlen(text.data(), text.size())}; // Empty while it is being created.
    if (!directory.empty() && ::access(directory.c_str(), F_OK) != 0 && errno == ENOENT)
      ::unlink(entry->path().c_str());
  }
}

result<std::shared_ptr<write_witness>> write_witness::create(uint64_t id, const std::string& data_directory) {
  auto made = open(witness_path(id), true);
  if (!made) {
    auto why = system_error(witness_path(id), "create");
    remove(id);
    return fail(why.error);
  }
  std::error_code code; // Without a path, the witness never counts as an orphan.
  auto& text = made->content_->data_directory;
  fs::absolute(data_directory, code).string().copy(text.data(), text.size());
  if (::gethostname(made->content_->host.data(), made->content_->host.size()) == 0)
    made->remove_orphans();
  return made;
}

std::shared_ptr<write_witness> write_witness::find(uint64_t id) { return open(witness_path(id), false); }

void write_witness::remove(uint64_t id) { ::unlink(witness_path(id).c_str()); }

void write_witness::note(uint64_t written) {
  auto known = content_->written.load();
  while (known < written && !content_->written.compare_exchange_weak(known, written)) {
  }
}

void write_witness::reset() { content_->written = 0; }

uint64_t write_witness::written() const { return content_->written.load(); }

} // namespace crema::storage
