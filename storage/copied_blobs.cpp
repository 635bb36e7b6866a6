#include "storage/copied_blobs.hpp"

#include "storage/damaged_reader.hpp"
#include "storage/file_holes.hpp"
#include "storage/record_file.hpp"

#include <fcntl.h>
#include <rocksdb/metadata.h>
#include <unistd.h>

#include <filesystem>

namespace crema::storage {

namespace {

// RocksDB's format: file header | records | footer. A record begins with u64 key size | u64 value size | u64 expiry |
// u32 masked CRC32C of these | u32 checksum of the rest, all little-endian. Its key and its value follow.
constexpr uint64_t blob_file_header_bytes = 30, blob_header_bytes = 32, blob_header_checked_bytes = 24;

std::optional<std::string> read_exactly(const descriptor& file, uint64_t offset, size_t size) {
  std::string bytes(size, '\0');
  auto got = ::pread(file.get(), bytes.data(), size, static_cast<off_t>(offset));
  return got == static_cast<ssize_t>(size) ? std::optional{std::move(bytes)} : std::nullopt;
}

/// The size of the record at this offset if its key is below `next`. 0: it is not, or there is no sound record.
uint64_t size_if_passed(const descriptor& file, uint64_t offset, const std::string& next) {
  auto header = read_exactly(file, offset, blob_header_bytes);
  if (!header || little_endian(header->substr(blob_header_checked_bytes, 4)) !=
                     masked_crc32c(header->substr(0, blob_header_checked_bytes)))
    return 0;
  auto key_bytes = little_endian(header->substr(0, 8));
  auto key = read_exactly(file, offset + blob_header_bytes, std::min<uint64_t>(key_bytes, next.size()));
  return key && *key < next ? blob_header_bytes + key_bytes + little_endian(header->substr(8, 8)) : 0;
}

} // namespace

copied_blobs::copied_blobs(database& original) : directory_(original.path + "/") {
  rocksdb::ColumnFamilyMetaData data;
  original.db->GetColumnFamilyMetaData(original.families[cf_data], &data);
  for (const auto& x : data.blob_files)
    if (auto name = std::filesystem::path{x.blob_file_name}.filename().string(); can_punch_holes(directory_ + name))
      offsets_.emplace(name, blob_file_header_bytes);
}

uint64_t copied_blobs::freed_bytes() const {
  auto all = *this;
  all.pass(damaged_reader::after_all_keys());
  uint64_t sum = 0;
  for (const auto& [name, offset] : all.offsets_)
    sum += offset;
  return sum;
}

void copied_blobs::pass(const std::string& next) {
  for (auto& [name, offset] : offsets_) {
    descriptor file{::open((directory_ + name).c_str(), O_RDONLY | O_CLOEXEC)};
    while (auto size = size_if_passed(file, offset, next))
      offset += size;
  }
}

result<void> copied_blobs::free_passed() const {
  for (const auto& [name, offset] : offsets_)
    if (offset > blob_file_header_bytes)
      if (auto code = punch_hole(directory_ + name, blob_file_header_bytes, offset - blob_file_header_bytes))
        return fail(directory_ + name + ": cannot be freed: " + code.message());
  return {};
}

void copied_blobs::encode(protocol::byte_writer& out) const {
  out.varint(offsets_.size());
  for (const auto& [name, offset] : offsets_) {
    out.bytes(name);
    out.varint(offset);
  }
}

void copied_blobs::resume(protocol::byte_reader& in) {
  for (auto left = in.varint(); left > 0 && in.ok(); --left) {
    auto file = offsets_.find(in.bytes());
    if (auto offset = in.varint(); file != offsets_.end())
      file->second = offset;
  }
}

} // namespace crema::storage
