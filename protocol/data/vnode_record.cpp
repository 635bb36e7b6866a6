#include "protocol/data/vnode_record.hpp"

#include "base/bytes.hpp"

namespace crema::protocol {

namespace {
constexpr uint8_t version_with_losses = 6, record_version = 5, version_with_epoch = 4, version_without_since = 2;
constexpr uint8_t in_second_place = 1, copying = 2, former = 4, after_crash = 8, with_closed_dots = 16;
constexpr uint8_t lost_log = 1, lost_due_entries = 2;

void write_losses(byte_writer& out, const vnode_losses& x) {
  out.u8((x.log_resumes ? lost_log : 0) | (x.due_entries ? lost_due_entries : 0));
  out.u64(x.log_resumes.value_or(dot{}).replica);
  out.varint(x.log_resumes.value_or(dot{}).counter);
  x.records.encode(out);
  encode_remnants(x.remnants, out);
}

vnode_losses read_losses(byte_reader& in) {
  auto flags = in.u8();
  dot resumes{in.u64(), in.varint()};
  if (flags > (lost_log | lost_due_entries))
    in.fail();
  return {key_ranges::decode(in), (flags & lost_log) != 0 ? std::optional{resumes} : std::nullopt,
          (flags & lost_due_entries) != 0, decode_remnants(in)};
}

} // namespace

std::string encode(const vnode_record& x) {
  std::string bytes;
  byte_writer out{bytes};
  auto is_in_repair = !x.losses.empty() || !x.forgotten.empty();
  auto whole = !x.copied.empty() || x.remade != 0 || is_in_repair;
  out.u8(is_in_repair ? version_with_losses : whole ? record_version : version_with_epoch);
  out.u8(static_cast<uint8_t>(x.role));
  out.u8(static_cast<uint8_t>(x.state));
  out.u8((x.in_second_place ? in_second_place : 0) | (x.copying ? copying : 0) | (x.former ? former : 0) |
         (x.after_crash ? after_crash : 0) | (x.closed.empty() ? 0 : with_closed_dots));
  out.u64(x.self);
  out.varint(x.counter);
  x.trimmed.encode(out);
  out.varint(x.since_ms);
  out.varint(x.epoch);
  if (whole) {
    out.bytes(x.copied);
    out.varint(x.remade);
  }
  if (is_in_repair) {
    write_losses(out, x.losses);
    x.forgotten.encode(out);
  }
  if (!x.closed.empty())
    x.closed.encode(out);
  return bytes;
}

std::optional<vnode_record> decode_vnode_record(std::string_view bytes) {
  byte_reader in{bytes};
  vnode_record x;
  auto version = in.u8();
  auto role = in.u8();
  auto state = in.u8();
  auto flags = in.u8();
  x.self = in.u64();
  x.counter = in.varint();
  auto trimmed = dot_clock::decode(in);
  x.since_ms = version == version_without_since ? 0 : in.varint();
  x.epoch = version >= version_with_epoch ? in.varint() : 0;
  if (version >= record_version) {
    x.copied = in.bytes();
    x.remade = in.varint();
  }
  if (version == version_with_losses)
    x.losses = read_losses(in);
  auto forgotten = version == version_with_losses ? dot_clock::decode(in) : dot_clock{};
  auto closed = (flags & with_closed_dots) != 0 ? dot_clock::decode(in) : dot_clock{};
  if (!in.finished() || !trimmed || !forgotten || !closed || version > version_with_losses ||
      version < version_without_since || role > static_cast<uint8_t>(vnode_role::none) ||
      state > static_cast<uint8_t>(vnode_state::catching_up) ||
      flags > (in_second_place | copying | former | after_crash | with_closed_dots))
    return std::nullopt;
  x.role = static_cast<vnode_role>(role);
  x.state = static_cast<vnode_state>(state);
  x.in_second_place = (flags & in_second_place) != 0;
  x.copying = (flags & copying) != 0;
  x.former = (flags & former) != 0;
  x.after_crash = (flags & after_crash) != 0;
  x.trimmed = std::move(*trimmed);
  x.forgotten = std::move(*forgotten);
  x.closed = std::move(*closed);
  return x;
}

} // namespace crema::protocol
