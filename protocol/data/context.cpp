#include "protocol/data/context.hpp"

#include "protocol/sealed_text.hpp"

#include <xxhash.h>

namespace crema::protocol {

namespace {

constexpr std::string_view prefix = "cx1";

} // namespace

uint32_t context_mark(std::string_view key) { return static_cast<uint32_t>(XXH3_64bits(key.data(), key.size())) | 1U; }

std::string encode_context(vnode_id where, const dot_clock& seen, uint32_t mark) {
  std::string bytes;
  byte_writer out(bytes);
  out.be16(where.bucket);
  out.be16(where.partition);
  seen.encode(out);
  if (mark != 0)
    out.varint(mark);
  return seal(prefix, std::move(bytes));
}

std::optional<dot_clock> decode_context(vnode_id where, std::string_view token, std::string& why, uint32_t mark) {
  auto refuse = [&](std::string reason) {
    why = std::move(reason);
    return std::nullopt;
  };
  auto body = unseal(prefix, token, context_bytes_max, why);
  if (!body)
    return std::nullopt;
  byte_reader in(*body);
  vnode_id made_for{in.be16(), in.be16()}; // Braces evaluate from left to right.
  if (in.ok() && made_for.bucket != where.bucket)
    return refuse("belongs to another bucket");
  if (in.ok() && made_for.partition != where.partition)
    return refuse("belongs to another partition: a context is good only for the key it was read with");
  auto seen = dot_clock::decode(in);
  auto made_with = seen && mark != 0 && !in.finished() ? in.varint() : mark;
  if (!seen || !in.finished())
    return refuse("malformed");
  // Released programs may pass the context of another key. Its client has seen nothing of this one.
  return made_with == mark ? seen : dot_clock{};
}

} // namespace crema::protocol
