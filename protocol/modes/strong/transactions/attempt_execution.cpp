#include "protocol/modes/strong/transactions/attempt_execution.hpp"

#include "protocol/modes/strong/blocking/put_backs.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/primary/key_listing.hpp"
#include "protocol/modes/strong/transactions/hot_keys.hpp"
#include "protocol/modes/strong/transactions/tree_placement.hpp"

#include <numeric>

namespace crema::protocol::strong {

namespace {

/// @param counts the reply to internal::counts(). A partition that is still being counted is taken to have a key.
uint64_t counted_keys_in(const reply& counts) {
  return counts.items.empty() ? 1 : static_cast<uint64_t>(counts.items.front().number);
}

std::string first_text_in(const reply& x) { return x.items.empty() ? "" : x.items.front().text; }

std::vector<partition_id> consecutive_partitions(partition_id first, size_t count) {
  std::vector<partition_id> all(count);
  std::iota(all.begin(), all.end(), first);
  return all;
}

/// A group applies its changes without slices, and nothing is evicted or refused between its members.
uint64_t group_changes_max(const partition_budget& budget, bool needs_budget) {
  constexpr uint64_t bytes_max = uint64_t{2} << 20, share = 20;
  return needs_budget && budget.bytes != 0 ? std::min(bytes_max, budget.bytes / share) : bytes_max;
}

} // namespace

/// The leader's keyspace collects the pages and events of all members.
std::optional<attempt_draft> attempt_execution::draft(const full_owners& full, bool is_over_budget, bool was_blocked) {
  const auto& members = attempt_.members;
  size_t command_count = 0;
  for (const auto& x : members)
    command_count += x.what.commands.size();
  attempt_.pace.begin_run(command_count);
  std::function<bool()> goes_on = [this] { return attempt_.pace.take_step(); };
  // Each run sees the same times. Other homes are likely to begin elsewhere in the millisecond.
  constexpr uint64_t start_us_max = 700; // The rest of the millisecond is left for the calls of TIME.
  uint64_t last_time_us = wall().ms * 1000 + members.front().seed % start_us_max;
  auto options_of = [&](const member& x) {
    auto options = options_for(x.what, full, is_over_budget);
    options.seed = x.seed;
    options.uses = this;
    options.last_time_us = &last_time_us;
    options.script_goes_on = &goes_on;
    return options;
  };
  auto& keys = leader_keys_.emplace(static_cast<stored_keys&>(*this), wall().ms, options_of(members.front()));
  keys.was_blocked = was_blocked;
  try {
    check_size();
    auto has_run = run_member(members.front().what, full, keys);
    for (size_t i = 1; has_run && i < members.size(); ++i) {
      keyspace own{*this, wall().ms, options_of(members[i])};
      own.was_blocked = was_blocked;
      has_run = run_member(members[i].what, full, own);
      keys.absorb(own);
    }
    if (!has_run && is_group())
      draft_.members_max = draft_.done.size() - 1;
    if (has_run && !attempt_.pace.is_guessing())
      divide(full, keys);
  } catch (const commands::run_interrupted&) {
    return std::nullopt;
  } catch (commands::request_aborted& aborted) {
    fail_with({reply::error(std::move(aborted.error))});
  }
  return attempt_.pace.is_guessing() ? std::nullopt : std::optional{std::move(draft_)};
}

bool attempt_execution::run_member(const request& x, const full_owners& full, keyspace& keys) {
  no_touch_ = x.no_touch;
  needs_values_ = false;
  if (!x.transaction && !has_script(x)) // The gateway lists more keys from snapshots.
    listed_keys_left_ = all_keys_max;
  auto& done = draft_.done.emplace_back();
  auto changes = evaluate(x, full, keys, done);
  if (!changes)
    return false;
  done.changed = !changes->empty();
  if (keys.is_flushed())
    draft_.reports.push_back(key_change::of_everything());
  else if (done.changed && !attempt_.pace.is_guessing())
    draft_.reports.push_back(change_of(x, *changes, budget()));
  if (!attempt_.pace.is_guessing() && has_hot_undeclared_key(x, *changes))
    done.hot_key = hot_keys::undeclared;
  if (changes_.empty())
    changes_.swap(*changes);
  for (auto& [key, holds] : *changes)
    changes_[key] = std::move(holds);
  return true;
}

/// Members that also meet on a declared key are grouped by that one, so their undeclared keys do not become contended.
bool attempt_execution::has_hot_undeclared_key(const request& x, const key_changes& changes) {
  constexpr size_t changes_max = 100;
  if (changes.empty() || changes.size() > changes_max || writing_script_of(x) == 0)
    return false;
  auto declared = group_keys::of(x);
  auto is_met = [&](const std::string* key) { return changes.contains(*key) && changes_.contains(*key); };
  auto meets_on_declared = any_of(declared.keys, is_met), is_hot = false;
  for (const auto& change : changes) {
    const auto& name = change.first;
    if (declared.bytes == 0 || any_of(declared.keys, [&name](const std::string* key) { return *key == name; }))
      continue;
    if (!meets_on_declared && is_met(&name))
      attempt_.contended.add(name);
    is_hot = is_hot || attempt_.contended.has(name);
  }
  return is_hot;
}

void attempt_execution::require_own_attempt() const {
  if (is_group())
    throw commands::request_aborted{};
}

void attempt_execution::fail_with(outcome done) {
  draft_ = {};
  draft_.done.push_back(std::move(done));
  if (is_group())
    draft_.members_max = attempt_.members.size() / 2;
}

/// A command cannot go on without a page, but the next commands can tell which pages they need. They run without the
/// earlier changes, because the interrupted command may have left a tree half changed.
reply attempt_execution::run_command(const arguments& args, keyspace& keys) {
  needs_values_ = needs_values(args);
  try {
    auto told = execution::run_command(args, keys);
    if (told.what == reply::kind::error && attempt_.pace.is_guessing() && script_call_of(args.front()))
      attempt_.pace.on_failed_guess();
    return told;
  } catch (const commands::run_interrupted&) {
    if (!attempt_.pace.take_guess())
      throw;
  }
  keys.take();
  keys.pages().take_changes();
  return {};
}

/// After a flush, the locks on all partitions cover the changed keys.
void attempt_execution::divide(const full_owners& full, keyspace& keys) {
  const auto& x = attempt_.members.front().what;
  for (const auto& change : changes_) {
    budget().charge_items();
    if (!keys.is_flushed())
      attempt_.records.key(change.first);
  }
  if (!attempt_.records.is_complete())
    await_records();
  auto written_bytes = keys.pages().bytes();
  draft_.changes = divide_changes(std::exchange(changes_, {}), keys, home());
  auto counts = keys.is_flushed() ? ask_all(internal::counts()) : std::vector<const reply*>{};
  for (size_t at = 0; at < counts.size(); ++at)
    if (counted_keys_in(*counts[at]) > 0)
      draft_.changes[static_cast<partition_id>(at)].flushes = true;
  for (auto& [at, part] : draft_.changes) {
    part.now_ms = wall().ms;
    if (is_put_back(x))
      continue;
    part.needs_budget = budgeted_.contains(at) && !keys.was_blocked;
    if (auto found = usable_.find(at); found != usable_.end())
      part.usable = found->second;
  }
  draft_.done.front().changed = !draft_.changes.empty();
  if (!is_put_back(x))
    require_room(full, written_bytes);
}

/// Large changes need room, whichever commands have made them. A collection that moves to another partition is copied,
/// and counts as new data. The partitions may share their disks, so the sum must fit on those of home.
void attempt_execution::require_room(const full_owners& full, uint64_t written_bytes) {
  uint64_t key_bytes = 0, page_bytes = 0;
  std::vector<partition_changes*> storing;
  for (auto& [at, part] : draft_.changes) {
    auto before = key_bytes + page_bytes;
    key_bytes += stored_bytes_of(part.keys);
    for (const auto& page : part.pages)
      page_bytes += page.second.bytes.size();
    if (key_bytes + page_bytes > before)
      storing.push_back(&part);
  }
  auto bytes = key_bytes + page_bytes;
  if (bytes > group_changes_max(home().budget, !budgeted_.empty()))
    require_own_attempt();
  if (bytes <= small_write_bytes)
    return;
  auto has_copied = page_bytes > written_bytes + small_write_bytes;
  for (auto* part : storing)
    part->usable = std::min(part->usable, has_copied ? commands::free_space::enough : commands::free_space::reserve);
  if (!full.fits(2 * bytes)) // As in refusal_of_changes().
    fail_with(lack_of_room(full, 2 * bytes));
}

void attempt_execution::check_size() const {
  if (attempt_.records.is_full())
    throw commands::request_aborted{"TOOBIG a request across partitions that reads more than " +
                                    std::to_string(2 * commands::request_bytes_max) +
                                    " bytes of keys and values; nothing was changed"};
}

void attempt_execution::await_records() {
  if (attempt_.pace.may_wait())
    require_own_attempt();
  if (!attempt_.pace.may_wait() || !attempt_.wait())
    throw commands::run_interrupted{};
  check_size();
}

std::optional<entry> attempt_execution::read(const std::string& key) {
  if (auto changed = changes_.find(key);
      changed != changes_.end() && !(planted(bug::undeclared_change_unseen) && attempt_.contended.has(key)))
    return changed->second;
  const auto* found = attempt_.records.key(key, needs_values_);
  if (found == nullptr && attempt_.pace.take_key_wait()) {
    await_records();
    found = attempt_.records.key(key, needs_values_);
  }
  if (found == nullptr) {
    if (!attempt_.pace.take_guess())
      throw commands::run_interrupted{};
    const auto* remembered = attempt_.recent != nullptr ? attempt_.recent->find(key) : nullptr;
    return remembered != nullptr ? remembered->holds : similar_.like(key);
  }
  attempt_.pace.on_read();
  const auto& holds = *found;
  if (holds)
    note_deadlines(*holds);
  if (attempt_.pace.guesses_values())
    similar_.add(key, holds);
  return holds;
}

/// Home's own pages cannot change while their key is locked. The attempt may lose its locks during a pause.
std::string attempt_execution::read_page(const std::string& name) {
  attempt_.pace.on_read();
  if (leader_keys_ && leader_keys_->pages().has(name))
    return leader_keys_->pages().read_page(name);
  if (route_of(name) == home().partition) {
    auto page = execution::read_page(without_route(name));
    if (attempt_.records.has_ended())
      throw commands::run_interrupted{};
    return page;
  }
  if (route_of(name) >= home().partitions)
    commands::abort_as_damaged();
  auto& records = attempt_.records;
  const auto* page = records.page(name);
  for (; page == nullptr; page = records.page(name)) {
    if (attempt_.pace.may_wait() && records.pages().bytes() > 2 * commands::request_bytes_max)
      records.pages().clear();
    await_records();
  }
  if (page->empty())
    commands::abort_as_damaged();
  return *page;
}

std::string attempt_execution::new_tree_id() { return unplaced_tree_id(home().partition, execution::new_tree_id()); }

reply attempt_execution::ask_about(const std::string& key, const arguments& command) {
  budget().charge(commands::stored_read_units);
  auto at = home().partition_of(key);
  attempt_.records.key(key);
  if (attempt_.records.reply_to(at, command) == nullptr && attempt_.pace.take_key_wait())
    await_records();
  const auto* told = attempt_.records.reply_to(at, command);
  if (told == nullptr && !attempt_.pace.take_guess())
    throw commands::run_interrupted{};
  read(key);
  return told != nullptr ? *told : reply{};
}

std::vector<const reply*> attempt_execution::ask_all(const arguments& command, bool takes_locks) {
  return ask_each(consecutive_partitions(0, home().partitions), command, takes_locks);
}

std::vector<const reply*> attempt_execution::ask_each(const std::vector<partition_id>& partitions,
                                                      const arguments& command, bool takes_locks) {
  require_own_attempt();
  budget().charge_items(partitions.size());
  if (attempt_.pace.is_guessing()) // A guess is not worth locks on all partitions.
    throw commands::run_interrupted{};
  for (;; await_records()) {
    std::vector<const reply*> replies(partitions.size());
    for (size_t at = 0; at < replies.size(); ++at)
      replies[at] = attempt_.records.reply_to(partitions[at], command, takes_locks);
    if (std::count(replies.begin(), replies.end(), nullptr) == 0) {
      attempt_.pace.on_read();
      return replies;
    }
  }
}

std::string attempt_execution::version_of(const std::string& key) {
  require_own_attempt();
  return first_text_in(ask_about(key, internal::versions(key)));
}

/// A key that an earlier member has changed gets a version that no client can hold.
std::string attempt_execution::watch(const std::string& key) {
  if (changes_.contains(key))
    return "changed";
  return first_text_in(ask_about(key, internal::watch({key})));
}

listed_page attempt_execution::list(const listed_range& range, size_t count) {
  auto ask = [this](const arguments& command) { return ask_all(command); };
  auto must_list_all = listed_keys_left_ == all_keys_max && range.after.empty() && range.until.empty();
  auto has_too_many = must_list_all && this->count().value_or(0) > all_keys_max;
  auto page = has_too_many ? listed_page{} : listing_.list(range, count, ask, budget());
  if (has_too_many || page.keys.size() > listed_keys_left_)
    throw commands::request_aborted{"TOOBIG the bucket has too many keys to list them at one moment"};
  listed_keys_left_ -= page.keys.size();
  attempt_.pace.on_read(page.keys.size());
  return page;
}

/// A partition is drawn in proportion to its keys.
std::string attempt_execution::sample(uint64_t seed) {
  auto total = count().value_or(0);
  if (total == 0)
    return {};
  auto counts = ask_all(internal::counts());
  partition_id at = 0;
  for (auto rank = seed % total; rank >= counted_keys_in(*counts[at]); ++at)
    rank -= counted_keys_in(*counts[at]);
  const reply* page = nullptr;
  while ((page = attempt_.records.reply_to(at, internal::sample(seed))) == nullptr)
    await_records();
  return page->items.size() > 2 ? page->items[2 + seed / total % (page->items.size() - 2)].text : "";
}

uint64_t attempt_execution::cursor_after(const scan_place& place, uint64_t previous) {
  return execution::cursor_after({marked_cursor_key(place.after), place.pace}, previous);
}

scan_place attempt_execution::place_of_cursor(uint64_t cursor) {
  auto place = execution::place_of_cursor(cursor);
  return {unmarked_cursor_key(place.after), place.pace};
}

std::optional<uint64_t> attempt_execution::count() {
  uint64_t sum = 0;
  for (const auto* counts : ask_all(internal::counts())) {
    if (counts->items.empty())
      return std::nullopt;
    sum += counted_keys_in(*counts);
  }
  return sum;
}

bool attempt_execution::may_flush() {
  ask_all(internal::counts());
  return true;
}

/// All locks are taken first, so that an attempt that has to yield has opened no snapshot.
reply attempt_execution::open_cut(std::optional<uint64_t> listed_keys) {
  auto takes_locks = !planted(bug::cut_unlocked);
  auto counts = listed_keys ? lock_from_home(*listed_keys, takes_locks) : ask_all(internal::counts(), takes_locks);
  size_t first = listed_keys ? home().partition : 0;
  std::vector<partition_id> wanted;
  for (size_t i = 0; i < counts.size(); ++i)
    if (!listed_keys || counted_keys_in(*counts[i]) > 0)
      wanted.push_back(static_cast<partition_id>(first + i));
  arguments open{internal::name::snapshot, "open"};
  if (listed_keys)
    open.emplace_back("listing");
  auto opened = ask_each(wanted, open, takes_locks);
  std::vector<reply> ids(counts.size(), reply::bulk(""));
  for (size_t i = 0; i < wanted.size(); ++i)
    ids[wanted[i] - first] = *opened[i];
  return reply::array(std::move(ids));
}

/// Home's keys do not count, because a listing may begin behind them. They only help to estimate the others.
/// Without keys, only home is locked.
std::vector<const reply*> attempt_execution::lock_from_home(uint64_t keys, bool takes_locks) {
  uint64_t left = keys == 0 ? 1 : home().partitions - home().partition;
  for (auto width = keys == UINT32_MAX ? left : std::min<uint64_t>(2, left);;) {
    auto counts = ask_each(consecutive_partitions(home().partition, width), internal::counts(), takes_locks);
    uint64_t sum = 0;
    size_t needed = 1;
    for (; needed < width && sum <= keys; ++needed)
      sum += counted_keys_in(*counts[needed]);
    if (sum > keys || width == left) {
      counts.resize(needed);
      return counts;
    }
    auto likely = 2 + std::min<uint64_t>(keys, UINT32_MAX) * width / (sum + counted_keys_in(*counts.front()) + 1);
    width = std::min(left, std::max(2 * width, likely));
  }
}

void attempt_execution::on_command(const commands::command_spec& command, const arguments& args, const keyspace& keys) {
  using namespace commands::flag;
  constexpr size_t uses_max = 100'000;
  auto counts_as_use = attempt_.collects_uses && !command.has(no_touch) && (!no_touch_ || command.has(touches));
  if (!counts_as_use && !command.has(denyoom))
    return;
  auto usable = keys.may_use_reserve ? commands::free_space::reserve : commands::free_space::enough;
  command.for_each_key(args, [&](size_t i, unsigned /*use*/) {
    budget().charge_items();
    auto at = home().partition_of(args[i]);
    if (command.has(denyoom) && !keys.may_use_reserve)
      budgeted_.insert(at);
    if (command.adds_data()) {
      auto& known = usable_.try_emplace(at, usable).first->second;
      known = std::min(known, usable);
    }
    if (counts_as_use && draft_.uses.size() < uses_max)
      draft_.uses.emplace_back(at, internal::used(args[i]));
  });
}

void attempt_execution::restore(const std::string& key, uint64_t idle_seconds, std::optional<uint64_t> frequency) {
  if (all().replica.records_uses())
    draft_.uses.emplace_back(home().partition_of(key), internal::restored(key, idle_seconds, frequency));
}

uint64_t attempt_execution::idle_seconds_of(const std::string& key) {
  require_own_attempt();
  return static_cast<uint64_t>(ask_about(key, {"object", "idletime", key}).number);
}

uint64_t attempt_execution::frequency_of(const std::string& key) {
  require_own_attempt();
  return static_cast<uint64_t>(ask_about(key, {"object", "freq", key}).number);
}

} // namespace crema::protocol::strong
