#include "protocol/data/context.hpp"

#include "protocol/sealed_text.hpp"

namespace crema::protocol {

namespace {

constexpr std::string_view prefix = "cx1";

} // namespace

std::string encode_context(vnode_id where, const dot_clock& seen) {
  std::string bytes;
  byte_writer out(bytes);
  out.be16(where.bucket);
  out.be16(where.partition);
  seen.encode(out);
  return seal(prefix, std::move(bytes));
}

std::optional<dot_clock> decode_context(vnode_id where, std::string_view token, std::string& why) {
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
  if (!seen || !in.finished())
    return refuse("malformed");
  return seen;
}

} // namespace crema::protocol
