#include "actors/modes/eventual/eventual_operation.hpp"

#include "base/error_words.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

/// Who could have been asked for what is missing.
std::vector<node_id> eventual_operation::could_have_been_asked(const protocol::shortfall& missing) {
  std::vector<node_id> nodes{nodes_.begin(), nodes_.begin() + static_cast<ptrdiff_t>(owners_)};
  if (missing.changing)
    nodes = context_.peers.ring().also_written(partition, *bucket);
  if (missing.local) {
    auto zone = demand_on(nodes, missing.changing).zone;
    for (auto i = nodes.size(); i-- > 0;)
      if (zone.is_remote(i))
        nodes.erase(nodes.begin() + static_cast<ptrdiff_t>(i));
  }
  if (!bucket->sloppy || missing.owners)
    return nodes;
  const auto& list = context_.peers.preference_list(partition, *bucket);
  for (auto node = list.begin() + static_cast<ptrdiff_t>(owners_); node != list.end(); ++node)
    if (std::find(nodes.begin(), nodes.end(), *node) == nodes.end()) // Else a former owner.
      nodes.push_back(*node);
  return nodes;
}

/// "n2 down, n3 silent"
std::string eventual_operation::missing_nodes(std::vector<node_id> nodes, bool has_waited) const {
  constexpr size_t named_max = 8;
  std::sort(nodes.begin(), nodes.end()); // By name: the same for every key.
  std::string text;
  size_t count = 0;
  auto damaged = context_.env->shared->condition.damaged_members();
  for (auto node : nodes) {
    const auto& x = context_.peers[node];
    auto asked = may_ask(node);
    auto at = index_of(node);
    const auto* why = context_.peers.awaited().include(node) ? "not linked yet"
                      : !x.usable                            ? "down"
                      : lacks_room(node)                     ? "full"
                      : x.overloaded()                       ? "overloaded"
                      : asked && said_incomplete(at)         ? (damaged.count(node) > 0 ? "damaged" : "incomplete")
                      : asked && owes(at) && has_waited      ? "silent"
                                                             : nullptr;
    if (why != nullptr && ++count <= named_max)
      text += fmt::format("{}{} {}", text.empty() ? "" : ", ", context_.env->name_of(node), why);
  }
  return count <= named_max ? text : text + fmt::format(" and {} more", count - named_max);
}

void eventual_operation::reply_failed(errc why, const protocol::shortfall& missing) {
  if (why == errc::busy && may_wait_for_disk()) {
    read_next_ = true;
    return;
  }
  auto nodes = could_have_been_asked(missing);
  auto is_incomplete = [this](node_id node) { return may_ask(node) && said_incomplete(index_of(node)); };
  // Refusals end a request before the other owners have had time to answer.
  auto lacking =
      missing_nodes(nodes, why != errc::no_quorum || std::none_of(nodes.begin(), nodes.end(), is_incomplete));
  auto detail = (lacking.empty() ? "" : ": " + lacking) + (refusal_.empty() ? "" : "; " + refusal_);
  auto needed = fmt::format("needed {}{}{}", missing.needed,
                            missing.local    ? " owners in this zone"
                            : missing.owners ? " owners"
                                             : "",
                            missing.changing ? " of those that the key moves between" : "");
  const auto& config = context_.env->config;
  std::string text;
  switch (why) {
  case errc::no_space:
  case errc::no_quorum: {
    if (met_full_disk_ || std::any_of(nodes.begin(), nodes.end(), [this](node_id node) { return lacks_room(node); })) {
      why = errc::no_space;
      text = fmt::format("{} ({}{})", in_words(why), needed, detail);
      break;
    }
    auto able = std::count_if(nodes.begin(), nodes.end(),
                              [&](node_id node) { return context_.peers.reachable(node) && !is_incomplete(node); });
    if (std::any_of(nodes.begin(), nodes.end(),
                    [this](node_id node) { return context_.peers[node].usable && context_.peers[node].overloaded(); }))
      why = errc::busy;
    text = fmt::format("{}, reachable {}{}", needed, able, detail);
    break;
  }
  case errc::timeout:
    text = fmt::format("{}, {} {} within {} ms{}", needed, writing() ? "acknowledged" : "answered", missing.had,
                       (has_deadline_of_write() ? config.write_timeout : config.read_timeout).count(), detail);
    break;
  case errc::unknown_outcome:
    text = fmt::format("{}, acknowledged {}{}", needed, missing.had, detail);
    break;
  default:
    text = refusal_.empty() ? std::string{in_words(why)} : refusal_;
  }
  failure failed{why, std::move(text)};
  auto may_have_written = why == errc::unknown_outcome || (why == errc::timeout && writing());
  context_.reply_failure(*this, may_have_written ? with_unknown_outcome(std::move(failed)) : std::move(failed));
}

} // namespace crema
