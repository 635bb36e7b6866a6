// After a cut, owners fetch what they have missed as soon as they hear each other, not with their next round.
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation {
namespace {

using std::chrono::milliseconds;

struct causal_world : small_world {
  causal_world() : small_world(three_causal_nodes()) { run(milliseconds{3000}); }
  void put(size_t node, const std::string& key) {
    client_request r;
    r.what = client_request::kind::put;
    r.key = key;
    r.value = "v";
    EXPECT_TRUE(submit(node, r, [](const client_reply& x) { EXPECT_EQ(x.status, errc::ok) << x.error; }, [] {}));
  }
  /// The third node is cut off for so long, and then each node writes a key.
  void expect_level_after_cut(milliseconds lasts, milliseconds within) {
    for (size_t other : {0, 1}) {
      cut(2, other);
      cut(other, 2);
    }
    run(lasts);
    for (size_t node = 0; node < 3; ++node)
      put(node, std::to_string(written++));
    run(milliseconds{20});
    ASSERT_LT(keys_of(*this, 2), written);
    heal_all();
    run(within);
    for (size_t node = 0; node < 3; ++node)
      EXPECT_EQ(keys_of(*this, node), written) << "n" << node + 1 << " after a cut of " << lasts.count() << " ms";
    run(milliseconds{2000});
  }

  size_t written = 0;
};

TEST(Healing, DoesNotWaitForTheNextRound) {
  causal_world w;
  // Connections outlive these cuts. Each ends at another moment of a round.
  for (auto lasts : {1600, 1700, 2500, 2800, 3100, 3400})
    w.expect_level_after_cut(milliseconds{lasts}, milliseconds{200});
}

TEST(Healing, TakesTwoSecondsAtMostIfConnectionsHaveToBeMadeAnew) {
  causal_world w;
  for (auto lasts = milliseconds{4000}; lasts < milliseconds{120'000}; lasts += lasts / 7)
    w.expect_level_after_cut(lasts, milliseconds{2000});
}

} // namespace
} // namespace crema::simulation
