#include "protocol/modes/eventual/get_quorum.hpp"

#include "protocol/convergent/object.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>
#include <functional>
#include <utility>

namespace crema::protocol {

namespace {

/// @returns nothing if the object is malformed or of the other kind.
std::optional<uint64_t> digest_of(conflict_rule rule, std::string_view object) {
  if (object.empty())
    return 0;
  if (rule == conflict_rule::lww) {
    auto x = decode_lww(object);
    return x ? std::optional{digest_lww(x)} : std::nullopt;
  }
  if (convergent::has_form(object, convergent::form::object) || convergent::has_form(object, convergent::form::excerpt))
    return rule == conflict_rule::crdt ? convergent::digest(object) : std::nullopt;
  auto x = view_siblings(object);
  return x ? std::optional{digest_siblings(*x)} : std::nullopt;
}

} // namespace

get_quorum::get_quorum(conflict_rule rule, std::vector<node_id> owners, const std::vector<bool>& reachable,
                       uint32_t required, uint32_t required_owners, bool ask_all, read_repair repairs,
                       const std::vector<node_id>& awaited)
    : rule_(rule), required_(planted(bug::read_short) && required > 1 ? required - 1 : required),
      required_owners_(required_owners), ask_all_(ask_all), repairs_(repairs) {
  assert(owners.size() == reachable.size());
  assert(required >= 1 && required <= owners.size() && required_owners <= required);
  nodes_.resize(owners.size());
  for (size_t i = 0; i < owners.size(); ++i) {
    nodes_[i].id = owners[i];
    nodes_[i].reachable = reachable[i];
    nodes_[i].awaited = !reachable[i] && contains(awaited, owners[i]);
  }
}

void get_quorum::set_zone(const zone_demand& zone, bool passes_over_behind) {
  if (zone.remote == 0)
    return;
  required_local_ = std::min(zone.required, required_);
  has_spares_ = zone.stays;
  passes_over_behind_ = passes_over_behind;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    nodes_[i].remote = zone.is_remote(i);
    nodes_[i].spare = nodes_[i].remote && zone.stays;
  }
  auto is_local = [](const node& x) { return !x.remote; };
  if (!std::is_partitioned(nodes_.begin(), nodes_.end(), is_local))
    std::stable_partition(nodes_.begin(), nodes_.end(), is_local);
}

void get_quorum::start(get_outbox& out) {
  if (replied_)
    return;
  auto unreachable = count_if(nodes_, [](const node& x) { return !x.reachable && !x.awaited && !x.spare; });
  for (; unreachable > 0; --unreachable)
    take_fallback(out);
  leave_zone_if_short();
  if (missing(&node::may_answer).needed > 0)
    return fail(errc::no_quorum, out);
  uint32_t asked_already = 0;
  for (auto& x : nodes_) {
    if (x.usable() && ((ask_all_ && x.owner) || asked_already < required_))
      ask(x, asked_already++ == 0 ? asked::object : asked::digest, out);
  }
}

void get_quorum::object_received(node_id from, std::string object, get_outbox& out) {
  auto* x = find(from);
  if (x == nullptr || x->wanted == asked::nothing || x->failed || x->has_object)
    return;
  auto digest = digest_of(rule_, object);
  if (!digest || (rule_ == conflict_rule::crdt && !convergent::examine(object)))
    return failed(from, errc::storage_failure, out);
  set_digest(*x, *digest); // The object may have changed since the owner sent its digest.
  x->object = std::move(object);
  x->has_object = true;
  advance(out);
}

void get_quorum::page_received(node_id from, uint64_t digest, get_outbox& out) {
  auto* x = find(from);
  if (x == nullptr || x->wanted == asked::nothing || x->failed || x->has_object)
    return;
  set_digest(*x, digest);
  x->has_object = true;
  advance(out);
}

void get_quorum::digest_received(node_id from, uint64_t digest, get_outbox& out) {
  auto* x = find(from);
  if (planted(bug::answer_counted_twice) && x != nullptr && x->has_digest)
    for (auto& y : nodes_)
      x = y.pending() ? &y : x;
  if (x == nullptr || x->wanted == asked::nothing || x->failed || x->has_digest)
    return;
  set_digest(*x, digest);
  advance(out);
}

void get_quorum::arrived(node_id from, get_outbox& out) {
  auto* x = find(from);
  if (x == nullptr || !x->awaited)
    return;
  x->awaited = false;
  x->reachable = true;
  if (!replied_ && !x->spare)
    ask(*x, what_is_wanted(), out);
}

void get_quorum::failed(node_id from, errc why, get_outbox& out) {
  auto* x = find(from);
  if (x != nullptr && x->spare)
    x->reachable = x->awaited = false;
  auto given_up = x != nullptr && std::exchange(x->awaited, false);
  if (given_up)
    x->reachable = true; // It then counts as a node that was asked and failed.
  if (x == nullptr || !x->usable() || (x->wanted != asked::nothing && !x->pending()))
    return; // An answer stays valid if its node fails later.
  x->failed = true;
  x->has_digest = false; // A digest does not count if its object cannot be fetched.
  if (!replied_) {
    if (why == errc::no_quorum || why == errc::incomplete || (!x->owner && why == errc::not_owner)) {
      take_fallback(out);
      x = find(from); // take_fallback() may have reallocated nodes_.
    }
    if (why == errc::behind && passes_over_behind_ && x->owner && !x->remote && required_local_ > 0)
      --required_local_;
    if (why != errc::behind || passes_over_behind_)
      leave_zone_if_short();
    if (missing(&node::may_answer).needed > 0)
      return fail(why == errc::incomplete ? errc::no_quorum : why, out);
    auto* other = x->wanted != asked::nothing || given_up ? unasked() : nullptr;
    if (other != nullptr)
      ask(*other, given_up ? what_is_wanted() : x->wanted, out);
    else if (x->wanted == asked::object)
      ask_another_for_object(out);
  }
  advance(out);
}

void get_quorum::hedge(get_outbox& out) {
  if (replied_)
    return;
  hedged_ = true;
  if (planted(bug::hedge_leaves_zone)) {
    required_local_ = 0;
    leave_zone();
    std::stable_partition(nodes_.begin(), nodes_.end(), [](const node& x) { return x.remote; });
  }
  if (required_local_ == 0 && unasked() == nullptr)
    leave_zone();
  if (auto* x = unasked(); x != nullptr)
    ask(*x, asked::object, out);
  else if (none_of(nodes_, [](const node& o) { return o.has_object; }) &&
           count_if(nodes_, [](const node& o) { return o.usable(); }) > required_) {
    // No node is left to ask, and the one that was asked for the object may be the straggler.
    auto i = std::find_if(nodes_.begin(), nodes_.end(),
                          [](const node& o) { return o.usable() && o.wanted == asked::digest; });
    if (i != nodes_.end())
      ask(*i, asked::object, out);
  }
  advance(out);
}

bool get_quorum::replace_stragglers(const std::function<bool(node_id)>& is_straggler, get_outbox& out) {
  auto owners = static_cast<size_t>(count_if(nodes_, std::mem_fn(&node::owner)));
  if (owners == 1 || required_ < owners || required_owners_ > 0)
    return false;
  for (size_t i = 0; i < owners && !replied_ && answered() > 0; ++i)
    if (nodes_[i].pending() && is_straggler(nodes_[i].id)) {
      if (!take_fallback(out))
        return false;
      failed(nodes_[i].id, errc::timeout, out);
    }
  return !replied_;
}

std::optional<node_id> get_quorum::answering_owner() const {
  auto i = std::find_if(nodes_.begin(), nodes_.end(), [](const node& x) { return x.owner && x.has_digest; });
  return i != nodes_.end() ? std::optional{i->id} : std::nullopt;
}

bool get_quorum::is_owner(node_id id) const {
  return any_of(nodes_, [id](const node& x) { return x.id == id && x.owner; });
}

bool get_quorum::has_owner_to_ask() const {
  return any_of(nodes_, [](const node& x) { return x.owner && x.usable() && x.wanted == asked::nothing; });
}

void get_quorum::deadline_passed(get_outbox& out) { fail(errc::timeout, out); }

bool get_quorum::done() const {
  return replied_ && none_of(nodes_, [](const node& x) { return x.pending(); });
}

std::vector<std::string_view> get_quorum::objects() const {
  std::vector<std::string_view> all;
  for (const auto& x : nodes_)
    if (x.has_object)
      all.emplace_back(x.object);
  return all;
}

std::vector<node_id> get_quorum::senders() const {
  std::vector<node_id> all;
  for (const auto& x : nodes_)
    if (x.has_object)
      all.push_back(x.id);
  return all;
}

uint32_t get_quorum::answered() const {
  return static_cast<uint32_t>(count_if(nodes_, [](const node& x) { return x.has_digest; }));
}

// -- Choosing nodes --

get_quorum::node* get_quorum::find(node_id id) {
  return first_where(nodes_, [id](const node& x) { return x.id == id; });
}

get_quorum::node* get_quorum::unasked() {
  return first_where(nodes_, [](const node& x) { return x.usable() && x.wanted == asked::nothing; });
}

/// The first requirement that the nodes selected by `counts` do not meet. `needed` is 0 if they meet all.
template <class Predicate>
shortfall get_quorum::missing(Predicate counts) const {
  uint32_t all = 0, owners = 0, local = 0;
  for (const auto& x : nodes_) {
    auto one = std::invoke(counts, x);
    all += one ? 1 : 0;
    owners += one && x.owner ? 1 : 0;
    local += one && x.owner && !x.remote ? 1 : 0;
  }
  if (local < required_local_)
    return {required_local_, local, true, false, true};
  if (all < required_)
    return {required_, all, false};
  return owners < required_owners_ ? shortfall{required_owners_, owners, true} : shortfall{};
}

/// Adds a fallback in place of an unavailable node. It is asked only when no owner is left to ask.
bool get_quorum::take_fallback(get_outbox& out) {
  auto id = out.next_fallback();
  if (id) {
    node x;
    x.id = *id;
    x.owner = false;
    x.reachable = true;
    nodes_.push_back(std::move(x));
  }
  return id.has_value();
}

void get_quorum::leave_zone() {
  has_spares_ = false;
  for (auto& x : nodes_)
    x.spare = false;
}

/// Fallbacks alone would report most keys as missing, so they do not keep a read in the zone.
void get_quorum::leave_zone_if_short() {
  auto is_live_owner = [](const node& x) { return x.owner && x.may_answer(); };
  if (has_spares_ && (missing(&node::may_answer).needed > 0 || none_of(nodes_, is_live_owner)))
    leave_zone();
}

void get_quorum::ask(node& x, asked what, get_outbox& out) {
  assert(!x.spare);
  x.wanted = what;
  x.may_be_outdated = false;
  if (what == asked::object)
    out.send_get(x.id);
  else
    out.send_digest(x.id);
}

/// Asks another node for the object, after the first one has failed and all others were asked only for digests.
void get_quorum::ask_another_for_object(get_outbox& out) {
  if (what_is_wanted() == asked::digest)
    return;
  auto i = std::find_if(nodes_.begin(), nodes_.end(), [](const node& x) { return x.has_digest; });
  if (i == nodes_.end()) // A node that has already answered is preferred.
    i = std::find_if(nodes_.begin(), nodes_.end(), [](const node& x) { return x.usable(); });
  if (i != nodes_.end() && !i->has_object)
    ask(*i, asked::object, out); // If no node is usable, the next one to be linked is asked.
}

/// The request for one more node: a digest if a usable node has been asked for the object, and else the object.
get_quorum::asked get_quorum::what_is_wanted() const {
  auto gives_object = [](const node& x) { return x.usable() && x.wanted == asked::object; };
  return any_of(nodes_, gives_object) ? asked::digest : asked::object;
}

// -- Comparing answers --

bool get_quorum::digests_agree() const {
  const node* first = nullptr;
  for (const auto& x : nodes_) {
    if (!x.has_digest)
      continue;
    if (first == nullptr)
      first = &x;
    else if (x.digest != first->digest)
      return false;
  }
  return true;
}

void get_quorum::set_digest(node& x, uint64_t digest) {
  if (rule_ == conflict_rule::lww && x.owner && digest == 0 && !(x.has_digest && x.digest == 0))
    for (auto& other : nodes_)
      other.may_be_outdated = true;
  x.digest = digest;
  x.has_digest = true;
}

/// Reads the newest value again if all its holders were asked before an owner reported no object. A tombstone is
/// collected only once every owner has it, so a value that survives this was not deleted.
/// @returns false while the reply has to wait for that second read, which it does even after a hedge.
bool get_quorum::confirm_value(get_outbox& out) {
  if (any_of(nodes_, std::mem_fn(&node::is_read_again)))
    return false;
  if (repairing_ || none_of(nodes_, std::mem_fn(&node::may_be_outdated)))
    return true;
  auto whole = joined();
  auto newest = decode_lww(whole);
  auto holds_it = [digest = digest_lww(newest)](const node& x) { return x.has_object && x.digest == digest; };
  if (!newest || newest->tombstone || any_of(nodes_, [&](const node& x) { return holds_it(x) && !x.may_be_outdated; }))
    return true;
  auto& nearest = *std::find_if(nodes_.begin(), nodes_.end(), holds_it);
  nearest.has_object = false;
  ask(nearest, asked::object, out);
  return false;
}

void get_quorum::advance(get_outbox& out) {
  if (replied_)
    return repair(out);
  if (missing(&node::has_digest).needed > 0)
    return;
  if (digests_agree()) {
    auto i = std::find_if(nodes_.begin(), nodes_.end(), [](const node& x) { return x.has_object; });
    if (i != nodes_.end() && rule_ == conflict_rule::crdt) // The context of a write is the union of the clocks.
      reply(joined(), out);
    else if (i != nodes_.end())
      reply(i->object, out);
    return;
  }
  auto is_confirmed = confirm_value(out);
  bool all = true;
  for (auto& x : nodes_) {
    all = all && (x.has_object || !x.has_digest);
    if (x.has_digest && !x.has_object && x.wanted != asked::object)
      ask(x, asked::object, out);
  }
  if (!is_confirmed || (!all && !(hedged_ && missing(&node::has_object).needed == 0)))
    return;
  if (repairs_ == read_repair::foreground)
    return reply_held(out);
  reply(joined(), out);
}

/// True if the node holds the join of all answers. A fallback is never repaired, so any answer of it counts.
bool get_quorum::holds(const node& x, uint64_t whole) const {
  return x.has_digest && (!x.owner || (object_of(x) != nullptr && x.digest == whole));
}

/// Replies once enough nodes hold the join of all answers, and repairs the stale ones until then.
void get_quorum::reply_held(get_outbox& out) {
  auto whole = joined();
  auto digest = *digest_of(rule_, whole);
  repairing_ = missing([&](const node& x) { return holds(x, digest); }).needed > 0;
  if (!repairing_)
    return reply(whole, out);
  repair(out);
}

void get_quorum::repaired(node_id stale, node_id source, bool done, get_outbox& out) {
  auto* to = find(stale);
  const auto* from = find(source);
  if (to == nullptr || from == nullptr || replied_)
    return;
  if (!done) {
    to->has_digest = to->has_object = false; // The node is not asked again, and its answer no longer counts.
    to->failed = false;
    return failed(stale, errc::no_quorum, out);
  }
  if (object_of(*to) == nullptr || object_of(*from) == nullptr)
    return advance(out);
  auto both = join_encoded(*object_of(*to), *object_of(*from));
  assert(both); // Each was checked on arrival.
  to->object = std::move(*both);
  to->has_object = true;
  to->digest = *digest_of(rule_, to->object);
  advance(out);
}

void get_quorum::reply(const std::string& object, get_outbox& out) {
  replied_ = replied_object_ = true;
  out.reply_object(object);
  repair(out);
}

void get_quorum::fail(errc why, get_outbox& out) {
  if (replied_)
    return;
  replied_ = true;
  auto whole = repairing_ ? *digest_of(rule_, joined()) : 0;
  auto counts = [&](const node& x) { return repairing_ ? holds(x, whole) : x.has_digest; };
  auto lacks = missing([&](const node& x) { return why == errc::no_quorum ? x.usable() : counts(x); });
  if (lacks.needed == 0)
    lacks.needed = required_;
  lacks.had = static_cast<uint32_t>(count_if(
      nodes_, [&](const node& x) { return counts(x) && (x.owner || !lacks.owners) && !(x.remote && lacks.local); }));
  out.reply_failed(why, lacks);
}

std::string get_quorum::joined() const {
  std::string result;
  for (const auto& x : nodes_) {
    if (!x.has_object)
      continue;
    auto both = result.empty() ? std::optional{x.object} : join_encoded(result, x.object);
    assert(both); // Each was checked on arrival.
    result = std::move(*both);
  }
  return result;
}

// -- Read repair --

/// Repairs the owners that the answers so far show to be stale. Runs after the reply and after each later answer.
void get_quorum::repair(get_outbox& out) {
  if (repairs_ == read_repair::none || !(replied_object_ || repairing_) || digests_agree())
    return;
  bool incomplete = false;
  for (auto& x : nodes_) {
    if (!x.has_digest || object_of(x) != nullptr)
      continue;
    incomplete = true;
    if (x.wanted != asked::object)
      ask(x, asked::object, out);
  }
  // Siblings wait for all objects, since any may replace a sibling. A losing lww object is stale in any case.
  if (incomplete && rule_ != conflict_rule::lww)
    return;
  auto whole = digest_of(rule_, joined());
  for (const auto& stale : nodes_)
    if (stale.owner && object_of(stale) != nullptr && stale.digest != whole)
      repair_owner(stale, *whole, out);
}

void get_quorum::repair_owner(const node& stale, uint64_t whole, get_outbox& out) {
  const node* best = nullptr; // A source that makes `stale` complete, if possible one that is complete itself.
  for (const auto& x : nodes_)
    if (object_of(x) != nullptr && digest_after(stale, x) == whole && (best == nullptr || best->digest != whole))
      best = &x;
  if (best != nullptr)
    return repair_once(stale, *best, out);
  for (const auto& x : nodes_)
    if (object_of(x) != nullptr && digest_after(stale, x) != stale.digest)
      repair_once(stale, x, out);
}

void get_quorum::repair_once(const node& stale, const node& source, get_outbox& out) {
  for (auto [to, from] : repaired_) {
    if (to != stale.id)
      continue;
    const auto& earlier = *find(from);
    if (from == source.id ||
        (object_of(earlier) != nullptr && digest_after(stale, earlier) == digest_after(stale, source)))
      return; // A repair from this source, or from an equivalent one, has been requested.
  }
  repaired_.emplace_back(stale.id, source.id);
  out.repair(stale.id, source.id);
}

/// The object of `x`, or null if it is not known. Equal lww digests mean equal objects. Sibling objects with equal
/// digests may still differ in the dots that they know to be replaced.
const std::string* get_quorum::object_of(const node& x) const {
  if (x.has_object || !x.has_digest)
    return x.has_object ? &x.object : nullptr;
  for (const auto& y : nodes_)
    if (rule_ == conflict_rule::lww && y.has_object && y.digest == x.digest)
      return &y.object;
  return nullptr;
}

uint64_t get_quorum::digest_after(const node& stale, const node& source) const {
  auto both = join_encoded(*object_of(stale), *object_of(source));
  assert(both); // Each was checked on arrival.
  return *digest_of(rule_, *both);
}

} // namespace crema::protocol
