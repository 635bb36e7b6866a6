#include "actors/replica/group_commit.hpp"

#include "protocol/planted.hpp"

#include <cassert>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;

void group_commit::put_number(std::string_view name, uint64_t number) {
  std::string bytes;
  protocol::byte_writer{bytes}.u64(number);
  batch_.put_meta(name, bytes);
}

storage::status group_commit::write_batch(const answer_fn& answer) {
  assert(!waiting());
  collect_();
  if (!failed_early_.empty())
    return {failed_early_};
  if (batch_.operations() > 0)
    return on_written(objects_.write(), answer);
  answer_writes(answer);
  return {};
}

void group_commit::write_now(const answer_fn& answer) {
  auto written = write_batch(answer);
  if (!written.ok())
    failed_early_ = written.error;
}

storage::status group_commit::write_or_wait(const answer_fn& answer) {
  collect_();
  if (!wake_ || !failed_early_.empty() || batch_.operations() == 0)
    return write_batch(answer);
  auto written = objects_.try_write();
  if (written)
    return on_written(std::move(*written), answer);
  begin_to_wait(answer);
  return {};
}

bool group_commit::make_room(const answer_fn& answer) {
  if (waiting() || !wake_ || !failed_early_.empty())
    return !waiting();
  collect_();
  auto wrote = batch_.operations() > 0;
  auto written = objects_.try_write();
  if (!written) {
    begin_to_wait(answer);
    return false;
  }
  if (wrote)
    written = on_written(std::move(*written), answer);
  if (!written->ok())
    failed_early_ = written->error;
  return true;
}

storage::store::read_result group_commit::read_for_upkeep(const protocol::vnode& at, std::string_view key) {
  return at.rule() == conflict_rule::siblings ? objects_.get(at.id(), key) : store_->get(at.id(), key);
}

protocol::dot_clock group_commit::readable_clock(const protocol::vnode& at) const {
  auto readable = at.clock();
  if (!waiting()) {
    for (const auto& [place, logged] : objects_.logged())
      if (place == at.id())
        readable.remove(logged);
  } else if (const auto* logged = unwritten(at.id())) {
    readable.subtract(*logged);
  }
  return readable;
}

void group_commit::note_unwritten() {
  unwritten_.clear();
  if (waiting())
    for (const auto& [place, d] : objects_.logged())
      unwritten_[place].add(d);
}

void group_commit::set_between_slices(bool between) {
  between_slices_ = between;
  note_unwritten();
}

void group_commit::begin_to_wait(const answer_fn& answer) {
  waiting_ = true;
  note_unwritten();
  if (planted(bug::waiting_acknowledged))
    answer_writes(answer);
  objects_.write_later(wake_);
}

storage::status group_commit::on_room(storage::status written, const answer_fn& answer) {
  waiting_ = false;
  unwritten_.clear();
  auto wrote = batch_.operations() > 0;
  auto done = objects_.finish(std::move(written));
  return wrote ? on_written(std::move(done), answer) : done;
}

storage::status group_commit::on_written(storage::status written, const answer_fn& answer) {
  if (!written.ok() && !planted(bug::write_error_ignored))
    return written;
  ++batches_;
  answer_writes(answer);
  return {};
}

void group_commit::answer_writes(const answer_fn& answer) {
  written_();
  for (auto& w : writes_) {
    auto given = w.answer.what == replica_answer::kind::given;
    if (w.fsync) {
      replica_answer later;
      later.request = w.answer.request;
      later.what = replica_answer::kind::written;
      later.time = given ? 0 : w.answer.time;
      synced_.push_back({w.source, std::move(later), true});
    }
    if (given || !w.fsync) {
      w.answer.durable = !w.fsync;
      answer(w.source, std::move(w.answer));
    }
  }
  writes_.clear();
}

void group_commit::write_if_large(const answer_fn& answer) {
  if (batch_.bytes() > batch_bytes_max())
    write_now(answer);
}

result<void> group_commit::write_first(const answer_fn& answer) {
  write_now(answer);
  return storage::to_result({failed_early_});
}

result<void> group_commit::write_through(const protocol::bucket& bucket, const answer_fn& answer) {
  CREMA_CHECK(write_first(answer));
  if (bucket.durability == durability::fsync)
    failed_early_ = store_->sync().error;
  return storage::to_result({failed_early_});
}

const dot_clock* group_commit::unwritten(vnode_id place) const { return find_value(unwritten_, place); }

void group_commit::on_synced(const answer_fn& answer) {
  ++syncs_;
  for (auto& w : *syncing_)
    answer(w.source, std::move(w.answer));
  syncing_.reset();
}

void group_commit::count(std::map<std::string, uint64_t>& counters) const {
  counters.insert({{"batches", batches_},
                   {"fsyncs", syncs_},
                   {"cache_hits", objects_.hits()},
                   {"cache_misses", objects_.misses()},
                   {"cache_bytes", objects_.cached_bytes()}});
}

} // namespace crema
