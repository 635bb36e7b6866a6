// All three are on the wire, and changes are also stored. A list is a varint count and its items.
//
//   changes  varint time | u8 flushes | u8 needs budget | u8 usable space | list: bytes key, entry |
//            list: bytes page name, u8 kind, bytes page | list: bytes garbage | list: bytes event, bytes key
//   entry    u8 0: none, 1: plain, 2: paged | u8 type | varint expiry | varint omitted bytes | bytes value
#include "protocol/modes/strong/transactions/attempt_payloads.hpp"

#include "base/pause_point.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

class payload_writer : public byte_writer {
public:
  using byte_writer::byte_writer;

  void flag(bool x) { u8(x ? 1 : 0); }
  void put(const std::string& x) {
    pause_point(x.size());
    bytes(x);
  }
  void put(const reply& x) { put(encode(x)); }
  void put(const commands::garbage& x) { put(encode_garbage(x)); }
  void put(const commands::key_event& x) {
    put(x.name);
    put(x.key);
  }
  void put(const std::pair<std::string, commands::page_change>& x) {
    put(x.first);
    u8(static_cast<uint8_t>(x.second.what));
    put(x.second.bytes);
  }
  void put(const std::optional<entry>& x) {
    u8(!x ? 0 : x->paged ? 2 : 1);
    if (!x)
      return;
    u8(static_cast<uint8_t>(x->type));
    varint(x->expires_at);
    varint(x->omitted_bytes);
    put(x->value);
  }
  template <class Item>
  void put(const std::vector<Item>& all) {
    varint(all.size());
    for (const auto& x : all)
      put(x);
  }
};

class payload_reader : public byte_reader {
public:
  using byte_reader::byte_reader;
  bool only_checks = false; ///< Strings and lists stay empty.

  bool flag() { return u8() != 0; }
  template <class Enum>
  Enum up_to(Enum last) {
    auto x = u8();
    if (x > static_cast<uint8_t>(last))
      fail();
    return ok() ? static_cast<Enum>(x) : last;
  }
  void get(std::string& x) {
    if (auto text = bytes(); !only_checks)
      pause_point(x.assign(text).size());
  }
  void get(reply& x) {
    if (auto decoded = decode_reply(bytes()))
      x = std::move(*decoded);
    else
      fail();
  }
  void get(commands::garbage& x) { x = decode_garbage(bytes()); }
  void get(commands::key_event& x) {
    get(x.name);
    get(x.key);
  }
  void get(std::pair<std::string, commands::page_change>& x) {
    get(x.first);
    x.second.what = up_to(commands::page_change::kind::erased);
    get(x.second.bytes);
  }
  void get(std::optional<entry>& x) {
    auto form = u8();
    if (form == 0)
      return;
    auto& holds = x.emplace();
    holds.paged = form == 2;
    holds.type = up_to(commands::value_type::stream);
    holds.expires_at = varint();
    holds.omitted_bytes = varint();
    get(holds.value);
  }
  template <class Item>
  void get(std::vector<Item>& all) {
    Item skipped{};
    for (auto count = varint(); count > 0 && ok(); --count)
      get(only_checks ? skipped : all.emplace_back());
  }
};

void put_waiter(payload_writer& out, const remote_waiter& x) {
  for (auto number : {x.ticket.order, x.ticket.poller, x.ticket.client, static_cast<uint64_t>(x.node)})
    out.varint(number);
  out.put(x.command);
  out.flag(x.wait.has_value());
  if (!x.wait)
    return;
  out.put(x.wait->keys);
  out.put(x.wait->interest);
  out.flag(x.wait->ends_on_removal);
}

remote_waiter get_waiter(payload_reader& in) {
  remote_waiter x{{in.varint(), in.varint(), in.varint()}, static_cast<node_id>(in.varint())};
  in.get(x.command);
  if (in.flag()) {
    auto& wait = x.wait.emplace();
    in.get(wait.keys);
    in.get(wait.interest);
    wait.ends_on_removal = in.flag();
  }
  return x;
}

partition_changes get_limits(payload_reader& in) {
  return {in.varint(), in.flag(), in.flag(), in.up_to(commands::free_space::none)};
}

/// A buffer that grew by itself would be copied without a pause.
size_t estimated_bytes_of(const partition_changes& x) {
  constexpr size_t framing_bytes = 24;
  auto bytes = framing_bytes;
  for (const auto& [key, holds] : x.keys) {
    pause_point();
    bytes += framing_bytes + key.size() + (holds ? holds->value.size() : 0);
  }
  for (const auto& [name, change] : x.pages)
    bytes += framing_bytes + name.size() + change.bytes.size();
  return bytes;
}

} // namespace

std::string encode(const record_query& x) {
  std::string bytes;
  payload_writer out{bytes};
  out.varint(x.now_ms);
  out.u8(x.whole_keys ? *x.whole_keys + 1 : 0);
  out.put(x.keys);
  out.put(x.pages);
  out.put(x.commands);
  for (const auto& waiter : x.waiters)
    put_waiter(out, waiter);
  return bytes;
}

std::optional<record_query> decode_record_query(std::string_view bytes) {
  payload_reader in{bytes};
  record_query x{in.varint()};
  if (auto number = in.u8(); number != 0)
    x.whole_keys = number - 1;
  in.get(x.keys);
  in.get(x.pages);
  in.get(x.commands);
  while (in.ok() && in.left() > 0)
    x.waiters.push_back(get_waiter(in));
  for (const auto& args : x.commands)
    if (args.empty())
      in.fail();
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

std::string encode(const record_answer& x) {
  std::string bytes;
  payload_writer out{bytes};
  out.put(x.keys);
  out.put(x.pages);
  out.put(x.replies);
  out.flag(x.has_older_offer);
  out.varint(x.next_order);
  if (x.generations.empty())
    out.put(std::string{});
  for (const auto& generation : x.generations)
    out.put(generation);
  return bytes;
}

std::optional<record_answer> decode_record_answer(std::string_view bytes) {
  payload_reader in{bytes};
  record_answer x;
  in.get(x.keys);
  in.get(x.pages);
  in.get(x.replies);
  x.has_older_offer = in.flag();
  x.next_order = in.varint();
  do
    in.get(x.generations.emplace_back());
  while (in.ok() && in.left() > 0);
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

std::string encode(partition_changes x) {
  std::string bytes;
  bytes.reserve(estimated_bytes_of(x));
  payload_writer out{bytes};
  out.varint(x.now_ms);
  out.flag(x.flushes);
  out.flag(x.needs_budget);
  out.u8(static_cast<uint8_t>(x.usable));
  for (out.varint(x.keys.size()); !x.keys.empty(); x.keys.erase(x.keys.begin())) {
    out.put(x.keys.begin()->first);
    out.put(x.keys.begin()->second);
  }
  out.put(x.pages);
  out.put(x.garbage);
  out.put(x.events);
  return bytes;
}

std::optional<partition_changes> decode_partition_changes(std::string_view bytes, bool only_limits) {
  payload_reader in{bytes};
  auto x = get_limits(in);
  in.only_checks = only_limits;
  std::optional<entry> skipped;
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    auto key = in.bytes();
    in.get(only_limits ? skipped : x.keys.emplace_hint(x.keys.end(), key, std::nullopt)->second);
  }
  in.get(x.pages);
  in.get(x.garbage);
  in.get(x.events);
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

std::vector<std::string_view> changed_keys_in(std::string_view bytes) {
  payload_reader in{bytes};
  in.only_checks = true;
  get_limits(in);
  std::vector<std::string_view> keys;
  std::optional<entry> skipped;
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    pause_point();
    keys.push_back(in.bytes());
    in.get(skipped);
  }
  if (!std::is_sorted(keys.begin(), keys.end()))
    std::sort(keys.begin(), keys.end());
  return keys;
}

} // namespace crema::protocol::strong
