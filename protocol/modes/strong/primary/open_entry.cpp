#include "protocol/modes/strong/primary/open_entry.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"

#include <cassert>
#include <utility>

namespace crema::protocol::strong {

victim_pool::candidate candidate_of(const std::string& key, const entry& holds, timestamp written) {
  auto has_pages = holds.is_head() && commands::collection_head::may_have_pages(holds.value);
  auto counts = partition_counts::of_value(key.size() + holds.value.size(), holds.expires_at);
  return {key, to_micros(written) / 1000, holds.expires_at, has_pages ? 0 : static_cast<uint32_t>(counts.bytes)};
}

open_entry::open_entry(replica_parts& replica)
    : replica_(replica), counts_(replica.copy.counts()),
      pages_(replica.store, replica.place.roles.term, replica.tree_ids, counts_.unsealed()) {
  if (!counts_.is_known() && replica.copy.last() == position{} && !is_flushing()) // It is nearly always empty.
    counts_.count_some(replica.store, 1);
}

position open_entry::at() const {
  auto term = replica_.place.roles.term;
  auto last = replica_.copy.last();
  return {term, last.term == term ? last.index + 1 : 1};
}

std::optional<entry> open_entry::read(const std::string& key) const {
  if (auto found = keys_.find(key); found != keys_.end())
    return found->second.holds;
  auto object = replica_.store.read(key);
  auto x = decode_lww(object);
  return x ? std::optional{entry_of(*x)} : std::nullopt;
}

void open_entry::set(std::string key, change x) {
  counts_.unsealed() += partition_counts::of_key(key, x.holds);
  if (victims)
    x.holds ? victims->offer(candidate_of(key, *x.holds, x.time)) : victims->erase(key);
  keys_.insert_or_assign(std::move(key), std::move(x));
}

void open_entry::flush() {
  flushes_ = true;
  keys_.clear();
  dropped_due_.clear();
  victims.reset();
  pages_.flush();
  counts_ = running_counts{partition_counts{}};
}

void open_entry::purge() {
  assert(lacks_purge());
  purge_ = purge_states(replica_.store);
  for (const auto& record : replica_.copy.transactions().by_name())
    purge_.push_back({record.first, replica_.store.read(record.first)});
}

/// The search begins behind the slots that are most likely taken.
std::string open_entry::add_record(std::string body) {
  const auto& stored = replica_.copy.transactions().by_name();
  for (uint64_t slot = stored.size() + records_.size(), stride = 1;; slot += stride++)
    if (auto name = transaction_record_name(slot); !stored.contains(name) && !records_.contains(name))
      return records_.emplace(std::move(name), std::move(body)).first->first;
}

bool open_entry::is_large() const {
  constexpr size_t many_keys = 10'000, purge_without_survivors = 2, many_page_bytes = size_t{1} << 20;
  return keys_.size() >= many_keys || purge_.size() > purge_without_survivors ||
         pages_.changed_bytes() >= many_page_bytes;
}

std::optional<log_entry> open_entry::take() {
  if (empty())
    return std::nullopt;
  log_entry sealed;
  sealed.at = at();
  sealed.states = std::exchange(purge_, {});
  sealed.states.reserve(keys_.size());
  while (!keys_.empty()) {
    auto one = keys_.extract(keys_.begin());
    const auto& x = one.mapped();
    key_state state{std::move(one.key()), {}};
    if (x.holds)
      state.object = encode_entry(*x.holds, x.time, {sealed.at.term, sealed.at.index});
    pause_point(state.object.size());
    sealed.states.push_back(std::move(state));
  }
  replica_.copy.deadlines().on_removed(dropped_due_.size());
  for (const auto& [due_ms, key] : std::exchange(dropped_due_, {}))
    replica_.store.remove_due(due_ms, key);
  pages_.collect(sealed);
  replica_.tally.leaks += pages_.take_leaks();
  if (std::exchange(flushes_, false))
    sealed.states.push_back(flush_mark_for(sealed));
  for (const auto& [name, body] : records_)
    sealed.states.push_back(
        {name, body.empty() ? "" : page_record(std::nullopt, {sealed.at.term, sealed.at.index}, body)});
  records_.clear();
  if (!std::exchange(logs_counts_, false) && sealed.states.empty() && replies_.empty())
    return std::nullopt;
  sealed.replies = std::exchange(replies_, {});
  counts_.on_sealed();
  if (auto total = counts_.total())
    sealed.replies.push_back(counts_note(*total));
  return sealed;
}

} // namespace crema::protocol::strong
