#include "commands/collections/hash_fields.hpp"

namespace crema::commands {

namespace {

uint64_t serial_in(std::string_view bytes) { return protocol::byte_reader{bytes}.varint(); }

} // namespace

std::string_view field_value(std::string_view stored) {
  protocol::byte_reader in{stored};
  in.varint();
  return in.rest();
}

std::optional<std::string> find_field(collection& hash, std::string_view field) {
  auto stored = hash.elements().find(member_key(field));
  if (stored)
    stored->erase(0, stored->size() - field_value(*stored).size());
  return stored;
}

bool put_field(collection& hash, std::string_view field, std::string_view value) {
  auto next_serial = serial_in(hash.meta()), size = hash.size();
  hash.elements().update(member_key(field), [&](std::optional<std::string_view> old) {
    std::string stored;
    protocol::byte_writer{stored}.varint(old ? serial_in(*old) : next_serial);
    return stored += value;
  });
  if (hash.size() == size)
    return false;
  hash.meta().clear();
  protocol::byte_writer{hash.meta()}.varint(next_serial + 1);
  return true;
}

void sort_by_insertion(std::vector<member_item>& fields) {
  std::sort(fields.begin(), fields.end(),
            [](const auto& a, const auto& b) { return serial_in(a.value) < serial_in(b.value); });
}

} // namespace crema::commands
