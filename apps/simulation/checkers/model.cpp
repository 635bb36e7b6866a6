#include "apps/simulation/checkers/model.hpp"

#include "apps/simulation/checkers/check_renewals.hpp"
#include "apps/simulation/checkers/crdt_state.hpp"
#include "apps/simulation/checkers/match_removes.hpp"
#include "apps/simulation/sites/zone_quorums.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace crema::simulation {

using kind = client_request::kind;

const config::bucket_config& evidence::bucket(bucket_id id) const {
  const auto* b = find_bucket(cluster, id);
  return b != nullptr ? *b : cluster.buckets.front();
}

std::string show(const dot& d) { return fmt::format("{:016x}:{}", d.replica, d.counter); }

std::string name_of(const key_model& k, const evidence& e) {
  return fmt::format("{}/{}", e.bucket(k.bucket).name, k.key);
}

std::string name_of(const write_record& w, const evidence& e) {
  return fmt::format("{} (dot {}, named by {} at {})",
                     w.delta                       ? "a delta"
                     : !w.amended_siblings.empty() ? "an amendment"
                     : w.remove                    ? "a remove"
                                                   : write_name(w.value),
                     show(w.id), e.cluster.nodes[w.dot_source].name, show(w.at));
}

model::model(const evidence& e, findings& out) {
  decode(e, out);
  const auto& ops = e.operations.operations();
  for (size_t i = 0; i < ops.size(); ++i) {
    const auto& op = ops[i];
    if (op.request.is_range) // Its parts follow.
      continue;
    auto& k = keys_[{op.request.bucket, op.request.key}];
    k.bucket = op.request.bucket;
    k.key = op.request.key;
    if (e.bucket(k.bucket).is_convergent()) {
      k.requests.push_back(i);
      for (auto& w : k.writes)
        if (op.acknowledged() && w.id == op.written)
          w.operation = i;
      continue;
    }
    if (op.request.what == kind::amend)
      k.amending.push_back(i);
    if (op.is_read() && op.result == outcome::ok)
      k.reads.push_back(i);
    if (op.acknowledged())
      k.confirmed.push_back(i);
    auto is_own_remove = [&op](const write_record& w) { return w.id == op.written && !w.is_amendment(); };
    auto may_remove_siblings = op.request.what == kind::amend && e.bucket(k.bucket).conflict != conflict_rule::lww &&
                               (op.result != outcome::ok || any_of(k.writes, is_own_remove));
    if (op.request.what == kind::remove || may_remove_siblings)
      k.removes.push_back(i);
  }
  for (auto& [where, k] : keys_) {
    k.owners = e.owners(k.bucket, k.key);
    if (e.ownerships)
      k.ownerships = e.ownerships(k.bucket, k.key);
    if (e.bucket(k.bucket).is_convergent())
      continue;
    assign(e, k, out);
    match_removes(e, k, out);
  }
}

std::vector<const key_model*> model::keys_of(vnode_id vnode) const {
  std::vector<const key_model*> result;
  for (const auto& [where, k] : keys_)
    if (!k.writes.empty() && k.writes.front().vnode == vnode)
      result.push_back(&k);
  return result;
}

namespace {

std::vector<protocol::sibling> amended_in(const protocol::siblings_object& delta) {
  auto all = delta.amendments;
  std::copy_if(delta.siblings.begin(), delta.siblings.end(), std::back_inserter(all),
               [](const protocol::sibling& s) { return s.is_amended(); });
  return all;
}

void link_amendments(key_model& k) {
  for (size_t i = 0; i < k.writes.size(); ++i)
    for (const auto& id : k.writes[i].amended_siblings)
      if (auto* w = first_where(k.writes, [&id](const write_record& x) { return x.id == id; }))
        w->amendments.push_back({i, k.writes[i].expires_at, k.writes[i].at});
  for (auto& w : k.writes)
    std::sort(w.amendments.begin(), w.amendments.end(),
              [&k](const auto& a, const auto& b) { return k.writes[a.index].is_older(k.writes[b.index]); });
}

} // namespace

void model::decode(const evidence& e, findings& out) {
  for (const auto& [dotted, named] : e.writes) {
    const auto& [vnode, id] = dotted;
    write_record w;
    w.id = id;
    w.vnode = vnode;
    w.dot_source = named.dot_source;
    w.at = named.at;
    w.closed = e.closed.count(dotted) > 0;
    auto lww = e.bucket(vnode.bucket).conflict == conflict_rule::lww;
    auto object = lww ? protocol::decode_lww(named.delta) : std::nullopt;
    auto set = lww ? std::nullopt : protocol::decode_siblings(named.delta);
    if (e.bucket(vnode.bucket).is_convergent()) { // A malformed delta fails the checks as an empty one.
      w.delta = std::make_shared<crdt_state>(crdt_state::decode(named.delta).value_or(crdt_state{}));
    } else if (object) {
      w.remove = object->tombstone;
      w.time = object->time;
      w.expires_at = object->expires_at;
      w.value = std::string{object->value};
      w.amends = object->amends;
    } else if (auto amended = set ? amended_in(*set) : std::vector<protocol::sibling>{}; !amended.empty()) {
      w.remove = true;
      w.time = amended.front().amended_by.time;
      w.expires_at = amended.front().expires_at;
      for (const auto& s : amended)
        w.amended_siblings.push_back(s.id);
    } else if (set && set->siblings.size() <= 1) {
      w.replaces = std::move(set->seen);
      w.remove = set->siblings.empty();
      if (!w.remove) {
        w.time = set->siblings[0].time;
        w.expires_at = set->siblings[0].expires_at;
        w.value = std::move(set->siblings[0].value);
      }
    } else {
      out.push_back({"nothing invented",
                     fmt::format("the delta of dot {} of key {} does not decode", show(id), named.key), named.at});
    }
    auto& k = keys_[{vnode.bucket, named.key}];
    k.bucket = vnode.bucket;
    k.key = named.key;
    k.writes.push_back(std::move(w));
  }
  for (auto& [where, k] : keys_) {
    std::sort(k.writes.begin(), k.writes.end(),
              [](const auto& a, const auto& b) { return std::tie(a.at, a.id) < std::tie(b.at, b.id); });
    for (auto& w : k.writes)
      for (size_t i = 0; i < k.writes.size() && !w.delta; ++i)
        if (k.writes[i].replaces.contains(w.id))
          w.replaced_by.push_back(i);
    link_amendments(k);
  }
}

namespace {

/// True if the write replaces all of its request's context, and beyond that no value that was still there.
bool has_context_of(const key_model& k, const operation& op, const write_record& w) {
  protocol::dot_clock asked = op.request.context.value_or(protocol::dot_clock{});
  if (op.request.begins_with_read() && !op.request.context) {
    if (op.result != outcome::ok)
      return true; // What was read is not known.
    asked = op.context;
    asked.remove(w.id);
  }
  // A client cannot have seen later writes of the dot source than this one (protocol/data/vnode.cpp).
  if (asked.highest(w.id.replica) >= w.id.counter) {
    protocol::dot_clock later;
    later.add(protocol::dot_range{w.id.replica, w.id.counter, protocol::counter_max});
    asked.subtract(later);
  }
  auto is_unseen_value = [&](const write_record& x) {
    auto is_earlier = [&](size_t j) { return k.writes[j].id != w.id && k.writes[j].at <= w.at; };
    return w.replaces.contains(x.id) && !asked.contains(x.id) && !x.remove && !x.closed && !x.may_expire() &&
           none_of(x.replaced_by, is_earlier);
  };
  return w.replaces.covers(asked) && none_of(k.writes, is_unseen_value);
}

uint64_t milliseconds_of(sim_time t) {
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(t).count());
}

/// What is wrong with the write as the answer to the request; empty: nothing.
std::string difference(const key_model& k, const operation& op, const write_record& w, conflict_rule rule,
                       bool clocks_right) {
  if (op.result == outcome::not_done)
    return fmt::format("the request was refused ({}), and yet it was written", to_string(op.status));
  if (w.at < op.invoked)
    return "it was written before it was asked for";
  if ((op.request.ttl_ms == 0) != (w.expires_at == 0))
    return fmt::format("it was to live for {} ms and expires at {}", op.request.ttl_ms, w.expires_at);
  // Its life begins between the request and the write.
  auto latest = op.wall_invoked + milliseconds_of(w.at - op.invoked) + 1;
  auto begins = w.expires_at - op.request.ttl_ms;
  if (w.expires_at != 0 && clocks_right && (begins < op.wall_invoked || begins > latest))
    return fmt::format("it was to live for {} ms and expires {} ms after the request", op.request.ttl_ms,
                       static_cast<int64_t>(w.expires_at - op.wall_invoked));
  if (rule == conflict_rule::siblings && !has_context_of(k, op, w))
    return "it leaves out a part of its context, or replaces a value that its client has not seen";
  return {};
}

} // namespace

bool may_leave_nothing(const key_model& k, const write_record& w, sim_time until) {
  return any_of(k.writes, [&](const write_record& x) {
    return !x.is_older(w) && x.at <= until && (x.remove || x.expires_at != 0);
  });
}

bool may_be_of(const evidence& e, const key_model& k, const operation& op, const write_record& w) {
  if (!w.remove || w.is_amendment() || w.at < op.invoked || (op.result == outcome::ok && w.at > op.completed))
    return false;
  if (e.bucket(k.bucket).conflict == conflict_rule::lww)
    return true;
  return (op.result != outcome::ok || op.context.contains(w.id)) && has_context_of(k, op, w);
}

namespace {

/// The deadline names the request, because no two ask for the same one. The tombstone of a GETDEL has no name.
void find_request_of_amendment(const evidence& e, const key_model& k, write_record& w, findings& out) {
  auto is_request = [&](size_t i) {
    const auto& op = e.operations[i];
    if (op.result == outcome::ok || op.result == outcome::not_done)
      return op.written == w.id;
    return op.invoked <= w.at && (w.expires_at == op.request.expires_at || w.expires_at == 0);
  };
  auto has_value = [&w](const write_record& x) { return x.id == w.amends.id && x.value == w.value; };
  const auto* found = first_where(k.amending, is_request);
  // While a member runs an older release, a removal is an amendment that expires at once.
  auto may_have_removed = [&](size_t i) {
    const auto& op = e.operations[i];
    return op.result != outcome::ok && op.invoked <= w.at &&
           w.expires_at <=
               std::max(op.wall_invoked + milliseconds_of(w.at - op.invoked) + 1, e.faults.highest_wall_ms({}, w.at));
  };
  auto may_be_removal = !w.remove && any_of(k.amending, may_have_removed);
  if ((found == nullptr && !may_be_removal) || (!w.remove && none_of(k.writes, has_value)))
    out.push_back({"writes are what was asked for",
                   fmt::format("{}: no client asked for the amendment {}", name_of(k, e), name_of(w, e)), w.at});
  else if (found != nullptr && w.expires_at == e.operations[*found].request.expires_at && w.expires_at != 0)
    w.operation = *found;
}

/// Was there a reason to write `first` once more, as `second`: a write that was there, and newer?
bool beaten_between(const key_model& k, const write_record& first, const write_record& second) {
  return any_of(k.writes, [&](const write_record& w) {
    return w.at <= second.at && first.is_older(w) && w.time < second.time && w.id != second.id;
  });
}

} // namespace

void model::assign(const evidence& e, key_model& k, findings& out) {
  auto rule = e.bucket(k.bucket).conflict;
  std::map<size_t, size_t> written; // Operation -> its write, the second of two.
  std::map<size_t, int> times;      // How often it was written again.
  for (size_t i = 0; i < k.writes.size(); ++i) {
    auto& w = k.writes[i];
    if (w.is_amendment())
      find_request_of_amendment(e, k, w, out);
    if (w.remove || w.is_amendment())
      continue;
    auto op = e.operations.writer_of(w.value);
    if (op == history::none || e.operations[op].request.key != k.key || e.operations[op].request.bucket != k.bucket) {
      out.push_back({"nothing invented", fmt::format("{}: no client wrote {}", name_of(k, e), name_of(w, e)), w.at});
      continue;
    }
    w.operation = op;
    auto [earlier, first] = written.emplace(op, i);
    if (!first && (times[op]++ > 0 || rule != conflict_rule::lww || !beaten_between(k, k.writes[earlier->second], w)))
      out.push_back({"one write per request",
                     fmt::format("{} became two writes: {} and {}", describe(e.operations[op], e.cluster),
                                 name_of(k.writes[earlier->second], e), name_of(w, e)),
                     w.at});
    earlier->second = i;
    auto wrong = difference(k, e.operations[op], w, rule, e.faults.jumps.empty());
    if (!wrong.empty())
      out.push_back({"writes are what was asked for",
                     fmt::format("{} became {}: {}", describe(e.operations[op], e.cluster), name_of(w, e), wrong),
                     w.at});
  }
  for (auto i : k.confirmed) {
    const auto& op = e.operations[i];
    if (op.request.what == kind::remove) {
      assign_remove(e, k, i);
    } else if (op.request.what == kind::amend) {
      assign_amendment(e, k, i, out);
    } else if (auto w = written.find(i); w != written.end()) {
      k.acknowledged.push_back({i, w->second, w->second});
    } else {
      out.push_back({"no acknowledged write lost",
                     fmt::format("{}, but no node ever wrote it", describe(op, e.cluster)), op.completed});
    }
  }
}

/// Removes have no value that names them: any that was written meanwhile, and replaces the right things, may be the
/// one. The weakest of them is taken, which asks least of later reads.
void model::assign_remove(const evidence& e, key_model& k, size_t operation) {
  const auto& op = e.operations[operation];
  auto best = history::none, newest = history::none;
  for (size_t i = 0; i < k.writes.size(); ++i) {
    const auto& w = k.writes[i];
    if (!may_be_of(e, k, op, w))
      continue;
    if (best == history::none || w.is_older(k.writes[best]))
      best = i;
    if (newest == history::none || k.writes[newest].is_older(w))
      newest = i;
  }
  if (best != history::none)
    k.acknowledged.push_back({operation, best, newest});
}

/// A GETEX or GETDEL that returns a value must have amended or removed that value. A GETEX removes it if the deadline
/// has passed.
void model::assign_amendment(const evidence& e, key_model& k, size_t operation, findings& out) {
  const auto& op = e.operations[operation];
  auto value = value_in_reply(op);
  if (!value)
    return;
  const auto* own = first_where(k.writes, [&op](const write_record& w) { return w.id == op.written; });
  auto has_deadline = [&](const write_record& w) { return w.value == *value && w.expires_at == op.request.expires_at; };
  if (op.written == dot{} && op.request.expires_at != 0 &&
      any_of(k.writes, has_deadline)) // Its put chose the same one.
    return;
  auto is_changed = [&](const write_record& w) {
    return w.value == *value &&
           (own->amends.id == w.id || contains(own->amended_siblings, w.id) || own->replaces.contains(w.id));
  };
  expiry_clock clock{e, op};
  auto may_remove = op.request.expires_at == 0 || clock.may_have_passed(op.request.expires_at, op.invoked);
  auto is_removal = [&] {
    return own->expires_at == 0 ? own->remove : clock.may_have_passed(own->expires_at, own->at);
  };
  if (own == nullptr || none_of(k.writes, is_changed) ||
      !((own->expires_at != 0 && own->expires_at == op.request.expires_at) || (may_remove && is_removal())))
    return out.push_back({"writes are what was asked for",
                          fmt::format("{}: {} did not get this expiry", describe(op, e.cluster), write_name(*value)),
                          op.completed});
  auto index = static_cast<size_t>(own - k.writes.data());
  k.acknowledged.push_back({operation, index, index});
}

expiry_clock::expiry_clock(const evidence& e, const operation& op)
    : faults_(e.faults), until_(op.completed), earliest_(std::min(op.wall_invoked, op.wall_completed)),
      latest_(std::max(op.wall_invoked, op.wall_completed)), latest_anywhere_(e.faults.highest_wall_ms({}, until_)) {
  // The time that a node goes by moves when its own clock does, and when it hears of others.
  auto passed = latest_ - earliest_, should = milliseconds_of(op.completed - op.invoked);
  auto moved = std::max(passed, should) - std::min(passed, should);
  earliest_ -= std::min(earliest_, moved);
  latest_ += moved;
  if (e.faults.clock_changed(op.node, op.invoked, op.completed)) {
    earliest_ = 0;
    latest_ = UINT64_MAX;
  }
}

bool expiry_clock::may_have_passed(protocol::expiry_ms deadline, sim_time written) const {
  if (deadline == 0 || deadline > std::max(latest_, latest_anywhere_))
    return false;
  // What a clock showed long before the value was written takes nothing from it. Nodes tell each other what has
  // expired; that may be minutes on its way.
  constexpr std::chrono::minutes on_its_way{4};
  return deadline <= latest_ || deadline <= faults_.highest_wall_ms(written - on_its_way, until_);
}

bool expiry_clock::gone_for_sure(const write_record& w) const {
  return has_passed(w.expires_at) && all_of(w.amendments, [this](const auto& x) { return has_passed(x.expires_at); });
}

bool expiry_clock::may_be_gone(const write_record& w) const {
  return may_have_passed(w.expires_at, w.at) ||
         any_of(w.amendments, [this](const auto& x) { return may_have_passed(x.expires_at, x.at); });
}

// -- Owners -----------------------------------------------------------------------------------------------------------

namespace {

/// A node may be so long behind with an epoch, and write by the one before.
constexpr std::chrono::minutes behind_max{2};

/// The ownerships by which somebody may have acted then.
std::vector<world::ownership> known_between(const key_model& k, sim_time from, sim_time to) {
  std::vector<world::ownership> result;
  for (auto x = k.ownerships.begin(); x != k.ownerships.end() && x->since <= to; ++x) {
    auto next = std::next(x);
    if (next == k.ownerships.end() || next->since > from - behind_max)
      result.push_back(*x);
  }
  return result;
}

} // namespace

bool key_model::changed_owners(sim_time from, sim_time to) const {
  return any_of(ownerships,
                [&](const auto& x) { return x.since > sim_time{} && x.since > from - behind_max && x.since <= to; });
}

std::optional<protocol::quorums> key_model::numbers(const config::bucket_config& b, sim_time from, sim_time to) const {
  if (ownerships.empty())
    return protocol::quorums{static_cast<uint32_t>(owners.size()), b.r, b.w};
  auto known = known_between(*this, from, to);
  auto other = [&](const auto& x) { return x.numbers != known.front().numbers; };
  if (known.empty() || any_of(known, other))
    return std::nullopt;
  return known.front().numbers;
}

bool key_model::was_changing(sim_time from, sim_time to) const {
  auto known = known_between(*this, from, to);
  return any_of(known, [](const auto& x) { return !x.others.empty(); });
}

bool key_model::was_held_by(size_t node, sim_time from, sim_time to) const {
  auto in = [node](const std::vector<size_t>& nodes) { return contains(nodes, node); };
  if (ownerships.empty())
    return in(owners);
  auto known = known_between(*this, from, to);
  return any_of(known, [&](const auto& x) { return in(x.owners) || in(x.others); });
}

bool carried_over(const evidence& e, const key_model& k, const operation& earlier, const operation& later,
                  uint32_t left_by_earlier, uint32_t asked_by_later) {
  if (later.must_succeed || !k.changed_owners(earlier.invoked, later.completed))
    return true;
  auto b = k.numbers(e.bucket(k.bucket), earlier.invoked, later.completed);
  if (!b)
    return false;
  auto known = known_between(k, earlier.invoked, later.completed);
  if (!quorums_overlap(e.bucket(k.bucket), *b) && // Such a bucket moves without its vacated owners (rule V3).
      any_of(known, [](const auto& x) { return x.has_vacated; }))
    return false;
  // What W owners had before it began, each new owner has. Later, somebody may still read fewer than R from those
  // before, whom nobody writes to any more.
  auto all_have_it = !k.changed_owners(earlier.invoked, earlier.completed);
  return left_by_earlier >= b->w && (all_have_it || asked_by_later >= (later.is_read() ? b->r : b->w)) &&
         may_have_lost(e, k, earlier, later.completed).tails == 0;
}

// -- What faults excuse -----------------------------------------------------------------------------------------------

losses may_have_lost(const evidence& e, const key_model& k, const operation& write, sim_time until) {
  using std::chrono::milliseconds;
  const auto& bucket = e.bucket(k.bucket);
  std::set<size_t> disks, tails;
  for (const auto& loss : e.faults.losses) {
    auto owner = k.was_held_by(loss.node, write.invoked, until);
    if (loss.at < write.invoked || loss.at > until || (!owner && !bucket.sloppy))
      continue;
    if (loss.whole_disk) {
      disks.insert(loss.node);
      continue;
    }
    if (bucket.durability == durability::fsync && !write.is_read()) // Reads come before the fsync.
      continue;
    // What was written before the acknowledgement is on disk an interval later; a stopped process and a slow disk
    // take longer.
    auto safe = write.completed + e.cluster.durability_interval + milliseconds{500};
    safe += e.faults.paused(loss.node, write.invoked, loss.at);
    for (const auto& slow : e.faults.slow_disks)
      if (slow.node == loss.node && slow.from <= safe && slow.to >= write.invoked)
        safe = std::max(safe, std::min(slow.to, loss.at) + std::chrono::seconds{5});
    if (loss.tail_from <= safe)
      tails.insert(loss.node);
  }
  losses result;
  for (auto node : disks)
    tails.erase(node);
  result.disks = disks.size();
  result.tails = tails.size();
  return result;
}

uint32_t losses::left_of(uint32_t written, uint32_t w) const {
  // Who comes back with an empty disk learns from so many others, before it is read, that it meets one of those who
  // are left.
  if (tails == 0 && written > disks && written >= w && w > 1)
    return written;
  return written - static_cast<uint32_t>(std::min<size_t>(written, all()));
}

bool must_see(const evidence& e, const key_model& k, const operation& write, const operation& read) {
  if (write.completed >= read.invoked)
    return false;
  const auto& bucket = e.bucket(k.bucket);
  auto in_the_end = read.must_succeed;
  auto counts = !bucket.sloppy || in_the_end; // Whoever acknowledged and answered, not owners alone.
  auto numbers = k.numbers(bucket, write.invoked, read.completed);
  if (meet_in_zone(e, k, {write, false}, {read, true})) {
    auto w = numbers && numbers->zones.local_w ? numbers->w : 1;
    if (may_have_lost(e, k, write, read.completed).left_of(w, w) == w)
      return true;
  }
  if (!numbers) { // By the numbers of whatever time: each read meets each write, as long as nothing else is asked for.
    auto by_default = write.request.write.level == protocol::quorum_level::kind::bucket_default &&
                      read.request.read.is_default() && !may_read_with_w(read.request);
    return (in_the_end || (counts && by_default && defaults_meet(e, k, write, read))) &&
           may_have_lost(e, k, write, read.completed).all() == 0;
  }
  auto n = numbers->n;
  auto written = write.request.write_owners.resolve(n, 0).value_or(0);
  auto asked = read.request.read_owners.resolve(n, 0).value_or(0);
  if (counts) {
    written = std::max(written, least_owners(write.request.write, n, numbers->w));
    asked = std::max(asked, least_owners_read(read.request, n, numbers->r));
  }
  return may_have_lost(e, k, write, read.completed).left_of(written, numbers->w) + asked > n &&
         carried_over(e, k, write, read, written, asked);
}

} // namespace crema::simulation
