#include "protocol/modes/strong/transactions/fetched_records.hpp"

#include "base/pause_point.hpp"
#include "protocol/modes/strong/transactions/tree_placement.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

namespace {

/// The next write at the end of a queue needs the page that a split has just created.
void append_new_pages(std::vector<std::string>& names, const std::string& tree_id, const partition_changes& changes) {
  constexpr size_t changed_pages_max = 16;
  if (changes.pages.size() > changed_pages_max)
    return;
  for (const auto& [name, change] : changes.pages)
    if (change.what == commands::page_change::kind::created && name.starts_with(without_route(tree_id)))
      names.push_back(with_route(route_of(tree_id), name));
}

} // namespace

fetched_records::fetched_records(commit_driver& driver, const replica_parts& home, attempt_id id, bool is_shared,
                                 record_query blank)
    : driver_(driver), home_(home.settings), id_(id), is_shared_(is_shared),
      is_exclusive_(driver.failed_upgrades(id) >= 2), may_mix_(home.members_know_mixed_queries()),
      blank_(std::move(blank)) {}

fetched_records::key_slot& fetched_records::slot_of(const std::string& name, bool takes_lock) {
  auto [slot, is_new] = keys_.try_emplace(name);
  if (!is_new)
    return slot->second;
  bytes_ += sizeof(*slot) + name.size();
  slot->second.takes_lock = takes_lock;
  slot->second.has_arrived = name.empty() || name.size() > key_bytes_max || is_page_name(name); // It cannot exist.
  if (!slot->second.has_arrived)
    wanted_[home_.partition_of(name)].keys.push_back(slot);
  return slot->second;
}

const std::optional<entry>* fetched_records::key(const std::string& name, bool needs_value) {
  auto& slot = slot_of(name, !planted(bug::undeclared_key_unlocked));
  if (!std::exchange(slot.is_used, true))
    used_partitions_.insert(home_.partition_of(name));
  slot.need.needs_value |= needs_value;
  if (!needs_value || !slot.holds || slot.holds->omitted_bytes == 0 || planted(bug::omitted_value_read))
    return slot.has_arrived ? &slot.holds : nullptr;
  if (!std::exchange(slot.awaits_value, true))
    wanted_[home_.partition_of(name)].keys.push_back(keys_.find(name));
  return nullptr;
}

void fetched_records::prefetch(const std::string& name, key_need need) {
  auto& known = slot_of(name, need.is_declared || !planted(bug::prefetched_key_unlocked)).need;
  known = {known.writes || need.writes, known.needs_value || need.needs_value, known.is_declared || need.is_declared};
}

void fetched_records::prefetch_page(const std::string& name) {
  auto& x = wanted_[route_of(name)];
  assert(!x.is_asked);
  x.pages.push_back(without_route(name));
  x.has_prefetched_pages = true;
}

const std::string* fetched_records::page(const std::string& name) {
  const auto* found = pages_.use(name);
  if (found == nullptr)
    for (const auto& x : pages_.to_fetch(name))
      wanted_[route_of(x)].pages.push_back(without_route(x));
  return found;
}

void fetched_records::prefetch_edges() {
  std::vector<std::string> names;
  if (any_of(wanted_, [](const auto& x) { return !x.second.keys.empty(); }))
    pages_.add_edges(names);
  for (const auto& x : names)
    wanted_[route_of(x)].pages.push_back(without_route(x));
}

const reply* fetched_records::reply_to(partition_id at, const arguments& command, bool locks_all) {
  auto [slot, is_new] = replies_.try_emplace({at, command});
  if (is_new) {
    auto& x = wanted_[at];
    x.commands.push_back(slot);
    used_partitions_.insert(at);
    x.locks_all = x.locks_all || locks_all;
    bytes_ += sizeof(*slot) + command.size() * sizeof(std::string);
  }
  const auto& told = slot->second;
  return told ? &*told : nullptr;
}

void fetched_records::send() {
  for (auto& [at, x] : wanted_)
    if (!x.is_asked) {
      std::stable_partition(x.keys.begin(), x.keys.end(), [](auto slot) { return slot->second.need.needs_value; });
      ask(at, x);
    }
}

void fetched_records::ask(partition_id at, wishes& x) {
  constexpr tunable<size_t> items_max{1000, 1, 4};
  constexpr size_t name_bytes_max = size_t{256} << 10;
  auto query = blank_;
  lock_set locks{{}, std::exchange(x.locks_all, false), is_shared_};
  size_t bytes = 0;
  for (auto slot : x.keys) {
    const auto& need = slot->second.need;
    if (!need.needs_value && !query.whole_keys && (may_mix_ || query.keys.empty())) {
      if (query.keys.size() > record_query::whole_keys_max)
        break;
      query.whole_keys = query.keys.size();
    }
    bytes += query.keys.emplace_back(slot->first).size();
    auto is_upgradable =
        !is_shared_ && !is_exclusive_ && !need.writes && (need.is_declared || !driver_.contended().has(slot->first));
    if (slot->second.takes_lock)
      (is_upgradable ? locks.upgradable : locks.keys).push_back(slot->first);
    if (query.keys.size() == items_max() || bytes > name_bytes_max)
      break;
  }
  query.pages.assign(x.pages.begin(), x.pages.end());
  for (auto slot = x.commands.begin();
       query.keys.size() == x.keys.size() && slot != x.commands.end() && query.commands.size() < items_max(); ++slot)
    query.commands.push_back((*slot)->first.second);
  if (!x.waiters.empty())
    query.waiters = x.waiters;
  x.is_asked = true;
  driver_.lock(id_, at, std::move(locks), encode(query));
}

bool fetched_records::on_granted(const transaction_message& grant) {
  auto at = grant.participant;
  auto told = decode_record_answer(grant.data.get());
  auto& x = wanted_[at];
  if (told && told->has_older_offer)
    make_way(at, x);
  if (!told || told->has_older_offer || told->keys.size() > x.keys.size() || told->pages.size() > x.pages.size() ||
      told->replies.size() > x.commands.size() || told->generations.size() < x.waiters.size())
    return false;
  for (auto& holds : told->keys) {
    on_key(at, x.keys.front()->second, std::move(holds), grant.expired_until_ms);
    x.keys.pop_front();
  }
  for (auto& body : told->pages) {
    auto name = with_route(at, x.pages.front());
    if (!x.has_prefetched_pages ||
        (!body.empty() && (pages_.knows_tree_of(name) || planted(bug::page_of_unlocked_tree))))
      pages_.add(std::move(name), std::move(body));
    x.pages.pop_front();
  }
  if (!told->pages.empty()) // Most others were guesses, and the next run asks for those that it needs.
    x.pages.clear();
  for (auto& one : told->replies) {
    bytes_ += one.bytes();
    x.commands.front()->second = std::move(one);
    x.commands.pop_front();
  }
  auto& registered = participants_[at];
  for (size_t i = 0; i < x.waiters.size(); ++i)
    registered[x.waiters[i].ticket] = std::move(told->generations[i]);
  if (x.waiters.empty() && told->generations.size() < blank_.waiters.size())
    first_hindered_ = std::min(first_hindered_, told->generations.size());
  x.waiters.clear();
  next_order_ = std::max(next_order_, told->next_order);
  if (is_full() || (x.keys.empty() && x.pages.empty() && x.commands.empty()))
    wanted_.erase(at);
  else
    ask(at, x);
  return true;
}

/// A new client waits until the offers are claimed, as in one partition. A woken one has an element of its own coming.
void fetched_records::make_way(partition_id at, const wishes& x) {
  if (blank_.waiters.empty() || blank_.waiters.front().ticket.order != wait_ticket::newcomer)
    return;
  lock_set locks;
  locks.after_offers = true;
  for (auto slot : x.keys)
    locks.upgradable.push_back(slot->first);
  driver_.queue_next(id_, at, std::move(locks));
}

bool fetched_records::upgrade(const std::map<partition_id, partition_changes>& changes) {
  if (is_shared_)
    return true;
  std::vector<std::string_view> at_home;
  for (auto& [name, slot] : keys_) {
    pause_point();
    auto part = changes.find(home_.partition_of(name));
    auto is_changed = part != changes.end() && part->second.keys.contains(name);
    slot.need.writes |= is_changed;
    driver_.contended().on_use(name, is_changed);
    if (is_changed && part->first == home_.partition)
      at_home.emplace_back(name);
  }
  return driver_.upgrade_at_home(id_, at_home);
}

void fetched_records::on_key(partition_id at, key_slot& slot, std::optional<entry> holds, uint64_t expired_until_ms) {
  if (auto head = head_with_tree(holds)) {
    head->numbers.tree_id = with_route(at, head->numbers.tree_id);
    holds.value().value = head->encode();
    if (at != home_.partition)
      pages_.on_head(*head);
  }
  if (holds) {
    bytes_ += holds->value.size();
    deadlines_.merge({0, deadlines_of(*holds).changes_at});
  }
  // A refetched key was locked meanwhile, so it has expired only by the attempt's time.
  if (!slot.has_arrived && (!holds || holds->type == commands::value_type::hash))
    deadlines_.merge({expired_until_ms});
  slot.holds = std::move(holds);
  slot.has_arrived = true;
  slot.awaits_value = false;
}

/// Pages and replies may describe the expired keys, so the next run asks for them again.
bool fetched_records::refetch_expired() {
  constexpr unsigned refetches_max = 8; // Only a script that finds other keys in every run needs more.
  if (!deadlines_.overlap() || blank_.now_ms == 0 || !is_complete() || refetches_ == refetches_max || is_full())
    return false;
  ++refetches_;
  blank_.now_ms = std::max(blank_.now_ms, deadlines_.passed);
  if (time_)
    time_->ms = blank_.now_ms;
  deadlines_ = {};
  pages_ = {};
  replies_.clear();
  for (auto slot = keys_.begin(); slot != keys_.end(); ++slot) {
    const auto& holds = slot->second.holds;
    auto at = home_.partition_of(slot->first);
    auto deadline = holds ? deadlines_of(*holds).changes_at : 0;
    if (expired(deadline, blank_.now_ms)) {
      wanted_[at].keys.push_back(slot);
      continue;
    }
    deadlines_.merge({0, deadline});
    if (auto head = head_with_tree(holds); head && at != home_.partition)
      pages_.on_head(*head);
  }
  assert(!is_complete());
  return true;
}

/// The wait for the first locks may have been long. Later queries carry the new time, so their keys outlive it too.
wall_time fetched_records::fix_time(wall_time wall) {
  if (time_)
    return *time_;
  auto& ms = blank_.now_ms;
  if (ms != 0 && wall.confirmed)
    ms = std::max(ms, expired(deadlines_.next, wall.ms) ? deadlines_.next - 1 : wall.ms);
  return time_.emplace(ms != 0 ? ms : wall.ms, ms != 0);
}

void fetched_records::for_each_used_key(const std::function<void(const std::string&, key_need)>& visit) const {
  for (const auto& [name, slot] : keys_)
    if (slot.is_used)
      visit(name, slot.need);
}

recent_records::records fetched_records::to_remember(const std::map<partition_id, partition_changes>& changes) const {
  constexpr size_t keys_max = 1000;
  auto is_undeclared = [](const auto& x) { return x.second.is_used && !x.second.need.is_declared; };
  recent_records::records all;
  if (keys_.size() > keys_max || (pages_.bytes() == 0 && none_of(keys_, is_undeclared)))
    return all;
  for (const auto& [name, slot] : keys_) {
    if (!slot.is_used)
      continue;
    const auto* part = find_value(changes, home_.partition_of(name));
    const auto* changed = part != nullptr ? find_value(part->keys, name) : nullptr;
    std::vector<std::string> pages;
    if (auto head = head_with_tree(slot.holds); head && route_of(head->numbers.tree_id) != home_.partition) {
      pages = pages_.worth_fetching(head->numbers.tree_id);
      if (changed != nullptr)
        append_new_pages(pages, head->numbers.tree_id, *part);
    }
    all.emplace_back(name, recent_records::record::of(changed != nullptr ? *changed : slot.holds, std::move(pages)));
  }
  return all;
}

void fetched_records::free_keys() {
  for (; !keys_.empty(); keys_.erase(keys_.begin()))
    pause_point();
}

} // namespace crema::protocol::strong
