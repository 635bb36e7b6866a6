#include "actors/replica/replica_links.hpp"

#include "actors/link/fast_path.hpp"

namespace crema {

void replica_links::add(const node_env& env, const peer_linked& x) {
  protocol::piece_queue queue{x.version >= first_with_pieces && x.node != env.self ? env.pages.piece_bytes : SIZE_MAX,
                              x.version >= first_with_piece_receipts};
  peers_.insert_or_assign(
      x.node, peer{x.handles.replicas, x.version, std::vector<together>(x.handles.replicas.size()), std::move(queue)});
}

bool replica_links::take_receipt(loop_actor& self, const node_env& env, const log_batch& x) {
  if (protocol::is_piece(x.messages) && x.version >= first_with_piece_receipts && env.speaks.include(x.version))
    send_batch(self, caf::actor_cast<caf::actor>(self.current_sender()),
               log_batch{x.version, x.epoch, env.self, protocol::piece_receipt});
  if (x.messages != protocol::piece_receipt)
    return false;
  if (auto found = peers_.find(x.from); found != peers_.end())
    found->second.queue.on_receipt(env.own_time(), std::chrono::microseconds{env.wall_micros()});
  return true;
}

bool replica_links::send(loop_actor& self, const node_env& env, uint64_t epoch, log_outbox& messages) {
  constexpr size_t alone_bytes = size_t{64} << 10, together_bytes = size_t{512} << 10;
  auto send_bytes = [&](const peer& p, size_t shard, std::string bytes) {
    send_batch(self, p.replicas[shard], log_batch{p.version, epoch, env.self, std::move(bytes)});
  };
  auto send_collected = [&](peer& p, size_t shard) {
    auto all = std::exchange(p.collected[shard], {});
    if (all.count == 0)
      return;
    std::string count;
    protocol::byte_writer{count}.varint(all.count);
    send_bytes(p, shard, count + std::move(all.bytes));
  };
  if (messages.empty() && !std::exchange(has_queued_, false))
    return true;
  auto routine = true;
  for (auto& x : messages) {
    auto relay = x.is_transaction ? relays_.find(x.to) : relays_.end();
    auto found = peers_.find(relay != relays_.end() ? relay->second : x.to);
    if (found == peers_.end() || found->second.version < x.first_version)
      continue;
    routine = routine && x.routine;
    auto& p = found->second;
    auto shard = x.partition % p.replicas.size();
    auto& all = p.collected[shard];
    auto overtakes = x.is_transaction && x.batch.size() < std::min(alone_bytes, env.pages.piece_bytes);
    if (!overtakes && p.queue.is_needed_for(x.partition, x.batch.size(), x.is_background)) {
      p.queue.add({x.partition, std::move(x.batch), x.is_background});
    } else if (x.batch.size() < alone_bytes && !x.is_background) { // Joined pages would all seem to have met a queue.
      ++all.count;
      all.bytes.append(std::string_view{x.batch}.substr(1));
      if (all.bytes.size() >= together_bytes)
        send_collected(p, shard);
    } else {
      send_collected(p, shard);
      send_bytes(p, shard, std::move(x.batch));
    }
  }
  messages.clear();
  auto now = env.own_time();
  for (auto& [node, p] : peers_) {
    for (size_t shard = 0; shard < p.collected.size(); ++shard)
      send_collected(p, shard);
    while (auto next = p.queue.take(now))
      send_bytes(p, next->partition % p.replicas.size(), std::move(next->bytes));
    env.shared.write().condition.count_backlog(node, p.queue.take_backlog_bytes());
    has_queued_ = has_queued_ || !p.queue.empty();
  }
  return routine;
}

} // namespace crema
