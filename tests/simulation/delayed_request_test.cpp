// A copy of a request that arrives long after its client got the reply to another copy.
#include "apps/simulation/world/message_kinds.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::delayed_request_test {

using std::chrono::seconds;

TEST(DelayedRequest, DoesNotRunWhenItsNodeIsThePrimaryAgain) {
  strong_world w;
  auto primary = [&w] { return w.index_of(w.newest_ring().roles.begin()->second.primary); };
  auto first = primary();
  size_t client = first == 2 ? 1 : 2;
  EXPECT_EQ(w.reply_to(client, {"SET", "other", "v"}), "OK");
  w.hold_messages([first](size_t /*from*/, size_t to, message_kind what) {
    return seconds{to == first && what == message_kind::run ? 7 : 0};
  });
  auto taken = w.ask(client, {"GETDEL", "k"});
  *taken = "no reply";
  w.drain(first, true);
  w.run(seconds{2});
  ASSERT_EQ(*taken, "");
  w.hold_messages({});
  w.drain(first, false);
  w.run(seconds{2});
  w.drain(primary(), true);
  w.run(seconds{1});
  ASSERT_EQ(primary(), first);
  EXPECT_EQ(w.reply_to(client, {"SET", "k", "v"}), "OK");
  w.run(seconds{2});
  EXPECT_EQ(w.reply_to(client, {"GET", "k"}), "v");
}

} // namespace crema::simulation::delayed_request_test
