#include "protocol/modes/strong/primary/change_feed.hpp"

#include "protocol/modes/strong/log/logged_names.hpp"
#include "protocol/modes/strong/primary/execution.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

/// A key is given only at the entry that has last written it. So a backlog gives it once, and never before a flush
/// that precedes its state.
void add_logged_keys(execution& run, const page_query& query, page_filler& filler, change_page& page) {
  constexpr std::chrono::milliseconds duration_max{20}; // The partition's writes wait while cold keys are read.
  auto& replica = run.all().replica;
  const auto& copy = replica.copy;
  auto logged = read_logged_names(copy, query.from.log, copy.last(), query.keys_max, false);
  if (logged.has_repair) {
    page.loss = feed_loss::repaired;
    return;
  }
  page.is_flushed = logged.has_flush;
  if (page.is_flushed) {
    page.next.log.after = copy.last();
    page.next.log.names = 0;
    return;
  }
  page.next.log = logged.end;
  for (auto& x : logged.names) {
    if (&x != &logged.names.front() && (filler.is_full() || run.budget().duration() > duration_max)) {
      page.next.log = x.place;
      return;
    }
    run.budget().before_read();
    auto record = replica.store.read(x.name);
    run.budget().charge_bytes(record.size());
    auto stored = decode_lww(record);
    auto written = stored ? position{stored->id.replica, stored->id.counter} : x.entry;
    if (written <= x.entry || !copy.runs().contains(written))
      filler.add(change_of_record(std::move(x.name), record));
  }
  page.has_whole_log = page.next.log.after == copy.last();
}

void add_listed_keys(execution& run, page_filler& filler, change_page& page) {
  auto is_at_end = true;
  run.budget().before_read();
  run.all().replica.store.scan(std::string{*page.next.listed}, [&](std::string_view key, std::string_view record) {
    is_at_end = filler.takes_listed(key, record.size());
    if (is_at_end && !record.empty())
      filler.add(change_of_record(std::string{key}, record));
    return is_at_end;
  });
  if (is_at_end)
    page.next.listed.reset();
}

} // namespace

change_page read_changes(execution& run, const page_query& query) {
  const auto& copy = run.all().replica.copy;
  change_page page{loss_at(copy, query.from.log)};
  if (page.loss != feed_loss::none)
    return page;
  page.next = query.from;
  page_filler filler{query, page};
  add_logged_keys(run, query, filler, page);
  if (page.has_whole_log && query.lists && page.next.listed)
    add_listed_keys(run, filler, page);
  page.next.log.seen = copy.last();
  page.next.log.seal = place_after(copy, copy.last()).seal;
  return page;
}

uint64_t prepared_ages::look(const transaction_records& records, lease_instant now) {
  auto known = std::exchange(absent_at_, {});
  uint64_t oldest_ms = 0;
  for (const auto& [name, x] : records.by_name()) {
    if (x.is_commit)
      continue;
    auto absent_at = absent_at_[x.attempt] = known.try_emplace(x.attempt, last_look_).first->second;
    oldest_ms =
        std::max(oldest_ms, absent_at ? static_cast<uint64_t>((now - *absent_at) / std::chrono::milliseconds{1}) + 1
                                      : feed_mark::unknown_age);
  }
  last_look_ = now;
  return oldest_ms;
}

} // namespace crema::protocol::strong
