#include "gateway/context/channel_table.hpp"

#include "base/glob.hpp"
#include "base/text.hpp"
#include "base/work_limit.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

void channel_table::set(counts& of_node, subscription kind, const std::string& name, size_t subscribers) {
  auto before = std::exchange(of_node[kind][name], subscribers);
  if (subscribers == 0)
    of_node[kind].erase(name);
  if ((total_[kind][name] += subscribers - before) == 0)
    total_[kind].erase(name);
}

size_t channel_table::count_own(subscription kind, const std::string& name, bool on) {
  std::lock_guard lock{mutex_};
  auto before = own_[kind][name];
  auto now = on ? before + 1 : before - 1;
  set(own_, kind, name, now);
  return now;
}

void channel_table::set_at_peer(node_id peer, subscription kind, const std::string& name, size_t subscribers) {
  std::lock_guard lock{mutex_};
  set(at_peers_[peer], kind, name, subscribers);
}

void channel_table::set_complete(node_id peer) {
  std::lock_guard lock{mutex_};
  at_peers_.try_emplace(peer);
  complete_.insert(peer);
}

void channel_table::forget(node_id peer) {
  std::lock_guard lock{mutex_};
  auto& known = at_peers_[peer];
  for (auto kind : subscription_kinds)
    while (!known[kind].empty())
      set(known, kind, std::string{known[kind].begin()->first}, 0);
  at_peers_.erase(peer);
  complete_.erase(peer);
}

channel_table::counts channel_table::own() const {
  std::lock_guard lock{mutex_};
  return own_;
}

size_t channel_table::own_names(subscription kind) const {
  std::lock_guard lock{mutex_};
  return own_[kind].size();
}

size_t channel_table::own_subscribers(std::string_view channel) const {
  std::lock_guard lock{mutex_};
  auto found = own_[subscription::channel].find(channel);
  return found == own_[subscription::channel].end() ? 0 : found->second;
}

size_t channel_table::subscribers(subscription kind, std::string_view name) const {
  auto found = total_[kind].find(name);
  return found == total_[kind].end() ? 0 : found->second;
}

commands::reply channel_table::receivers(std::string_view channel, bool sharded) const {
  std::lock_guard lock{mutex_};
  if (sharded)
    return commands::reply::count(subscribers(subscription::shard, channel));
  auto count = subscribers(subscription::channel, channel);
  auto add_patterns = [&](work_meter& meter) {
    for (const auto& [pattern, listeners] : total_[subscription::pattern])
      count += protocol::glob_matches(pattern, channel, meter) ? listeners : 0;
  };
  if (!within_work_limit(add_patterns))
    return commands::reply::error("TOOBIG the subscribed patterns take too long to match: use a shorter channel name");
  return commands::reply::count(count);
}

std::vector<node_id> channel_table::unsubscribed_peers(std::string_view channel, bool sharded) const {
  constexpr uint64_t units_max = 5'000'000; // Shards call this for keyspace notifications.
  std::lock_guard lock{mutex_};
  std::vector<node_id> peers;
  for (auto peer : complete_) {
    const auto& known = at_peers_.at(peer);
    if (known[sharded ? subscription::shard : subscription::channel].contains(channel))
      continue;
    const auto& patterns = known[subscription::pattern];
    auto matches = false;
    auto match = [&](work_meter& meter) {
      matches = std::any_of(patterns.begin(), patterns.end(),
                            [&](const auto& x) { return protocol::glob_matches(x.first, channel, meter); });
    };
    if (sharded || (within_work_limit(match, units_max / complete_.size()) && !matches))
      peers.push_back(peer);
  }
  return peers;
}

commands::reply channel_table::describe(const commands::argument_views& args) const {
  using commands::reply;
  auto question = to_lower(args[1]);
  auto kind = question.starts_with("shard") ? subscription::shard : subscription::channel;
  std::lock_guard lock{mutex_};
  if (question == "numpat")
    return reply::count(total_[subscription::pattern].size());
  std::vector<reply> items;
  if (question == "numsub" || question == "shardnumsub") {
    for (auto name = args.begin() + 2; name != args.end(); ++name) {
      items.push_back(reply::bulk(std::string{*name}));
      items.push_back(reply::count(subscribers(kind, *name)));
    }
    return reply::array(std::move(items));
  }
  if (args.size() > 3)
    return reply::error(commands::wrong_arity("pubsub|" + question).error().text);
  auto select = [&](work_meter& meter) {
    for (const auto& [name, listeners] : total_[kind])
      if (args.size() == 2 || protocol::glob_matches(args[2], name, meter))
        items.push_back(reply::bulk(name));
  };
  return within_work_limit(select) ? reply::array(std::move(items)) : reply::error(protocol::costly_pattern);
}

} // namespace crema::gateway::resp
