// The changes, one by one (topology_draft.hpp).
#include "base/text.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/bucket_draft.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace crema::protocol {

namespace {

using reason = std::string; // Empty: nothing is wrong.

/// Applies one change after the other; the first that is refused ends it.
class drafting {
public:
  explicit drafting(const ring& now) : now_(now) {
    x_.members = now.members;
    x_.groups = now.groups;
    x_.next_id = std::max(now.next_id, now.members.empty() ? 0 : to_index(now.members.back().id) + 1);
    x_.buckets = now.buckets;
    for (auto& b : x_.buckets)
      b.set(numbers_to_be(now, b));
    x_.next_bucket = now.next_bucket;
    x_.owners_per_partition = widest();
  }

  or_refused<topology_draft> run(const std::vector<topology_change>& changes) {
    for (auto step : {stage::arrivals, stage::members})
      if (auto why = apply_all(changes, step); !why.empty())
        return refused{why};
    for (auto& b : x_.buckets)
      derive_zone_numbers(b, x_.members);
    if (auto why = apply_all(changes, stage::buckets); !why.empty())
      return refused{why};
    if (auto why = check_buckets(); !why.empty())
      return refused{why};
    if (auto why = x_.check(now_); !why.empty())
      return refused{why};
    return std::move(x_);
  }

private:
  /// New nodes come first, because other changes may name them. Buckets come last, because they depend on the zones.
  enum class stage : uint8_t { arrivals, members, buckets };

  template <class... Kinds>
  static bool is_any_of(const topology_change& c) {
    return (std::holds_alternative<Kinds>(c) || ...);
  }

  static stage stage_of(const topology_change& c) {
    if (is_any_of<join_node, replace_node>(c))
      return stage::arrivals;
    return is_any_of<create_bucket, set_bucket, drop_bucket>(c) ? stage::buckets : stage::members;
  }

  reason apply_all(const std::vector<topology_change>& changes, stage step) {
    for (const auto& c : changes)
      if (stage_of(c) == step)
        if (auto why = std::visit([this](const auto& each) { return apply(each); }, c); !why.empty())
          return why;
    return {};
  }

  // -- The changes --

  reason apply(const join_node& c) {
    x_.only_replaced = x_.only_buckets = false;
    if (!now_.groups.empty() && c.node.group.empty())
      return "join " + c.node.name + ": names no group (allowed: one of " + x_.group_names() + ", or a new one)";
    return come(c.node);
  }

  reason apply(const leave_node& c) {
    x_.only_buckets = false;
    auto* m = x_.find(c.name);
    if (m == nullptr)
      return unknown("leave", c.name);
    if (m->state == member_state::joining)
      return "leave " + c.name + ": it is only joining (allowed: remove it, or cancel the change)";
    x_.only_replaced = x_.only_replaced && m->is_vacated();
    if (m->departs())
      return "leave " + c.name + ": it already does (allowed: remove it, if its process is gone for good)";
    return once(c.name, "place") ? (m->state = member_state::leaving, "") : twice(c.name);
  }

  reason apply(const remove_node& c) {
    x_.only_buckets = false;
    auto* m = x_.find(c.name);
    if (m == nullptr)
      return unknown("remove", c.name);
    if (!once(c.name, "place"))
      return twice(c.name);
    if (m->state == member_state::gone)
      return "remove " + c.name + ": it already is being removed (allowed: another node)";
    x_.only_replaced = x_.only_replaced && m->is_vacated(); // It has no places, so nothing moves.
    if (m->state == member_state::joining && !has_role(now_, m->id))
      x_.forget(m->id);
    else
      m->state = member_state::gone;
    return {};
  }

  reason apply(const replace_node& c) {
    x_.only_buckets = false;
    auto* m = x_.find(c.name);
    if (m == nullptr)
      return unknown("replace", c.name);
    if (m->state == member_state::joining)
      return "replace " + c.name + ": it is only joining (allowed: remove it and let " + c.by.name + " join)";
    x_.only_replaced = x_.only_replaced && !m->is_vacated(); // It has no places to pass on.
    if (m->departs())
      return "replace " + c.name + ": it already leaves, and others get what it has (allowed: let " + c.by.name +
             " join)";
    if (!once(c.name, "place"))
      return twice(c.name);
    m->state = c.gone ? member_state::gone : member_state::leaving;
    auto old = m->id;
    auto by = c.by;
    by.weight = m->weight;
    by.group.clear();
    if (const auto* group = x_.group_of(old))
      by.group = group->name;
    x_.replaced[old] = node_id{x_.next_id};
    return come(by);
  }

  reason apply(const set_weight& c) {
    return with("set the weight of", c.name, "weight", [&](member& m) { m.weight = c.weight; });
  }
  reason apply(const set_zone& c) {
    return with("set the zone of", c.name, "zone", [&](member& m) { m.zone = c.zone; });
  }
  reason apply(const return_node& c) {
    return with("return", c.name, "place", [](member& m) { m.state = m.is_vacated() ? member_state::full : m.state; });
  }
  reason apply(const set_group& c) {
    if (x_.groups.empty())
      return "move " + c.name + " to group " + c.group + ": this cluster has no groups (allowed: set groups)";
    return with("move", c.name, "group", [&](member& m) { x_.put(m.id, c.group); });
  }

  reason apply(const set_groups& c) {
    x_.only_replaced = x_.only_buckets = false;
    if (!once("", "groups"))
      return "two lists of groups (allowed: one, with all groups)";
    x_.groups.clear();
    for (const auto& [name, nodes] : c.groups) {
      for (const auto& g : x_.groups)
        if (g.name == name)
          return "two groups \"" + name + "\" (allowed: distinct names)";
      if (nodes.empty())
        return "group \"" + name + "\" has no nodes (allowed: at least " + std::to_string(x_.owners_per_partition) +
               ")";
      for (const auto& node : nodes) {
        auto* m = x_.find(node);
        if (m == nullptr)
          return unknown("group \"" + name + "\"", node);
        if (const auto* other = x_.group_of(m->id); other != nullptr)
          return in_two_groups(node, other->name, name);
        x_.put(m->id, name);
      }
    }
    return {};
  }

  reason apply(const rebalance&) {
    x_.only_replaced = x_.only_buckets = false;
    return {};
  }

  reason apply(const create_bucket& c) {
    auto what = "create bucket " + c.name + ": ";
    if (!once(c.name, "bucket"))
      return twice("bucket " + c.name);
    if (x_.find_bucket(c.name) != nullptr)
      return what + "there is a bucket of that name (allowed: another name)";
    if (x_.next_bucket == UINT16_MAX)
      return what + "there have been too many buckets in the life of this cluster (allowed: 64511 at run time)";
    bucket b;
    b.name = c.name;
    b.created = now_.epoch + 1;
    b.id = x_.next_bucket++;
    b.mode = c.mode;
    b.conflict = c.conflict;
    b.in_one_partition = c.in_one_partition;
    if (b.has_primaries())
      b.durability = durability::fsync; // Unless the settings say otherwise.
    auto used = [this](uint16_t db) { return any_of(x_.buckets, [db](const bucket& x) { return x.db == db; }); };
    while (b.db <= db_max && used(b.db))
      ++b.db;
    b.db = c.db.value_or(b.db);
    if (b.db > db_max)
      return what + "no db is free (allowed: " + std::to_string(db_max + 1) + " buckets)";
    if (used(b.db))
      return what + "db " + std::to_string(b.db) + " is that of another bucket (allowed: one that is free)";
    b.n = c.settings.n.value_or(std::min<uint32_t>(3, static_cast<uint32_t>(x_.staying().size())));
    b.r = b.w = usual_quorum(b.mode, b.n);
    b.sloppy = !b.has_sessions();
    x_.buckets.push_back(b);
    return change(x_.buckets.back(), c.settings, what);
  }

  reason apply(const set_bucket& c) {
    if (!once(c.name, "bucket"))
      return twice("bucket " + c.name);
    auto* b = x_.find_bucket(c.name);
    if (b == nullptr)
      return unknown_bucket("set", c.name);
    return change(*b, c.settings, "set bucket " + c.name + ": ");
  }

  reason apply(const drop_bucket& c) {
    if (!once(c.name, "bucket"))
      return twice("bucket " + c.name);
    auto* b = x_.find_bucket(c.name);
    if (b == nullptr)
      return unknown_bucket("drop", c.name);
    if (x_.buckets.size() == 1)
      return "drop bucket " + c.name + ": it is the only one (allowed: after another one was created)";
    x_.buckets.erase(x_.buckets.begin() + (b - x_.buckets.data()));
    return {};
  }

  static reason apply(const shard_bucket& c) {
    return to_words(c) + ": cannot be combined with other changes (allowed: a plan of its own)";
  }

  // -- Their parts --

  reason change(bucket& b, const bucket_settings& to, const std::string& what) const {
    auto why = apply_bucket_settings(b, to, x_.members);
    return why.empty() ? why : what + why;
  }

  /// How many owners a row needs follows from the buckets. Of one that is changed there must be as many nodes.
  reason check_buckets() {
    for (const auto& b : x_.buckets) {
      const auto* before = now_.find_bucket(b.id);
      auto changed = before == nullptr || numbers_to_be(now_, *before).n != b.n;
      if (auto why = b.zones.n_per_zone != 0 ? check_bucket_numbers(b, x_.members) : ""; !why.empty())
        return "bucket " + b.name + ": " + why;
      if (auto why = check_whole_groups(b); !why.empty())
        return "bucket " + b.name + ": n = group " + why;
      if (auto nodes = x_.staying().size(); changed && b.least_copies() > nodes)
        return "bucket " + b.name + ": n = " + std::to_string(b.least_copies()) +
               " copies need as many nodes, and there are " + std::to_string(nodes) + " (allowed: 1 to " +
               std::to_string(std::min<size_t>(nodes, copies_max)) + ")";
    }
    x_.owners_per_partition = widest();
    uint32_t in_use = 0; // The widest bucket may have been dropped.
    for (const auto& b : x_.buckets)
      if (const auto* before = now_.find_bucket(b.id); before != nullptr)
        in_use = std::max(in_use, numbers_to_be(now_, *before).n);
    auto width = std::min<size_t>(in_use, (now_.joint() ? now_.next : now_.owners).front().size());
    if (x_.groups.empty() && width != std::min<size_t>(x_.owners_per_partition, x_.staying().size()))
      x_.only_replaced = false; // Rows are dealt anew.
    return {};
  }

  reason check_whole_groups(const bucket& b) const {
    if (b.n != whole_group)
      return {};
    if (x_.groups.empty())
      return "needs replica groups (allowed: a number, or after groups have been set)";
    for (const auto& g : x_.groups)
      if (g.nodes.size() > copies_max)
        return "would keep " + std::to_string(g.nodes.size()) + " copies in group \"" + g.name +
               "\" (allowed: groups of up to " + std::to_string(copies_max) + " nodes)";
    return {};
  }

  uint32_t widest() const {
    uint32_t most = 1;
    for (const auto& b : x_.buckets)
      most = std::max(most, b.least_copies());
    return most;
  }

  reason unknown_bucket(const std::string& what, const std::string& name) const {
    auto names = joined(now_.buckets, ", ", &bucket::name);
    return what + " bucket " + name + ": there is no such bucket (allowed: one of " + names + ")";
  }

  reason come(const new_node& node) {
    auto what = "join " + node.name + ": ";
    if (node.name.empty())
      return what + "has no name (allowed: 1 to 64 letters, digits, _ and -)";
    if (!once(node.name, "place"))
      return twice(node.name);
    if (const auto* m = x_.find(node.name); m != nullptr)
      return what + "there is a node of that name" + (!m->departs() ? "" : ", which is leaving") +
             " (allowed: another name" + (!m->departs() ? ")" : ", or wait until it has left)");
    for (const auto& m : x_.members) {
      if (node.directory != 0 && m.directory == node.directory)
        return what + "its data directory is that of " + m.name + " (allowed: an empty data_dir)";
      if (node.peer_port != 0 && m.state != member_state::gone && m.host == node.host &&
          (m.peer_port == node.peer_port || m.resp_port == node.peer_port))
        return what + node.host + ":" + std::to_string(node.peer_port) + " is an address of " + m.name +
               " (allowed: another host or port)";
    }
    for (const auto& r : now_.removed) {
      auto same_directory = r.directory != 0 && r.directory == node.directory;
      auto may_be_the_same = r.name == node.name && (r.directory == 0 || node.directory == 0);
      if (same_directory)
        return what + r.name + " was removed from this cluster; its data directory must not be used again (allowed: " +
               "an empty data_dir)";
      if (may_be_the_same)
        return what + "a node of that name was removed from this cluster, and it is not known whether this is its " +
               "data directory (allowed: another name, with an empty data_dir)";
    }
    x_.members.push_back({node_id{x_.next_id++}, node.name, node.host, node.zone, node.weight, node.peer_port,
                          node.resp_port, node.directory, member_state::joining});
    if (!node.group.empty())
      x_.put(x_.members.back().id, node.group);
    return {};
  }

  /// Changes a member that stays.
  template <class Function>
  reason with(const std::string& what, const std::string& name, const char* kind, Function f) {
    x_.only_replaced = x_.only_buckets = false;
    auto* m = x_.find(name);
    if (m == nullptr)
      return unknown(what, name);
    if (!once(name, kind))
      return twice(name);
    if (m->departs())
      return what + " " + name + ": it is leaving (allowed: a node that stays)";
    f(*m);
    return {};
  }

  /// What is done to a node is done once in a plan: two weights, or leaving and being replaced, are a mistake.
  bool once(const std::string& name, const char* kind) { return done_.emplace(name, kind).second; }
  static reason twice(const std::string& name) {
    return "two changes of " + name + " (allowed: one of a kind in one plan)";
  }

  static reason in_two_groups(const std::string& node, const std::string& a, const std::string& b) {
    return node + " is in the groups \"" + a + "\" and \"" + b + "\" (allowed: one)";
  }

  reason unknown(const std::string& what, const std::string& name) const {
    std::vector<std::string> names;
    for (const auto& m : x_.members)
      names.push_back(m.name);
    return what + " " + name + ": there is no such node (allowed: one of " + listed(names) + ")";
  }
  const ring& now_;
  topology_draft x_;
  std::set<std::pair<std::string, std::string>> done_; // (node, kind of change)
};

} // namespace

or_refused<topology_draft> draft_topology(const ring& now, const std::vector<topology_change>& changes) {
  return drafting(now).run(changes);
}

} // namespace crema::protocol
