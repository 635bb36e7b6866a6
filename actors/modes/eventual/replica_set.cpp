#include "actors/modes/eventual/replica_set.hpp"

#include "actors/modes/eventual/leaderless_operation.hpp"
#include "base/error_words.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

const std::vector<node_id>& replica_set::nodes() const { return op_.nodes_; }

void replica_set::place() {
  op_.epoch_ = context().peers.ring().epoch;
  op_.set_nodes(context().peers.owners_of(op_.partition, *op_.bucket));
  owners_ = holders_ = static_cast<uint32_t>(nodes().size());
}

void replica_set::rebase() {
  ++counts_.rebased;
  reset();
  place();
}

void replica_set::reset() {
  op_.settle_with_all();
  op_.keep_nodes(owners_);
  holders_ = owners_;
  fallbacks_seen_ = incomplete_ = 0;
  refusal_.clear();
}

void replica_set::clear() { op_.set_nodes({}); }

void replica_set::prefer(node_id owner) {
  if (auto x = std::find(op_.nodes_.begin(), op_.nodes_.end(), owner); x != op_.nodes_.end())
    std::rotate(op_.nodes_.begin(), x, x + 1);
}

void replica_set::add_holders(const std::vector<node_id>& others) {
  for (auto node : others)
    if (!op_.may_ask(node))
      op_.add_node(node);
  holders_ = static_cast<uint32_t>(nodes().size());
}

std::optional<node_id> replica_set::next_fallback(bool stays_in_zone) {
  const auto& disks = context().env->shared->disks;
  // New hints would hold back the tombstones whose space the removal of an expelled member needs.
  if (op_.writing() && disks.any_is_full() && context().peers.ring().last_expulsion() != 0)
    return std::nullopt;
  if (!op_.bucket->sloppy || request().read_from)
    return std::nullopt;
  const auto& list = context().peers.preference_list(op_.partition, *op_.bucket);
  for (auto i = std::max(fallbacks_seen_, owners_); i < list.size(); ++i) {
    if (!context().peers.can_stand_in(list[i], stays_in_zone) || op_.may_ask(list[i]))
      continue;
    if (adds_data() && disks.level_of(list[i]) >= protocol::disk_level::low) // Hints never fill a disk.
      continue;
    fallbacks_seen_ = i + 1;
    op_.add_node(list[i]);
    return list[i];
  }
  return std::nullopt;
}

void replica_set::send(node_id to, replica_op op, bool again) {
  auto at = op_.index_of(to);
  // A former owner keeps its data in a temporary vnode, so it is addressed like a fallback.
  op.fallback = at >= (context().peers.ring().joint() ? holders_ : owners_);
  if (at >= holders_ && !std::exchange(used_fallbacks_, true))
    ++counts_.fallback_requests;
  op_.session().prepare(op);
  op_.ask(at, std::move(op), again);
}

void replica_set::note_answer(node_id from, replica_answer& answer) {
  auto refused = answer.what == replica_answer::kind::refused;
  auto incomplete = refused && answer.status == errc::incomplete;
  if (incomplete || (!refused && answer.what != replica_answer::kind::written)) // Incomplete vnodes take deltas too.
    context().peers.set_incomplete(op_.vnode(), from, incomplete);
  met_full_disk_ = met_full_disk_ || (refused && answer.status == errc::no_space);
  if (incomplete && op_.may_ask(from))
    incomplete_ |= 1U << op_.index_of(from);
  else if (refused)
    refusal_ = std::move(answer.data);
}

/// A probe needs one answer, and stays in the zone if its write does.
protocol::quorum_demand replica_set::demand_on(const std::vector<node_id>& nodes, bool is_beside) const {
  protocol::owner_set set{context().peers.ring(), *op_.bucket, context().env->self, nodes, is_beside};
  if (!op_.writing() && !op_.read.is_probe())
    return read_demand(set, request().read, request().read_owners);
  auto of_write = write_demand(set, request().write, request().write_owners);
  return op_.writing() ? of_write : protocol::quorum_demand{1, 0, of_write.zone};
}

bool replica_set::adds_data() const { return op_.writing() && op_.rule().adds_data(); }

bool replica_set::lacks_room(node_id node) const {
  const auto& disks = context().env->shared->disks;
  return adds_data() && (disks.is_full(node) || !disks.fits(node, request().value.size())) &&
         !protocol::planted(protocol::bug::reserve_ignored);
}

bool replica_set::said_incomplete(node_id node) const {
  return op_.may_ask(node) && (incomplete_ >> op_.index_of(node) & 1) != 0;
}

/// The nodes that could have counted towards the quorum that was missed.
std::vector<node_id> replica_set::could_have_been_asked(const protocol::shortfall& missing) const {
  std::vector<node_id> nodes{op_.nodes_.begin(), op_.nodes_.begin() + owners_};
  if (missing.changing)
    nodes = context().peers.ring().also_written(op_.partition, *op_.bucket);
  if (missing.local) {
    auto zone = demand_on(nodes, missing.changing).zone;
    for (auto i = nodes.size(); i-- > 0;)
      if (zone.is_remote(i))
        nodes.erase(nodes.begin() + static_cast<ptrdiff_t>(i));
  }
  if (!op_.bucket->sloppy || missing.owners)
    return nodes;
  const auto& list = context().peers.preference_list(op_.partition, *op_.bucket);
  for (auto node = list.begin() + owners_; node != list.end(); ++node)
    if (!contains(nodes, *node)) // A former owner may be in the list already.
      nodes.push_back(*node);
  return nodes;
}

std::string replica_set::missing_nodes(std::vector<node_id> nodes, bool has_waited) const {
  constexpr size_t named_max = 8;
  std::sort(nodes.begin(), nodes.end()); // By id, so that the text is the same for every key.
  std::string text;
  size_t count = 0;
  auto damaged = context().env->shared->condition.damaged_members();
  auto avoided_by = context().env->shared->condition.avoided_by();
  for (auto node : nodes) {
    const auto& x = context().peers[node];
    auto is_silent = has_waited && op_.may_ask(node) && op_.owes(op_.index_of(node));
    const auto* why = context().peers.awaited().include(node) ? "not linked yet"
                      : !x.usable             ? (avoided_by.contains(node) ? "finds this node too slow" : "down")
                      : lacks_room(node)      ? "full"
                      : x.overloaded()        ? "overloaded"
                      : said_incomplete(node) ? (damaged.contains(node) ? "damaged" : "incomplete")
                      : is_silent             ? "silent"
                                              : nullptr;
    if (why != nullptr && ++count <= named_max)
      text += fmt::format("{}{} {}", text.empty() ? "" : ", ", context().env->name_of(node), why);
  }
  return count <= named_max ? text : text + fmt::format(" and {} more", count - named_max);
}

void replica_set::reply_failed(errc why, const protocol::shortfall& missing) {
  auto nodes = could_have_been_asked(missing);
  auto is_incomplete = [this](node_id node) { return said_incomplete(node); };
  // Refusals end a request before the other owners have had time to answer.
  auto lacking = missing_nodes(nodes, why != errc::no_quorum || none_of(nodes, is_incomplete));
  auto detail = (lacking.empty() ? "" : ": " + lacking) + (refusal_.empty() ? "" : "; " + refusal_);
  auto needed = fmt::format("needed {}{}{}", missing.needed,
                            missing.local    ? " owners in this zone"
                            : missing.owners ? " owners"
                                             : "",
                            missing.changing ? " of those that the key moves between" : "");
  const auto& config = context().env->config;
  std::string text;
  switch (why) {
  case errc::no_space:
  case errc::no_quorum: {
    if (met_full_disk_ || any_of(nodes, [this](node_id node) { return lacks_room(node); })) {
      why = errc::no_space;
      text = fmt::format("{} ({}{})", in_words(why), needed, detail);
      break;
    }
    auto able = count_if(nodes, [&](node_id node) { return context().peers.reachable(node) && !is_incomplete(node); });
    if (any_of(nodes,
               [this](node_id node) { return context().peers[node].usable && context().peers[node].overloaded(); }))
      why = errc::busy;
    text = fmt::format("{}, reachable {}{}", needed, able, detail);
    break;
  }
  case errc::timeout:
    text = fmt::format("{}, {} {} within {} ms{}", needed, op_.writing() ? "acknowledged" : "answered", missing.had,
                       (op_.has_deadline_of_write() ? config.write_timeout : config.read_timeout).count(), detail);
    break;
  case errc::unknown_outcome:
    text = fmt::format("{}, acknowledged {}{}", needed, missing.had, detail);
    break;
  default:
    text = refusal_.empty() ? std::string{in_words(why)} : refusal_;
  }
  failure failed{why, std::move(text)};
  auto may_have_written = why == errc::unknown_outcome || (why == errc::timeout && op_.writing());
  context().reply_failure(op_, may_have_written ? with_unknown_outcome(std::move(failed)) : std::move(failed));
}

} // namespace crema
