#include "actors/replica/replica_links.hpp"

#include "actors/link/fast_path.hpp"

namespace crema {

void replica_links::send(loop_actor& self, const node_env& env, uint64_t epoch, log_outbox& messages) {
  struct together {
    uint64_t count = 0;
    std::string bytes;
  };
  std::map<std::pair<node_id, size_t>, together> by_replica;
  messages.take([&](node_id to, partition_id partition, std::string_view bytes) {
    if (auto found = peers_.find(to); found != peers_.end() && found->second.version >= first_with_modes) {
      auto& all = by_replica[{to, partition % found->second.replicas.size()}];
      ++all.count;
      all.bytes.append(bytes);
    }
  });
  for (auto& [to, all] : by_replica) {
    const auto& p = peers_.at(to.first);
    auto bytes_max = p.version >= first_with_pieces ? env.pages.piece_bytes : SIZE_MAX;
    std::string count;
    protocol::byte_writer{count}.varint(all.count);
    for (auto& piece : protocol::cut_into_pieces(count + std::move(all.bytes), bytes_max)) {
      log_batch batch;
      batch.version = p.version;
      batch.epoch = epoch;
      batch.from = env.self;
      batch.messages = std::move(piece);
      send_batch(self, p.replicas[to.second], std::move(batch));
    }
  }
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
