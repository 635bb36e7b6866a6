// Owners change while a node is asked for the dot, and it is none of the new ones.
#include "tests/protocol/modes/eventual/put_recorder.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace crema::protocol::former_dot_source_test {
namespace {

constexpr node_id a{1}, b{2}, c{3}, f{4}, g{5};
using words = std::vector<std::string>;

TEST(FormerDotSource, IsSentNothingMoreIfItWasAhead) {
  put_recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.rebase({{b, c}, {true, true}, 2, 0}, {}, out);
  put.ahead(a, 10, out);
  put.ahead(b, 20, out);
  put.ahead(c, 30, out);
  put.dot_given(b, 20, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2", "put 3", "put 2 at any time", "delta 3"}));
}

TEST(FormerDotSource, IsSentNothingInTheSecondRound) {
  put_recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.rebase({{b, c}, {true, true}, 2, 0}, {}, out);
  put.dot_given(a, 10, false, out);
  out.take();
  put.acked(a, 0, out);
  put.acked(b, 20, out);
  put.acked(c, 0, out);
  put.dot_given(b, 21, true, out);
  EXPECT_EQ(out.take(), (words{"put 2 after 20", "delta 3"}));
}

TEST(FormerDotSource, CountsIfItIsAFallbackByNow) {
  put_recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  out.fallbacks = {a};
  put.rebase({{b, c}, {true, false}, 2, 0}, {}, out);
  put.dot_given(a, 10, true, out);
  put.acked(a, 0, out);
  put.acked(b, 0, out);
  EXPECT_EQ(out.take(), (words{"put 1", "delta 2", "delta 1", "written"}));
}

/// Knows, as a coordinator does, only the nodes of the newest ring and the fallbacks that were taken by it.
struct changing_owners : put_recorder {
  explicit changing_owners(uint32_t seed) : random(seed) {}
  uint32_t below(size_t n) { return static_cast<uint32_t>(random() % n); }
  write_set some_nodes() {
    std::shuffle(all.begin(), all.end(), random);
    write_set set{{all.begin(), all.begin() + 1 + below(3)}, {}, 1, 0};
    set.required += below(set.nodes.size());
    for (auto id : set.nodes) {
      set.reachable.push_back(below(6) != 0);
      known.insert(id);
    }
    return set;
  }
  std::pair<write_set, write_set> next_ring() {
    known.clear();
    return {some_nodes(), below(2) == 0 ? some_nodes() : write_set{}};
  }
  std::optional<node_id> next_fallback() override {
    auto id = all[below(all.size())];
    return known.insert(id).second ? std::optional{id} : std::nullopt;
  }
  void send_put(node_id to, timestamp /*after*/, bool /*any_time*/) override { send_delta(to); }
  void send_delta(node_id to) override { ASSERT_EQ(known.count(to), 1U); }

  std::mt19937 random;
  std::vector<node_id> all{a, b, c, f, g};
  std::set<node_id> known;
};

TEST(FormerDotSource, OnlyNodesOfTheNewestRingAreAskedWhateverHappens) {
  for (uint32_t seed = 0; seed < 20000 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    changing_owners out{seed};
    auto ring = out.next_ring();
    put_quorum put(ring.first, ring.second);
    put.start(out);
    for (int step = 0; step < 60; ++step) {
      auto from = out.all[out.below(out.all.size())];
      auto event = out.below(20);
      if (event < 2 && !put.replied()) {
        ring = out.next_ring();
        put.rebase(ring.first, ring.second, out);
      } else if (event < 7) {
        put.dot_given(from, 10, out.below(2) == 0, out);
      } else if (event < 14) {
        put.acked(from, out.below(4) == 0 ? 20 : 0, out);
      } else if (event < 17) {
        put.ahead(from, 1 + out.below(30), out);
      } else if (event < 19) {
        put.refused(from, errc::stale_epoch, out);
      } else {
        put.lost(from, out);
      }
    }
    put.deadline_passed(out);
    EXPECT_EQ(out.replies, 1);
  }
}

} // namespace
} // namespace crema::protocol::former_dot_source_test
