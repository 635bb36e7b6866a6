#include "gateway/context/backup_record.hpp"

#include "config/loose_json.hpp"

#include <algorithm>
#include <tuple>

namespace crema::gateway {

bool backup_record::is_outcome(std::string_view word) {
  return word == "complete" || word == "partial" || word == "failed";
}

backup_record backup_record::from_json(const nlohmann::json& tree) {
  auto run_in = [&tree](const char* name) {
    const auto& x = config::field_in(tree, name);
    run found{config::number_in(x, "order"),         config::number_in(x, "time_ms"), config::text_in(x, "outcome"),
              config::number_in(x, "late_after_ms"), config::text_in(x, "except"),    config::number_in(x, "due_ms")};
    return is_outcome(found.outcome) ? found : run{};
  };
  backup_record record;
  record.last_ = run_in("last");
  record.last_complete_ = run_in("last_complete");
  return record;
}

nlohmann::json backup_record::to_json() const {
  nlohmann::json tree;
  for (auto [name, x] : {std::pair{"last", &last_}, std::pair{"last_complete", &last_complete_}})
    if (x->order != 0)
      tree[name] = {{"order", x->order},     {"time_ms", x->time_ms},
                    {"outcome", x->outcome}, {"late_after_ms", x->late_after_ms},
                    {"except", x->except},   {"due_ms", x->due_ms}};
  return tree;
}

void backup_record::add(report x, uint64_t now_ms) {
  last_ = {std::max(now_ms, last_.order + 1),
           now_ms,
           std::move(x.outcome),
           x.late_after_ms.value_or(last_.late_after_ms),
           std::move(x.except),
           x.due_ms};
  if (last_.outcome == "complete")
    last_complete_ = last_;
}

bool backup_record::merge(const backup_record& other) {
  auto rank = [](const run& x) { return std::tie(x.order, x.time_ms, x.outcome, x.late_after_ms, x.except, x.due_ms); };
  auto has_changed = false;
  for (auto field : {&backup_record::last_, &backup_record::last_complete_})
    if (rank(other.*field) > rank(this->*field)) {
      this->*field = other.*field;
      has_changed = true;
    }
  return has_changed;
}

nlohmann::json backup_record::status(uint64_t now_ms) const {
  auto age_of = [now_ms](const run& x) { return now_ms - std::min(now_ms, x.time_ms); };
  auto has_complete = last_complete_.order != 0;
  // A failed first attempt, such as a mistyped path, does not show that the cluster is meant to have backups.
  auto has_failed = last_.outcome == "partial" || (last_.outcome == "failed" && has_complete);
  auto late_after_ms =
      last_complete_.due_ms != 0 ? std::min(last_.late_after_ms, last_complete_.due_ms) : last_.late_after_ms;
  nlohmann::json tree{{"outcome", last_.outcome},
                      {"outcome_age_ms", age_of(last_)},
                      {"failed", has_failed},
                      {"late_after_ms", late_after_ms},
                      {"late", has_complete && late_after_ms != 0 && age_of(last_complete_) > late_after_ms}};
  if (!last_.except.empty())
    tree["except"] = last_.except;
  if (has_complete)
    tree["age_ms"] = age_of(last_complete_);
  return tree;
}

} // namespace crema::gateway
