#include "gateway/dispatch/reply_writer.hpp"

#include "protocol/modes/strong/request.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace crema::gateway::resp {

namespace {

using reply_kind = commands::reply::kind;

/// A primary of an older release does not know the commands that came later.
void write_error_reply(writer& out, std::string_view text) {
  constexpr std::string_view unknown = "ERR unknown command '";
  if (text.substr(0, unknown.size()) != unknown || text.back() != '\'')
    return out.error(text);
  out.error(commands::unfinished_upgrade(text.substr(unknown.size(), text.size() - unknown.size() - 1)).value().text);
}

/// Writes the strings of less than 100 bytes that come next, at most `count`. A reply can have millions of them, and
/// other clients of the thread wait meanwhile. @returns how many it has written.
uint64_t translate_short_strings(writer& out, protocol::byte_reader& in, uint64_t count) {
  constexpr size_t size_max = 99, written_max = size_max + 7;
  std::array<char, 4096> buffer{};
  auto rest = protocol::byte_reader{in}.rest();
  size_t read = 0, used = 0;
  uint64_t done = 0;
  for (; done < count && read + 2 <= rest.size() && rest[read] == static_cast<char>(reply_kind::bulk); ++done) {
    size_t size = static_cast<uint8_t>(rest[read + 1]);
    if (size > size_max || read + 2 + size > rest.size())
      break;
    if (used + written_max > buffer.size())
      out.raw({buffer.data(), std::exchange(used, 0)});
    auto* at = buffer.data() + used;
    *at++ = '$';
    at = std::to_chars(at, at + 2, size).ptr;
    at = std::copy_n("\r\n", 2, at);
    at = std::copy_n(rest.data() + read + 2, size, at);
    used = static_cast<size_t>(std::copy_n("\r\n", 2, at) - buffer.data());
    read += 2 + size;
  }
  out.raw({buffer.data(), used});
  in.raw(read);
  return done;
}

void translate_reply(writer& out, protocol::byte_reader& in, int depth) {
  auto x = protocol::strong::read_reply_head(in, depth);
  auto nests_pairs = x.what == (out.resp3() ? reply_kind::pairs : reply_kind::entries);
  switch (x.what) {
  case reply_kind::nil:
    return out.null();
  case reply_kind::nil_array:
    return out.null_array();
  case reply_kind::status:
    return out.simple(x.text);
  case reply_kind::error:
    return write_error_reply(out, x.text);
  case reply_kind::integer:
    return out.integer(x.number);
  case reply_kind::boolean:
    return out.resp3() ? out.raw(x.number != 0 ? "#t\r\n" : "#f\r\n") : out.integer(x.number);
  case reply_kind::bulk:
    return out.bulk(x.text);
  case reply_kind::real:
    return out.real(x.text);
  case reply_kind::big_number:
    return out.big_number(x.text);
  case reply_kind::verbatim:
    return out.verbatim(x.text.substr(std::min<size_t>(4, x.text.size())), x.text.substr(0, 3));
  case reply_kind::published: // Only the script's own reply is for the client.
    translate_reply(out, in, depth + 1);
    for (uint64_t i = 1; i < x.items && in.ok(); ++i)
      protocol::strong::read_reply_head(in, depth + 1);
    return;
  case reply_kind::set:
    out.set(x.items);
    break;
  case reply_kind::array:
  case reply_kind::pairs:
    out.array(nests_pairs ? x.items / 2 : x.items);
    break;
  case reply_kind::map:
  case reply_kind::entries:
    nests_pairs ? out.array(x.items / 2) : out.map(x.items / 2);
  }
  constexpr uint64_t many_items = 64;
  for (uint64_t i = 0; i < x.items && in.ok(); ++i) {
    if (!nests_pairs && i % many_items == 0 && x.items - i >= many_items)
      i += translate_short_strings(out, in, x.items - i - 1);
    if (nests_pairs && i % 2 == 0)
      out.array(2);
    translate_reply(out, in, depth + 1);
  }
}

} // namespace

void write_encoded_reply(writer& out, std::string_view encoded) {
  auto start = out.out().size();
  if (constexpr size_t large_bytes = size_t{1} << 20; encoded.size() >= large_bytes)
    out.out().reserve(start + 3 * encoded.size()); // Growing would copy it. Memory that stays unused costs nothing.
  protocol::byte_reader in{encoded};
  translate_reply(out, in, 0);
  if (in.finished())
    return;
  out.out().resize(start);
  out.error(undecodable_reply);
}

void write_reply(writer& out, const commands::reply& x) { write_encoded_reply(out, protocol::strong::encode(x)); }

} // namespace crema::gateway::resp
