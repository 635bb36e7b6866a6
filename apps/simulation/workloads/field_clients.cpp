#include "apps/simulation/workloads/field_clients.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"

#include <fmt/format.h>

namespace crema::simulation {

using std::chrono::milliseconds;

namespace {

constexpr const char* expiring_hash = "expiring-fields";

} // namespace

void field_clients::start(sim_time duration) {
  sim_time delay{random_.one_in(4) ? 0 : random_.below(static_cast<uint64_t>(duration.count()) / 2)};
  for (auto id : strong_buckets(w_))
    if (find_bucket(w_.cluster(), id)->durability == durability::fsync)
      w_.after(delay, [this, id] { go_on(clients_.emplace_back(client{id})); });
}

void field_clients::go_on(client& c) {
  c.reads_due.erase(c.reads_due.begin(), c.reads_due.upper_bound(w_.now()));
  sim_time pause = milliseconds{random_.between(10, 2500)};
  auto watches = !c.reads_due.empty() && *c.reads_due.begin() < w_.now() + pause;
  w_.after(watches ? *c.reads_due.begin() - w_.now() : pause, [this, &c, watches] {
    if (stopped_)
      return;
    if (watches || random_.one_in(3))
      return read(c);
    c.ledger.live().size() > random_.below(24) ? change_field(c) : add_fields(c);
  });
}

milliseconds field_clients::draw_ttl() {
  if (random_.one_in(12))
    return {};
  return milliseconds{random_.one_in(5) ? random_.between(15'000, 30'000) : random_.between(100, 4000)};
}

void field_clients::add_fields(client& c) {
  auto ttl = draw_ttl();
  std::vector<std::string> fields(ttl.count() == 0 ? 1 : random_.between(1, 8));
  commands::arguments command{"HSETEX", expiring_hash, "FIELDS", std::to_string(fields.size())};
  for (auto& field : fields) {
    field = fmt::format("field-{}", ++names_);
    command.insert(command.end(), {field, std::string(random_.below(40), 'v')});
  }
  if (ttl.count() > 0)
    command.insert(command.end(), {"PX", std::to_string(ttl.count())});
  write(c, std::move(command), fields, ttl);
}

/// A field with an unknown deadline is only deleted, because an earlier change may still arrive.
void field_clients::change_field(client& c) {
  const auto& live = c.ledger.live();
  auto [field, known] = *std::next(live.begin(), static_cast<ptrdiff_t>(random_.below(live.size())));
  c.ledger.note(field, std::nullopt);
  auto ttl = draw_ttl();
  if (!known || random_.one_in(4))
    write(c, {"HDEL", expiring_hash, field}, {field}, {});
  else if (ttl.count() == 0)
    write(c, {"HPERSIST", expiring_hash, "FIELDS", "1", field}, {field}, ttl);
  else
    write(c, {"HPEXPIRE", expiring_hash, std::to_string(ttl.count()), "FIELDS", "1", field}, {field}, ttl);
}

void field_clients::write(client& c, commands::arguments command, const std::vector<std::string>& fields,
                          milliseconds ttl) {
  auto safe_until = w_.now() + ttl - lock_clients::clocks_apart;
  send(c, {std::move(command), {"HPEXPIRETIME", expiring_hash, "FIELDS", "1", fields.front()}},
       [this, &c, fields, ttl, safe_until](const replies& told) {
         auto deadline = told[1].items.at(0).number;
         if (deadline == -2) // The field is gone.
           return;
         for (const auto& field : fields)
           c.ledger.note(field, {{static_cast<expiry_ms>(std::max<int64_t>(deadline, 0)), safe_until}});
         c.reads_due.insert(w_.now() + ttl);
       });
}

void field_clients::read(client& c) {
  std::vector<commands::arguments> all{{"HKEYS", expiring_hash}, {"HLEN", expiring_hash}, {"EXISTS", expiring_hash}};
  if (random_.one_in(3)) // Without TIME, a backup may answer.
    all.push_back({"TIME"});
  send(c, std::move(all), [this, &c](const replies& told) {
    field_ledger::reading seen{{}, w_.now(), 0, !hooks_.most_clocks_were_touched()};
    for (const auto& item : told[0].items)
      seen.fields.insert(item.text);
    if (told.size() > 3)
      seen.primary_ms = std::stoull(told[3].items.at(0).text) * 1000 + std::stoull(told[3].items.at(1).text) / 1000;
    w_.trace(fmt::format("the hash of bucket {} has {}", c.bucket, fmt::join(seen.fields, " ")));
    if (static_cast<size_t>(told[1].number) != seen.fields.size() || (told[2].number == 0) != seen.fields.empty())
      w_.report({"counts are exact", "HLEN or EXISTS disagrees with HKEYS", w_.now()});
    auto found = c.ledger.on_read(seen);
    if (found.fault)
      w_.report(std::move(*found.fault));
    for (auto deadline : found.passed)
      check_expiry_is_stored(w_, c.bucket, expiring_hash, deadline);
    if (!found.passed.empty() && random_.one_in(8)) // Most of these faults are left to the locks, which are rarer.
      hooks_.found_expired();
  });
}

void field_clients::send(client& c, std::vector<commands::arguments> all, std::function<void(const replies&)> then) {
  run_transaction(w_, any_running_node(w_, random_), c.bucket, expiring_hash, std::move(all),
                  [this, &c, then = std::move(then)](const result<replies>& told) {
                    if (told && told->front().what != commands::reply::kind::error)
                      then(*told);
                    go_on(c);
                  });
}

} // namespace crema::simulation
