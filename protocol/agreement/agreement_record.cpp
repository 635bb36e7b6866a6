#include "protocol/agreement/agreement_record.hpp"

#include "protocol/canonical.hpp"

namespace crema::protocol {

namespace {
constexpr uint8_t whole_record_format = 1;

void write(byte_writer& out, const ballot& x) {
  out.varint(x.round);
  out.u64(x.source);
}

/// Fails the reader unless the ballot is empty, or has a source and a round within the limit.
ballot read_ballot(byte_reader& in) {
  ballot x{canonical_varint(in), 0};
  x.source = in.u64();
  if (x.round > agreement_number_max || (x.round == 0) != (x.source == 0))
    in.fail();
  return x;
}
} // namespace

std::string encode(const agreement_record& x) {
  constexpr size_t numbers_bytes_max = 80;
  std::string bytes;
  bytes.reserve(x.value.size() + x.cast.value.size() + numbers_bytes_max);
  byte_writer out{bytes};
  out.u8(whole_record_format);
  out.varint(x.number);
  out.bytes(x.value);
  write(out, x.cast.promised);
  write(out, x.cast.accepted);
  out.bytes(x.cast.value);
  out.varint(x.round);
  return bytes;
}

std::optional<agreement_record> decode_agreement_record(std::string_view bytes) {
  byte_reader in{bytes};
  auto text = [&in] { return in.raw(canonical_varint(in)); };
  agreement_record x;
  auto version = in.u8();
  x.number = canonical_varint(in);
  x.value = text();
  x.cast.number = x.number + 1;
  x.cast.promised = read_ballot(in);
  x.cast.accepted = read_ballot(in);
  x.cast.value = text();
  x.round = canonical_varint(in);
  if (!in.finished() || version != whole_record_format || x.number == 0 || x.number > agreement_number_max ||
      x.round > agreement_number_max || x.value.size() > agreed_value_bytes_max ||
      x.cast.value.size() > agreed_value_bytes_max || x.cast.promised < x.cast.accepted ||
      (x.cast.accepted.round == 0 && !x.cast.value.empty()))
    return std::nullopt;
  return x;
}

} // namespace crema::protocol
