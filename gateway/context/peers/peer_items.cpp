#include "gateway/context/peers/peer_items.hpp"

namespace crema::gateway::resp {

namespace {

struct item_writer {
  protocol::byte_writer out;

  void keys(const std::vector<std::string>& all) {
    out.varint(all.size());
    for (const auto& key : all)
      out.bytes(key);
  }
  void operator()(const subscribers_item& x) {
    out.u8(static_cast<uint8_t>(x.kind));
    out.bytes(x.name);
    out.varint(x.count);
  }
  void operator()(const protocol::key_change& x) {
    out.varint(x.bucket);
    out.varint(x.writer);
    out.u8(x.everything ? 1 : 0);
    keys(x.keys);
  }
  void operator()(const invalidation& x) {
    out.u8(static_cast<uint8_t>(x.what));
    out.varint(x.tracker);
    out.varint(x.redirect);
    keys(x.keys);
  }
  void operator()(const query_item& x) {
    out.varint(x.id);
    write_query(out, x.query);
  }
  void operator()(const findings_item& x) {
    out.varint(x.id);
    out.varint(x.found.count);
    out.bytes(x.found.lines);
  }
};

struct item_reader {
  protocol::byte_reader in;

  std::vector<std::string> keys() {
    std::vector<std::string> all;
    for (auto count = in.varint(); count > 0 && in.ok(); --count)
      all.emplace_back(in.bytes());
    return all;
  }
  template <class Kind>
  Kind kind_up_to(Kind last) {
    auto x = static_cast<Kind>(in.u8());
    if (x > last)
      in.fail();
    return x;
  }
  /// The elements of a braced list are evaluated in order.
  peer_item next() {
    switch (in.u8()) {
    case 0:
      return subscribers_item{kind_up_to(subscription::shard), std::string{in.bytes()}, in.varint()};
    case 1:
      return protocol::key_change{static_cast<bucket_id>(in.varint()), in.varint(), in.u8() != 0, keys()};
    case 2:
      return invalidation{kind_up_to(invalidation::kind::redirect_broken), in.varint(), in.varint(), keys()};
    case 3:
      return query_item{in.varint(), read_query(in)};
    case 4:
      return findings_item{in.varint(), {in.varint(), std::string{in.bytes()}}};
    default:
      in.fail();
      return {};
    }
  }
};

} // namespace

void append_item(std::string& content, const peer_item& x) {
  item_writer writer{protocol::byte_writer{content}};
  writer.out.u8(static_cast<uint8_t>(x.index()));
  std::visit(writer, x);
}

result<std::vector<peer_item>> read_items(std::string_view content) {
  item_reader reader{protocol::byte_reader{content}};
  std::vector<peer_item> items;
  while (reader.in.ok() && reader.in.left() > 0)
    items.push_back(reader.next());
  if (!reader.in.ok())
    return fail("a note does not decode");
  return items;
}

} // namespace crema::gateway::resp
