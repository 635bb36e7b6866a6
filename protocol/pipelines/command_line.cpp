#include "protocol/pipelines/command_line.hpp"

#include "base/tunable.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/pipelines/pipeline_steps.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

namespace crema::protocol {

namespace {

using line_scope = lined_command::scope;

size_t commands_in(const lined_commands& all) {
  size_t sum = 0;
  for (const auto& x : all)
    sum += x.commands();
  return sum;
}

/// The reply to a transaction is the array of the replies to its commands, which follow each other in one buffer.
std::string reply_to_transaction(std::string_view first, std::string_view last, size_t commands) {
  std::string encoded;
  byte_writer out{encoded};
  strong::write_array_head(out, commands);
  out.raw({first.data(), static_cast<size_t>(last.data() - first.data()) + last.size()});
  return encoded;
}

} // namespace

void command_line::add(lined_command x) {
  constexpr tunable<size_t> batch_commands_max{256, 2, 12};
  assert(empty() || waiting_.back().sequence < x.sequence);
  x.batch_commands_max = batch_commands_max();
  waiting_.push_back(std::move(x));
}

// -- Sending ----------------------------------------------------------------------------------------------------------

void command_line::send_ready(line_connection& to) {
  auto first = waiting_.begin();
  while (first != waiting_.end() && may_leave(*first, to)) {
    auto end = end_of_batch(first, to);
    send(std::exchange(first, end), end, to);
  }
  waiting_.erase(waiting_.begin(), first);
}

bool command_line::may_leave(const lined_command& x, const line_connection& to) const {
  if (x.within == line_scope::slot)
    return (!ordered_ || planted(bug::transaction_overtaken)) && !to.conflicts(x.sequence);
  return (!ordered_ && !to.has_any_in_flight()) || (x.follower_read && planted(bug::step_overtakes));
}

command_line::iterator command_line::end_of_batch(iterator first, const line_connection& to) {
  constexpr size_t batch_bytes_max = size_t{512} << 10;
  auto has_one_slot = first->within == line_scope::slot || first->within == line_scope::ordered_slot;
  auto is_in_scope = [&](const lined_command& x) {
    if (has_one_slot)
      return x.within == first->within && slot_of(x.key) == slot_of(first->key) && may_leave(x, to);
    return !first->stays_apart || (!first->crosses && x.is_within(first->partition));
  };
  auto bytes = first->bytes(), commands = first->commands();
  auto end = std::find_if_not(first + 1, waiting_.end(), [&](const lined_command& x) {
    return x.bucket == first->bucket && x.batch_commands_max == first->batch_commands_max && is_in_scope(x) &&
           (commands += x.commands()) <= first->batch_commands_max && (bytes += x.bytes()) <= batch_bytes_max;
  });
  if (first->within != line_scope::bucket)
    return end;
  while (std::prev(end)->within == line_scope::slot) // These can run side by side afterwards.
    --end;
  return end_of_first_step(first, end);
}

void command_line::send(iterator first, iterator end, line_connection& to) {
  line_request request{first->sequence, first->bucket};
  request.pipelined = static_cast<uint16_t>(end - first);
  auto has_transaction = false;
  for (auto x = first; x != end; ++x) {
    request.read_only = request.read_only && x->follower_read;
    request.needs_outcome = request.needs_outcome || x->pops;
    request.crosses = request.crosses || !x->is_within(first->partition);
    has_transaction = has_transaction || x->queued > 1;
    if (x->script)
      request.scripts.push_back(x->script);
    to.set_in_flight(x->sequence, true);
  }
  if (first->within != line_scope::slot)
    ordered_ = {first->sequence, first->within};
  if (end - first == 1) {
    request.key = std::move(first->key);
    request.value = std::move(first->request);
    return to.send(std::move(request));
  }
  auto& all = batches_[request.sequence] = {std::make_move_iterator(first), std::make_move_iterator(end)};
  std::vector<std::string_view> encoded(all.size());
  std::transform(all.begin(), all.end(), encoded.begin(), [](const auto& x) { return std::string_view{x.request}; });
  request.key = all.front().key;
  // The reads of a pipeline may show several moments (divided_read.hpp), and those of a transaction must not.
  auto needs_one_moment = request.read_only && request.crosses && has_transaction;
  request.value = strong::encode_together(encoded, needs_one_moment && !planted(bug::lined_transaction_divided));
  to.send(std::move(request));
}

// -- Replies ----------------------------------------------------------------------------------------------------------

bool command_line::take_reply(uint64_t sequence, const result<std::string_view>& told, line_connection& to) {
  auto was_ordered = ordered_ && ordered_->sequence == sequence;
  auto has_steps = was_ordered && ordered_->within == line_scope::bucket;
  if (was_ordered)
    ordered_.reset();
  auto batch = batches_.extract(sequence);
  if (batch)
    end_batch(std::move(batch.mapped()), told, to);
  if (has_steps && !told && told.error().why == errc::no_quorum && !told.error().is_immediate)
    note_timeout(to);
  return !batch.empty();
}

void command_line::end_batch(lined_commands all, const result<std::string_view>& told, line_connection& to) {
  if (!told) {
    auto has_not_run =
        told.error().why == errc::no_quorum && (!told.error().outcome_unknown || planted(bug::unknown_batch_resent));
    auto has_one_partition =
        all_of(all, [&all](const auto& x) { return x.is_within(all.front().partition) && !x.has_script; });
    if (has_not_run && !has_one_partition && all.front().within == line_scope::bucket) {
      for (auto& x : all) {
        x.stays_apart = true;
        x.batch_commands_max = x.has_script ? 1 : x.batch_commands_max;
      }
      return take_back(std::move(all), to);
    }
    for (const auto& x : all)
      to.answer(x.sequence, told);
    return;
  }
  auto replies = strong::items_of_array(*told);
  if (auto commands = commands_in(all); replies.size() != commands) {
    // The primary changed nothing, because of one command or of the size or duration of all. Each is sent alone now.
    // Commits across partitions are dear, so such a batch is first tried in quarters.
    auto commands_max = all.front().within == line_scope::bucket ? (commands + 3) / 4 : 1;
    for (auto& x : all)
      x.batch_commands_max = commands_max;
    return take_back(std::move(all), to);
  }
  size_t next = 0;
  for (const auto& x : all) {
    auto first = replies[std::exchange(next, next + x.commands())];
    auto array = x.queued > 0 ? reply_to_transaction(first, replies[next - 1], x.queued) : std::string{};
    to.answer(x.sequence, x.queued > 0 ? std::string_view{array} : first);
  }
}

/// Batches of different slots can be in flight together, so an earlier one may already be back.
void command_line::take_back(lined_commands all, line_connection& to) {
  for (const auto& x : all)
    to.set_in_flight(x.sequence, false);
  auto later = std::find_if(waiting_.begin(), waiting_.end(),
                            [&all](const lined_command& x) { return x.sequence > all.front().sequence; });
  waiting_.insert(later, std::make_move_iterator(all.begin()), std::make_move_iterator(all.end()));
}

/// Each step can take until its deadline, so a long line would take minutes while partitions are down. The commands
/// before the first one that fails alone have waited for one timeout at most.
void command_line::note_timeout(line_connection& to) {
  constexpr unsigned timeouts_max = 3;
  for (auto& x : waiting_)
    ++x.timeouts;
  auto end =
      std::find_if(waiting_.begin(), waiting_.end(), [](const lined_command& x) { return x.timeouts < timeouts_max; });
  for (auto x = waiting_.begin(); x != end; ++x)
    to.answer(x->sequence,
              fail(errc::no_quorum, "three earlier requests of this connection have timed out; nothing was done"));
  waiting_.erase(waiting_.begin(), end);
}

} // namespace crema::protocol
