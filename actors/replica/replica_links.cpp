#include "actors/replica/replica_links.hpp"

#include "actors/link/fast_path.hpp"

namespace crema {

bool replica_links::send(loop_actor& self, const node_env& env, uint64_t epoch, log_outbox& messages) {
  constexpr size_t alone_bytes = size_t{64} << 10, together_bytes = size_t{512} << 10;
  auto send_bytes = [&](const peer& p, size_t shard, std::string bytes) {
    auto bytes_max = p.version >= first_with_pieces ? env.pages.piece_bytes : SIZE_MAX;
    for (auto& piece : protocol::cut_into_pieces(std::move(bytes), bytes_max))
      send_batch(self, p.replicas[shard], log_batch{p.version, epoch, env.self, std::move(piece)});
  };
  auto send_collected = [&](peer& p, size_t shard) {
    auto all = std::exchange(p.collected[shard], {});
    if (all.count == 0)
      return;
    std::string count;
    protocol::byte_writer{count}.varint(all.count);
    send_bytes(p, shard, count + std::move(all.bytes));
  };
  if (messages.empty())
    return true;
  auto routine = true;
  for (auto& x : messages) {
    auto found = peers_.find(x.to);
    if (found == peers_.end() || found->second.version < first_with_modes)
      continue;
    routine = routine && x.routine;
    auto& p = found->second;
    auto shard = x.partition % p.replicas.size();
    auto& all = p.collected[shard];
    if (x.batch.size() < alone_bytes) {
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
  for (auto& [node, p] : peers_)
    for (size_t shard = 0; shard < p.collected.size(); ++shard)
      send_collected(p, shard);
  return routine;
}

void replica_links::wait_for_ring(log_batch x) {
  bytes_ += x.messages.size();
  waiting_.push_back(std::move(x));
  if (bytes_ > waiting_bytes_max()) { // Its senders notice that nothing was taken.
    waiting_.clear();
    bytes_ = 0;
  }
}

} // namespace crema
