#include "commands/rdb/format.hpp"

#include "base/bytes.hpp"

#include <array>

namespace crema::commands::rdb {

namespace {

/// Table i holds the checksum of each byte followed by i zeros, so that eight bytes take one step.
constexpr auto checksum_tables = [] {
  constexpr uint64_t reflected_polynomial = 0x95AC9329AC4BC9B5;
  std::array<std::array<uint64_t, 256>, 8> tables{};
  for (size_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit)
        crc = crc >> 1 ^ (crc & 1) * reflected_polynomial;
      table[byte] = crc;
    }
  }
  return tables;
}();

} // namespace

uint64_t checksum(std::string_view bytes, uint64_t crc) {
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    auto word = crc;
    crc = 0;
    for (size_t i = 0; i < 8; ++i)
      crc ^= checksum_tables[7 - i][static_cast<uint8_t>(word >> 8 * i) ^ static_cast<uint8_t>(bytes[i])];
  }
  for (auto byte : bytes)
    crc = checksum_tables[0][static_cast<uint8_t>(crc) ^ static_cast<uint8_t>(byte)] ^ crc >> 8;
  return crc;
}

uint64_t checksum(std::string_view bytes, uint64_t crc, work_meter& meter) {
  for (size_t at = 0; at < bytes.size(); at += metered_piece_bytes) {
    auto piece = bytes.substr(at, metered_piece_bytes);
    meter.charge(piece.size());
    crc = checksum(piece, crc);
  }
  return crc;
}

/// LZF is a sequence of literal runs and of references to earlier output.
bool expand_lzf(std::string_view compressed, size_t size, std::string& out, work_meter& meter) {
  constexpr size_t ratio_max = 88; // A reference of 3 bytes stands for at most 264.
  if (size / ratio_max > compressed.size())
    return false;
  out.clear();
  out.reserve(size);
  size_t written = 0;
  for (protocol::byte_reader in{compressed}; in.left() > 0;) {
    if (out.size() - written < 3 * ratio_max) // The next step may not fit.
      out.resize(std::min(size, written + metered_piece_bytes));
    meter.charge(20);
    size_t control = in.u8(), length = control / 32;
    if (length == 0) {
      auto literal = in.raw(control + 1);
      if (!in.ok() || literal.size() > size - written)
        return false;
      written += literal.copy(&out[written], literal.size());
      continue;
    }
    length += 2U + (length == 7 ? in.u8() : 0);
    auto distance = control % 32 * 256 + in.u8() + 1;
    if (!in.ok() || distance > written || length > size - written)
      return false;
    meter.charge(length);
    for (auto end = written + length; written < end; ++written) // Source and target may overlap.
      out[written] = out[written - distance];
  }
  return written == size;
}

uint64_t little_endian(std::string_view bytes) {
  uint64_t x = 0;
  for (size_t i = 0; i < bytes.size(); ++i)
    x |= uint64_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
  return x;
}

int64_t signed_little_endian(std::string_view bytes) {
  auto sign = bytes.empty() ? 0 : uint64_t{1} << (8 * bytes.size() - 1);
  return static_cast<int64_t>((little_endian(bytes) ^ sign) - sign);
}

uint64_t big_endian(std::string_view bytes) {
  uint64_t x = 0;
  for (auto byte : bytes)
    x = x << 8 | static_cast<uint8_t>(byte);
  return x;
}

void append_little_endian(std::string& out, uint64_t x, size_t size) {
  for (size_t i = 0; i < size; ++i)
    out.push_back(static_cast<char>(x >> 8 * i));
}

std::optional<opened_payload> open_payload(std::string_view payload, work_meter& meter) {
  constexpr size_t version_bytes = 2, checksum_bytes = 8;
  if (payload.size() < version_bytes + checksum_bytes)
    return std::nullopt;
  auto covered = payload.substr(0, payload.size() - checksum_bytes);
  auto body = covered.substr(0, covered.size() - version_bytes);
  auto version = static_cast<unsigned>(little_endian(covered.substr(body.size())));
  auto is_known = version <= redis_version_max || (version >= valkey_version_min && version <= valkey_version_max);
  if (!is_known || little_endian(payload.substr(covered.size())) != checksum(covered, 0, meter))
    return std::nullopt;
  return opened_payload{body, version};
}

} // namespace crema::commands::rdb
