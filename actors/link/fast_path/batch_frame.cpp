#include "actors/link/fast_path/batch_frame.hpp"

#include "base/bytes.hpp"
#include "messages/register.hpp"

#include <boost/endian/conversion.hpp>
#include <caf/io/basp/message_type.hpp>
#include <caf/message_id.hpp>

#include <array>
#include <cstring>
#include <string>
#include <type_traits>

namespace crema {

namespace {

/// What a payload has before the fields of a batch: no stops on its way, no number for its type, and the name of that.
template <class Batch>
const std::string& preamble() {
  static const auto bytes = [] {
    auto name = std::string{"@<>+"} + caf::type_name<Batch>::value;
    return std::string(3, '\0') + static_cast<char>(name.size()) + name;
  }();
  return bytes;
}

template <class Number>
char* put(char* at, Number x) {
  boost::endian::endian_store<Number, sizeof x, boost::endian::order::big>(reinterpret_cast<unsigned char*>(at), x);
  return at + sizeof x;
}

template <class Batch>
void append_with(std::vector<char>& out, protocol::basp_gate::actors between, const Batch& batch,
                 std::string_view items) {
  constexpr size_t header_bytes = protocol::basp_gate::header_bytes, fields_bytes_max = 96;
  std::array<char, header_bytes + fields_bytes_max> head;
  const auto& first = preamble<Batch>();
  auto* fields = head.data() + header_bytes;
  auto* end = fields + first.copy(fields, first.size());
  end = put(put(put(end, batch.version), batch.epoch), to_index(batch.from));
  if constexpr (std::is_same_v<Batch, replica_batch>)
    end = put(end, batch.heard);
  auto size = items.size();
  for (; size >= 0x80; size >>= 7)
    *end++ = static_cast<char>(size | 0x80);
  *end++ = static_cast<char>(size);

  auto* at = put(head.data(), uint32_t{static_cast<uint8_t>(caf::io::basp::message_type::direct_message)} << 24);
  at = put(at, static_cast<uint32_t>(static_cast<size_t>(end - fields) + items.size()));
  put(put(put(at, caf::make_message_id().integer_value()), between.from), between.to);
  out.insert(out.end(), head.data(), end);
  out.insert(out.end(), items.begin(), items.end());
}

template <class Batch>
bool read_fields(std::string_view payload, Batch& batch, std::string_view& items) {
  const auto& first = preamble<Batch>();
  protocol::byte_reader in{payload};
  if (in.raw(first.size()) != first)
    return false;
  batch.version = in.be16();
  batch.epoch = in.be64();
  uint32_t high = in.be16();
  batch.from = static_cast<node_id>(high << 16 | in.be16());
  if constexpr (std::is_same_v<Batch, replica_batch>)
    batch.heard = static_cast<int64_t>(in.be64());
  items = in.bytes();
  return in.finished() && spoken_versions{}.include(batch.version);
}

} // namespace

void append_frame(std::vector<char>& out, protocol::basp_gate::actors between, const replica_batch& batch) {
  append_with(out, between, batch, encode(batch.ops, batch.version));
}
void append_frame(std::vector<char>& out, protocol::basp_gate::actors between, const answer_batch& batch) {
  append_with(out, between, batch, encode(batch.answers, batch.version));
}
void append_frame(std::vector<char>& out, protocol::basp_gate::actors between, const log_batch& batch) {
  append_with(out, between, batch, batch.messages);
}

bool read_payload(std::string_view payload, replica_batch& batch) {
  std::string_view items;
  return read_fields(payload, batch, items) && decode(items, batch.ops, batch.version);
}
bool read_payload(std::string_view payload, answer_batch& batch) {
  std::string_view items;
  return read_fields(payload, batch, items) && decode(items, batch.answers, batch.version);
}
bool read_payload(std::string_view payload, log_batch& batch) {
  std::string_view items;
  if (!read_fields(payload, batch, items))
    return false;
  batch.messages = items;
  return true;
}

} // namespace crema
