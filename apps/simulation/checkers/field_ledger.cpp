#include "apps/simulation/checkers/field_ledger.hpp"

namespace crema::simulation {

field_ledger::verdict field_ledger::on_read(const reading& seen) {
  verdict found;
  for (const auto& field : seen.fields) {
    if (gone_.contains(field))
      found.fault = {"expired fields stay expired", field + " was seen gone, and is back", seen.answered};
    else if (const auto& known = live_[field]; known && expired(known->deadline, seen.primary_ms))
      found.fault = {"fields last for their time", field + " is shown after its deadline", seen.answered};
  }
  for (auto next = live_.begin(); next != live_.end();) {
    if (seen.fields.contains(next->first)) {
      ++next;
      continue;
    }
    const auto& [field, known] = *next;
    if (known && (known->deadline == 0 || (seen.clocks_are_right && seen.answered < known->safe_until)))
      found.fault = {"fields last for their time", field + " is gone too early", seen.answered};
    else if (known)
      found.passed.insert(known->deadline);
    gone_.insert(field);
    next = live_.erase(next);
  }
  return found;
}

} // namespace crema::simulation
