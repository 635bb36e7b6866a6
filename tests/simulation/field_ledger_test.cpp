#include "apps/simulation/checkers/field_ledger.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::field_ledger_test {
namespace {

bool is_wrong(field_ledger::life life, const field_ledger::reading& seen) {
  field_ledger ledger;
  ledger.note("f", life);
  return ledger.on_read(seen).fault.has_value();
}

TEST(FieldLedger, ReportsAFieldThatEndsEarlyOrLate) {
  EXPECT_TRUE(is_wrong({100, sim_time{50}}, {{}, sim_time{49}}));
  EXPECT_FALSE(is_wrong({100, sim_time{50}}, {{}, sim_time{49}, 0, false}));
  EXPECT_TRUE(is_wrong({}, {{}, sim_time{49}, 0, false})) << "no clock ends a field without a deadline";
  EXPECT_FALSE(is_wrong({100}, {{"f"}, {}, 99}));
  EXPECT_TRUE(is_wrong({100}, {{"f"}, {}, 100}));
}

TEST(FieldLedger, ReportsAFieldThatReturns) {
  field_ledger ledger;
  EXPECT_FALSE(ledger.on_read({{"f"}}).fault);
  EXPECT_FALSE(ledger.on_read({}).fault);
  EXPECT_TRUE(ledger.on_read({{"f"}}).fault);
}

} // namespace
} // namespace crema::simulation::field_ledger_test
