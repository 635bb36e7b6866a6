#include "actors/coordinator/exchange_brief.hpp"

#include "actors/coordinator/exchange_log.hpp"

#include <algorithm>
#include <limits>

namespace crema {

namespace {

uint32_t whole_micros(protocol::monotonic time) {
  auto micros = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
  return static_cast<uint32_t>(std::clamp<int64_t>(micros, 0, std::numeric_limits<uint32_t>::max()));
}

const char* word_for(replica_answer::kind what) {
  switch (what) {
  case replica_answer::kind::given:
    return "given";
  case replica_answer::kind::written:
    return "written";
  case replica_answer::kind::object:
    return "object";
  case replica_answer::kind::digest:
    return "digest";
  case replica_answer::kind::refused:
    return "refused";
  case replica_answer::kind::outline:
    return "outline";
  case replica_answer::kind::page:
    return "page";
  case replica_answer::kind::ran:
    return "ran";
  case replica_answer::kind::progress:
  case replica_answer::kind::piece:
    return "in progress";
  }
  return "?";
}

} // namespace

void exchange_brief::asked(node_id node, const replica_op& op, protocol::monotonic after) {
  if (count_ == exchanges_max)
    left_out_ = static_cast<uint8_t>(std::min(left_out_ + 1, 255));
  else
    ++count_;
  exchanges_[count_ - size_t{1}] = {node, whole_micros(after), 0, op.what, op.fallback, state::open, {}, errc::ok};
}

void exchange_brief::answered(node_id node, const replica_answer& answer, protocol::monotonic after) {
  for (size_t i = 0; i < count_; ++i) {
    auto& x = exchanges_[i];
    if (x.node != node || x.how != state::open)
      continue;
    // One that is given and not on disk yet is answered once more.
    x.how = answer.what == replica_answer::kind::given && !answer.durable ? state::open : state::answered;
    x.answered_us = whole_micros(after);
    x.answer = answer.what;
    x.why = answer.status;
    return;
  }
}

void exchange_brief::lost(node_id node, protocol::monotonic after) {
  for (size_t i = 0; i < count_; ++i) {
    auto& x = exchanges_[i];
    if (x.node != node || x.how != state::open)
      continue;
    x.how = state::lost;
    x.answered_us = whole_micros(after);
  }
}

std::vector<explanation::fields> exchange_brief::rows(const std::function<const std::string&(node_id)>& names) const {
  std::vector<explanation::fields> all;
  for (size_t i = 0; i < count_; ++i) {
    const auto& x = exchanges_[i];
    if (i + 1 == count_ && left_out_ > 0)
      all.push_back({{"left_out", std::to_string(left_out_) + " more"}});
    auto& row = all.emplace_back(explanation::fields{{"node", names(x.node)},
                                                     {"role", x.fallback ? "fallback" : "owner"},
                                                     {"asked", name_of(x.what)},
                                                     {"asked_after_us", std::to_string(x.asked_us)}});
    if (x.how == state::open) {
      row.emplace_back("answer", x.answered_us == 0 ? "none yet" : "given, not on disk yet");
      continue;
    }
    auto refused = x.how == state::answered && x.answer == replica_answer::kind::refused;
    row.emplace_back("answer", x.how == state::lost ? "lost"
                               : refused            ? "refused: " + std::string{to_string(x.why)}
                                                    : word_for(x.answer));
    row.emplace_back("answered_after_us", std::to_string(x.answered_us));
  }
  return all;
}

} // namespace crema
