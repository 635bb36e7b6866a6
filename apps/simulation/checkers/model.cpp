#include "apps/simulation/checkers/model.hpp"

#include "apps/simulation/checkers/crdt_state.hpp"
#include "apps/simulation/checkers/match_removes.hpp"

#include <fmt/format.h>

#include <algorithm>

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
    w.closed = e.closed.contains(dotted);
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

} // namespace crema::simulation
