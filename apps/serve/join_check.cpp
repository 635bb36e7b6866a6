#include "apps/serve/join_check.hpp"

#include "apps/serve/cluster_age.hpp"

#include <fmt/format.h>

namespace crema::cli::serving {

namespace {

/// A node shows its ring only for the address of a member, so this request names the node's own address.
std::optional<protocol::ring> ring_behind(const peer_reply& reply, const serve_options& options,
                                          config::cluster_config config, const protocol::ring& own) {
  const auto* known = own.find(reply.member);
  config.nodes.front().host = known != nullptr ? known->host : reply.from.host;
  config.nodes.front().peer_port = reply.from.port;
  return ask_places(options, config, {{join_place::kind::peer, reply.from, reply.member, {}}}).front().ring;
}

std::vector<peer_reply> members_at_join(const serve_options& options, const config::cluster_config& config,
                                        const protocol::ring& own) {
  const auto& me = config.nodes.front();
  std::vector<peer_reply> members;
  for (auto& reply : ask_places(options, config, listed_places(options, options.join, {me.host, me.resp_port}))) {
    if (reply.what != peer_reply::kind::member)
      continue;
    if (!reply.ring)
      reply.ring = ring_behind(reply, options, config, own);
    members.push_back(std::move(reply));
  }
  return members;
}

} // namespace

result<void> join_check::begin(const serve_options& options, config::cluster_config config,
                               const protocol::ring& ring) {
  constexpr std::chrono::seconds answers_take{2};
  auto& me = config.nodes.front();
  if (const auto* known = ring.find(me.name);
      known == nullptr || known->host != me.host || known->peer_port != me.peer_port)
    me.peer_port = 0; // Members refuse a request that claims a known name for another address.
  ask_members_ = [&options, ring, asking = std::move(config)] { return members_at_join(options, asking, ring); };
  ask();
  if (asked_.wait_for(answers_take) != std::future_status::ready)
    return {};
  for (const auto& reply : asked_.get())
    if (reply.ring && supersedes(*reply.ring, ring))
      return fail(
          fmt::format("--join: {0} serves another cluster, which has loaded data of Redis and is newer than the "
                      "one in {1}. To join it, use an empty --dir. To keep this data instead, stop {0} first",
                      reply.member, options.dir));
  return {};
}

void join_check::ask() {
  // A member that was away when this node joined does not know it either, but links with it soon.
  constexpr std::chrono::seconds links_take{3};
  asked_ = std::async(std::launch::async, ask_members_);
  due_ = std::chrono::steady_clock::now() + links_take;
}

void join_check::poll(const node_hooks::node_view& node, spdlog::logger& log) {
  auto is_linked = [&node](const std::string& name) {
    const auto* member = node.ring->find(name);
    return member != nullptr && node.is_up(member->id);
  };
  for (auto x = strangers_.begin(); x != strangers_.end();)
    x = is_linked(*x) ? strangers_.erase(x) : std::next(x);
  if (!asked_.valid() && ask_members_ && strangers_.empty() && (!has_answer_ || !node.rejecting.empty()))
    ask();
  if (!asked_.valid() || std::chrono::steady_clock::now() < due_ ||
      asked_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
    return;
  for (const auto& reply : asked_.get()) {
    has_answer_ = true;
    auto is_own = (reply.ring && reply.ring->origin == node.origin) || is_linked(reply.member);
    if (!is_own && strangers_.insert(reply.member).second)
      log.warn("--join: {0} has answered for another cluster, but this node serves the data in its own --dir. If that "
               "data is outdated, as after a trial, stop this node now and empty its --dir. See also the log of {0}, "
               "which may have stopped",
               reply.member);
  }
  asked_ = {};
}

std::string join_check::difference() const {
  if (strangers_.empty())
    return {};
  return "--join (" + *strangers_.begin() + " has answered for another cluster, which may hold newer data)";
}

} // namespace crema::cli::serving
