#include "protocol/link/basp_gate.hpp"

#include "base/bytes.hpp"
#include "base/types.hpp"
#include "protocol/link/pieces.hpp"

namespace crema::protocol {

namespace {

enum operation : uint8_t {
  server_handshake,
  client_handshake,
  direct_message,
  routed_message,
  monitor_message,
  down_message,
  heartbeat,
  lane_ticket = 'L',
};

constexpr uint32_t handshake_bytes_min = 16;

constexpr uint64_t plain_message_id = uint64_t{1} << 60; // caf::make_message_id().

// A node id: how it was made, as an atom, the process, the machine. The other way, a URI, nobody uses here.
constexpr uint64_t made_by_default = 0x3e9aab9bac79; // caf::atom("default").
constexpr size_t process_and_machine_bytes = 24;

// A message: no number for its type but the names of the types in it, then their values.
constexpr uint16_t named = 0;

std::string_view read_id(byte_reader& in) {
  auto whole = in;
  if (in.be64() != made_by_default)
    in.fail();
  in.raw(process_and_machine_bytes);
  return in.ok() ? whole.raw(basp_gate::id_bytes) : std::string_view{};
}

void skip_strings(byte_reader& in) {
  for (auto count = in.varint(); count > 0 && in.ok(); --count)
    in.bytes();
}

std::string header_alone(operation what, uint64_t data) {
  std::string bytes;
  byte_writer out{bytes};
  out.be64(uint64_t{what} << 56);
  out.be64(data);
  bytes.resize(basp_gate::header_bytes);
  return bytes;
}

} // namespace

std::string basp_gate::ticket_frame(uint64_t ticket) { return header_alone(lane_ticket, ticket); }
std::string basp_gate::heartbeat_frame() { return header_alone(heartbeat, 0); }

std::optional<uint32_t> basp_gate::begin(std::string_view header) {
  byte_reader in{header};
  operation_ = in.u8();
  in.be16(); // Unused.
  flags_ = in.u8();
  auto high = in.be16();
  auto size = uint32_t{high} << 16 | in.be16();
  auto data = in.be64(), source = in.be64(), target = in.be64();
  if (!in.finished() || size > (known_ ? link_message_bytes_max : unauthenticated_bytes_max))
    return std::nullopt;
  auto is_plain = operation_ == direct_message && flags_ == 0 && data == plain_message_id;
  plain_message_ = is_plain ? std::optional{actors{source, target}} : std::nullopt;
  ticket_ = operation_ == lane_ticket ? std::optional{data} : std::nullopt;
  auto valid = [&] {
    switch (operation_) {
    case server_handshake:
      return data != 0 && size >= handshake_bytes_min && size <= unauthenticated_bytes_max;
    case client_handshake:
      return source == 0 && target == 0 && size >= handshake_bytes_min && size <= unauthenticated_bytes_max;
    case direct_message:
    case routed_message:
      return target != 0 && size > 0;
    case monitor_message:
      return data == 0 && size > 0;
    case down_message:
      return data == 0 && source != 0 && target == 0 && size > 0;
    case heartbeat:
      return data == 0 && source == 0 && target == 0 && size == 0;
    case lane_ticket:
      return by_ == side::accepted && peer_.empty() && header == ticket_frame(data);
    default:
      return false;
    }
  };
  return valid() ? std::optional{size} : std::nullopt;
}

basp_gate::verdict basp_gate::judge(std::string_view payload) {
  if (peer_.empty())
    return judge_greeting(payload);
  byte_reader in{payload};
  switch (operation_) {
  case client_handshake: // Comes again when the peer has chosen among several connections.
    return read_id(in) == peer_ && in.finished() ? verdict::pass : verdict::close;
  case direct_message:
    return judge_message(payload);
  case monitor_message: // It holds a handle of an actor here.
    return read_id(in) == peer_ && read_id(in) == self_ && in.finished() ? verdict::pass : verdict::skip;
  case heartbeat:
    return verdict::pass;
  case routed_message: // From, or for, a third node.
  case down_message:   // An actor has ended there: one that said hello, and needs no answer any more.
    return verdict::skip;
  default:
    return verdict::close;
  }
}

/// The first frame says who is there. That of whoever was dialled also: for which applications, and which actor with
/// which interface is to be had.
basp_gate::verdict basp_gate::judge_greeting(std::string_view payload) {
  byte_reader in{payload};
  auto peer = read_id(in);
  auto dialled = by_ == side::dialled;
  if (dialled) {
    skip_strings(in);
    in.be64();
    skip_strings(in);
  }
  if (operation_ != (dialled ? server_handshake : client_handshake) || !in.finished())
    return verdict::close;
  peer_ = peer;
  known_ = dialled;
  return verdict::pass;
}

/// Of those two that are meant for unauthenticated peers all fields are numbers and strings, whose lengths CAF checks.
basp_gate::verdict basp_gate::judge_message(std::string_view payload) {
  byte_reader in{payload};
  auto direct = flags_ == 0 && in.varint() == 0; // To an actor by its number, and through no others.
  auto type = in.be16() == named ? in.bytes() : std::string_view{};
  if (!direct || !in.ok() || (type != "@<>+crema::hello" && type != "@<>+crema::join_request"))
    return verdict::skip;
  return ++words_ > words_max ? verdict::close : verdict::pass;
}

} // namespace crema::protocol
