// On the wire since message version 15; replies also in the log.
//
//   request  u8 1: transaction, 2: together | varint count, and per command: varint count | bytes argument ... |
//            varint count, and per watched key: bytes key | bytes version | [varint tracking client] | [u8 0: no touch]
//   reply    u8 kind | varint number, zigzag | bytes text | varint count | replies
#include "protocol/modes/strong/request.hpp"

#include "base/bytes.hpp"
#include "base/large_buffer.hpp"
#include "base/pause_point.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

constexpr int nested_max = reply::nested_max + 2; // In a transaction, and beside what was published.

bool has_number(reply::kind x) { return x == reply::kind::integer || x == reply::kind::boolean; }
bool has_text(reply::kind x) { return x != reply::kind::nil && x != reply::kind::nil_array; }

/// As reply::bytes().
size_t bytes_with_pauses(const reply& x) {
  pause_point();
  auto sum = reply{}.bytes() + x.text.size();
  for (const auto& item : x.items)
    sum += bytes_with_pauses(item);
  return sum;
}

void write(byte_writer& out, const reply& x) {
  pause_point(x.text.size());
  out.u8(static_cast<uint8_t>(x.what));
  if (has_number(x.what)) {
    out.varint((static_cast<uint64_t>(x.number) << 1) ^ static_cast<uint64_t>(x.number >> 63));
  } else if (reply::has_items(x.what)) {
    out.varint(x.items.size());
    for (const auto& item : x.items)
      write(out, item);
  } else if (has_text(x.what)) {
    out.bytes(x.text);
  }
}

void write_watched(byte_writer& out, const std::vector<watched_key>& watched) {
  out.varint(watched.size());
  for (const auto& [key, version] : watched) {
    out.bytes(key);
    out.bytes(version);
  }
}

/// Moving the commands within their buffer costs far less than copying them to new memory.
std::string frame_commands(uint8_t kind, size_t count, std::string encoded, const std::vector<watched_key>& watched) {
  std::string head(1, static_cast<char>(kind));
  byte_writer{head}.varint(count);
  byte_writer out{encoded.insert(0, head)};
  write_watched(out, watched);
  return encoded;
}

reply read(byte_reader& in, int depth) {
  auto head = read_reply_head(in, depth);
  reply x{head.what, head.number, std::string{head.text}, {}};
  for (uint64_t i = 0; i < head.items && in.ok(); ++i)
    x.items.push_back(read(in, depth + 1));
  return x;
}

void skip_reply(byte_reader& in, int depth) {
  for (auto items = read_reply_head(in, depth).items; items > 0 && in.ok(); --items)
    skip_reply(in, depth + 1);
}

} // namespace

reply_head read_reply_head(byte_reader& in, int depth) {
  auto what = in.u8();
  if (what > static_cast<uint8_t>(reply::kind::boolean) || depth > nested_max)
    in.fail();
  if (!in.ok())
    return {};
  reply_head x{static_cast<reply::kind>(what)};
  if (has_number(x.what)) {
    auto number = in.varint();
    x.number = static_cast<int64_t>(number >> 1 ^ (~(number & 1) + 1));
  } else if (reply::has_items(x.what)) {
    x.items = in.varint();
    if (x.items % 2 != 0 ? reply::has_pairs(x.what) : x.what == reply::kind::published)
      in.fail();
  } else if (has_text(x.what)) {
    x.text = in.bytes();
  }
  return x;
}

bool read_only(const request& x) {
  return x.watched.empty() && all_of(x.commands, [](const auto& args) {
           const auto* command = args.empty() ? nullptr : commands::data_commands().find_for(args);
           return command != nullptr ? allows_follower_read(*command) : internal::is_span(args);
         });
}

bool has_script(const request& x) {
  return any_of(x.commands, [](const auto& args) { return script_call_of(args.front()).has_value(); });
}

std::string encode(const request& x) {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(x.together ? 2 : x.transaction ? 1 : 0);
  out.varint(x.commands.size());
  for (const auto& command : x.commands) {
    out.varint(command.size());
    for (const auto& argument : command)
      out.bytes(argument);
  }
  write_watched(out, x.watched);
  if (x.tracking_client != 0)
    add_tracking_client(bytes, x.tracking_client);
  if (x.no_touch)
    add_no_touch(bytes);
  return bytes;
}

void add_tracking_client(std::string& request, uint64_t client) { byte_writer{request}.varint(client); }

void append_command(std::string& encoded, const std::vector<std::string_view>& args) {
  constexpr size_t length_bytes = 4;
  auto size = 2 * length_bytes;
  for (auto argument : args)
    size += length_bytes + argument.size();
  reserve_for_request(encoded, size);
  byte_writer out{encoded};
  out.varint(args.size());
  for (auto argument : args)
    out.bytes(argument);
}

std::string encode_command(const std::vector<std::string_view>& args) {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(0);
  out.varint(1);
  append_command(bytes, args);
  out.varint(0);
  return bytes;
}

std::string request_of_command(std::string encoded) { return frame_commands(0, 1, std::move(encoded), {}); }

std::string encode_transaction(size_t count, std::string encoded, const std::vector<watched_key>& watched) {
  return frame_commands(1, count, std::move(encoded), watched);
}

std::string encode_together(const std::vector<std::string_view>& requests, bool as_transaction) {
  size_t size = 0, count = 0;
  for (auto x : requests)
    size += x.size();
  std::string commands;
  commands.reserve(size);
  for (auto x : requests) {
    byte_reader in{x.substr(1, x.size() - 2)}; // Between the kind and the count of watched keys.
    count += in.varint();
    commands += in.rest();
  }
  return frame_commands(as_transaction ? 1 : 2, count, std::move(commands), {});
}

std::optional<request> decode_request(std::string_view bytes) {
  byte_reader in{bytes};
  request x;
  auto kind = in.u8();
  x.transaction = kind != 0;
  x.together = kind == 2;
  auto commands = in.varint();
  x.commands.reserve(std::min<uint64_t>(commands, 256)); // The counts are not checked yet.
  for (uint64_t i = 0; i < commands && in.ok(); ++i) {
    auto& command = x.commands.emplace_back();
    auto size = in.varint();
    command.reserve(std::min<uint64_t>(size, in.left()));
    for (uint64_t j = 0; j < size && in.ok(); ++j)
      pause_point(command.emplace_back(in.bytes()).size());
    if (command.empty())
      in.fail();
  }
  auto watched = in.varint();
  for (uint64_t i = 0; i < watched && in.ok(); ++i) {
    auto& [key, version] = x.watched.emplace_back();
    key = in.bytes();
    version = in.bytes();
  }
  if (in.left() > 0 && byte_reader{in}.u8() != 0)
    x.tracking_client = in.varint();
  x.no_touch = in.left() > 0;
  if (x.no_touch && in.u8() != 0)
    in.fail();
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

bool may_take_long(std::string_view request, const is_slow_fn& is_slow) {
  constexpr tunable<size_t> large_bytes{size_t{1} << 20, 20, 200}; // Even decoding it takes milliseconds.
  if (request.size() >= large_bytes())
    return true;
  byte_reader in{request};
  in.u8();
  auto commands = in.varint();
  for (uint64_t i = 0; i < commands && in.ok(); ++i) {
    auto size = in.varint();
    auto name = size > 0 ? in.bytes() : std::string_view{};
    const auto* command = commands::data_commands().find(name);
    const auto* row = internal::find(name);
    if (command != nullptr ? command->has(commands::flag::may_be_slow)
                           : row != nullptr && row->has(internal::takes_long))
      return true;
    for (uint64_t j = 1; j < size && in.ok(); ++j) {
      auto argument = in.bytes();
      if (auto call = j == 1 && command == nullptr ? script_call_of(name) : std::nullopt;
          call && is_slow(*call, argument))
        return true;
    }
  }
  return false;
}

std::string encode(const reply& x) {
  std::string bytes;
  bytes.reserve(bytes_with_pauses(x));
  byte_writer out{bytes};
  write(out, x);
  return bytes;
}

std::string encode_and_free(reply x) {
  auto bytes = encode(x);
  if (auto* meter = pause_scope::current)
    commands::discard_reply(*meter, x);
  return bytes;
}

void write_array_head(byte_writer& out, size_t items) {
  out.u8(static_cast<uint8_t>(reply::kind::array));
  out.varint(items);
}

std::vector<std::string_view> items_of_array(std::string_view bytes) {
  byte_reader in{bytes};
  auto head = read_reply_head(in, 0);
  std::vector<std::string_view> items;
  items.reserve(std::min<uint64_t>(head.items, in.left()));
  while (items.size() < head.items && in.ok()) {
    auto rest = bytes.substr(bytes.size() - in.left());
    skip_reply(in, 1);
    items.push_back(rest.substr(0, rest.size() - in.left()));
  }
  if (head.what != reply::kind::array || !in.finished())
    items.clear();
  return items;
}

std::optional<reply> decode_reply(std::string_view bytes) {
  byte_reader in{bytes};
  auto x = read(in, 0);
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

} // namespace crema::protocol::strong
