// How a shard answers the reads that it has collected, after the writes that came with them.
#include "actors/replica/shard.hpp"
#include "protocol/data/outline.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::planted;

namespace {

/// To a read of this kind.
replica_answer::kind answer_of(replica_op::kind read) {
  using answer = replica_answer::kind;
  return read == replica_op::kind::digest    ? answer::digest
         : read == replica_op::kind::outline ? answer::outline
                                             : answer::object;
}

} // namespace

void shard::answer_nothing(size_t source, const replica_op& op, const answer_fn& answer) {
  protocol::vnode empty{op.vnode(), ring_->find_bucket(op.bucket)->conflict, self_, {}};
  replica_answer a;
  a.request = op.request;
  a.what = answer_of(op.what);
  if (op.what != replica_op::kind::digest)
    a.data = empty.expanded({}).value_or("");
  ++reads_done_;
  answer(source, std::move(a));
}

void shard::answer_reads(const answer_fn& answer) {
  if (!failed_early_.empty()) // Clocks know of writes that the store lacks. The node stops at the next flush.
    return reads_.clear();
  reads_done_ += reads_.size();
  reads_.erase(std::remove_if(reads_.begin(), reads_.end(), [&](const read& r) { return vouch(r, answer); }),
               reads_.end());
  for (size_t from = 0; from < reads_.size(); from += reads_at_once)
    answer_reads(from, std::min(from + reads_at_once, reads_.size()), answer);
  reads_.clear();
}

/// Not while the clock has writes that reads do not see yet.
bool shard::tells_clock(const read& r) const { return r.by_clock && !r.seen && !waiting_ && batch_.operations() == 0; }

/// @returns whether the clock was told in place of a digest that would have to come from the disk.
bool shard::vouch(const read& r, const answer_fn& answer) {
  if (r.what != replica_op::kind::digest || !tells_clock(r) || objects_.knows(r.at->node.id(), r.key))
    return false;
  replica_answer a;
  a.request = r.request;
  a.what = replica_answer::kind::digest;
  a.clock = r.at->node.clock().hash();
  ++vouched_;
  answer(r.source, std::move(a));
  return true;
}

void shard::answer_reads(size_t from, size_t to, const answer_fn& answer) {
  std::vector<storage::store::key_ref> keys;
  keys.reserve(to - from);
  for (size_t i = from; i < to; ++i)
    keys.push_back({reads_[i].at->node.id(), reads_[i].key});
  objects_.read(keys, [&](size_t i, std::string_view stored, const storage::status& what) {
    const auto& r = reads_[from + i];
    answer(r.source, answer_to(r, stored, what));
  });
}

/// A session must not go back in time: who lacks what it has seen of the key does not answer.
std::optional<replica_answer> shard::refuse_as_behind(const read& r) const {
  auto lacking = *r.seen;
  lacking.subtract(r.at->node.clock());
  if (auto unwritten = unwritten_.find(r.at->node.id()); unwritten != unwritten_.end()) {
    auto not_yet = *r.seen;
    not_yet.meet(unwritten->second);
    lacking.join(not_yet);
  }
  if (lacking.empty() || planted(bug::session_ignored))
    return std::nullopt;
  replica_answer a;
  a.request = r.request;
  a.status = errc::behind;
  a.data = fmt::format("{} lacks {} of the writes that the session has seen", env_->name, lacking.size());
  return a;
}

replica_answer shard::answer_to(const read& r, std::string_view stored, const storage::status& what) {
  if (r.seen && !r.seen->empty())
    if (auto refused = refuse_as_behind(r))
      return std::move(*refused);
  replica_answer a;
  a.request = r.request;
  auto digest = what.ok() ? r.at->node.digest(stored) : std::nullopt;
  if (!digest) {
    a.status = errc::storage_failure;
    a.data = fmt::format("{}: {}", env_->name, what.ok() ? "a stored object does not decode" : what.error);
    env_->log->error("read failed in bucket {} partition {}: {}; the other owners still answer, restore or wipe this "
                     "node's data directory",
                     r.at->id.bucket, r.at->id.partition, a.data);
    return a;
  }
  a.what = answer_of(r.what);
  a.digest = *digest;
  a.fresh = r.seen && !protocol::is_covered(stored, r.at->everywhere);
  if (r.what != replica_op::kind::digest) {
    a.clock = tells_clock(r) ? r.at->node.clock().hash() : 0;
    std::optional<std::string> outlined;
    if (r.what == replica_op::kind::outline && (outlined = protocol::outline(stored)))
      stored = *outlined;
    auto unwritten = unwritten_.find(r.at->node.id());
    a.data = r.at->node.expanded(stored, unwritten != unwritten_.end() ? &unwritten->second : nullptr).value_or("");
  }
  return a;
}

} // namespace crema
