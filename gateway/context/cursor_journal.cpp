#include "gateway/context/cursor_journal.hpp"

#include "base/bytes.hpp"

#include <spdlog/logger.h>
#include <xxhash.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

namespace crema::gateway::resp {

namespace {

constexpr int place_bucket_bits = 16;

uint64_t checksum_of_place(const cursor_place& x) {
  return XXH3_64bits_withSeed(x.after.data(), x.after.size(), x.cursor) + x.bucket;
}

bool write_file_at(const std::string& path, size_t offset, std::string_view bytes) {
  auto file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0)
    return false;
  auto written = ::pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
  return ::close(file) == 0 && written == static_cast<ssize_t>(bytes.size());
}

} // namespace

std::string encode_place(const cursor_place& x) {
  std::string bytes;
  protocol::byte_writer out{bytes};
  out.varint(x.cursor);
  out.varint(x.pace.encode() << place_bucket_bits | x.bucket);
  out.bytes(x.after);
  out.u64(checksum_of_place(x));
  return bytes;
}

std::vector<cursor_place> take_places(std::string_view& bytes) {
  std::vector<cursor_place> all;
  for (protocol::byte_reader in{bytes};; bytes.remove_prefix(bytes.size() - in.left())) {
    auto cursor = in.varint(), both = in.varint();
    cursor_place x{cursor, static_cast<bucket_id>(both), std::string{in.bytes()},
                   scan_pace::decode(both >> place_bucket_bits)};
    if (in.u64() != checksum_of_place(x) || !in.ok())
      return all;
    all.push_back(std::move(x));
  }
}

cursor_journal::~cursor_journal() {
  writer_.stop();
  write_waiting();
}

std::vector<cursor_place> cursor_journal::load() {
  std::vector<cursor_place> all;
  if (path_.empty())
    return all;
  for (const auto& path : {path_ + ".old", path_}) {
    std::ifstream file{path, std::ios::binary};
    std::string content(file ? 2 * file_bytes_max : 0, '\0');
    content.resize(
        static_cast<size_t>(file.read(content.data(), static_cast<std::streamsize>(content.size())).gcount()));
    std::string_view rest = content;
    for (auto& x : take_places(rest))
      all.push_back(std::move(x));
    file_bytes_ = content.size() - rest.size();
  }
  return all;
}

void cursor_journal::add(const cursor_place& x) {
  if (path_.empty())
    return;
  auto bytes = encode_place(x);
  std::lock_guard lock{mutex_};
  if (waiting_.empty() ? writer_.later([this] { write_waiting(); }) : waiting_.size() + bytes.size() <= file_bytes_max)
    waiting_ += bytes;
}

void cursor_journal::write_waiting() {
  std::unique_lock lock{mutex_};
  auto bytes = std::exchange(waiting_, {});
  lock.unlock();
  if (bytes.empty())
    return;
  if (file_bytes_ >= file_bytes_max && (std::rename(path_.c_str(), (path_ + ".old").c_str()) == 0 || errno == ENOENT))
    file_bytes_ = 0;
  if (file_bytes_ < file_bytes_max && write_file_at(path_, file_bytes_, bytes))
    file_bytes_ += bytes.size();
  else if (!std::exchange(has_failed_, true) && log_)
    log_->warn("{} cannot be written ({}): a SCAN may repeat keys after a restart", path_,
               std::generic_category().message(errno));
}

} // namespace crema::gateway::resp
