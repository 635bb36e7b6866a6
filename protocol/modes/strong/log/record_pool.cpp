#include "protocol/modes/strong/log/record_pool.hpp"

#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/lost_records.hpp"
#include "protocol/modes/strong/page_round.hpp"

namespace crema::protocol::strong {

namespace {

/// The log's counts leave these records out, and so prove nothing about them.
key_ranges uncounted_points() {
  auto transactions = point_of_record(transaction_prefix), behind = transactions;
  ++behind.back();
  key_ranges points{transactions, behind};
  points.add_key(point_of(page_tag, page_filter_name));
  points.add_key(point_of_record(flush_mark_name));
  return points;
}

/// The entry that wrote a record.
position written_at(std::string_view record) {
  auto page = decode_page(record);
  auto stamp = page ? page->stamp : decode_lww(record).value_or(lww_view{}).id;
  return {stamp.replica, stamp.counter};
}

} // namespace

log_message record_pool::answer(log_store& store, const log_message& question, size_t bytes_max) {
  log_message page;
  page.what = log_message::kind::pooled;
  read_lost_records(store, question.lost, bytes_max, page);
  return page;
}

std::optional<partition_counts> record_pool::logged_counts() const {
  const auto& own = replica_.copy;
  return own.last() == position{} ? partition_counts{} : own.has_flush_mark() ? std::nullopt : own.counts();
}

/// @returns nothing until the count has ended.
std::optional<partition_counts> record_pool::count_on(recount::measure_fn measure) {
  if (!count_)
    count_.emplace(replica_.store, std::move(measure));
  count_->step(replica_.step_records());
  return count_->is_done() ? std::optional{std::exchange(count_, std::nullopt)->counts()} : std::nullopt;
}

bool record_pool::step() {
  if (stage_ == stage::checking)
    return check();
  if (stage_ == stage::proving) {
    prove();
    return false;
  }
  log_message page;
  read_lost_records(replica_.store, replica_.copy.lost(), replica_.settings.limits.page_bytes, page);
  replica_.copy.restore(page.lost, {});
  return true;
}

void record_pool::prove() {
  const auto& lost = replica_.copy.lost();
  auto of_sound_record = [&lost](std::string_view name, std::string_view record) {
    return lost.contains(point_of_record(name)) ? partition_counts{} : partition_counts::of_record(name, record);
  };
  auto logged = logged_counts();
  if (replica_.copy.last() == position{})
    stage_ = stage::erasing;
  else if (!logged || !lost.common_with(uncounted_points()).empty())
    stage_ = stage::pooling;
  else if (auto sound = count_on(of_sound_record))
    stage_ = *sound == *logged ? stage::erasing : stage::pooling;
}

bool record_pool::check() {
  if (!collections_) {
    if (auto held = count_on(partition_counts::of_record))
      check_counts(*held);
    return false;
  }
  collections_->step(replica_.step_records());
  if (!collections_->is_done())
    return false;
  if (auto finding = collections_->finding(); !finding.empty()) {
    give_up(finding);
    return false;
  }
  replica_.tally.accepted_in_doubt = replica_.copy.lost();
  replica_.copy.accept_records_in_doubt(held_);
  replica_.has_unlogged_repair = true;
  return true;
}

/// A shortfall shows a lost write, and a surplus shows a record that is back after its deletion.
void record_pool::check_counts(const partition_counts& held) {
  auto in_words = [](const partition_counts& x) {
    return std::to_string(x.keys) + " keys (" + std::to_string(x.expiring) + " expiring) in " +
           std::to_string(x.bytes) + " bytes";
  };
  auto logged = logged_counts();
  if (logged ? held == *logged : is_flushing()) {
    held_ = held;
    collections_.emplace(replica_.store, replica_.copy.lost());
  } else if (!logged) {
    give_up("its log has no counts to check them against");
  } else if (held.is_short_of(*logged) && !std::exchange(trusts_old_copies_, true)) {
    stage_ = stage::pooling;
    holders_.clear();
  } else {
    give_up("they have " + in_words(held) + ", which differs from the log's counts: " + in_words(*logged));
  }
}

/// The counts do not apply before the purge of a flush. The log must confirm the mark, which may itself be outdated.
bool record_pool::is_flushing() const {
  key_ranges mark;
  mark.add_key(point_of_record(flush_mark_name));
  return replica_.copy.has_flush_mark() &&
         !unchanged_since(replica_.copy, written_at(replica_.store.read(std::string{flush_mark_name})), mark).empty();
}

void record_pool::give_up(const std::string& why) {
  stage_ = stage::stuck;
  replica_.tally.damage = "it waits for an operator, because the records that are left cannot be served: " + why +
                          ". It has lost, and cannot safely take from another replica, " +
                          keys_in_words(replica_.copy.lost());
}

void record_pool::on_fruitless_fetch(node_id from, std::optional<position> common, const send_fn& send) {
  if (stage_ != stage::pooling)
    return;
  const auto& lost = replica_.copy.lost();
  if (!holders_.contains(from))
    holders_[from] = {lost, trusts_old_copies_ ? lost
                            : common           ? unchanged_since(replica_.copy, *common, lost)
                                               : key_ranges{}};
  go_on_with(from, send);
}

void record_pool::go_on_with(node_id node, const send_fn& send) {
  auto is_read = [this](node_id x) {
    return x == replica_.self || (holders_.contains(x) && holders_.at(x).unread.empty());
  };
  log_message question;
  question.what = log_message::kind::pool;
  question.lost = holders_.at(node).unread;
  if (!question.lost.empty())
    send(node, question);
  else if (all_of(replica_.place.holders, is_read))
    stage_ = stage::checking;
}

/// A record of an entry that this log has dropped, or never had, was not acknowledged.
bool record_pool::is_better(const key_state& x, bool may_add) const {
  const auto& own = replica_.copy;
  auto at = written_at(x.object);
  if (at == position{} || (own.trimmed() < at && !own.runs().contains(at)))
    return false;
  auto stored = replica_.store.read(x.key);
  return stored.empty() ? may_add : written_at(stored) < at;
}

bool record_pool::on_answer(node_id from, const log_message& m, const send_fn& send) {
  auto found = holders_.find(from);
  auto points = found != holders_.end() ? found->second.unread.common_with(m.lost) : key_ranges{};
  if (stage_ != stage::pooling || points.empty())
    return false;
  for (const auto& x : m.states)
    if (auto point = point_of_record(x.key);
        points.contains(point) && is_better(x, found->second.trusted.contains(point)))
      replica_.copy.put_in_doubt(x);
  found->second.unread.remove(points);
  go_on_with(from, send);
  return true;
}

} // namespace crema::protocol::strong
