#include "actors/link/caf_links.hpp"
#include "actors/loop/lanes.hpp"

#include <gtest/gtest.h>

#include <future>

namespace crema::test::links_loop_test {
namespace {

using namespace std::chrono_literals;

struct loop_config : caf::actor_system_config {
  loop_config() { configure_caf(*this); }
};

class LinksLoop : public testing::Test {
protected:
  links_loop& lane(size_t i) { return static_cast<links_loop&>(*lanes_.for_actors()[i]); }

  /// Repeats the attempt, because a loop has to have slept for a while before it does more than its own work.
  static bool eventually(const std::function<bool()>& attempt) {
    for (auto end = std::chrono::steady_clock::now() + 60s; std::chrono::steady_clock::now() < end;) {
      std::this_thread::sleep_for(5ms);
      if (attempt())
        return true;
    }
    return false;
  }

  /// @returns whether the work that lane 0 gives to lane 1 runs on the thread of lane 0.
  bool is_helped(std::chrono::milliseconds busy_before) {
    std::promise<bool> same;
    lane(0).post([&] {
      std::this_thread::sleep_for(busy_before);
      lane(1).post(
          [&same, giver = std::this_thread::get_id()] { same.set_value(giver == std::this_thread::get_id()); });
    });
    return same.get_future().get();
  }

  loop_config config_;
  caf::actor_system system_{config_};
  lanes lanes_{system_, 3};
};

TEST_F(LinksLoop, RunsTheWorkOfASleepingLaneOnlyWithSpareTime) {
  EXPECT_TRUE(eventually([this] { return is_helped(0ms); }));
  EXPECT_FALSE(is_helped(10ms));
}

TEST_F(LinksLoop, LosesNoWorkAndRunsItOneAtATime) {
  constexpr size_t chains = 4, steps = 30'000;
  std::array<size_t, 3> counts{}; // Each is guarded only by the turn of its lane.
  std::array<std::promise<void>, chains> done;
  std::function<void(size_t, size_t)> step = [&](size_t chain, size_t left) {
    lane(left % 3).post([&, chain, left] {
      ++counts[left % 3];
      left == 1 ? done[chain].set_value() : step(chain, left - 1);
    });
  };
  for (size_t chain = 0; chain < chains; ++chain)
    step(chain, steps);
  for (auto& x : done)
    x.get_future().wait();
  EXPECT_EQ(counts, (std::array<size_t, 3>{chains * steps / 3, chains * steps / 3, chains * steps / 3}));
}

TEST_F(LinksLoop, StopsWhileAnotherLaneHelpsIt) {
  EXPECT_TRUE(eventually([this, helped = 0]() mutable {
    std::promise<bool> same;
    lanes two{system_, 2};
    auto* first = &static_cast<links_loop&>(*two.for_actors()[0]);
    std::this_thread::sleep_for(5ms);
    static_cast<links_loop&>(*two.for_actors()[1]).post([&same, first] {
      first->post([&same, giver = std::this_thread::get_id()] {
        same.set_value(giver == std::this_thread::get_id());
        std::this_thread::sleep_for(100us); // The request to stop arrives meanwhile.
      });
    });
    return same.get_future().get() && ++helped == 20;
  }));
}

TEST_F(LinksLoop, GoesOnWhileABlockingCallHangs) {
  for (auto* loop : {&loop_of(system_), &lane(0), &lane(0)}) {
    std::promise<std::thread::id> hangs, stands_in;
    std::promise<void> released, returned;
    ASSERT_TRUE(eventually([&] {
      std::promise<bool> taken;
      loop->post([&] {
        taken.set_value(loop->try_blocking_call([&] {
          hangs.set_value(std::this_thread::get_id());
          released.get_future().wait();
          loop->post([&] { returned.set_value(); });
        }));
      });
      return taken.get_future().get();
    }));
    auto own_thread = hangs.get_future().get();
    loop->post([&] {
      EXPECT_FALSE(loop->try_blocking_call([] {})) << "nobody stands in for the standby";
      system_.spawn([] {}); // From now on, the end of the actor system waits for this thread.
      stands_in.set_value(std::this_thread::get_id());
    });
    EXPECT_NE(stands_in.get_future().get(), own_thread);
    released.set_value();
    returned.get_future().wait();
    EXPECT_TRUE(eventually([&] {
      std::promise<bool> is_back;
      loop->post([&] { is_back.set_value(std::this_thread::get_id() == own_thread); });
      return is_back.get_future().get();
    }));
  }
}

TEST_F(LinksLoop, SendsOutputWhileAnotherLaneIsBlocked) {
  std::promise<void> blocked, sent, ended;
  lane(1).post([&] {
    blocked.set_value();
    sent.get_future().wait();
    ended.set_value();
  });
  blocked.get_future().wait();
  lane(0).post([&] { lane(0).call_with_output([&] { sent.set_value(); }); });
  EXPECT_EQ(ended.get_future().wait_for(60s), std::future_status::ready);
}

TEST_F(LinksLoop, MakesNoBlockingCallWhileItHasSeveralClients) {
  std::promise<bool> taken;
  lane(0).post([&] {
    lane(0).on_event(true);
    lane(0).on_event(true);
    taken.set_value(lane(0).try_blocking_call([] {}));
  });
  EXPECT_FALSE(taken.get_future().get());
}

} // namespace
} // namespace crema::test::links_loop_test
