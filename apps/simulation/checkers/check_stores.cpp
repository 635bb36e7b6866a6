#include "apps/simulation/checkers/checkers.hpp"
#include "apps/simulation/checkers/crdt_oracle.hpp"
#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "protocol/convergent/object.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <set>

namespace crema::simulation {

namespace {

constexpr const char* exact_clock = "clock and state agree";

/// Without those of strong buckets: their state follows from a log (one_order.hpp).
std::vector<stored_vnode> synced_vnodes(const evidence& e, const storage::store& store) {
  auto all = vnodes_of(store);
  auto strong = [&e](const stored_vnode& x) { return e.bucket(x.id.bucket).has_primaries(); };
  std::erase_if(all, strong);
  return all;
}

/// What one key of one vnode must hold, given what the vnode's clock knows.
class key_check {
public:
  key_check(const evidence& e, const key_model& k, const protocol::dot_clock& clock, size_t node, findings& out)
      : e_(e), k_(k), clock_(clock), node_(node), out_(out), known_(k.writes.size()) {
    for (size_t i = 0; i < k.writes.size(); ++i)
      known_[i] = clock.contains(k.writes[i].id) && !k.writes[i].closed;
  }

  void check_register(const std::optional<std::string>& stored) {
    const write_record* newest = nullptr;
    for (size_t i = 0; i < k_.writes.size(); ++i)
      if (known_[i] && (newest == nullptr || newest->is_older(k_.writes[i])))
        newest = &k_.writes[i];
    auto x = stored ? protocol::decode_lww(*stored) : std::nullopt;
    if (stored && !x)
      return report("an object that does not decode");
    if (!x && newest != nullptr && !may_be_cleaned(*newest))
      return report(fmt::format("nothing, though its clock knows {}", name_of(*newest, e_)));
    if (x && newest == nullptr)
      return report(fmt::format("dot {}, though its clock knows no write of the key", show(x->id)));
    if (!x || newest == nullptr)
      return;
    if (x->id != newest->id)
      return report(
          fmt::format("dot {}, though the newest that its clock knows is {}", show(x->id), name_of(*newest, e_)));
    if (x->time != newest->time || !has_value_of(*x, *newest) || x->tombstone != newest->remove)
      report(fmt::format("{} with another content than its dot source wrote", name_of(*newest, e_)));
  }

  void check_siblings(const std::optional<std::string>& stored) {
    protocol::siblings_object x;
    if (stored) {
      auto decoded = protocol::decode_siblings(*stored);
      if (!decoded)
        return report("an object that does not decode");
      x = std::move(*decoded);
    }
    std::set<dot> here;
    for (const auto& s : x.siblings)
      here.insert(s.id);
    for (size_t i = 0; i < k_.writes.size(); ++i) {
      const auto& w = k_.writes[i];
      auto by = std::find_if(w.replaced_by.begin(), w.replaced_by.end(), [&](size_t j) { return known_[j]; });
      auto replaced = by != w.replaced_by.end();
      auto wanted = known_[i] && !w.remove && !replaced && !may_be_cleaned(w);
      auto present = here.erase(w.id) > 0;
      if (wanted && !present)
        return report(fmt::format("no {}, which its clock knows and nothing it knows has replaced", name_of(w, e_)));
      if (present && replaced)
        return report(fmt::format("{}, though its clock knows {}, which replaced it", name_of(w, e_),
                                  name_of(k_.writes[*by], e_)));
      const auto* amendment = latest_amendment(w);
      if (present && !known_[i] && amendment == nullptr)
        return report(fmt::format("{}, though its clock does not know it", name_of(w, e_)));
      if (present && !same_content(x, w, amendment))
        return report(fmt::format("{} with another content than its dot source wrote", name_of(w, e_)));
      if (x.seen.contains(w.id) && !present && !known_[i] && !replaced && !w.closed)
        return report(fmt::format("the claim that {} is replaced, which nothing it knows has done", name_of(w, e_)));
      if (replaced && !clock_.contains(w.id) && !x.seen.contains(w.id))
        return report(fmt::format("no note that {} is replaced, though its clock knows {}", name_of(w, e_),
                                  name_of(k_.writes[*by], e_)));
    }
    if (!here.empty())
      report(fmt::format("dot {}, which nobody named", show(*here.begin())));
  }

  void check_crdt(const std::optional<std::string>& stored) {
    if (auto fault = fault_of_object(e_, k_, clock_, stored.value_or("")); !fault.empty())
      report(fault);
  }

private:
  /// A value that expires may have been emptied (protocol::vnode::emptied).
  template <class Stored>
  static bool has_value_of(const Stored& x, const write_record& w) {
    auto in_seconds = (w.expires_at + 999) / 1000;
    return (x.value == w.value && x.expires_at == w.expires_at) ||
           (w.expires_at != 0 && x.value.empty() && (x.expires_at == 1 || x.expires_at == in_seconds));
  }
  /// Null: the clock knows no amendment of this sibling.
  const write_record* latest_amendment(const write_record& w) const {
    auto found =
        std::find_if(w.amendments.rbegin(), w.amendments.rend(), [this](const auto& x) { return known_[x.index]; });
    return found != w.amendments.rend() ? &k_.writes[found->index] : nullptr;
  }
  static bool same_content(const protocol::siblings_object& x, write_record w, const write_record* amendment) {
    if (amendment != nullptr)
      w.expires_at = amendment->expires_at;
    return any_of(x.siblings, [&](const auto& s) { return s.id == w.id && s.time == w.time && has_value_of(s, w); });
  }
  /// Nothing may be left of it: it is a tombstone, or it expires (the wall clocks may differ, so no matter when).
  static bool may_be_cleaned(const write_record& w) { return w.remove || w.may_expire(); }
  void report(const std::string& what) {
    out_.push_back(
        {exact_clock, fmt::format("{} holds of {}: {}", e_.cluster.nodes[node_].name, name_of(k_, e_), what), {}});
  }

  const evidence& e_;
  const key_model& k_;
  const protocol::dot_clock& clock_;
  size_t node_;
  findings& out_;
  std::vector<bool> known_;
};

} // namespace

void check_store(const evidence& e, const model& m, size_t node, const storage::store& store, findings& out) {
  auto records = records_of(store);
  for (const auto& [vnode, place, clock] : synced_vnodes(e, store)) {
    std::set<std::string> expected;
    const auto& lost = records[vnode].losses.records;
    auto lacks_rows = !lost.common_with(protocol::all_points(protocol::page_tag)).empty(); // Until its next start.
    for (const auto* k : m.keys_of(vnode)) {
      expected.insert(k->key);
      if (lacks_rows || lost.contains(protocol::point_of(protocol::key_tag, k->key)))
        continue;
      key_check check{e, *k, clock, node, out};
      auto stored = stored_object(store, place, k->key);
      if (e.bucket(vnode.bucket).conflict == conflict_rule::lww)
        check.check_register(stored);
      else if (e.bucket(vnode.bucket).is_convergent())
        check.check_crdt(stored);
      else
        check.check_siblings(stored);
    }
    auto scanned = store.scan(place, {}, [&, id = vnode](std::string_view key, std::string_view) {
      if (!expected.contains(std::string{key}))
        out.push_back({"nothing invented",
                       fmt::format("{} holds a key that nobody wrote: {}/{}", e.cluster.nodes[node].name,
                                   e.bucket(id.bucket).name, key),
                       {}});
      return true;
    });
    if (!scanned.ok())
      out.push_back({exact_clock, fmt::format("{}: {}", e.cluster.nodes[node].name, scanned.error), {}});
  }
}

namespace {

std::map<vnode_id, stored_vnode> by_id(std::vector<stored_vnode> vnodes) {
  std::map<vnode_id, stored_vnode> result;
  for (auto& v : vnodes)
    result.emplace(v.id, std::move(v));
  return result;
}

/// The values that a read sees at `now_ms`; tombstones do not count.
std::string state_of(const storage::store& store, vnode_id vnode, const key_model& k, uint64_t now_ms) {
  auto stored = protocol::without_past(stored_object(store, vnode, k.key).value_or(""));
  if (auto x = crdt_state::decode(stored))
    return x->text();
  if (auto x = protocol::decode_lww(stored))
    return x->tombstone || protocol::expired(x->expires_at, now_ms) ? std::string{} : stored;
  auto x = protocol::decode_siblings(stored);
  if (!x)
    return stored;
  std::erase_if(x->siblings, [&](const auto& s) { return protocol::expired(s.expires_at, now_ms); });
  // What it names as replaced although the clock lacks it may have been lost with a disk, and is nowhere.
  x->seen = {};
  x->amendments.clear();
  return x->empty() ? std::string{} : protocol::encode_siblings(*x);
}

std::string shown(const std::string& object) {
  if (auto x = protocol::decode_lww(object))
    return show(x->id);
  if (!object.empty() && object.front() == '[') // As crdt_state::text().
    return object;
  auto text = crdt_state::decode(object).value_or(crdt_state{}).text();
  if (auto x = protocol::decode_siblings(object)) {
    for (const auto& s : x->siblings)
      text += (text.empty() ? "" : " ") + show(s.id);
  }
  return text.empty() ? "nothing" : text;
}

/// What a vnode knows and another does not.
std::string only(const protocol::dot_clock& known, const protocol::dot_clock& other) {
  std::string text;
  for (const auto& r : known.missing_from(other))
    text += fmt::format(" {}{}", show({r.replica, r.first}), r.first < r.last ? fmt::format("-{}", r.last) : "");
  return text.empty() ? " nothing more" : text;
}

violation left_over(const evidence& e, size_t node, vnode_id vnode, const std::string& what) {
  return {"nothing left over",
          fmt::format("{}, {} partition {}: {}", e.cluster.nodes[node].name, e.bucket(vnode.bucket).name,
                      vnode.partition, what),
          {}};
}

} // namespace

void check_vnodes(const evidence& e, size_t node, const storage::store& store, findings& out) {
  auto left = [&](vnode_id vnode, const char* what) { out.push_back(left_over(e, node, vnode, what)); };
  for (const auto& [vnode, record] : records_of(store)) {
    if (record.role == protocol::vnode_role::temporary)
      left(vnode, "a temporary vnode");
    if (record.role == protocol::vnode_role::owner &&
        (record.state != protocol::vnode_state::complete || !record.losses.empty()))
      left(vnode, "the vnode is not complete");
    size_t copied = 0;
    auto unused = other_place(record.place_of(vnode));
    store.scan(unused, {}, [&](std::string_view, std::string_view) { return ++copied == 0; }).ok();
    if (copied > 0 || record.copying)
      left(vnode, "a part of a copy");
  }
}

void check_convergence(const evidence& e, const model& m, const std::vector<std::shared_ptr<storage::store>>& stores,
                       uint64_t now_ms, findings& out) {
  for (size_t n = 0; n < stores.size(); ++n)
    if (stores[n])
      check_vnodes(e, n, *stores[n], out);
  std::vector<std::map<vnode_id, stored_vnode>> held;
  held.reserve(stores.size());
  for (const auto& s : stores)
    held.push_back(s ? by_id(vnodes_of(*s)) : std::map<vnode_id, stored_vnode>{});
  for (const auto& [where, k] : m.keys()) {
    if (k.writes.empty() || k.owners.empty())
      continue;
    auto vnode = k.writes.front().vnode;
    auto first = k.owners.front();
    auto of = [&](size_t node) -> const stored_vnode& {
      auto [found, absent] = held[node].try_emplace(vnode, stored_vnode{vnode, vnode, {}});
      if (absent) // It has no clock while it knows of nothing.
        found->second.place = records_of(*stores[node])[vnode].place_of(vnode);
      return found->second;
    };
    auto state = [&, &key = k](size_t node) { return state_of(*stores[node], of(node).place, key, now_ms); };
    auto expected = state(first);
    for (auto node : k.owners) {
      auto shows = state(node);
      const auto &mine = of(first).clock, &theirs = of(node).clock;
      auto both = e.cluster.nodes[first].name + " and " + e.cluster.nodes[node].name;
      if (shows != expected)
        out.push_back({"convergence",
                       fmt::format("{} hold different values of {}: {}, and {}", both, name_of(k, e), shown(expected),
                                   shown(shows)),
                       {}});
      else if (mine != theirs)
        out.push_back({"convergence",
                       fmt::format("{} know different writes in the vnode of {}:{}, and{}", both, name_of(k, e),
                                   only(mine, theirs), only(theirs, mine)),
                       {}});
    }
  }
}

namespace {

/// A past, a tombstone, an expired value, alone or beside others, or the context of a removed key.
bool has_tombstone(std::string_view object, const protocol::dot_clock& known, uint64_t now_ms) {
  if (protocol::convergent::is_object(object))
    return !protocol::convergent::past_in(object).empty() || has_crdt_remains(object, known, now_ms);
  if (!protocol::past_of(object).empty())
    return true;
  if (auto x = protocol::decode_lww(object))
    return x->tombstone || protocol::expired(x->expires_at, now_ms);
  auto x = protocol::decode_siblings(object);
  if (!x)
    return false;
  if (x->siblings.empty())
    return known.covers(x->seen);
  return any_of(x->siblings,
                [&](const auto& s) { return protocol::expired(s.expires_at, now_ms) && known.contains(s.id); });
}

} // namespace

void check_remains(const evidence& e, size_t node, const storage::store& store, uint64_t now_ms, findings& out) {
  auto left = [&](vnode_id vnode, const std::string& what) { out.push_back(left_over(e, node, vnode, what)); };
  for (const auto& [vnode, place, clock] : synced_vnodes(e, store)) {
    size_t logged = 0;
    dot last;
    store
        .scan_log(place, clock.ranges(),
                  [&](const dot& d, std::string_view) {
                    last = d;
                    return ++logged > 0;
                  })
        .ok();
    if (logged > 0)
      left(vnode,
           fmt::format("{} entries in the log, although every owner has them: the last is {}", logged, show(last)));
    store
        .scan(place, {},
              [&, id = vnode, &known = clock, at = place](std::string_view key, std::string_view /*record*/) {
                if (auto object = stored_object(store, at, key).value_or(""); has_tombstone(object, known, now_ms))
                  left(id, fmt::format("the remains of key {}: {}", key, shown(object)));
                return true;
              })
        .ok();
    auto due = from_micros(now_ms * 1000);
    store
        .scan_due_entries(place, due,
                          [&, id = vnode, &known = clock, at = place](timestamp, std::string_view key) {
                            auto object = stored_object(store, at, key);
                            if (!object || has_tombstone(*object, known, now_ms))
                              left(id, fmt::format("a note that key {} is to be removed", key));
                            return true;
                          })
        .ok();
  }
  for (const auto& b : e.cluster.buckets)
    for (uint32_t p = 0; p < e.cluster.partitions && b.is_convergent(); ++p) {
      vnode_id vnode{b.id, static_cast<partition_id>(p)};
      if (auto rows = unused_rows(store, vnode) + unused_rows(store, other_place(vnode)); rows > 0)
        left(vnode, fmt::format("{} rows that no large key uses", rows));
    }
}

void check_dropped(const evidence& e, size_t node, const storage::store& store,
                   const std::vector<protocol::bucket>& present, findings& out) {
  auto there = [&present](bucket_id id) { return any_of(present, [id](const auto& b) { return b.id == id; }); };
  auto left = [&](vnode_id vnode, const std::string& what) {
    out.push_back({"dropped buckets are gone",
                   fmt::format("{} holds {} of {} partition {}", e.cluster.nodes[node].name, what,
                               e.bucket(vnode.bucket).name, vnode.partition),
                   {}});
  };
  for (const auto& [place, clock] : store.load_clocks().clocks)
    if (!there(place.bucket))
      left(vnode_at(place), "a clock");
  for (const auto& [vnode, record] : records_of(store))
    if (!there(vnode.bucket) && record.role != protocol::vnode_role::none)
      left(vnode, "a vnode");
  for (const auto& b : e.cluster.buckets)
    for (uint32_t p = 0; p < e.cluster.partitions && !there(b.id); ++p) {
      vnode_id vnode{b.id, static_cast<partition_id>(p)};
      for (auto place : {vnode, other_place(vnode)}) {
        auto found = [&](const char* what, std::string_view key) {
          left(vnode, fmt::format("{} of key {}", what, key));
          return false;
        };
        store.scan(place, {}, [&](std::string_view key, std::string_view) { return found("an object", key); }).ok();
        store
            .scan_due_entries(place, std::numeric_limits<timestamp>::max(),
                              [&](timestamp, std::string_view key) { return found("a note", key); })
            .ok();
      }
    }
}

void check_held(const evidence& e, size_t node, const std::map<std::string, uint64_t>& counters, uint64_t vnodes,
                findings& out) {
  if (auto held = value_or(counters, "vnodes", 0); held != vnodes)
    out.push_back(
        {"bounded memory", fmt::format("{} has {} vnodes and not {}", e.cluster.nodes[node].name, held, vnodes), {}});
}

void check_settled(const evidence& e, size_t node, const std::map<std::string, uint64_t>& counters, findings& out) {
  const auto& name = e.cluster.nodes[node].name;
  auto count = [&](const char* counter) { return value_or(counters, counter, {}); };
  if (!counters.contains("in_flight") || count("status_unanswered") > 0)
    out.push_back({"bounded memory", fmt::format("{} does not tell its counters: an actor is stuck", name), {}});
  if (count("unfit") > 0)
    out.push_back({"serves again after faults", name + " still calls itself unfit", {}});
  for (const auto* counter :
       {"in_flight", "waiting", "repairs_waiting", "syncs_running", "vnodes_incomplete", "hint_vnodes", "dots_behind",
        "strong_lock_holders", "strong_lock_waiters", "strong_prepared", "strong_commit_records", "strong_attempts"})
    if (count(counter) > 0)
      out.push_back({"bounded memory",
                     fmt::format("{} has {} {} although nobody asks for anything", name, count(counter), counter),
                     {}});
}

void check_scrubs(const evidence& e, size_t node, const std::map<std::string, uint64_t>& counters, findings& out) {
  std::vector<const char*> names{"scrub_repaired", "scrub_restored"}; // These count keys of the other modes.
  if (!e.faults.has_short_scans)
    names.push_back("scrub_differences");
  if (!e.faults.has_short_scans && counters.contains("strong_damage_findings"))
    names.push_back("strong_damage_findings");
  for (const auto* counter : names)
    if (auto found = counters.find(counter); found == counters.end() || found->second > 0)
      out.push_back({"no damage is imagined",
                     fmt::format("{} counts {} {}, and no disk has damaged anything", e.cluster.nodes[node].name,
                                 found == counters.end() ? "no" : std::to_string(found->second), counter),
                     {}});
}

namespace {

dot gap_of(const protocol::dot_clock& clock) {
  auto first = clock.gaps().ranges().front();
  return {first.replica, first.first};
}

} // namespace

void check_clocks(const evidence& e, size_t node, const storage::store& store, findings& out) {
  for (const auto& [vnode, place, clock] : synced_vnodes(e, store)) {
    auto found = [&, id = vnode](const std::string& what) {
      out.push_back({"bounded memory",
                     fmt::format("{} has a clock with gaps for {} partition {}, {}", e.cluster.nodes[node].name,
                                 e.bucket(id.bucket).name, id.partition, what),
                     {}});
    };
    if (clock.has_gaps())
      found(fmt::format("that nobody can fill: {}", show(gap_of(clock))));
  }
}

} // namespace crema::simulation
