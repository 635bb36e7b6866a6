#include "protocol/topology/split_guards.hpp"

#include "base/hex.hpp"
#include "base/text.hpp"
#include "protocol/topology/topology_roles.hpp"

namespace crema::protocol {

namespace {

template <class Condition>
std::string rejections_in_words(const ring& now, const rejections& rejecting, Condition counts) {
  std::vector<std::string> parts;
  for (const auto& m : now.members)
    if (auto found = rejecting.find(m.id); found != rejecting.end() && counts(m))
      parts.push_back(m.name + " is running, but refuses the link (" + found->second + ")");
  return joined(parts, "; ");
}

} // namespace

std::string cluster_id_of(uint64_t origin) { return hex_of(origin); }

bool must_yield(const ring& own, const ring& other, const std::string& self, const std::string& caller,
                const std::function<bool(node_id)>& is_up) {
  const auto* there = other.find(self);
  if (other.origin == own.origin || there == nullptr || there->state == member_state::gone)
    return false;
  // A member that was started on the directory of an earlier cluster must not stop a majority. That member yields.
  return own.find(caller) == nullptr || !cure_of_minority(own, is_up).empty();
}

std::string objection_to_force(const ring& now, const std::vector<std::string>& lost, const rejections& rejecting) {
  auto running = rejections_in_words(now, rejecting, [&lost](const member& m) { return contains(lost, m.name); });
  if (running.empty())
    return {};
  return "force-epoch would split the cluster: " + running + " (allowed: members that are stopped)";
}

std::string with_rejections(std::string text, const ring& now, const std::function<bool(node_id)>& is_up,
                            const rejections& rejecting) {
  auto running = rejections_in_words(now, rejecting, [&is_up](const member& m) { return !is_up(m.id); });
  auto cure = running.empty() ? "" : cure_of_minority(now, is_up);
  if (auto at = text.find(cure); !cure.empty() && at != std::string::npos)
    text.replace(at, cure.size(),
                 "a majority of the members: " + running +
                     ". Correct that, and restart the node if it goes on refusing");
  return text;
}

} // namespace crema::protocol
