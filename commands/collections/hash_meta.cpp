#include "commands/collections/hash_meta.hpp"

#include "commands/collections/head.hpp"

namespace crema::commands {

hash_meta hash_meta::decode(std::string_view bytes) {
  protocol::byte_reader in{bytes};
  auto serial = in.varint();
  return in.left() == 0 ? hash_meta{serial} : hash_meta{serial, in.varint(), in.varint(), in.varint(), in.varint()};
}

std::string hash_meta::encode() const {
  std::string bytes;
  protocol::byte_writer out{bytes};
  out.varint(next_serial);
  if (last != 0)
    for (auto number : {next, last, horizon, behind})
      out.varint(number);
  return bytes;
}

key_deadlines deadlines_of_hash(std::string_view head, expiry_ms expires_at) {
  auto outline = collection_head::outline_of(head);
  auto meta = hash_meta::decode(outline.meta);
  auto all_expire = outline.counts[1] == 2 * outline.counts[0];
  auto changes_at = earlier_deadline(expires_at, meta.next);
  return {earlier_deadline(expires_at, all_expire ? meta.last : 0), changes_at,
          earlier_deadline(changes_at, meta.horizon), meta.last != 0};
}

} // namespace crema::commands
