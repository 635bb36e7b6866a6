#include "protocol/range/range_page.hpp"

#include "commands/keyspace.hpp"

namespace crema::protocol {

size_t range_item::bytes() const {
  auto sum = context.size();
  for (const auto& x : values)
    sum += x.bytes.size();
  return sum;
}

void range_page_writer::add(const range_item& item) {
  byte_writer out{bytes_};
  out.bytes(item.key);
  out.u8(item.type);
  out.bytes(item.context);
  out.varint(item.values.size());
  for (const auto& x : item.values) {
    out.bytes(x.bytes);
    out.varint(x.expires_at);
    out.varint(x.time);
  }
}

std::string range_page_writer::finish(std::string_view ended_at) {
  byte_writer out{bytes_};
  out.bytes({});
  out.bytes(ended_at);
  return std::move(bytes_);
}

std::optional<range_page> range_page::decode(std::string_view bytes) {
  range_page page;
  page.bytes_ = bytes;
  byte_reader in{bytes};
  for (range_item item; read_item(in, item);)
    ++page.size_;
  page.ended_at_ = in.bytes();
  return in.finished() ? std::optional{page} : std::nullopt;
}

bool range_page::read_item(byte_reader& in, range_item& item) {
  item.key = in.bytes();
  if (item.key.empty())
    return false;
  item.type = in.u8();
  item.context = in.bytes();
  item.values.clear();
  for (auto left = in.varint(); left > 0 && in.ok(); --left)
    item.values.push_back({in.bytes(), in.varint(), in.varint()});
  if (item.values.empty() || item.type > static_cast<uint8_t>(commands::value_type::stream))
    in.fail();
  return in.ok();
}

} // namespace crema::protocol
