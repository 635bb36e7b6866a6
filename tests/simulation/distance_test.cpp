// Copies and catch-ups over long and narrow links, in virtual time.
#include "protocol/modes/strong/blocking/put_backs.hpp"
#include "tests/simulation/small_worlds.hpp"

#include <algorithm>

namespace crema::simulation::distance_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
constexpr size_t megabyte = size_t{1} << 20;

/// Three nodes. `far` falls behind, and `near` takes the writes and leads the strong partition, if there is one.
struct distant_world : small_world {
  distant_world(options o, uint32_t mb_per_s_max = 32) : small_world(with_rate(std::move(o), mb_per_s_max)) {
    run(seconds{6});
    near = is_strong() ? index_of(roles().primary) : 0;
    far = (near + 1) % 3;
  }
  static options with_rate(options o, uint32_t mb_per_s_max) {
    o.cluster.sync.mb_per_s_max = mb_per_s_max;
    return o;
  }
  bool is_strong() const { return !newest_ring().roles.empty(); }
  const protocol::strong::partition_roles& roles() const { return newest_ring().roles.begin()->second; }

  void connect(milliseconds round_trip, uint64_t bytes_per_s) {
    network_profile links;
    links.slow_per_10000 = 0;
    links.bytes_per_s = bytes_per_s;
    set_network(links);
    for (auto other : {near, 3 - near - far}) {
      slow_link(far, other, round_trip / 2);
      slow_link(other, far, round_trip / 2);
    }
  }
  void write(size_t bytes) {
    client_request r;
    r.what = is_strong() ? client_request::kind::run : client_request::kind::put;
    r.key = tag + std::to_string(keys++ * 7919 % 100'003);
    r.write = write_level;
    r.value.assign(bytes, 'v');
    if (is_strong())
      r.value = protocol::strong::encode_command({"SET", r.key, r.value});
    auto done = [this, sent = now()](const client_reply& x) {
      EXPECT_EQ(x.status, errc::ok) << x.error;
      slowest_write = std::max(slowest_write, now() - sent);
    };
    EXPECT_TRUE(submit(near, r, done, [] {}));
  }
  void write_without_far(size_t megabytes, bool loses_disk, size_t value_bytes = 16 << 10) {
    loses_disk ? lose_disk(far) : crash_process(far);
    run(seconds{3});
    for (size_t bytes = 0; bytes < megabytes * megabyte; bytes += value_bytes)
      write(value_bytes);
    run(seconds{3});
  }
  bool is_level(size_t keys_before) {
    if (is_strong())
      return roles().in_sync.size() == 3;
    auto all = counters(far);
    return all["vnodes_incomplete"] == 0 && (all["vnodes_refilled"] > 0 || keys_of(*this, far) >= keys_before);
  }
  /// Starts `far`, and writes at this rate until it is level. @returns the seconds that this took.
  double catch_up(size_t written_per_s = 0) {
    constexpr size_t writes_per_s = 50;
    auto began = now();
    auto keys_before = keys;
    std::function<void()> writer = [&] {
      if (written_per_s == 0)
        return;
      write(written_per_s / writes_per_s);
      after(milliseconds{1000 / writes_per_s}, writer);
    };
    slowest_write = {};
    start(far);
    run(seconds{1});
    writer();
    do
      run(milliseconds{250});
    while (now() < began + seconds{30} && !is_level(keys_before));
    std::chrono::duration<double> took = now() - began;
    written_per_s = 0;
    run(seconds{1});
    return took.count();
  }

  size_t near = 0, far = 0, keys = 0;
  std::string tag;
  protocol::quorum_level write_level;
  sim_time slowest_write{};
};

TEST(Distance, AStrongCopyOrCatchUpFillsALongLink) {
  for (auto loses_disk : {true, false}) {
    distant_world w{strong_world::with_one_partition()};
    w.write_without_far(32, loses_disk);
    w.connect(milliseconds{100}, 100 * megabyte);
    EXPECT_LT(w.catch_up(), 6) << "one page per round trip takes 25 s";
    EXPECT_EQ(keys_of(w, w.far), w.keys);
  }
}

TEST(Distance, AllPrimariesTogetherKeepTheRate) {
  auto o = strong_world::with_one_partition();
  o.cluster.buckets.front().in_one_partition = false;
  distant_world w{o, 2};
  w.write_without_far(16, true);
  w.start(w.far);
  w.run(seconds{6});
  EXPECT_LT(keys_of(w, w.far), w.keys * 13 / 16);
  w.run(seconds{6});
  EXPECT_EQ(keys_of(w, w.far), w.keys);
}

/// Between two pages, the primary rewrites its log without the replies that have grown old.
TEST(Distance, AStrongCatchUpEndsWithoutClients) {
  distant_world w{strong_world::with_one_partition(), 1};
  w.crash_process(w.far);
  w.run(seconds{3});
  for (int i = 0; i < 1000; ++i) {
    w.write(10 << 10);
    w.run(milliseconds{20});
  }
  w.catch_up();
  EXPECT_EQ(w.roles().in_sync.size(), 3U);
  EXPECT_EQ(keys_of(w, w.far), w.keys);
}

TEST(Distance, AStrongCopyEndsUnderWritesThatExceedItsRate) {
  for (auto round_trip_ms : {2, 60, 200}) {
    SCOPED_TRACE(round_trip_ms);
    distant_world w{strong_world::with_one_partition(), 1};
    w.write_without_far(2, true);
    w.connect(milliseconds{round_trip_ms}, 4 * megabyte);
    EXPECT_LT(w.catch_up(3 * megabyte), 25);
    EXPECT_LT(w.slowest_write / milliseconds{1}, 2 * round_trip_ms + 200);
    EXPECT_EQ(keys_of(w, w.far), w.keys);
  }
}

TEST(Distance, AStrongCopyFillsANarrowLinkAndNobodyIsSuspected) {
  for (auto value_bytes : {size_t{4} << 10, megabyte / 2, 4 * megabyte}) {
    SCOPED_TRACE(value_bytes);
    distant_world w{strong_world::with_one_partition()};
    w.write_without_far(4, false, value_bytes);
    w.connect(milliseconds{20}, megabyte / 2);
    auto epoch = w.newest_ring().epoch;
    EXPECT_LT(w.catch_up(1000), 11);
    EXPECT_EQ(w.newest_ring().epoch, epoch + 1);
    EXPECT_LT(w.slowest_write / milliseconds{1}, 200);
  }
}

TEST(Distance, ALargeRequestOrReplyOnANarrowLinkCausesNoTakeover) {
  strong_world w;
  network_profile links;
  links.slow_per_10000 = 0;
  links.bytes_per_s = 2 * megabyte;
  w.set_network(links);
  auto epoch = w.newest_ring().epoch;
  auto other = (w.index_of(w.newest_ring().roles.begin()->second.primary) + 1) % 3;
  std::string value(4 * megabyte, 'v');
  auto written = w.ask(other, {"SET", "k", value});
  w.run(seconds{6});
  EXPECT_EQ(*written, "OK");
  auto read = w.ask(other, {"GET", "k"});
  w.run(seconds{3});
  EXPECT_TRUE(*read == value);
  EXPECT_EQ(w.newest_ring().epoch, epoch);
}

TEST(Distance, AwaitedRequestsRunOnceHoweverLongTheyNeedOnTheirLink) {
  strong_world w;
  w.reply_to(0, {"RPUSH", "list", "x"}); // As before any push-back, the cluster has agreed to store collections.
  network_profile links;
  links.slow_per_10000 = 0;
  links.bytes_per_s = megabyte;
  w.set_network(links);
  auto other = (w.index_of(w.newest_ring().roles.begin()->second.primary) + 1) % 3;
  client_request r;
  r.what = client_request::kind::run;
  r.needs_outcome = true;
  r.key = "k";
  r.value = protocol::strong::encode_command({"RPUSH", "k", std::string(12 * megabyte, 'v')});
  std::vector<int64_t> lengths;
  size_t unsent = 2; // Each needs 12 s, after which other writes are refused as late.
  auto done = [&](const client_reply& x) {
    if (x.status == errc::ok)
      lengths.push_back(protocol::strong::decode_reply(x.values.at(0).value).value().number);
    else if (protocol::strong::has_done_nothing(x.to_failure())) // After a role change, a push-back is sent again.
      ++unsent;
  };
  for (int second = 0; second < 180 && lengths.size() < 2; ++second) {
    for (; unsent > 0; --unsent)
      ASSERT_TRUE(w.submit(other, r, done, [] {}));
    w.run(seconds{1});
  }
  EXPECT_EQ(lengths, (std::vector<int64_t>{1, 2}));
}

TEST(Distance, AStoppingPrimaryDeliversALargeReply) {
  auto options = strong_world::with_one_partition();
  auto& bucket = options.cluster.buckets.front();
  bucket.n = bucket.r = bucket.w = 1; // Otherwise a successor would be asked again.
  strong_world w{options};
  auto primary = w.index_of(w.newest_ring().roles.begin()->second.primary);
  std::string value(4 * megabyte, 'v');
  auto written = w.ask(primary, {"SET", "k", value});
  w.run(seconds{3});
  ASSERT_EQ(*written, "OK");
  network_profile links;
  links.slow_per_10000 = 0;
  links.bytes_per_s = 3 * megabyte / 2;
  w.set_network(links);
  auto read = w.ask((primary + 1) % 3, {"GET", "k"});
  w.run(milliseconds{100});
  w.stop(primary);
  w.run(seconds{2});
  EXPECT_TRUE(w.running(primary));
  w.run(seconds{8});
  EXPECT_TRUE(*read == value);
  EXPECT_TRUE(w.stopped_cleanly(primary));
}

TEST(Distance, ALeaderlessRefillOrCatchUpFillsALongLink) {
  for (auto loses_disk : {true, false}) {
    distant_world w{three_nodes(conflict_rule::lww)};
    w.write_without_far(48, loses_disk);
    w.connect(milliseconds{100}, 100 * megabyte);
    EXPECT_LT(w.catch_up(), 9);
  }
}

TEST(Distance, ALeaderlessRefillFillsANarrowLinkAndLetsWritesPass) {
  distant_world w{three_nodes(conflict_rule::lww)};
  w.write_without_far(8, true, 4 << 10);
  w.connect(milliseconds{20}, megabyte / 2);
  w.write_level = {protocol::quorum_level::kind::all};
  EXPECT_LT(w.catch_up(1000), 22);
  EXPECT_LT(w.slowest_write / milliseconds{1}, 250);
}

TEST(Distance, ALeaderlessRefillEndsUnderWritesThatExceedItsRate) {
  distant_world w{three_nodes(conflict_rule::lww), 1};
  w.tag = "{one partition}";
  w.write_without_far(1, true);
  w.connect(milliseconds{100}, 20 * megabyte);
  EXPECT_LT(w.catch_up(2 * megabyte), 15);
}

} // namespace
} // namespace crema::simulation::distance_test
