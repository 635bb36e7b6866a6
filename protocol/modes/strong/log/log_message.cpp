// The bytes of log_message.hpp, on the wire since message version 15, and of log records, on disk.
//
//   message   u8 kind | be16 bucket | be16 partition | varint round | u8 what follows | position at | runs
//             | strings keys | position after | position until | entries | records | states | range | u64 digest
//             | varint page | key_ranges lost
//   record    strings keys | varint count | per reply: u64 client | varint number | bytes reply
#include "protocol/modes/strong/log/log_message.hpp"

#include "base/bytes.hpp"
#include "base/large_buffer.hpp"

namespace crema::protocol::strong {

namespace {

constexpr uint8_t has_at = 1, has_range = 2, has_runs = 4, has_digest = 8, has_page = 16, numbers_flag = 32,
                  has_lost = 64;

void write(byte_writer& out, position x) {
  out.varint(x.term);
  out.varint(x.index);
}
void write(byte_writer& out, const std::string& x) {
  out.varint(x.size());
  append_with_pauses(out.buffer(), x);
}
void write(byte_writer& out, const key_state& x) {
  pause_point(x.object.size());
  out.bytes(x.key);
  write(out, x.object);
}
void write(byte_writer& out, const given_reply& x) {
  out.u64(x.client);
  out.varint(x.number);
  out.bytes(x.reply);
}
void write(byte_writer& out, const log_message::logged& x) {
  write(out, x.at);
  out.bytes(x.record);
}
template <class T>
void write(byte_writer& out, const std::vector<T>& items);
void write(byte_writer& out, const log_entry& x) {
  write(out, x.at);
  write(out, x.states);
  write(out, x.replies);
}
template <class T>
void write(byte_writer& out, const std::vector<T>& items) {
  out.varint(items.size());
  for (const auto& x : items)
    write(out, x);
}

void read(byte_reader& in, position& x) {
  x.term = in.varint();
  x.index = in.varint();
}
void read(byte_reader& in, std::string& x) {
  pause_point();
  x.clear();
  append_with_pauses(x, in.bytes());
}
void read(byte_reader& in, key_state& x) {
  x.key = in.bytes();
  x.object.clear();
  append_with_pauses(x.object, in.bytes());
  pause_point(x.object.size());
}
void read(byte_reader& in, given_reply& x) {
  x.client = in.u64();
  x.number = in.varint();
  x.reply = in.bytes();
}
void read(byte_reader& in, log_message::logged& x) {
  read(in, x.at);
  x.record = in.bytes();
}
template <class T>
void read(byte_reader& in, std::vector<T>& items);
void read(byte_reader& in, log_entry& x) {
  read(in, x.at);
  read(in, x.states);
  read(in, x.replies);
}
template <class T>
void read(byte_reader& in, std::vector<T>& items) {
  auto count = in.varint();
  if (count < items.size())
    items.resize(count);
  for (uint64_t i = 0; i < count && in.ok(); ++i)
    read(in, i < items.size() ? items[i] : items.emplace_back());
}

void write(byte_writer& out, vnode_id vnode, const log_message& x) {
  out.u8(static_cast<uint8_t>(x.what));
  out.be16(vnode.bucket);
  out.be16(vnode.partition);
  out.varint(x.round);
  auto with_runs = !(x.runs == log_runs{});
  out.u8((x.at ? has_at : 0) | (x.range ? has_range : 0) | (with_runs ? has_runs : 0) |
         (x.digest != 0 ? has_digest : 0) | (x.page != 0 ? has_page : 0) | (x.takes_numbered_pages ? numbers_flag : 0) |
         (x.lost.empty() ? 0 : has_lost));
  if (x.at)
    write(out, *x.at);
  if (with_runs)
    x.runs.encode(out);
  write(out, x.keys);
  write(out, x.after);
  write(out, x.until);
  write(out, x.entries);
  write(out, x.records);
  write(out, x.states);
  if (x.range) {
    out.bytes(x.range->after);
    out.bytes(x.range->to);
    out.u8(x.range->last ? 1 : 0);
  }
  if (x.digest != 0)
    out.u64(x.digest);
  if (x.page != 0)
    out.varint(x.page);
  if (!x.lost.empty())
    x.lost.encode(out);
}

void read(byte_reader& in, log_message& x) {
  auto what = in.u8();
  if (what > static_cast<uint8_t>(log_message::kind::pooled))
    return in.fail();
  x.what = static_cast<log_message::kind>(what);
  x.vnode.bucket = in.be16();
  x.vnode.partition = in.be16();
  x.round = in.varint();
  auto parts = in.u8();
  x.at.reset();
  x.runs = {};
  x.range.reset();
  if ((parts & has_at) != 0)
    read(in, x.at.emplace());
  if ((parts & has_runs) != 0) {
    auto runs = log_runs::decode(in);
    if (!runs)
      return in.fail();
    x.runs = std::move(*runs);
  }
  read(in, x.keys);
  read(in, x.after);
  read(in, x.until);
  read(in, x.entries);
  read(in, x.records);
  read(in, x.states);
  if ((parts & has_range) != 0) {
    auto& range = x.range.emplace();
    range.after = in.bytes();
    range.to = in.bytes();
    range.last = in.u8() != 0;
  }
  x.digest = (parts & has_digest) != 0 ? in.u64() : 0;
  x.page = (parts & has_page) != 0 ? in.varint() : 0;
  x.takes_numbered_pages = (parts & numbers_flag) != 0;
  x.lost = (parts & has_lost) != 0 ? key_ranges::decode(in) : key_ranges{};
}

} // namespace

std::string encode_record(const log_entry& x) {
  constexpr size_t usual_bytes = 63; // Of a key and a reply.
  std::string bytes;
  bytes.reserve(usual_bytes * x.states.size());
  byte_writer out{bytes};
  out.varint(x.states.size());
  for (const auto& state : x.states) {
    pause_point();
    write(out, state.key);
  }
  write(out, x.replies);
  return bytes;
}

std::string encode_record(const log_record& x) {
  std::string bytes;
  byte_writer out{bytes};
  write(out, x.keys);
  write(out, x.replies);
  return bytes;
}

std::optional<log_record> decode_log_record(std::string_view bytes) {
  byte_reader in{bytes};
  log_record x;
  read(in, x.keys);
  read(in, x.replies);
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

std::string encode_as_batch(vnode_id vnode, const log_message& m) {
  constexpr size_t usual_bytes = 48; // An estimate for a message header, a reply, or a state's two lengths.
  auto size = usual_bytes;
  auto count = [&size](const std::vector<key_state>& states) {
    for (const auto& x : states)
      size += usual_bytes + x.key.size() + x.object.size();
  };
  count(m.states);
  for (const auto& key : m.keys)
    size += sizeof(uint32_t) + key.size();
  for (const auto& x : m.entries) {
    count(x.states);
    size += usual_bytes * x.replies.size();
  }
  std::string bytes;
  bytes.reserve(size); // Growing would copy large values again.
  byte_writer out{bytes};
  out.varint(1);
  write(out, vnode, m);
  return bytes;
}

bool read_message(byte_reader& in, log_message& m) {
  read(in, m);
  return in.ok();
}

} // namespace crema::protocol::strong
