#include "actors/node/backend.hpp"

#include "protocol/ring/slot.hpp"

#include <functional>

namespace crema {

/// A request goes to the lane that has its partition. So each coordinator has one replica of each node to talk to, and
/// its batches are not cut into as many pieces as there are lanes. Any other coordinator would do, at more cost.
void actor_backend::submit(client_batch batch) {
  if (coordinators_.size() == 1)
    return caf::anon_send(coordinators_.front(), std::move(batch));
  std::vector<std::vector<client_request>> by_lane(coordinators_.size());
  for (auto& x : batch.requests) {
    auto partition = x.partition ? *x.partition : protocol::partition_of(x.key, partitions_);
    by_lane[partition % by_lane.size()].push_back(std::move(x));
  }
  for (size_t i = 0; i < by_lane.size(); ++i)
    if (!by_lane[i].empty())
      caf::anon_send(coordinators_[i], client_batch{batch.sink, std::move(by_lane[i])});
}

void actor_backend::status(std::function<void(std::string json)> answer) {
  caf::anon_send(node_, status_query{std::move(answer)});
}

void actor_backend::sync_point(uint64_t id, std::function<void(std::string json)> answer) {
  caf::anon_send(node_, sync_point_query{id, std::move(answer)});
}

void actor_backend::repair(repair_order order, std::function<void(std::string json)> answer) {
  caf::anon_send(node_, repair_query{order, std::move(answer)});
}

void actor_backend::topology(topology_order order, std::function<void(std::string json)> answer) {
  caf::anon_send(node_, topology_query{std::move(order), std::move(answer)});
}

void actor_backend::publish(std::string channel, std::string text, bool sharded, std::vector<node_id> unsubscribed) {
  caf::anon_send(
      node_,
      publication{message_version_newest, {}, std::move(channel), std::move(text), sharded, std::move(unsubscribed)});
}

void actor_backend::send_note(node_id to, std::string note) {
  caf::anon_send(node_, client_note{message_version_newest, {}, to, std::move(note)});
}

void actor_backend::share_script(script_news news, std::function<void()> done) {
  caf::anon_send(node_, script_query{std::move(news), std::move(done)});
}

void actor_backend::count_keys(bucket_id bucket,
                               std::function<void(std::optional<uint64_t> count, std::string error)> answer) {
  caf::anon_send(node_, count_query{bucket, std::move(answer)});
}

void actor_backend::read_changes(protocol::feed_query query, std::function<void(protocol::feed_result)> answer) {
  auto at = (query.cursor.bucket + query.now_ms) % coordinators_.size();
  caf::anon_send(coordinators_[at], changes_query{std::move(query), std::move(answer)});
}

void actor_backend::inspect_keys(inspection what, std::function<void(result<inspection_result>)> answer) {
  caf::anon_send(coordinators_.front(), inspection_query{std::move(what), std::move(answer)});
}

void actor_backend::list_keys(key_query query, std::function<void(key_page)> answer) {
  auto at = query.partition % coordinators_.size();
  caf::anon_send(coordinators_[at], list_query{std::move(query), std::move(answer)});
}

} // namespace crema
