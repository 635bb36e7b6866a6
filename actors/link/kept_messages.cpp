#include "actors/link/kept_messages.hpp"

#include "actors/errors.hpp"
#include "messages/register.hpp"
#include "protocol/link/pieces.hpp"

namespace crema {

result<std::string> to_piece_bytes(caf::actor_system& system, const caf::message& m) {
  std::vector<char> bytes;
  caf::binary_serializer out{system, bytes};
  if (auto error = out(m))
    return fail(errc::storage_failure, text_of(error));
  return std::string{bytes.data(), bytes.size()};
}

result<caf::message> from_piece_bytes(caf::actor_system& system, const std::string& bytes) {
  caf::message m;
  caf::binary_deserializer in{system, bytes.data(), bytes.size()};
  if (in(m))
    return fail(errc::storage_failure, "the pieces of a message do not decode");
  return m;
}

result<uint64_t> kept_messages::add(std::string bytes, lease_instant now) {
  size_t kept = 0;
  for (const auto& [id, x] : transfers_)
    kept += x.bytes.size();
  if (kept > bytes_max)
    return fail(errc::busy, "too many large keys are being copied");
  transfers_.emplace(++last_id_, transfer{std::move(bytes), now});
  return last_id_;
}

caf::error kept_messages::keep_reply(caf::actor_system& system, const caf::message& reply, lease_instant now) {
  auto id = to_piece_bytes(system, reply).and_then([&](std::string bytes) { return add(std::move(bytes), now); });
  if (!id)
    return make_errc(id.error().why, id.error().text);
  return caf::error{1, kept_reply_category, caf::make_message(*id, uint64_t{transfers_.at(*id).bytes.size()})};
}

result<caf::message> kept_messages::on_piece(caf::actor_system& system, const message_piece& x, lease_instant now) {
  message_piece answer{x.version, x.transfer};
  if (x.transfer == 0) {
    CREMA_TRY(answer.transfer, add({}, now));
  }
  auto found = transfers_.find(answer.transfer);
  if (found == transfers_.end() || x.offset > found->second.bytes.size())
    return fail(errc::late, "the transfer of a large key has ended");
  found->second.used = now;
  auto& bytes = found->second.bytes;
  if (x.bytes.empty()) {
    answer.bytes = bytes.substr(x.offset, x.size);
    if (x.offset + answer.bytes.size() == bytes.size())
      transfers_.erase(found);
  } else if (x.offset == bytes.size()) { // Otherwise the piece is a duplicate.
    bytes += x.bytes;
    if (bytes.size() >= x.size)
      return from_piece_bytes(system, transfers_.extract(found).mapped().bytes);
  }
  return caf::make_message(std::move(answer));
}

void kept_messages::forget_unused(lease_instant now) {
  std::erase_if(transfers_, [now](const auto& x) { return now > x.second.used + protocol::pieces_unused_max; });
}

} // namespace crema
