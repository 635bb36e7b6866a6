#include "protocol/link/copy_window.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <random>

namespace crema::protocol::copy_window_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using monotonic = copy_window::monotonic;
constexpr size_t least = 16 << 10;

/// A link with one queue, in virtual time. Its senders always have more to send.
struct model_link {
  struct outcome {
    double used = 0; ///< The share of the bandwidth.
    int64_t queue_ms_max = 0;
  };
  struct flight {
    std::unique_ptr<copy_window::page> page;
    monotonic confirmed;
  };

  model_link(int64_t rate, int round_trip_ms) : bytes_per_s(rate), round_trip(round_trip_ms) { add_sender(); }
  void add_sender() { senders.push_back(std::make_shared<copy_window>(least, 32 << 20)); }
  outcome run(seconds time) {
    outcome seen;
    for (auto end = now + time; now < end; flights.pop_front()) {
      for (const auto& window : senders)
        while (window->has_room()) {
          auto bytes = std::min<size_t>(window->size() / 8, 128 << 10);
          auto takes = monotonic{seconds{bytes}} / bytes_per_s;
          free_at = std::max(free_at, now) + takes;
          flights.push_back({std::make_unique<copy_window::page>(*window, bytes, now),
                             free_at + round_trip + milliseconds{random() % (jitter_ms + 1)}});
          seen.used += std::chrono::duration<double>{takes} / time;
          seen.queue_ms_max = std::max<int64_t>(seen.queue_ms_max, (free_at - now) / milliseconds{1});
        }
      now = std::max(now, flights.front().confirmed);
      flights.front().page->confirm(now);
    }
    return seen;
  }

  int64_t bytes_per_s;
  milliseconds round_trip;
  unsigned jitter_ms = 0;
  std::minstd_rand random;
  monotonic now = seconds{100}, free_at{};
  std::vector<std::shared_ptr<copy_window>> senders;
  std::deque<flight> flights;
};

TEST(CopyWindow, FillsEveryLinkAndKeepsItsQueueShort) {
  for (auto rate : {250'000, 1'000'000, 10'000'000, 100'000'000})
    for (auto round_trip_ms : {1, 20, 60, 200}) {
      SCOPED_TRACE(testing::Message{} << rate << " B/s, " << round_trip_ms << " ms");
      auto seen = model_link{rate, round_trip_ms}.run(seconds{60});
      EXPECT_GT(seen.used, 0.85);
      EXPECT_LT(seen.queue_ms_max, rate < 1'000'000 ? 150 : 100);
    }
}

TEST(CopyWindow, DoesNotTakeTheQueueOfOtherSendersForDistance) {
  for (auto round_trip_ms : {1, 60}) {
    model_link link{4'000'000, round_trip_ms};
    for (int i = 0; i < 3; ++i) {
      link.run(seconds{3});
      link.add_sender();
    }
    auto seen = link.run(seconds{200});
    EXPECT_GT(seen.used, 0.85);
    EXPECT_LT(seen.queue_ms_max, 120);
  }
}

TEST(CopyWindow, FollowsALinkThatChanges) {
  model_link link{30'000'000, 1};
  link.run(seconds{5});
  link.round_trip = milliseconds{150};
  link.run(seconds{15});
  EXPECT_GT(link.run(seconds{20}).used, 0.85);
  link.bytes_per_s /= 10;
  link.run(seconds{5});
  EXPECT_LT(link.run(seconds{20}).queue_ms_max, 80);
}

TEST(CopyWindow, ToleratesJitter) {
  model_link link{30'000'000, 60};
  link.jitter_ms = 40;
  EXPECT_GT(link.run(seconds{60}).used, 0.7);
}

TEST(CopyWindow, ALostPageGivesItsRoomBackAndAnIdleWindowStartsSmall) {
  model_link link{30'000'000, 60};
  link.run(seconds{5});
  auto& window = *link.senders.front();
  link.flights.clear();
  EXPECT_TRUE(window.has_room());
  EXPECT_GT(window.size(), 100 * least);
  copy_window::page next{window, least, link.now + 2 * copy_window::idle_after};
  EXPECT_FALSE(window.has_room());
}

} // namespace
} // namespace crema::protocol::copy_window_test
