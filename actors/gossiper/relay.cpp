#include "actors/gossiper/relay.hpp"

#include "actors/errors.hpp"
#include "actors/link/fast_path.hpp"
#include "messages/register.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema {

relay::relay(caf::event_based_actor& self, env_ptr env, std::vector<caf::actor> listeners)
    : self_(self), env_(std::move(env)), listeners_(std::move(listeners)),
      routes_(env_->self, env_->config.peers.suspect_after / 2) {}

// -- Routes of this node ----------------------------------------------------------------------------------------------

void relay::on_linked(const peer_linked& x) {
  peers_.insert_or_assign(x.node,
                          peer{x.handles, x.version, protocol::steady_contact{env_->config.peers.suspect_after / 2}});
  tell_gateway();
}

void relay::on_unlinked(node_id node) {
  peers_.erase(node);
  tell_gateway();
}

void relay::on_liveness(node_id node, bool up) {
  if (auto found = peers_.find(node); found != peers_.end()) {
    found->second.is_down = !up;
    found->second.reaches.clear();
    found->second.reached = 0;
    found->second.reaches_self = false;
  }
  routes_.on_liveness(node, up);
  update_routes();
}

void relay::on_heartbeat(const heartbeat& h) {
  auto& from = peers_.at(h.from);
  from.time = h.time;
  if (from.older_links != h.older_links) {
    auto before = from;
    from.older_links = h.older_links;
    for (const auto& [node, via] : routes_.routes())
      if (via == h.from && before.version_towards(node) != from.version_towards(node))
        tell_route(node, via);
  }
  if (from.reaches != h.reaches) {
    from.reaches = h.reaches;
    auto nodes = h.version >= heartbeat::first_with_id_ranges ? protocol::from_id_ranges(h.reaches) : h.reaches;
    from.reached = nodes.size();
    from.reaches_self = std::binary_search(nodes.begin(), nodes.end(), env_->self);
    routes_.on_reached(h.from, std::move(nodes));
    update_routes();
  } else if (reachable_.empty()) { // The gateway starts after the links.
    tell_gateway();
  }
  from.contact.on_heartbeat(protocol::monotonic{h.heard}, from.reaches_self, now());
}

void relay::on_tick() {
  update_routes();
  if (auto* gateway = env_->shared->gateway.load())
    gateway->on_tick();
  auto unanswerable = now() - primary_timeout(env_->config) - env_->config.read_timeout;
  for (auto x = forwarded_.begin(); x != forwarded_.end() && x->second.at < unanswerable;)
    x = x->second.progressed_at < unanswerable ? forwarded_.erase(x) : std::next(x);
}

void relay::update_routes() {
  for (const auto& [node, via] : routes_.update(now())) {
    if (via)
      env_->record({.kind = protocol::event_kind::link,
                    .text = fmt::format("{1} still reaches {0}, so the link to {0} is broken: requests go through {1}",
                                        env_->name_of(node), env_->name_of(*via)),
                    .is_warning = true});
    tell_route(node, via);
  }
  tell_gateway();
}

uint16_t relay::peer::version_towards(node_id node) const {
  return version < heartbeat::first_with_older_links ? first_with_relays
                                                     : std::min(version, value_or(older_links, node, version));
}

void relay::tell_route(node_id node, std::optional<node_id> via) {
  peer_route route{node, via, {}};
  if (via) {
    const auto& by = peers_.at(*via);
    route.relay = by.handles.gossiper;
    route.version = by.version_towards(node);
  }
  for (const auto& listener : listeners_)
    self_.send(listener, route);
}

const relay::peer* relay::first_hop(node_id node) const {
  auto found = peers_.find(value_or(routes_.routes(), node, node));
  return found != peers_.end() && !found->second.is_down ? &found->second : nullptr;
}

void relay::tell_gateway() {
  auto* gateway = env_->shared->gateway.load();
  if (gateway == nullptr)
    return;
  std::map<node_id, bool> reachable;
  auto add = [&](node_id node) {
    if (const auto* hop = first_hop(node))
      reachable[node] = hop->version >= first_with_client_notes;
  };
  for (const auto& [node, x] : peers_)
    add(node);
  for (const auto& [node, via] : routes_.routes())
    add(node);
  if (reachable != reachable_) {
    reachable_ = std::move(reachable);
    gateway->on_peers(reachable_);
  }
}

std::vector<node_id> relay::reaches() const {
  std::vector<node_id> nodes;
  for (const auto& [node, x] : peers_)
    if (routes_.is_up(node) && x.version >= first_with_relays)
      nodes.push_back(node);
  return nodes;
}

std::map<node_id, uint16_t> relay::older_links() const {
  std::map<node_id, uint16_t> versions;
  for (const auto& [node, x] : peers_)
    if (x.version < env_->speaks.newest)
      versions.emplace(node, x.version);
  return versions;
}

void relay::publish(const publication& x) {
  auto oldest = x.sharded ? first_with_client_notes : first_with_modes;
  auto is_spared = [&x, at = now()](node_id node, const peer& to) {
    return to.version >= first_with_subscriptions && to.contact.holds(at) &&
           std::binary_search(x.unsubscribed.begin(), x.unsubscribed.end(), node);
  };
  for (const auto& [node, to] : peers_)
    if (to.version >= oldest && !routes_.routes().contains(node) && !is_spared(node, to))
      self_.send(to.handles.gossiper, publication{to.version, x.from, x.channel, x.text, x.sharded});
  for (const auto& [node, via] : routes_.routes())
    if (const auto& by = peers_.at(via); by.version >= oldest)
      self_.send(by.handles.gossiper,
                 relayed_publication{by.version, node, {by.version, x.from, x.channel, x.text, x.sharded}});
}

void relay::pass_on(client_note& x) {
  auto* gateway = env_->shared->gateway.load();
  auto is_own = x.from == env_->self; // Such a note gets its version only here.
  if (gateway == nullptr || (!is_own && !env_->speaks.include(x.version)))
    return;
  if (x.to == env_->self)
    return gateway->on_note(x.from, x.bytes);
  const auto* hop = is_own ? first_hop(x.to) : target(x.version, x.to);
  if (hop == nullptr || hop->version < first_with_client_notes)
    return; // The gateways notice the gap.
  x.version = hop->version;
  self_.send(hop->handles.gossiper, std::move(x));
}

// -- Messages of other nodes ------------------------------------------------------------------------------------------

const relay::peer* relay::target(uint16_t version, node_id to) const {
  auto found = peers_.find(to);
  auto usable = found != peers_.end() && found->second.version >= first_with_relays && env_->speaks.include(version);
  return usable ? &found->second : nullptr;
}

void relay::forward(relayed_batch& x) {
  const auto* to = target(x.version, x.to);
  if (to == nullptr)
    return; // The next heartbeat tells the sender.
  if (!unpack_or_log(*env_, x.message))
    return;
  const auto& batch = x.message;
  auto& entry = forwarded_[next_request_];
  entry = {caf::actor_cast<caf::actor>(self_.current_sender()), x.version, {}, now(), now()};
  // The receiver refuses writes that may be old, so the time that the batch has travelled so far counts there too.
  auto in_time = batch.heard >= 0 && batch.heard <= now().count();
  auto heard = in_time ? to->time - (now().count() - batch.heard) : -1;
  const auto& replicas = to->handles.replicas;
  std::vector<replica_batch> by_shard(replicas.size(), {to->version, batch.epoch, batch.from, heard, {}});
  for (auto& op : x.message.ops) {
    entry.requests.push_back(std::exchange(op.request, next_request_++));
    by_shard[op.partition % replicas.size()].ops.push_back(std::move(op));
  }
  for (size_t shard = 0; shard < replicas.size(); ++shard)
    if (!by_shard[shard].ops.empty())
      self_.send(replicas[shard], std::move(by_shard[shard]));
}

void relay::send_back(answer_batch& x) {
  if (!unpack_or_log(*env_, x))
    return;
  std::map<caf::actor, answer_batch> by_coordinator;
  for (auto& a : x.answers) {
    auto after = forwarded_.upper_bound(a.request);
    if (after == forwarded_.begin())
      continue; // Its coordinator has stopped waiting.
    auto& [first, batch] = *std::prev(after);
    if (a.request - first >= batch.requests.size())
      continue;
    if (a.what == replica_answer::kind::progress) {
      if (batch.version < first_with_progress)
        continue;
      batch.progressed_at = now();
    }
    a.request = batch.requests[a.request - first];
    auto out = by_coordinator.try_emplace(batch.coordinator, answer_batch{batch.version, x.epoch, x.from, {}}).first;
    out->second.answers.push_back(std::move(a));
  }
  for (auto& [coordinator, answers] : by_coordinator)
    self_.send(coordinator, std::move(answers));
}

void relay::forward(relayed_publication& x) {
  if (const auto* to = target(x.version, x.to);
      to != nullptr && (!x.message.sharded || to->version >= first_with_client_notes)) {
    x.message.version = to->version;
    self_.send(to->handles.gossiper, std::move(x.message));
  }
}

template <class Reply, class Request>
caf::result<Reply> relay::ask(relayed<Request>& x, partition_id partition) {
  const auto* to = target(x.version, x.to);
  if (to == nullptr)
    return make_errc(errc::no_quorum, env_->name + " cannot reach it either");
  auto promise = self_.make_response_promise<Reply>();
  x.message.version = to->version;
  const auto& replicas = to->handles.replicas;
  self_.request(replicas[partition % replicas.size()], late_after(env_->config), std::move(x.message))
      .then(
          [promise, version = x.version](Reply& reply) mutable {
            reply.version = version;
            promise.deliver(std::move(reply));
          },
          [promise](const caf::error& why) mutable { promise.deliver(why); });
  return promise;
}

caf::result<scrub_found> relay::forward(relayed_listing& x) { return ask<scrub_found>(x, x.message.partition); }

caf::result<feed_reply> relay::forward(relayed_feed& x) { return ask<feed_reply>(x, x.message.vnode().partition); }

caf::result<inspect_reply> relay::forward(relayed_inspection& x) { return ask<inspect_reply>(x, x.message.partition); }

caf::result<count_reply> relay::forward(relayed_count& x) {
  return ask<count_reply>(x, x.message.partitions.empty() ? 0 : x.message.partitions.front());
}

} // namespace crema
