#include "protocol/changes/leaderless_page.hpp"

#include "base/containers.hpp"
#include "protocol/changes/repair_mark.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/planted.hpp"

#include <cassert>
#include <unordered_map>
#include <utility>

namespace crema::protocol {

namespace {

/// A popular key has many dots, and is given once per page.
result<void> follow_log(leaderless_source& source, const page_query& query, page_filler& filler, change_page& page) {
  constexpr size_t dots_per_key = 64;
  struct entry {
    dot id;
    std::string new_key{}; // Empty: an earlier dot of the page names the same key, or the write was lost.
  };
  auto& have = page.next.dots.have;
  std::vector<entry> entries;
  std::unordered_map<std::string, dot_clock> keys; // With their dots, if the members are to be named.
  auto is_cut = false;
  CREMA_CHECK(source.scan_log(source.clock().missing_from(have), [&](const dot& d, std::string_view key) {
    is_cut = keys.size() >= query.keys_max || entries.size() >= dots_per_key * query.keys_max;
    if (is_cut)
      return false;
    auto& x = entries.emplace_back(d);
    if (key.empty())
      return true;
    auto [known, is_new] = keys.try_emplace(std::string{key});
    if (is_new)
      x.new_key = key;
    if (query.names_members)
      known->second.add(d);
    return true;
  }));
  for (auto& x : entries) {
    if (!x.new_key.empty()) {
      if (filler.is_full())
        return {};
      CREMA_TRY(auto object, source.read(x.new_key));
      CREMA_TRY(auto state, source.change_of(std::move(x.new_key), object));
      if (query.names_members && state.what == change::kind::large && convergent::is_head(object)) {
        CREMA_TRY(state.members, source.members_changed_by(keys.at(state.key), object));
        if (state.bytes() > page_query::bytes_limit())
          state.members.reset();
      }
      if (!object.empty() || !planted(bug::feed_skips_absent_key))
        filler.add(std::move(state));
    }
    have.add(x.id);
  }
  page.has_whole_log = !is_cut;
  if (!is_cut && !have.covers(source.clock()))
    page.loss = feed_loss::trimmed; // The log has holes.
  return {};
}

result<void> go_on_listing(leaderless_source& source, page_filler& filler, change_page& page) {
  auto is_at_end = true;
  result<void> read;
  CREMA_CHECK(source.scan(std::string{*page.next.listed}, [&](std::string_view key, std::string_view object) {
    is_at_end = filler.takes_listed(key, object.size());
    if (!is_at_end || object.empty())
      return is_at_end;
    read = source.change_of(std::string{key}, object).transform([&](change x) {
      x.what == change::kind::gone ? filler.pass_gap() : filler.add(std::move(x));
    });
    return read.has_value();
  }));
  if (is_at_end)
    page.next.listed.reset();
  return read;
}

} // namespace

feed_loss take_closed(dot_place& place, const dot_clock& closed) {
  if (place.closed.covers(closed))
    return feed_loss::none;
  auto fresh = closed;
  fresh.subtract(place.closed);
  place.closed.join(closed);
  if (any_of(fresh.ranges(), [](const dot_range& x) { return is_repair_id(x.replica); }))
    return feed_loss::repaired;
  fresh.meet(place.seen());
  return fresh.empty() || planted(bug::feed_ignores_lost_write) ? feed_loss::none : feed_loss::lost_write;
}

result<change_page> read_leaderless_page(leaderless_source& source, const page_query& query) {
  change_page page;
  page.next = query.from;
  auto& place = page.next.dots;
  if (planted(bug::feed_passes_trimmed))
    place.have.join(source.trimmed());
  if (auto loss = take_closed(place, source.closed()); loss != feed_loss::none)
    return change_page{loss};
  if (!place.have.covers(source.trimmed()))
    return change_page{feed_loss::trimmed};
  auto seen = place.seen();
  seen.join(source.clock());
  // This owner's states replace those that showed the dots which it lacks, so these have to be given again.
  if (!planted(bug::feed_keeps_lacking_dots))
    place.have.meet(source.clock());
  page_filler filler{query, page};
  CREMA_CHECK(follow_log(source, query, filler, page));
  if (page.has_whole_log && query.lists && page.next.listed)
    CREMA_CHECK(go_on_listing(source, filler, page));
  assert(source.clock().covers(place.have) || bugs_available);
  seen.subtract(place.have);
  place.doubtful = std::move(seen);
  return page;
}

} // namespace crema::protocol
