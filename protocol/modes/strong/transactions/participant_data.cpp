#include "protocol/modes/strong/transactions/participant_data.hpp"

#include "base/error_words.hpp"
#include "base/pause_point.hpp"
#include "protocol/modes/strong/eviction/request_uses.hpp"
#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/modes/strong/primary/read_ahead.hpp"
#include "protocol/modes/strong/transactions/attempt_payloads.hpp"

namespace crema::protocol::strong {

namespace {

/// An answer ends with the first item beyond this work, which stands for 1 MiB or 1,000 small records.
constexpr tunable<uint64_t> answer_units_max{1'000'000, 1, 3000};

uint64_t units_of_record(size_t bytes) { return commands::stored_read_units + bytes; }

std::string page_or_nothing(stored_keys& stored, const std::string& name) {
  try {
    return stored.read_page(name);
  } catch (const commands::request_aborted&) {
    return {};
  }
}

/// @returns the work done.
uint64_t read_records(stored_keys& stored, const record_query& query, record_answer& told) {
  uint64_t units = 0;
  while (told.keys.size() < query.keys.size() && units < answer_units_max()) {
    auto& x = told.keys.emplace_back(stored.read(query.keys[told.keys.size()]));
    units += units_of_record(x ? x->value.size() : 0);
    if (x && !x->is_head() && query.whole_keys && told.keys.size() > *query.whole_keys)
      x->omitted_bytes = std::exchange(x->value, {}).size();
  }
  while (told.pages.size() < query.pages.size() && units < answer_units_max())
    units += units_of_record(told.pages.emplace_back(page_or_nothing(stored, query.pages[told.pages.size()])).size());
  return units;
}

void run_queried_commands(execution& run, const record_query& query, uint64_t units, record_answer& told) {
  auto& replica = run.all().replica;
  request_uses uses{replica, {}, run.wall().ms};
  auto options = replica.next_options();
  options.uses = &uses;
  keyspace keys{run, query.now_ms, options};
  while (told.replies.size() < query.commands.size() && units < answer_units_max()) {
    auto x = run.run_command(query.commands[told.replies.size()], keys);
    units += units_of_record(told.replies.emplace_back(std::move(x)).bytes());
  }
  uses.record();
}

/// The members of a group do not make way for each other.
void serve_remote_waiters(primary_keys& all, record_query& query, lease_instant now, record_answer& told) {
  std::set<wait_ticket> ahead;
  auto has_older_offer = [&](const wait_ticket& ticket) {
    for (size_t i = 0; i < query.keys.size(); ++i)
      if (i >= told.keys.size() || told.keys[i]) // An absent key has nothing that an older client could lose.
        if (auto older = all.waits.older_offer(ticket, query.keys[i]); older && !ahead.contains(*older))
          return true;
    return false;
  };
  for (auto& x : query.waiters) {
    if (!x.wait && has_older_offer(x.ticket))
      break;
    ahead.insert(x.ticket);
    auto& generation = told.generations.emplace_back();
    if (x.wait)
      generation = all.waits.enter(x.ticket, x.command, std::move(*x.wait), x.node, now).generation;
  }
  told.has_older_offer = told.generations.empty();
  told.next_order = all.waits.next_order();
}

/// The keys that the store or the open entry has, whether they have expired or not.
/// Nothing: they are many, lie among many deleted ones, or would have to come from the disk.
std::optional<std::set<std::string>> few_keys_of(primary_keys& all) {
  if (!all.has_few_keys())
    return std::nullopt;
  std::set<std::string> keys;
  size_t gaps = 0;
  auto is_loaded = all.replica.store.scan_if_loaded([&](std::string_view key, std::string_view object) {
    if (!object.empty())
      keys.emplace(key);
    return !object.empty() || ++gaps < page_gaps_max();
  });
  if (!is_loaded || gaps == page_gaps_max())
    return std::nullopt;
  for (const auto& change : all.open.keys())
    keys.insert(change.first);
  return keys;
}

} // namespace

std::string answer_query(primary_keys& all, std::string_view query, wall_time wall, lease_instant now,
                         request_budget& budget) {
  auto asked = decode_record_query(query);
  if (!asked)
    return {};
  if (asked->now_ms != 0)
    wall = {std::max(asked->now_ms, wall.confirmed ? wall.ms : 0)};
  record_answer told;
  read_ahead ahead{budget, all.replica.settings, wall, {&asked->commands, &asked->keys, &asked->pages}};
  execution reads{all, wall, budget};
  auto units = read_records(reads, *asked, told);
  if (!asked->commands.empty()) {
    execution run{all, wall, budget, execution::role::query};
    run_queried_commands(run, *asked, units, told);
  }
  if (!asked->waiters.empty())
    serve_remote_waiters(all, *asked, now, told);
  if (!told.keys.empty() && !all.replica.records_uses())
    all.replica.uses.unrecorded_until_ms = wall.ms;
  return encode(told);
}

std::string refusal_of_changes(std::string_view changes, const full_owners& full, bool is_over_budget) {
  if (changes.empty())
    return {};
  auto limits = decode_partition_changes(changes, true);
  if (!limits)
    return "ERR a primary cannot decode the changes of this request; nothing was changed";
  if (limits->needs_budget && is_over_budget)
    return commands::over_budget_error;
  if (full.space() > limits->usable)
    return "OOM " + std::string{in_words(errc::no_space)};
  auto adds_data = limits->usable != commands::free_space::none;
  // The changes are stored twice: in the prepare record, and when they are applied.
  return adds_data && !full.claim(2 * changes.size()) ? no_room_error : "";
}

void apply_changes(primary_keys& all, std::string_view changes, wall_time wall) {
  if (changes.empty())
    return;
  auto x = decode_partition_changes(changes).value(); // A committed change must not be skipped.
  auto& pages = all.open.pages().changes();
  auto few = x.flushes ? few_keys_of(all) : std::nullopt;
  auto drops_all = x.flushes && !few;
  if (drops_all)
    all.flush();
  if (few)
    for (const auto& key : *few)
      x.keys.try_emplace(key);
  for (const auto& change : x.keys) {
    auto old = drops_all ? std::nullopt : all.open.read(change.first);
    pause_point(old ? old->value.size() : 0);
    all.open.counts().unsealed() -= partition_counts::of_key(change.first, old);
    if (old && x.flushes)
      discard_pages(*old, pages);
  }
  for (auto& [name, change] : x.pages) {
    pause_point();
    pages.change(std::move(name), std::move(change));
  }
  for (auto& subtrees : x.garbage)
    pages.discard(std::move(subtrees));
  all.replica.time = all.next_time(wall.ms);
  all.store(std::move(x.keys), std::move(x.events), x.now_ms);
}

} // namespace crema::protocol::strong
