#include "actors/coordinator/listing_service.hpp"

#include "actors/errors.hpp"

namespace crema {

/// Asks the peer's replica that has the partition, directly or through the relay.
template <class Request, class OnReply, class OnError>
void listing_service::ask_replica(const coordinator_peer& p, partition_id partition, Request what,
                                  std::chrono::milliseconds timeout, OnReply on_reply, OnError on_error) {
  what.version = p.route.via ? peers_[to_index(*p.route.via)].version : p.version;
  what.epoch = nodes().ring().epoch;
  auto version = what.version;
  auto asked = p.route.via
                   ? self_.request(p.route.relay, timeout, relayed<Request>{version, p.route.node, std::move(what)})
                   : self_.request(p.replicas[partition % p.replicas.size()], timeout, std::move(what));
  asked.then(std::move(on_reply), std::move(on_error));
}

void listing_service::look(node_id at, scrub_request what, told then) {
  const auto& p = peers_[to_index(at)];
  if (p.replicas.empty() && !p.route.via)
    return then(nullptr, {errc::no_quorum, env_->name_of(at) + ": " + p.why});
  what.expires_ms = env_->wall_ms();
  auto partition = what.partition;
  ask_replica(
      p, partition, std::move(what), env_->config.read_timeout, [then](const scrub_found& found) { then(&found, {}); },
      [name = env_->name_of(at), then](const caf::error& e) { then(nullptr, {errc_of(e), name + ": " + text_of(e)}); });
}

void listing_service::ask_clock(node_id at, vnode_id vnode, std::function<void(result<protocol::dot_clock>)> then) {
  const auto& p = peers_[to_index(at)];
  if (p.replicas.empty())
    return then(fail(errc::no_quorum, p.why));
  auto request = clock_request{}.about(nodes().ring().epoch, vnode);
  request.version = p.version;
  self_.request(p.replicas[vnode.partition % p.replicas.size()], env_->config.read_timeout, request)
      .then(
          [then](const clock_reply& x) {
            auto clock = protocol::dot_clock::decode(x.clock);
            then(clock ? result<protocol::dot_clock>{std::move(*clock)} : fail("the clock is malformed"));
          },
          [then](const caf::error& e) { then(fail(errc_of(e), text_of(e))); });
}

void listing_service::ask_feed(node_id at, feed_request what, std::function<void(result<std::string>)> then) {
  const auto& p = peers_[to_index(at)];
  if (p.replicas.empty() && !p.route.via)
    return then(fail(errc::no_quorum, env_->name_of(at) + ": " + p.why));
  auto partition = what.vnode().partition;
  ask_replica(
      p, partition, std::move(what), env_->config.read_timeout, [then](feed_reply& x) { then(std::move(x.bytes)); },
      [name = env_->name_of(at), then](const caf::error& e) { then(fail(errc_of(e), name + ": " + text_of(e))); });
}

void listing_service::ask_to_inspect(node_id at, inspect_request what,
                                     std::function<void(result<inspect_reply>)> then) {
  const auto& p = peers_[to_index(at)];
  if (!nodes().reachable(at) || (p.replicas.empty() && !p.route.via))
    return then(fail(errc::no_quorum, "down"));
  if (nodes()[at].version < first_with_inspections)
    return then(fail(errc::no_quorum, "runs an older release"));
  auto partition = what.partition;
  ask_replica(
      p, partition, std::move(what), env_->config.read_timeout, [then](inspect_reply& x) { then(std::move(x)); },
      [then](const caf::error& e) { then(fail(errc_of(e), text_of(e))); });
}

size_t listing_service::request_group(node_id at, partition_id partition) const {
  return peers_[to_index(at)].request_group(partition);
}

void listing_service::count(node_id at, const count_request& what, const counted& then) {
  auto number = ++counts_begun_;
  counts_.emplace(number, std::pair{at, then});
  ask_replica(
      peers_[to_index(at)], what.partitions.front(), what, count_timeout,
      [this, number](const count_reply& r) { end_count(number, r.keys); },
      [this, number](const caf::error& e) { end_count(number, fail(errc_of(e), text_of(e))); });
}

void listing_service::end_count(uint64_t number, result<uint64_t> keys) {
  if (auto count = counts_.extract(number))
    count.mapped().second(std::move(keys));
}

void listing_service::end_lost_counts() {
  auto is_lost = [this](const auto& x) { return !peers_[to_index(x.second.first)].usable(); };
  while (const auto* lost = first_where(counts_, is_lost)) // The callback may begin another count.
    end_count(lost->first, fail(errc::no_quorum, peers_[to_index(lost->second.first)].why));
}

void listing_service::submit(std::shared_ptr<reply_sink> sink, std::vector<client_request> requests) {
  for (auto& request : requests)
    table_.on_request(sink, std::move(request), now());
  want_flush_();
}

bool listing_service::try_again(list_query& query, errc why) {
  if (query.give_up_at.count() == 0)
    query.give_up_at = now() + (why == errc::unseen ? env_->config.read_timeout : list_patience);
  if (now() + list_pause > query.give_up_at)
    return false;
  self_.delayed_send(&self_, list_pause, std::move(query));
  return true;
}

} // namespace crema
