// A session that reads what others have just written remembers it only until its node hears that all owners have it.
#include "protocol/modes/causal/session.hpp"
#include "tests/simulation/small_worlds.hpp"

#include <algorithm>
#include <optional>

namespace crema::simulation {
namespace {

/// Nodes of one lane, and a network in which every message takes the same time.
struct steady_world : small_world {
  static constexpr std::chrono::microseconds one_way{50};
  static options with_one_lane() {
    auto o = three_causal_nodes();
    o.coordinators = o.shards = 1;
    return o;
  }
  steady_world() : small_world(with_one_lane()) {
    set_network({one_way, one_way, 0});
    run(std::chrono::seconds{3});
  }
  /// Runs until the reply has come.
  client_reply ask(size_t node, client_request::kind what, std::string key) {
    client_request r;
    r.what = what;
    r.key = std::move(key);
    auto got = std::make_shared<std::optional<client_reply>>();
    auto keep = [got](const client_reply& x) { *got = x; };
    EXPECT_TRUE(submit(node, r, keep, [] {}));
    for (int i = 0; i < 1000 && !*got; ++i)
      run(one_way);
    EXPECT_EQ(got->value().status, errc::ok) << got->value().error;
    return got->value();
  }
};

size_t longest_token(size_t reader_at, const std::string& prefix) {
  steady_world w;
  protocol::causal::session reader;
  size_t longest = 0;
  for (int i = 0; i < 300; ++i) {
    w.ask(0, client_request::kind::put, prefix + std::to_string(i));
    auto read = w.ask(reader_at, client_request::kind::get, prefix + std::to_string(i));
    EXPECT_EQ(read.values.size(), 1U);
    reader.take(read.latest, read.shown);
    w.settle(reader_at, reader.seen());
    longest = std::max(longest, reader.token({}).size());
    w.run(std::chrono::microseconds{500});
  }
  return longest;
}

TEST(Tokens, StaySmallIfEveryReadMeetsANewWrite) {
  for (size_t reader_at : {0, 1, 2}) {
    EXPECT_LE(longest_token(reader_at, "item:"), 200U) << "n" << reader_at + 1;
    // Keys without a common prefix fill the filter, which lasts as long as the session remembers any write.
    EXPECT_LE(longest_token(reader_at, ""), 300U) << "n" << reader_at + 1;
  }
}

} // namespace
} // namespace crema::simulation
