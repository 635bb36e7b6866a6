// A store that makes writes wait (as RocksDB does while its flushes lag behind) holds up nobody who reads.
#include "tests/simulation/small_worlds.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace crema::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class WriteStall : public testing::TestWithParam<conflict_rule> {
protected:
  WriteStall() { run(seconds{3}); }
  void run(sim_time time) { ASSERT_TRUE(w.run_until(w.now() + time)); }
  using reply = std::shared_ptr<std::optional<client_reply>>;
  reply ask(client_request::kind what, const std::string& value = {}, std::optional<protocol::dot_clock> context = {}) {
    auto got = std::make_shared<std::optional<client_reply>>();
    client_request r;
    r.what = what;
    r.key = "k";
    r.value = value;
    r.context = std::move(context);
    EXPECT_TRUE(w.submit(0, r, [got](const client_reply& x) { *got = x; }, [] {}));
    return got;
  }
  static std::vector<std::string> values(const reply& r) {
    std::vector<std::string> all;
    for (const auto& v : *r ? (*r)->values : decltype((*r)->values){})
      all.push_back(v.value);
    return all;
  }

  world w{three_nodes(GetParam())};
};

TEST_P(WriteStall, ReadsAreAnsweredWhileAWriteWaits) {
  auto first = ask(client_request::kind::put, "old");
  run(seconds{1});
  ASSERT_TRUE(*first && (*first)->status == errc::ok);
  for (size_t n = 0; n < 3; ++n)
    w.stall_writes(n, milliseconds{900});
  auto waits = ask(client_request::kind::put, "new");
  run(milliseconds{100});
  auto read = ask(client_request::kind::get);
  run(milliseconds{100});
  EXPECT_FALSE(*waits) << "no owner has written it";
  ASSERT_TRUE(*read) << "it waits behind the write";
  EXPECT_EQ(values(read), std::vector<std::string>{"old"});
  run(seconds{3});
  ASSERT_TRUE(*waits);
  EXPECT_EQ((*waits)->status, errc::ok);
  read = ask(client_request::kind::get);
  run(seconds{1});
  auto all = values(read);
  EXPECT_EQ(std::count(all.begin(), all.end(), "new"), 1);
}

// What was read before it was there cannot have been replaced on purpose.
TEST_P(WriteStall, AContextReadMeanwhileDoesNotClaimWhatWaits) {
  if (GetParam() != conflict_rule::siblings)
    return;
  for (size_t n = 0; n < 3; ++n)
    w.stall_writes(n, milliseconds{900});
  auto waits = ask(client_request::kind::put, "unseen", protocol::dot_clock{});
  run(milliseconds{100});
  auto read = ask(client_request::kind::get);
  run(seconds{3});
  ASSERT_TRUE(*waits && *read);
  ASSERT_TRUE(values(read).empty());
  auto replaces = ask(client_request::kind::put, "later", (*read)->context);
  run(seconds{1});
  ASSERT_TRUE(*replaces && (*replaces)->status == errc::ok);
  read = ask(client_request::kind::get);
  run(seconds{1});
  auto all = values(read);
  EXPECT_EQ(std::count(all.begin(), all.end(), "unseen"), 1) << "a write was lost that nobody had seen";
}

TEST(StrongWriteStall, NobodyConfirmsAnEntryThatWaitsForHisStore) {
  for (size_t stalled = 0; stalled < 3; ++stalled) {
    strong_world w;
    w.stall_writes(stalled, milliseconds{900});
    auto got = w.ask(0, {"SET", "k", "v"});
    w.run(milliseconds{500});
    EXPECT_EQ(*got, "") << "node " << stalled << " has not written it";
    w.run(seconds{3});
    EXPECT_EQ(*got, "OK");
  }
}

TEST(StrongWriteStall, ReadsOfOtherKeysAreAnsweredWhoeverWaits) {
  for (size_t stalled = 0; stalled < 3; ++stalled) {
    strong_world w;
    w.ask(0, {"SET", "other", "old"});
    w.run(seconds{1});
    w.stall_writes(stalled, milliseconds{900});
    auto written = w.ask(0, {"SET", "k", "v"});
    w.run(milliseconds{100});
    for (size_t node = 0; node < 3; ++node) {
      auto read = w.ask(node, {"GET", "other"});
      w.run(milliseconds{100});
      EXPECT_EQ(*read, "old") << "node " << stalled << " waits, and " << node << " was asked";
    }
    EXPECT_EQ(*written, "");
  }
}

INSTANTIATE_TEST_SUITE_P(Rules, WriteStall, testing::Values(conflict_rule::lww, conflict_rule::siblings));

} // namespace
} // namespace crema::simulation
