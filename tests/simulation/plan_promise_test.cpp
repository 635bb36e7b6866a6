#include "apps/simulation/checkers/plan_promise.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::plan_promise_test {
namespace {

TEST(PlanPromise, RejectsOnlyALossOfWhichThePlanShowedNoRisk) {
  strong_world w;
  w.stop(2);
  w.run(std::chrono::seconds{6});
  ASSERT_EQ(w.reply_to(0, {"SET", "k", "v"}), "OK");
  auto verdict = [&w](const std::string& plan, size_t removed, size_t remaining) {
    return broken_promise(plan, {{0, "default", "k"}}, {w.store(removed)}, {w.store(remaining)});
  };
  const auto* safe = R"({"lost": 0, "at_risk": 0, "buckets_at_risk": []})";
  EXPECT_NE(verdict(safe, 0, 2).find("default/k"), std::string::npos);
  EXPECT_NE(verdict(R"({"lost": 0, "at_risk": 1, "buckets_at_risk": ["other"]})", 0, 2), "");
  EXPECT_EQ(verdict(R"({"lost": 0, "at_risk": 1, "buckets_at_risk": ["default"]})", 0, 2), "");
  EXPECT_EQ(verdict(safe, 0, 1), "");
}

} // namespace
} // namespace crema::simulation::plan_promise_test
