#include "storage/record_file.hpp"

#include "base/bytes.hpp"

#include <rocksdb/env.h>
#include <rocksdb/file_checksum.h>

#include <algorithm>
#include <memory>
#include <optional>

namespace crema::storage {

namespace {

constexpr size_t record_block_bytes = 32 << 10, fragment_header_bytes = 7;
constexpr char whole_type = 1, first_type = 2, middle_type = 3, last_type = 4;

struct fragment {
  std::string_view payload;
  bool is_first, is_last;
};

std::optional<fragment> take_fragment(protocol::byte_reader& block) {
  auto checksum = little_endian(block.raw(4));
  auto body = block.raw(1 + little_endian(block.raw(2)));
  if (!block.ok() || masked_crc32c(body) != checksum)
    return std::nullopt;
  return fragment{body.substr(1), body[0] == whole_type || body[0] == first_type,
                  body[0] == whole_type || body[0] == last_type};
}

} // namespace

void append_record(std::string& file, std::string_view record) {
  auto append_number = [&file](uint64_t number, size_t bytes) {
    for (; bytes > 0; --bytes, number >>= 8)
      file.push_back(static_cast<char>(number));
  };
  auto block_left = [&file] { return record_block_bytes - file.size() % record_block_bytes; };
  for (auto is_first = true; is_first || !record.empty(); is_first = false) {
    if (block_left() < fragment_header_bytes)
      file.append(block_left(), '\0');
    auto payload = record.substr(0, block_left() - fragment_header_bytes);
    record.remove_prefix(payload.size());
    auto type = record.empty() ? (is_first ? whole_type : last_type) : (is_first ? first_type : middle_type);
    auto body = std::string(1, type).append(payload);
    append_number(masked_crc32c(body), 4);
    append_number(payload.size(), 2);
    file += body;
  }
}

uint32_t masked_crc32c(std::string_view bytes) {
  static const auto factory = rocksdb::GetFileChecksumGenCrc32cFactory();
  auto generator = factory->CreateFileChecksumGenerator({});
  generator->Update(bytes.data(), bytes.size());
  generator->Finalize();
  auto digest = generator->GetChecksum();
  std::reverse(digest.begin(), digest.end());
  auto crc = static_cast<uint32_t>(little_endian(digest));
  return (crc >> 15 | crc << 17) + 0xa282ead8;
}

uint64_t little_endian(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes.size(); ++i)
    number |= uint64_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
  return number;
}

records_read read_records(const std::string& path, const std::function<bool(std::string_view)>& visit) {
  std::unique_ptr<rocksdb::SequentialFile> file;
  if (auto s = rocksdb::Env::Default()->NewSequentialFile(path, &file, {}); !s.ok())
    return {s};
  std::string buffer(record_block_bytes, '\0'), record;
  for (auto has_flaw = false, is_between_records = true;;) {
    rocksdb::Slice bytes;
    if (auto s = file->Read(buffer.size(), &bytes, buffer.data()); !s.ok() || bytes.empty())
      return {s};
    for (protocol::byte_reader block{bytes.ToStringView()}; block.left() >= fragment_header_bytes;) {
      auto part = take_fragment(block);
      if (!part) {
        has_flaw = true;
        break;
      }
      if (has_flaw || part->is_first != is_between_records)
        return {{}, true};
      if (part->is_first)
        record.clear();
      record.append(part->payload);
      is_between_records = part->is_last;
      if (part->is_last && !visit(record))
        return {};
    }
  }
}

} // namespace crema::storage
