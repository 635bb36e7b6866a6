#include "gateway/client/replica_wait.hpp"

#include "gateway/context/key_scan.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::gateway::resp {

namespace strong = protocol::strong;

void replica_wait::note_write(vnode_id where, uint32_t partitions) {
  copies_.try_emplace(where.bucket, partitions, not_written).first->second[where.partition] = not_asked;
  last_written_ = where;
}

const protocol::bucket* replica_wait::unsynced_bucket(const cluster_view& view) const {
  for (const auto& [id, copies] : copies_)
    if (const auto* bucket = view.find_bucket(id); bucket != nullptr && bucket->durability != durability::fsync)
      return bucket;
  return nullptr;
}

void replica_wait::follow(const cluster_view& view, uint32_t partitions) {
  for (auto x = copies_.begin(); x != copies_.end();) {
    auto is_gone = view.find_bucket(x->first) == nullptr;
    if (is_gone) // If it was sharded, its keys may be in any partition.
      written_anywhere_.insert(x->first);
    x = is_gone ? copies_.erase(x) : std::next(x);
  }
  for (auto id : std::exchange(written_anywhere_, {}))
    if (const auto* bucket = view.find_or_follow(id)) {
      auto& copies = copies_[bucket->id];
      copies.assign(partitions, not_written);
      for (auto where : vnodes_of(*bucket, partitions))
        copies[where.partition] = not_asked;
    }
}

void replica_wait::begin(goal wanted, const cluster_view& view, const protocol::bucket& selected, uint32_t partitions) {
  follow(view, partitions);
  // One primary is always asked, so that the reply shows an owner that has failed since the last WAIT.
  auto has_written = last_written_ && copies_.contains(last_written_->bucket);
  note_write(has_written ? *last_written_ : vnode_id{selected.id, selected.partition_of({}, partitions)}, partitions);
  goal_ = wanted;
  asked_at_us_.reset();
  error_.clear();
}

std::vector<client_request> replica_wait::ask(uint64_t now_us) {
  if (asked_at_us_ && now_us < *asked_at_us_ + round_us)
    return {};
  asked_at_us_ = now_us;
  asked_.clear();
  least_ = not_asked;
  for (const auto& [bucket, copies] : copies_)
    for (size_t p = 0; p < copies.size(); ++p)
      if (copies[p] == not_asked || (copies[p] != not_written && copies[p] - 1 < goal_.replicas))
        asked_.push_back({bucket, static_cast<partition_id>(p)});
      else if (copies[p] != not_written)
        least_ = std::min<int64_t>(least_, copies[p]);
  std::vector<client_request> requests(awaited_ = asked_.size());
  for (size_t i = 0; i < requests.size(); ++i) {
    requests[i].what = client_request::kind::run;
    requests[i].bucket = asked_[i].bucket;
    requests[i].partition = asked_[i].partition;
    requests[i].key = "-"; // It is about no key.
    requests[i].value = strong::encode({{strong::internal::copies()}, false, {}});
  }
  return requests;
}

void replica_wait::take(size_t index, const client_reply& reply) {
  --awaited_;
  auto told = reply.values.empty() ? std::nullopt : strong::decode_reply(reply.values.front().value);
  if (told && told->what != strong::reply::kind::integer)
    error_ = "ERR a primary runs an older release, which cannot count its replicas: finish the upgrade";
  auto copies = told ? std::clamp<int64_t>(told->number, 1, not_asked - 1) : 1; // Without a primary none is confirmed.
  copies_[asked_[index].bucket][asked_[index].partition] = static_cast<uint8_t>(copies);
  least_ = std::min(least_, copies);
}

bool replica_wait::is_over(uint64_t now_us) const {
  return asked_at_us_ && (replicas() >= goal_.replicas || now_us >= goal_.until_us || !error_.empty());
}

} // namespace crema::gateway::resp
