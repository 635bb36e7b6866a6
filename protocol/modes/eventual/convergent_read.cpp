#include "protocol/modes/eventual/convergent_read.hpp"

#include "base/tunable.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/summary.hpp"
#include "protocol/convergent/upkeep.hpp"

#include <algorithm>

namespace crema::protocol {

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

constexpr tunable<uint32_t> rounds_before_repair{3, 1, 2};
/// After this many rounds, even a large key is read whole.
uint32_t rounds_max() { return 2 * rounds_before_repair() + 1; }

bool is_of_large_key(std::string_view answer) {
  return convergent::summary::decode(convergent::slot_reader{answer}.head().summary).is_large;
}

} // namespace

convergent_read::verdict convergent_read::judge(std::string_view joined, const get_quorum& read, bool in_foreground,
                                                uint64_t now_ms) {
  auto answers = read.objects();
  std::optional<std::string> leading;
  if (!reads_whole_ && !convergent::is_sufficient(joined, now_ms)) {
    if (!search_)
      search_ = {convergent::writes_known_to(answers)};
    leading = convergent::leading_answer(answers, search_->needed);
    auto senders = read.senders();
    if (auto at = std::find(senders.begin(), senders.end(), search_->repaired); at != senders.end())
      leading = answers[static_cast<size_t>(at - senders.begin())];
    // A small key is read whole for a foreground repair, which then is the quorum's.
    auto is_affordable = !in_foreground || (any_of(answers, is_of_large_key) && search_->rounds < rounds_max());
    if (!leading || !is_affordable || !convergent::is_sufficient(*leading, now_ms))
      return look_for_leader(*search_, read);
  }
  // All owners have a reset before one collects it, so new answers agree. A missing increment may take much longer.
  constexpr uint32_t rereads_max = 3;
  if (rereads_ < rereads_max &&
      (std::exchange(has_revived_run_, false) || may_revive_run(leading ? *leading : joined, answers))) {
    ++rereads_;
    return {action::reread};
  }
  if (in_foreground && leading) {
    auto leader = std::find(answers.begin(), answers.end(), *leading) - answers.begin();
    if (plan_spread(*search_, read, static_cast<size_t>(leader)))
      return {action::spread, true, std::move(leading)};
  }
  search_.reset();
  return {action::use, false, std::move(leading)};
}

/// On a busy key the missing writes are on their way, so the next round usually finds a replica that has them. If not,
/// the owner that lacks the fewest writes is repaired.
convergent_read::verdict convergent_read::look_for_leader(search& x, const get_quorum& read) {
  auto answers = read.objects();
  auto senders = read.senders();
  auto is_large = any_of(answers, is_of_large_key);
  if (++x.rounds == rounds_before_repair() && is_large && senders.size() > 1) {
    auto fewest = UINT64_MAX;
    for (size_t i = 0; i < senders.size(); ++i)
      if (auto lacks = count(x.needed.missing_from(convergent::writes_known_to({answers[i]})));
          read.is_owner(senders[i]) && lacks < fewest) {
        fewest = lacks;
        x.repaired = senders[i];
      }
    if (x.repaired) {
      x.spreads = false;
      for (auto source : senders)
        if (source != *x.repaired)
          repairs_.emplace(*x.repaired, source);
      return {action::repair, is_large};
    }
  }
  reads_whole_ = !is_large || x.rounds >= rounds_max();
  return {action::search, is_large};
}

/// A fallback cannot be repaired. It counts as holding the result, as in get_quorum.
bool convergent_read::plan_spread(search& x, const get_quorum& read, size_t leader) {
  auto answers = read.objects();
  auto senders = read.senders();
  auto shown = convergent::writes_known_to({answers.at(leader)});
  for (size_t i = 0; i < senders.size(); ++i)
    if (read.is_owner(senders[i]) && !convergent::writes_known_to({answers[i]}).covers(shown))
      repairs_.emplace(senders[i], senders[leader]);
  ++x.rounds;
  x.spreads = true;
  return awaits_repairs();
}

void convergent_read::before_repair(const get_quorum& read) {
  auto answers = read.objects();
  for (auto one : answers)
    has_revived_run_ = has_revived_run_ || may_revive_run(one, answers);
}

std::optional<convergent_read::action> convergent_read::on_repaired(node_id stale, node_id source, bool done) {
  if (!search_ || repairs_.erase({stale, source}) == 0)
    return std::nullopt;
  if (!done) {
    search_->repaired.reset();
    repairs_.clear();
  }
  if (awaits_repairs())
    return std::nullopt;
  if (!done || !search_->spreads)
    return action::search;
  search_.reset();
  return action::use;
}

} // namespace crema::protocol
