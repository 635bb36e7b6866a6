#include "protocol/modes/causal/session.hpp"

#include "base/bytes.hpp"
#include "base/tunable.hpp"
#include "protocol/planted.hpp"
#include "protocol/sealed_text.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol::causal {

namespace {

constexpr std::string_view prefix = "cs1";

/// A token has these bits of the founding, and the others of a hash of name and origin.
constexpr uint64_t founding_bits = 0xFFFFFFFF;

uint64_t mark_of(const issuer& x) {
  auto hash = XXH3_64bits_withSeed(x.cluster.data(), x.cluster.size(), x.origin);
  return (hash & ~founding_bits) | (x.founding & founding_bits);
}

} // namespace

void session::take(timestamp time, std::string_view encoded_past, std::vector<vnode_id>* changed) {
  auto source = std::exchange(seen_.marks().sole_source, 0);
  add(encoded_past, changed);
  if (time == 0)
    seen_.marks().sole_source = source;
  else if (latest_ != 0 && seen_.marks().sole_source != source)
    seen_.marks().sole_source = 0;
  latest_ = std::max(latest_, time);
}

void session::merge(const session& other) {
  take(other.latest_, planted(bug::merge_takes_only_time) ? std::string{} : other.seen_.encode());
}

void session::add(std::string_view encoded_past, std::vector<vnode_id>* changed) {
  constexpr tunable<size_t> pasts_between_compactions{16, 0,
                                                      2}; // Compacting after each reply would cost more than the read.
  if (encoded_past.empty())
    return;
  if (planted(bug::session_forgets))
    seen_ = {};
  if (taken_bytes_ > pasts_between_compactions() * bytes_max())
    compact();
  seen_.absorb(encoded_past, changed);
  taken_bytes_ += encoded_past.size();
}

void session::compact() {
  if (std::exchange(taken_bytes_, 0) == 0)
    return;
  seen_.drop_overwritten();
  seen_.shrink(bytes_max());
}

std::string session::encoded_past() {
  compact();
  return seen_.encode();
}

std::string session::token(const issuer& by) {
  std::string bytes;
  byte_writer out(bytes);
  out.u64(mark_of(by));
  out.u64(latest_);
  if (planted(bug::token_without_vacating))
    seen_.marks().vacating = 0;
  out.raw(encoded_past());
  return seal(prefix, std::move(bytes));
}

std::optional<session> session::resume(const issuer& by, std::string_view token, std::string& why) {
  auto body = unseal(prefix, token, context_bytes_max, why);
  if (!body)
    return std::nullopt;
  byte_reader in(*body);
  auto made_by = in.u64();
  session result;
  result.latest_ = in.u64();
  auto seen = past::decode(in.rest());
  if (!in.ok() || !seen) {
    why = "malformed";
    return std::nullopt;
  }
  auto own = mark_of(by);
  if ((made_by & ~founding_bits) != (own & ~founding_bits)) {
    why = "made by another cluster";
    return std::nullopt;
  }
  if (made_by != own && (made_by & founding_bits) != 0 && (own & founding_bits) != 0) {
    why = "made by another cluster of this name, or before all its data was removed";
    return std::nullopt;
  }
  result.seen_ = std::move(*seen);
  return result;
}

} // namespace crema::protocol::causal
