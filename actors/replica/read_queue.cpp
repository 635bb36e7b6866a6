#include "actors/replica/read_queue.hpp"

#include "actors/replica/session_checks.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/data/outline.hpp"
#include "protocol/data/past.hpp"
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

void read_queue::answer_nothing(size_t source, const replica_op& op, const protocol::vnode& empty,
                                const answer_fn& answer) {
  ++reads_done_;
  if (op.what == replica_op::kind::range)
    return answer(source, empty_page(op, empty.rule()));
  replica_answer a;
  a.request = op.request;
  a.what = answer_of(op.what);
  if (op.what != replica_op::kind::digest)
    a.data = empty.expanded({}, nullptr, convergent_.uses_periods()).value_or("");
  answer(source, std::move(a));
}

bool read_queue::answer_warm_reads(const answer_fn& answer) {
  std::vector<read> kept;
  answer_all(&kept, answer);
  reads_done_ -= kept.size();
  if (!planted(bug::cold_read_dropped))
    for (auto& x : kept)
      add(std::move(x));
  return empty();
}

void read_queue::answer_all(std::vector<read>* kept, const answer_fn& answer) {
  if (!commit_.healthy()) { // Clocks know of writes that the store lacks. The node stops at the next flush.
    ranges_.clear();
    return reads_.clear();
  }
  pacing uninterrupted{nullptr};
  reads_done_ += reads_.size();
  // A read waits for the flush before its own as well. If each may take a third of its time, it is answered or refused
  // before its deadline however many come, as long as the disk serves reads_at_once of them in much less than that.
  auto until = reads_.size() > reads_at_once() ? env_->own_time() + env_->config.read_timeout / 3 : lease_instant{};
  for (size_t from = 0; from < reads_.size(); from += reads_at_once())
    answer_some(from, std::min(from + reads_at_once(), reads_.size()), from > 0 && env_->own_time() > until, kept,
                answer);
  reads_.clear();
  if (!ranges_.empty())
    answer_ranges(kept, answer);
}

/// Not while the clock has writes that reads do not see yet.
bool read_queue::tells_clock(const read& r) const {
  return r.by_clock && !r.seen && !r.at->recovers() && !commit_.waiting() && commit_.batch().operations() == 0;
}

/// For a key that is not in memory: the clock in place of its digest, or a refusal.
std::optional<replica_answer> read_queue::answer_without_disk(const read& r, bool late) {
  auto vouches = r.what == replica_op::kind::digest && tells_clock(r);
  if (!vouches && !late)
    return std::nullopt;
  replica_answer a;
  a.request = r.request;
  if (vouches) {
    a.what = replica_answer::kind::digest;
    a.clock = r.at->node.clock().hash();
    ++vouched_;
  } else {
    a.status = errc::busy;
    a.data = fmt::format("the disk of {} is too slow for so many reads; nothing was done", env_->name);
  }
  return a;
}

void read_queue::answer_some(size_t from, size_t to, bool late, std::vector<read>* kept, const answer_fn& answer) {
  std::vector<storage::store::key_ref> keys;
  keys.reserve(to - from);
  for (size_t i = from; i < to; ++i)
    keys.push_back({reads_[i].at->node.id(), reads_[i].key});
  std::vector<read> large; // Reading their rows changes the cache, so it has to follow the visits.
  auto visit = [&](size_t i, std::string_view stored, const storage::status& what) {
    const auto& r = reads_[from + i];
    if (protocol::convergent::is_head(stored))
      return large.push_back(r);
    constexpr size_t slow_object_bytes = 16 << 10; // Decoding its members takes as long as a read from the disk.
    auto is_slow = stored.size() >= slow_object_bytes && r.at->node.rule() == conflict_rule::crdt;
    auto spared = late && is_slow ? answer_without_disk(r, late) : std::nullopt;
    answer(r.source, spared ? std::move(*spared) : answer_to(r, stored, what));
  };
  auto spares = [&](size_t i) {
    const auto& r = reads_[from + i];
    auto a = answer_without_disk(r, late);
    if (a)
      answer(r.source, std::move(*a));
    return a.has_value();
  };
  std::vector<size_t> cold;
  commit_.objects().read(keys, std::ref(visit), std::ref(spares), kept != nullptr ? &cold : nullptr);
  if (kept != nullptr)
    for (auto i : cold)
      kept->push_back(std::move(reads_[from + i]));
  answer_large(std::move(large), kept, answer);
}

/// Each try of a read finds one more of its cold rows, and the rows of all reads are loaded at the same time.
/// The head and the rows of a large key may differ in age while a batch waits, so the read waits too.
void read_queue::answer_large(std::vector<read> all, std::vector<read>* kept, const answer_fn& answer) {
  constexpr int tries_max = 8;
  for (int tries = 1; !all.empty(); ++tries) {
    std::vector<std::shared_future<void>> loads;
    for (auto& r : std::exchange(all, {})) {
      auto is_answered = false;
      convergent_.take_row_load();
      if (!commit_.waiting() && key_turns::try_quickly([&] { is_answered = read_large(r, false, answer); }) &&
          is_answered)
        continue;
      auto load = convergent_.take_row_load();
      if (!load.valid() || tries == tries_max) {
        queue_large(std::move(r), answer);
      } else if (kept != nullptr) {
        kept->push_back(std::move(r));
      } else {
        all.push_back(std::move(r));
        loads.push_back(std::move(load));
      }
    }
    for (const auto& x : loads)
      x.wait();
  }
}

void read_queue::queue_large(read r, const answer_fn& answer) {
  convergent_keys::long_request request{r.source, r.request, r.at->id, r.key.size() + r.selection.size()};
  auto serve = [this, id = request.vnode, queued = std::move(r)](const answer_fn& later) mutable {
    queued.at = vnodes_.get(id);
    return queued.at != nullptr && read_large(queued, true, later);
  };
  convergent_.queue(request, std::move(serve), answer);
}

bool read_queue::read_large(const read& r, bool may_write, const answer_fn& answer) {
  if (r.what == replica_op::kind::range)
    return read_range(r, true, may_write ? row_access::write : row_access::read, answer) == range_outcome::answered;
  auto selected = select_large(r, r.key, r.selection, may_write, answer);
  if (selected)
    answer(r.source, *selected ? answer_to(r, **selected, {}, true) : answer_to(r, {}, {selected->error().text}, true));
  return selected.has_value();
}

result<void> read_queue::write_batch_first(const answer_fn& answer) {
  return commit_.batch().operations() > 0 ? commit_.write_first(answer) : result<void>{};
}

std::optional<result<std::string>> read_queue::select_large(const read& r, std::string_view name,
                                                            std::string_view selection, bool may_write,
                                                            const answer_fn& answer) {
  std::optional<std::string> selected;
  auto needs_recount = false;
  auto select = [&](protocol::convergent::stored_key& key) {
    needs_recount = key.needs_recount();
    if (needs_recount && !may_write)
      return;
    if (noting_sink sink{commit_.batch(), *r.at}; needs_recount) {
      r.at->node.adopt_convergent(name, key.whole(), key, sink);
      commit_.write_now(answer);
    }
    selected = key.excerpt(selection, key.where().now_ms << 20 ^ r.request);
  };
  auto done = write_batch_first(answer);
  if (done)
    done = convergent_.open(*r.at, name, answer, select);
  if (needs_recount && !may_write)
    return std::nullopt;
  if (!done || !selected)
    return fail(errc::storage_failure, !done ? done.error().text : "the selection or a stored object does not decode");
  return std::move(*selected);
}

replica_answer read_queue::refuse_as_unreadable(const read& r, const std::string& why) const {
  replica_answer a;
  a.request = r.request;
  a.status = errc::storage_failure;
  a.data = fmt::format("{}: {}", env_->name, why);
  env_->log->error("read failed in bucket {} partition {}: {}; the other owners still answer", r.at->id.bucket,
                   r.at->id.partition, a.data);
  return a;
}

replica_answer read_queue::refuse_as_recovering(const read& r) const {
  replica_answer a;
  a.request = r.request;
  a.status = errc::incomplete;
  a.data = env_->name + " may have lost writes in a crash of its machine";
  return a;
}

bool read_queue::lacks_summarized(const read& r, std::string_view stored) const {
  auto excerpt = protocol::past::decode(r.excerpt);
  if (!excerpt || excerpt->summaries().empty())
    return false;
  auto readable = commit_.readable_clock(r.at->node);
  // The writes behind the summary of a self-contained value reached this disk before that value.
  auto is_untouched =
      r.at->recovers() && !r.at->had_doubts && is_untouched_by_crash(*r.at, vnodes_.self(), r.sole_source);
  auto is_in_doubt = r.at->after_crash && !is_untouched;
  return !has_summarized_writes(*env_, {vnodes_.ring(), env_->self, r.at->id, readable, is_in_doubt}, *excerpt,
                                protocol::skim_lww(stored).value_or(protocol::lww_view{}).place().time);
}

/// For a vnode that recovers. A register that is the newest write of the session, or newer, wins over any lost one.
bool read_queue::may_have_lost(const read& r, std::string_view stored) const {
  auto x = protocol::skim_lww(stored).value_or(protocol::lww_view{}).place();
  auto is_newest = r.latest != 0 && (x.time > r.latest || (x.time == r.latest && x.id.replica == vnodes_.self()));
  return !is_newest && !is_untouched_by_crash(*r.at, vnodes_.self(), r.sole_source);
}

/// A session must not go back in time: a replica that lacks a write that the session has seen of the key does not
/// answer, unless the stored version has replaced that write.
std::optional<replica_answer> read_queue::refuse_as_behind(const read& r, std::string_view stored) const {
  auto lacking = *r.seen;
  lacking.subtract(r.at->node.clock());
  if (const auto* unwritten = commit_.unwritten(r.at->node.id())) {
    auto not_yet = *r.seen;
    not_yet.meet(*unwritten);
    lacking.join(not_yet);
  }
  if (!lacking.empty() && !r.excerpt.empty() && !planted(bug::overwritten_awaited))
    if (auto excerpt = protocol::past::decode(r.excerpt))
      lacking.meet(excerpt->not_replaced_by(stored));
  if ((lacking.empty() && !lacks_summarized(r, stored)) || planted(bug::session_ignored))
    return std::nullopt;
  replica_answer a;
  a.request = r.request;
  a.status = errc::behind;
  a.data = lacking.empty()
               ? env_->name + " may lack writes that were made while members were absent"
               : fmt::format("{} lacks {} of the writes that the session has seen", env_->name, lacking.size());
  return a;
}

replica_answer read_queue::answer_to(const read& r, std::string_view stored, const storage::status& what,
                                     bool is_selected) {
  if (r.seen && !(r.seen->empty() && r.excerpt.empty()))
    if (auto refused = refuse_as_behind(r, stored))
      return std::move(*refused);
  replica_answer a;
  a.request = r.request;
  if (r.at->recovers()) {
    if (may_have_lost(r, stored))
      return refuse_as_recovering(r);
    a.sole_source = is_self_contained(*r.at, stored) ? vnodes_.self() : 0;
  }
  auto is_readable = what.ok();
  std::optional<std::string> selected;
  auto is_convergent = r.at->node.rule() == conflict_rule::crdt;
  auto with_periods = is_convergent && convergent_.uses_periods();
  if (is_readable && !is_selected && !r.selection.empty() && is_convergent) {
    selected = protocol::convergent::excerpt(stored, r.selection, with_periods ? env_->wall_ms() : 0);
    is_readable = selected.has_value();
    if (selected)
      stored = *selected;
  }
  auto digest = is_readable ? r.at->node.digest(stored) : std::nullopt;
  if (!digest)
    return refuse_as_unreadable(r, what.ok() ? "a stored object does not decode" : what.error);
  a.what = answer_of(r.what);
  a.digest = *digest;
  a.fresh = r.seen && !protocol::is_covered(stored, r.at->everywhere);
  fresh_read_ = fresh_read_ || a.fresh;
  if (r.what != replica_op::kind::digest) {
    a.clock = tells_clock(r) ? r.at->node.clock().hash() : 0;
    std::optional<std::string> outlined;
    if (r.what == replica_op::kind::outline && (outlined = protocol::outline(stored)))
      stored = *outlined;
    a.data = r.at->node.expanded(stored, commit_.unwritten(r.at->node.id()), with_periods).value_or("");
  }
  return a;
}

} // namespace crema
