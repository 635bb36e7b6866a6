// A caller's bug stops the process. Input from a peer or a disk never does.
#include "protocol/convergent/view.hpp"
#include "tests/protocol/convergent/three_owners.hpp"

#include <random>

namespace crema::protocol::convergent::invariants_test {
namespace {

TEST(ConvergentDeathTest, ASlotWithTwoCellsOfOneDotIsNotWritten) {
  slot_writer out{object_head{}};
  slot_content twins{{cell{{1, 1}}, cell{{1, 1}}}};
  EXPECT_DEATH(out.add({slot_kind::string}, twins, {}), "Assertion");
}

TEST(StrayDeltas, AnIntentWithTwoCellsInASlotIsRefused) {
  slot_writer out{object_head{form::intent}};
  out.add({slot_kind::string}, {{cell{{1, 1}}, cell{{1, 2}}}}, {});
  EXPECT_FALSE(delta_of(out.take(), {}, {{2, 1}, 1}));
}

/// Dots are few, so deltas often disagree about the same write.
std::string arbitrary_delta(std::mt19937& random, form what) {
  auto small = [&random] { return uint64_t{random() % 3}; };
  auto any_seen = [&small] {
    dot_clock seen;
    seen.add(dot{1 + small(), small()});
    return encode_seen(seen);
  };
  auto any_sum = [&small] { return exact_sum::of_float(static_cast<long double>(small()) / 2); };
  auto seen = any_seen();
  slot_writer out{{what, {}, seen, {}, small() == 0 ? std::nullopt : std::optional<std::string_view>{seen}}};
  for (slot_name name : {slot_name{},
                         {slot_kind::expiry, {"\0\0\0\0\0\0\0\1", 8}},
                         {slot_kind::string},
                         {slot_kind::set, "m"},
                         {slot_kind::zset, "m"},
                         {slot_kind::hash, "m"}}) {
    slot_content content;
    for (replica_id replica = 1; replica <= 3; ++replica) {
      if (small() == 0)
        content.cells.push_back({{replica, 1 + small()},
                                 small(),
                                 small(),
                                 small(),
                                 small() == 0,
                                 std::array{"", "7", "infinity"}.at(small())});
      if (small() == 0)
        content.join_run({{replica, 1}, {2 + small(), small(), any_sum()}, {small(), small(), any_sum()}, small()});
    }
    if (small() != 0)
      out.add(name, content, any_seen());
  }
  auto bytes = out.take();
  if (auto at = random() % (4 * bytes.size()); at < bytes.size())
    bytes[at] = static_cast<char>(small());
  return bytes;
}

TEST(StrayDeltas, JoinToAWellFormedObjectOrAreRefused) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 random{seed};
    std::string stored;
    for (uint64_t now_ms = 0; now_ms < 100; now_ms += 10) {
      auto delta = random() % 4 == 0 ? delta_of(arbitrary_delta(random, form::intent), stored, {{1, 2}, 1}).value_or("")
                                     : arbitrary_delta(random, form::object);
      auto joined = join(stored, delta).value_or("malformed");
      if (auto view = key_view::of(joined, now_ms)) {
        view->value(nullptr);
        EXPECT_TRUE(plan_put(joined, now_ms, "value", 0));
      }
      if (examine(delta)) {
        ASSERT_TRUE(examine(joined));
        stored = std::move(joined);
      }
    }
  }
}

} // namespace
} // namespace crema::protocol::convergent::invariants_test
