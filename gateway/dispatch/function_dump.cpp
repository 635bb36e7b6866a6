#include "gateway/dispatch/function_dump.hpp"

#include "base/bytes.hpp"

#include <boost/crc.hpp>

namespace crema::gateway::resp {

namespace {

constexpr uint8_t rdb_library = 245;
constexpr uint8_t rdb_version = 10, rdb_version_max = 12; // Redis 7.0, and 7.4, which stores libraries in the same way.
// The first byte of a length or a string. A smaller byte than these is the length itself.
constexpr uint8_t rdb_14_bits = 0x40, rdb_32_bits = 0x80, rdb_compressed = 0xC3;

uint64_t rdb_checksum(std::string_view bytes) {
  boost::crc_optimal<64, 0xAD93D23594C935A9, 0, 0, true, true> jones;
  jones.process_bytes(bytes.data(), bytes.size());
  return jones.checksum();
}

uint64_t read_rdb_length(protocol::byte_reader& in, uint8_t first) {
  if (first < rdb_32_bits)
    return first < rdb_14_bits ? first : (first - rdb_14_bits) * 256U + in.u8();
  if (first != rdb_32_bits)
    in.fail();
  uint64_t high = in.be16();
  return high << 16 | in.be16();
}

/// LZF is a sequence of literal runs and of references to earlier output. @returns nothing if the input is damaged.
std::optional<std::string> expand_lzf(std::string_view compressed, size_t size) {
  protocol::byte_reader in{compressed};
  std::string out;
  while (in.ok() && in.left() > 0 && out.size() <= size) {
    size_t control = in.u8(), length = control / 32;
    if (length == 0) {
      out += in.raw(control + 1);
      continue;
    }
    length += 2U + (length == 7 ? in.u8() : 0);
    auto distance = control % 32 * 256 + in.u8() + 1;
    if (distance > out.size())
      return std::nullopt;
    for (; length > 0; --length) // Source and target may overlap.
      out.push_back(out[out.size() - distance]);
  }
  return in.ok() && out.size() == size ? std::optional{std::move(out)} : std::nullopt;
}

result<std::string> read_rdb_string(protocol::byte_reader& in, size_t bytes_max) {
  auto first = in.u8();
  auto is_compressed = first == rdb_compressed;
  auto stored_size = read_rdb_length(in, is_compressed ? in.u8() : first);
  auto size = is_compressed ? read_rdb_length(in, in.u8()) : stored_size;
  auto stored = in.raw(stored_size);
  if (in.ok() && size > bytes_max)
    return fail(commands::function_library::too_large);
  auto text = is_compressed ? expand_lzf(stored, size) : std::string{stored};
  if (!in.ok() || !text)
    return fail("ERR Failed loading library payload");
  return std::move(*text);
}

} // namespace

std::string dump_libraries(const std::vector<commands::function_library>& libraries) {
  std::string payload;
  protocol::byte_writer out{payload};
  for (const auto& x : libraries) {
    out.u8(rdb_library);
    out.u8(rdb_32_bits);
    out.be16(static_cast<uint16_t>(x.code.size() >> 16));
    out.be16(static_cast<uint16_t>(x.code.size()));
    out.raw(x.code);
  }
  out.u8(rdb_version);
  out.u8(0);
  out.u64(rdb_checksum(payload));
  return payload;
}

result<std::vector<std::string>> read_library_dump(std::string_view payload) {
  constexpr size_t footer_bytes = 10, checksum_bytes = 8;
  auto body = payload.substr(0, payload.size() - std::min(payload.size(), footer_bytes));
  protocol::byte_reader footer{payload.substr(body.size())};
  if (footer.u8() > rdb_version_max || footer.u8() != 0 ||
      footer.u64() != rdb_checksum(payload.substr(0, payload.size() - checksum_bytes)) || !footer.ok())
    return fail("ERR DUMP payload version or checksum are wrong");
  std::vector<std::string> codes;
  auto room = commands::function_library::bytes_max;
  for (protocol::byte_reader in{body}; in.left() > 0;) {
    if (in.u8() != rdb_library)
      return fail("ERR given type is not a function");
    CREMA_TRY(auto code, read_rdb_string(in, room));
    room -= code.size();
    codes.push_back(std::move(code));
  }
  return codes;
}

} // namespace crema::gateway::resp
