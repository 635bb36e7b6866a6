// When the read of a crdt request is good enough (docs/internals/convergent.md, "Reads"). If the excerpts of the quorum
// do not join, it looks for one replica that has all writes which the quorum had, and makes one if necessary.
#include "actors/modes/eventual/eventual_operation.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/summary.hpp"
#include "protocol/convergent/upkeep.hpp"

#include <algorithm>

namespace crema {

namespace convergent = protocol::convergent;

namespace {

/// For answers without periods: true if a run is live in the join although one replica seems to have collected it. Then
/// another answer dates from before the reset, and the join would revive removed increments. The run cannot simply be
/// dropped, because a context may also name increments that are still on their way to its replica.
bool may_revive_run(std::string_view joined, const std::vector<std::string_view>& answers) {
  auto differs = [joined](std::string_view answer) { return answer != joined && !convergent::uses_periods(answer); };
  auto first = answers.size() > 1 ? std::find_if(answers.begin(), answers.end(), differs) : answers.end();
  if (first == answers.end() || !convergent::may_have_runs(joined))
    return false;
  return std::any_of(first, answers.end(), [joined](std::string_view answer) {
    auto context = answer != joined ? convergent::context_of(answer) : std::nullopt;
    auto kept = context ? convergent::without_collected(joined, answer, *context) : std::nullopt;
    return kept && kept->size() < joined.size() && convergent::digest(*kept) != convergent::digest(joined);
  });
}

bool is_of_large_key(std::string_view answer) {
  return convergent::summary::decode(convergent::slot_reader{answer}.head().summary).is_large;
}

} // namespace

/// A write needs the clock of each owner for its context, and an excerpt is hardly larger than a digest.
bool eventual_operation::needs_each_object() const {
  return convergent_ && (request.what != client_request::kind::get || !convergent_->reads_whole);
}

void eventual_operation::before_convergent_repair() {
  auto answers = get_->objects();
  for (auto one : answers)
    convergent_->has_revived_run = convergent_->has_revived_run || may_revive_run(one, answers);
}

result<void> eventual_operation::on_convergent_read(const std::string& object) {
  auto& x = *convergent_;
  if (yields_to_removal(object))
    return {};
  auto now_ms = context_.env->wall_ms();
  auto answers = get_->objects();
  std::optional<std::string> leading;
  if (!x.reads_whole && !convergent::is_sufficient(object, now_ms)) {
    if (!x.leader)
      x.leader = {convergent::writes_known_to(answers)};
    leading = convergent::leading_answer(answers, x.leader->needed);
    auto senders = get_->senders();
    if (auto at = std::find(senders.begin(), senders.end(), x.leader->repaired); at != senders.end())
      leading = answers[static_cast<size_t>(at - senders.begin())];
    // A foreground read must show only what its whole quorum holds.
    if (foreground_ || !leading || !convergent::is_sufficient(*leading, now_ms)) {
      look_for_leader();
      return {};
    }
  }
  const auto& read = leading ? *leading : object;
  // All owners have a reset before one collects it, so new answers agree. A missing increment may take much longer.
  constexpr uint32_t rereads_max = 3;
  if (x.rereads < rereads_max && (std::exchange(x.has_revived_run, false) || may_revive_run(read, answers))) {
    ++x.rereads;
    read_next_ = true;
    return {};
  }
  return use_convergent_read(read, now_ms);
}

/// On a busy key the missing writes are on their way, so the next round usually finds a replica that has them.
void eventual_operation::look_for_leader() {
  constexpr protocol::tunable<uint32_t> rounds_before_repair{3, 1, 2};
  auto& x = *convergent_;
  auto answers = get_->objects();
  auto is_large = std::any_of(answers.begin(), answers.end(), is_of_large_key);
  waits_for_disk_ = waits_for_disk_ || (is_large && may_wait_for_disk());
  auto rounds = ++x.leader->rounds;
  if (is_large && !foreground_ && rounds == rounds_before_repair() && repair_leader())
    return;
  read_next_ = true;
  x.reads_whole = !is_large || rounds > 2 * rounds_before_repair();
  counts_.whole_reads += x.reads_whole ? 1 : 0;
}

/// Has the owner that lacks the fewest writes learn the key from all others that have answered.
bool eventual_operation::repair_leader() {
  auto& search = *convergent_->leader;
  auto answers = get_->objects();
  auto senders = get_->senders();
  auto fewest = UINT64_MAX;
  std::optional<node_id> best;
  for (size_t i = 0; i < senders.size(); ++i)
    if (auto lacks = protocol::count(search.needed.missing_from(convergent::writes_known_to({answers[i]})));
        index_of(senders[i]) < owners_ && lacks < fewest) {
      fewest = lacks;
      best = senders[i];
    }
  if (!best || senders.size() == 1)
    return false;
  search.repaired = best;
  for (auto source : senders)
    if (source != *best) {
      ++counts_.repairs;
      search.sources.insert(source);
      context_.port.repair({{bucket->id, partition}, request.key, *best, source, id});
    }
  return true;
}

void eventual_operation::on_leader_repaired(const repair_done& ended) {
  if (answered || !waits_for_leader())
    return;
  auto& search = *convergent_->leader;
  if (search.repaired != ended.stale || search.sources.erase(ended.source) == 0)
    return;
  if (!ended.done) {
    search.repaired.reset();
    search.sources.clear();
  }
  if (search.sources.empty())
    read_again();
}

} // namespace crema
