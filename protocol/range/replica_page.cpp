#include "protocol/range/replica_page.hpp"

#include "protocol/convergent/upkeep.hpp"
#include "protocol/planted.hpp"

#include <xxhash.h>

namespace crema::protocol {

namespace {

/// A malformed object counts as live, so that it is looked at.
bool has_live_value(conflict_rule rule, std::string_view stored, uint64_t now_ms) {
  if (rule == conflict_rule::crdt)
    return convergent::visible_until(stored, now_ms).has_value();
  if (rule == conflict_rule::lww) {
    auto x = skim_lww(stored);
    return !x || (!x->tombstone && !expired(x->expires_at, now_ms));
  }
  auto x = view_siblings(stored);
  return !x || any_of(x->siblings, [now_ms](const sibling_view& s) { return !expired(s.expires_at, now_ms); });
}

} // namespace

std::optional<replica_page> replica_page::decode(std::string_view bytes) {
  replica_page page;
  byte_reader in{bytes};
  for (auto key = in.bytes(); !key.empty(); key = in.bytes()) {
    auto is_fresh = in.u8() != 0;
    page.entries.push_back({key, in.bytes(), is_fresh});
  }
  page.ended_at = in.bytes();
  auto clock = dot_clock::decode(in.bytes());
  page.now_ms = in.varint();
  auto flags = in.u8();
  if (!in.finished() || !clock || flags >= 4)
    return std::nullopt;
  page.clock = std::move(*clock);
  page.has_met_limit = (flags & 1) != 0;
  page.uses_periods = (flags & 2) != 0;
  return page;
}

bool replica_page_writer::admit(std::string_view key, std::string_view stored) {
  using found = page_limiter::found;
  is_live_ = !stored.empty() && has_live_value(rule_, stored, query_.now_ms);
  return limiter_.admit(key, stored.size(),
                        is_live_         ? found::live_key
                        : stored.empty() ? found::gap
                                         : found::hidden_key);
}

/// Owners collect tombstones at different times, so hidden keys are no part of the digest.
void replica_page_writer::add(const replica_page::entry& x, uint64_t digest) {
  if (is_live_)
    digest_ = XXH3_64bits_withSeed(x.key.data(), x.key.size(), digest_ ^ digest);
  if (query_.digest_only || (!is_live_ && planted(bug::range_omits_tombstones)))
    return;
  byte_writer out{bytes_};
  out.bytes(x.key);
  out.u8(x.is_fresh ? 1 : 0);
  out.bytes(x.object);
}

uint64_t replica_page_writer::digest() const {
  auto end = limiter_.ended_at();
  return not_zero(XXH3_64bits_withSeed(end.data(), end.size(), digest_));
}

std::string replica_page_writer::finish(const dot_clock& clock, uint64_t now_ms, bool uses_periods) {
  byte_writer out{bytes_};
  out.bytes({});
  out.bytes(limiter_.ended_at());
  out.bytes(clock.encode());
  out.varint(now_ms);
  out.u8(static_cast<uint8_t>((limiter_.has_met_limit() ? 1 : 0) | (uses_periods ? 2 : 0)));
  return std::move(bytes_);
}

page_join::page_join(std::vector<const replica_page*> pages, const key_span& keys, conflict_rule rule)
    : pages_(std::move(pages)), keys_(keys), rule_(rule), shortest_(pages_.front()), places_(pages_.size()),
      expanded_(pages_.size()) {
  constexpr replica_id reader = 1; // These vnodes give no dots.
  for (const auto* page : pages_) {
    replicas_.emplace_back(vnode_id{}, rule, reader, page->clock);
    auto ends_first =
        !page->ended_at.empty() && (shortest_->ended_at.empty() || keys_.precedes(page->ended_at, shortest_->ended_at));
    if (ends_first && !planted(bug::range_passes_short_page))
      shortest_ = page;
  }
}

bool page_join::next() {
  auto entry_of = [this](size_t i) {
    return places_[i] < pages_[i]->entries.size() ? &pages_[i]->entries[places_[i]] : nullptr;
  };
  key_ = {};
  for (size_t i = 0; i < pages_.size(); ++i)
    if (const auto* x = entry_of(i); x != nullptr && (key_.empty() || keys_.precedes(x->key, key_)))
      key_ = x->key;
  if (key_.empty() || (!shortest_->ended_at.empty() && keys_.precedes(shortest_->ended_at, key_)))
    return false;
  is_fresh_ = false;
  copies_.assign(pages_.size(), {});
  for (size_t i = 0; i < pages_.size(); ++i)
    if (const auto* x = entry_of(i); x != nullptr && x->key == key_) {
      copies_[i] = x->object;
      is_fresh_ = is_fresh_ || x->is_fresh;
      ++places_[i];
    }
  if (rule_ == conflict_rule::lww)
    join_registers();
  else if (!join_objects())
    copies_.clear();
  return true;
}

/// A replica that knows the dot of the winner and holds nothing has collected the tombstone that replaced it.
void page_join::join_registers() {
  std::optional<lww_view> winner;
  for (auto copy : copies_) {
    auto x = skim_lww(copy);
    if (!x && !copy.empty())
      return copies_.clear();
    if (x && (!winner || wins(*x, *winner))) {
      winner = x;
      object_ = copy;
    }
  }
  for (size_t i = 0; i < pages_.size(); ++i)
    if (!winner ||
        (copies_[i].empty() && pages_[i]->clock.contains(winner->id) && !planted(bug::range_omits_tombstones)))
      object_ = {};
}

bool page_join::join_objects() {
  static const dot_clock no_writes; // With it, an object may have values that are newer than the clock.
  for (size_t i = 0; i < pages_.size(); ++i) {
    auto expanded = replicas_[i].expanded(copies_[i], &no_writes, pages_[i]->uses_periods);
    if (!expanded)
      return false;
    copies_[i] = expanded_[i] = std::move(*expanded);
    if (i == 0 || object_ == copies_[i]) {
      object_ = copies_[i];
      continue;
    }
    auto both = join_encoded(object_, copies_[i]);
    if (!both)
      return false;
    object_ = joined_ = std::move(*both);
  }
  return true;
}

std::vector<size_t> page_join::repair_sources(size_t stale) const {
  std::vector<size_t> sources;
  const auto& reader = replicas_[stale];
  if (object_.empty() || copies_[stale] == object_)
    return sources;
  std::string holds{copies_[stale]};
  for (size_t source = 0; source < copies_.size(); ++source) {
    auto both = source != stale ? join_encoded(holds, copies_[source]) : std::nullopt;
    if (both && reader.digest(*both) != reader.digest(holds)) {
      sources.push_back(source);
      holds = std::move(*both);
    }
  }
  return sources;
}

} // namespace crema::protocol
