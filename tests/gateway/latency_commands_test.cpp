// What is counted and timed: INFO commandstats, errorstats and latencystats, LATENCY, SLOWLOG.
#include "dialogue.hpp"

#include "gateway/metrics.hpp"
#include "gateway/wire/command_table.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace crema::gateway::resp::latency_commands_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

/// A command that is answered so long after it came.
void take(dialogue& d, const std::vector<std::string>& args, uint64_t micros, client_reply reply = {}) {
  d.send(args);
  d.env.stats.of_thread(0).now_us += micros;
  d.answer(0, std::move(reply));
  d.heard();
}

TEST(CommandStatistics, CountCallsFailuresAndRefusals) {
  dialogue d;
  take(d, {"GET", "k"}, 100, value_reply("v"));
  take(d, {"GET", "k"}, 300, error_reply(errc::timeout));
  d.call({"GET"});
  d.call({"INCR", "k"});
  auto text = d.call({"INFO", "commandstats"});
  EXPECT_TRUE(contains(text, "cmdstat_get:calls=2,usec=400,usec_per_call=200.00,rejected_calls=1,failed_calls=1\r\n"));
  EXPECT_TRUE(contains(text, "cmdstat_incr:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0\r\n"));
  text = d.call({"INFO", "errorstats"});
  EXPECT_TRUE(contains(text, "errorstat_ERR:count=2\r\n"));
  EXPECT_TRUE(contains(text, "errorstat_TIMEOUT:count=1\r\n"));
  EXPECT_EQ(d.call({"CONFIG", "RESETSTAT"}), "+OK\r\n");
  EXPECT_FALSE(contains(d.call({"INFO", "commandstats"}), "cmdstat_get"));
  EXPECT_FALSE(contains(d.call({"INFO", "errorstats"}), "count"));
  EXPECT_EQ(d.env.stats.total_of(*find_command("get")).calls, 2U) << "Prometheus expects counters that only grow";
}

TEST(CommandStatistics, CountWhatWasFound) {
  dialogue d;
  take(d, {"GET", "k"}, 0, value_reply("a\r\n$-1\r\n"));
  take(d, {"GET", "k"}, 0);
  d.send({"MGET", "a", "b", "c"});
  d.answer(0, value_reply("1"));
  d.answer(0, {});
  d.answer(0, value_reply("")); // The empty value is one.
  d.heard();
  auto text = d.call({"INFO", "stats"});
  EXPECT_TRUE(contains(text, "keyspace_hits:3\r\n")) << text;
  EXPECT_TRUE(contains(text, "keyspace_misses:2\r\n"));
}

TEST(CommandStatistics, TellHowLongCommandsTake) {
  dialogue d;
  for (int i = 0; i < 99; ++i)
    take(d, {"GET", "k"}, 100);
  take(d, {"GET", "k"}, 50'000);
  auto text = d.call({"INFO", "latencystats"});
  EXPECT_TRUE(contains(text, "latency_percentiles_usec_get:p50=112.000,p99=112.000,p99.9=57344.000\r\n")) << text;
  EXPECT_EQ(d.call({"LATENCY", "HISTOGRAM", "get", "nope"}),
            "*2\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:100\r\n$14\r\nhistogram_usec\r\n*4\r\n:128\r\n:99\r\n:65536\r\n"
            ":100\r\n");
}

TEST(CommandStatistics, AreHistogramsForPrometheus) {
  dialogue d;
  take(d, {"GET", "k"}, 100);
  auto all = collect_metrics(d.env);
  auto found = std::find_if(all.begin(), all.end(), [](const auto& x) { return x.name == "crema_command_seconds"; });
  ASSERT_NE(found, all.end());
  ASSERT_EQ(found->metric.size(), 1U);
  const auto& histogram = found->metric.front().histogram;
  EXPECT_EQ(histogram.sample_count, 1U);
  for (const auto& bucket : histogram.bucket)
    EXPECT_EQ(bucket.cumulative_count, bucket.upper_bound > 100e-6 ? 1U : 0U) << bucket.upper_bound;
}

const prometheus::MetricFamily& find(const std::vector<prometheus::MetricFamily>& all, const std::string& name) {
  static const prometheus::MetricFamily none;
  auto found = std::find_if(all.begin(), all.end(), [&name](const auto& x) { return x.name == name; });
  return found == all.end() ? none : *found;
}

TEST(CommandStatistics, AreToldByBucket) {
  dialogue d;
  take(d, {"GET", "k"}, 100);
  d.send({"GET", "slow"}); // Its answer comes when the client is elsewhere.
  d.call({"SELECT", "carts"});
  d.answer(0, {});
  take(d, {"GET", "k"}, 100);
  d.call({"PING"});
  auto view = d.env.view();
  view.buckets[1].id = 1025; // Dropped, and made anew.
  d.env.set_view(view);
  take(d, {"GET", "k"}, 100);
  std::map<std::string, uint64_t> counts;
  auto all = collect_metrics(d.env);
  for (const auto& x : find(all, "crema_command_seconds").metric)
    counts[x.label[0].value + (x.label.size() > 1 ? " " + x.label[1].value : "")] += x.histogram.sample_count;
  EXPECT_EQ(counts,
            (std::map<std::string, uint64_t>{{"get default", 2}, {"get carts", 2}, {"ping", 1}, {"select", 1}}));
}

TEST(CommandStatistics, AreBoundedInNumber) {
  bucket_times times{3};
  for (size_t i = 0; i < 2 * bucket_times::buckets_max; ++i)
    times.add(times.place_of("b" + std::to_string(i)), 1, 64);
  times_by_bucket all;
  times.add_to(all);
  EXPECT_EQ(all.size(), bucket_times::buckets_max + 1);
  auto others = all.at({"*", 1});
  EXPECT_EQ(others.micros, 64 * bucket_times::buckets_max);
  EXPECT_EQ(others.took[1], bucket_times::buckets_max) << "64 µs are above the first bound";
}

TEST(CommandStatistics, TellErrorsByCommandAndKind) {
  dialogue d;
  take(d, {"GET", "k"}, 100, error_reply(errc::timeout));
  d.call({"GET"});
  d.call({"NONSENSE"});
  d.call({"CONFIG", "RESETSTAT"});
  std::map<std::string, double> counts;
  auto all = collect_metrics(d.env);
  for (const auto& x : find(all, "crema_errors_total").metric)
    counts[x.label[0].value + (x.label.size() > 1 ? " " + x.label[1].value : "")] = x.counter.value;
  EXPECT_EQ(counts, (std::map<std::string, double>{{"ERR", 1}, {"ERR get", 1}, {"TIMEOUT get", 1}}));
}

TEST(NodeMetrics, HaveTypesAndCountMembers) {
  auto all = node_metrics(R"({"counters": {"gets": 7, "in_flight": 2}, "clock_ahead_ms": -1500,
                              "members": [{"state": "up"}, {"state": "down"}, {"state": "up"}]})");
  EXPECT_EQ(find(all, "crema_node_gets").type, prometheus::MetricType::Counter);
  EXPECT_EQ(find(all, "crema_node_gets").metric.at(0).counter.value, 7);
  EXPECT_EQ(find(all, "crema_node_in_flight").type, prometheus::MetricType::Gauge);
  EXPECT_EQ(find(all, "crema_members").metric.at(0).gauge.value, 3);
  EXPECT_EQ(find(all, "crema_members_up").metric.at(0).gauge.value, 2);
  EXPECT_EQ(find(all, "crema_clock_ahead_seconds").metric.at(0).gauge.value, -1.5);
}

TEST(CommandStatistics, CountWhatATransactionCarriesOut) {
  auto opts = test_options();
  opts.cluster_now.buckets[0].mode = protocol::bucket_mode::strong;
  dialogue d(opts);
  for (const std::vector<std::string>& args : {{"MULTI"}, std::vector<std::string>{"GET", "k"}, {"EXEC"}})
    d.send(args);
  EXPECT_EQ(d.env.stats.total_of(*find_command("get")).calls, 1U);
  EXPECT_EQ(d.env.stats.total_of(*find_command("get")).timed(), 0U) << "the time is that of EXEC";
}

TEST(Pace, IsThatOfTheLastSeconds) {
  pace x;
  constexpr uint64_t start = 1'000'000'000, tenth = 100'000;
  EXPECT_EQ(x.per_second(start), 0U);
  for (uint64_t i = 0; i <= 100; ++i)
    x.look(start + i * tenth, i < 50 ? 0 : (i - 50) * 30);
  EXPECT_EQ(x.per_second(start + 100 * tenth), 300U);
  EXPECT_EQ(x.per_second(start + 200 * tenth), 0U) << "nothing has been counted since";
  x.look(start + 500 * tenth, 2000);
  EXPECT_EQ(x.per_second(start + 500 * tenth), 0U) << "it begins anew";
}

TEST(SlowLog, KeepsTheCommandsThatTookLong) {
  dialogue d;
  take(d, {"GET", "quick"}, 9'999);
  take(d, {"SET", "slow", std::string(500, 'x'), "EX", "10"}, 10'000);
  EXPECT_EQ(d.call({"SLOWLOG", "LEN"}), ":1\r\n");
  auto entry = d.call({"SLOWLOG", "GET"});
  EXPECT_TRUE(contains(entry, "*1\r\n*6\r\n:0\r\n:1700000000\r\n:10000\r\n*4\r\n$3\r\nSET\r\n$4\r\nslow\r\n")) << entry;
  EXPECT_TRUE(contains(entry, "xxx... (")) << entry;
  EXPECT_TRUE(contains(entry, "... (2 more arguments)")) << entry;
  EXPECT_TRUE(contains(entry, "$9\r\n1.2.3.4:5\r\n"));
  EXPECT_EQ(d.call({"SLOWLOG", "GET", "0"}), "*0\r\n");
  EXPECT_EQ(d.call({"SLOWLOG", "GET", "-2"}), "-ERR count should be greater than or equal to -1\r\n");
  EXPECT_EQ(d.call({"SLOWLOG", "RESET"}), "+OK\r\n");
  EXPECT_EQ(d.call({"SLOWLOG", "LEN"}), ":0\r\n");
}

TEST(SlowLog, HasNoPasswordsAndNoMoreThanItMay) {
  dialogue d;
  d.call({"CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "2"});
  d.call({"AUTH", "default", "secret"});
  d.call({"HELLO", "2", "AUTH", "default", "secret"});
  for (int i = 0; i < 5; ++i)
    d.send_bytes("PING inline\r\n");
  EXPECT_FALSE(contains(d.call({"SLOWLOG", "GET", "-1"}), "secret"));
  EXPECT_TRUE(contains(d.call({"SLOWLOG", "GET", "-1"}), "PING inline"));
  EXPECT_EQ(d.call({"SLOWLOG", "LEN"}), ":2\r\n");
}

TEST(LatencySpikes, AreRecordedOnceAThresholdIsSet) {
  dialogue d;
  take(d, {"GET", "k"}, 500'000);
  EXPECT_EQ(d.call({"LATENCY", "LATEST"}), "*0\r\n");
  EXPECT_TRUE(contains(d.call({"LATENCY", "DOCTOR"}), "CONFIG SET latency-monitor-threshold"));
  d.call({"CONFIG", "SET", "latency-monitor-threshold", "100"});
  take(d, {"GET", "k"}, 300'000);
  take(d, {"GET", "k"}, 200'000);
  EXPECT_EQ(d.call({"LATENCY", "LATEST"}), "*1\r\n*4\r\n$12\r\nfast-command\r\n:1700000000\r\n:300\r\n:300\r\n");
  EXPECT_EQ(d.call({"LATENCY", "HISTORY", "fast-command"}), "*1\r\n*2\r\n:1700000000\r\n:300\r\n");
  EXPECT_TRUE(contains(d.call({"LATENCY", "DOCTOR"}), "fast-command: in 1 seconds, 300 ms at most"));
  EXPECT_EQ(d.call({"LATENCY", "RESET"}), ":1\r\n");
  EXPECT_EQ(d.call({"LATENCY", "LATEST"}), "*0\r\n");
}

TEST(MemoryUsage, CountsKeyAndValue) {
  dialogue d;
  d.send({"MEMORY", "USAGE", "key", "SAMPLES", "0"});
  ASSERT_EQ(d.port.open.size(), 1U);
  EXPECT_TRUE(d.port.open[0].request.sizes_only);
  client_reply reply;
  reply.values.push_back({"", 0, 0, 100});
  d.answer(0, std::move(reply));
  EXPECT_EQ(d.heard(), ":103\r\n");
  d.send({"MEMORY", "USAGE", "key"});
  d.answer(0, {});
  EXPECT_EQ(d.heard(), "$-1\r\n");
  EXPECT_EQ(d.call({"MEMORY", "USAGE", "key", "x"}), "-ERR syntax error\r\n");
}

} // namespace
} // namespace crema::gateway::resp::latency_commands_test
