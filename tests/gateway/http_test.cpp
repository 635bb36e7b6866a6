#include "gateway/gateway.hpp"
#include "tests/gateway/conditions.hpp"

#include "dialogue.hpp"
#include "memory_backend.hpp"
#include "test_client.hpp"

#include <gtest/gtest.h>
#include <prometheus/counter.h>
#include <prometheus/registry.h>

#include <atomic>

namespace crema::gateway::http_test {
namespace {

class Http : public testing::Test {
protected:
  void start(options opts = resp::test_options()) {
    gateway_.emplace(std::move(opts), backend);
    auto failure = gateway_->start();
    ASSERT_FALSE(failure) << *failure;
  }
  std::string ask(const std::string& request) {
    test_client client(gateway_->http_port());
    client.send(request);
    return client.receive_all();
  }
  std::string get(const std::string& target) { return ask("GET " + target + " HTTP/1.0\r\n\r\n"); }
  static std::string first_line(const std::string& x) { return x.substr(0, x.find('\r')); }
  static std::string body(const std::string& x) { return x.substr(x.find("\r\n\r\n") + 4); }

  memory_backend backend;
  std::optional<gateway> gateway_;
};

TEST_F(Http, HealthTellsWhetherTheNodeIsReady) {
  auto opts = resp::test_options();
  opts.starting = true;
  start(opts);
  auto answer = get("/health");
  EXPECT_EQ(first_line(answer), "HTTP/1.0 503 Service Unavailable");
  EXPECT_EQ(body(answer), "starting");
  gateway_->set_condition({});
  answer = get("/health");
  EXPECT_EQ(first_line(answer), "HTTP/1.0 200 OK");
  EXPECT_EQ(body(answer), "ok");
  gateway_->set_condition(drained_for("n2 at h:1"));
  answer = get("/health");
  EXPECT_EQ(first_line(answer), "HTTP/1.0 503 Service Unavailable");
  EXPECT_EQ(body(answer), "drained");
}

TEST_F(Http, HealthTellsWhyANodeThatRunsServesNobody) {
  start();
  protocol::node_condition condition;
  condition.no_quorum = "n2 refuses it: another cluster";
  gateway_->set_condition(condition);
  auto answer = get("/health");
  EXPECT_EQ(first_line(answer), "HTTP/1.0 503 Service Unavailable");
  EXPECT_EQ(body(answer), "n2 refuses it: another cluster");
}

TEST_F(Http, LiveNamesWhatIsStuck) {
  start();
  auto condition = unfit("a lane");
  gateway_->set_condition(condition);
  EXPECT_EQ(body(get("/live")), "ok");
  condition.fault.needs_restart = true;
  gateway_->set_condition(condition);
  auto answer = get("/live");
  EXPECT_EQ(first_line(answer), "HTTP/1.0 503 Service Unavailable");
  EXPECT_EQ(body(answer), "a lane");
}

TEST_F(Http, RefusesAVeryLongHeaderField) {
  start();
  const std::string text(70'000, 'x');
  for (const auto& field : {"Cookie: " + text, text + ": 1"})
    EXPECT_EQ(first_line(ask("GET /live HTTP/1.0\r\n" + field + "\r\n\r\n")).substr(9, 3), "431");
  EXPECT_EQ(body(get("/live")), "ok");
}

TEST_F(Http, AnExceptionClosesOnlyItsConnection) {
  auto opts = resp::test_options();
  struct throwing_facts final : node_facts {
    int64_t certificate_ends() const override { throw std::runtime_error{"planted"}; }
    bool set_log_level(const std::string& /*level*/) override { throw std::runtime_error{"planted"}; }
  };
  opts.facts = std::make_shared<throwing_facts>();
  start(opts);
  EXPECT_EQ(get("/metrics"), "");
  EXPECT_EQ(body(get("/live")), "ok");
  test_client failing(gateway_->resp_port()), other(gateway_->resp_port());
  failing.send(resp::encoded({"CONFIG", "SET", "loglevel", "debug"}));
  EXPECT_EQ(failing.receive_all(), "");
  EXPECT_EQ(other.call("PING\r\n", 7), "+PONG\r\n");
}

TEST_F(Http, TellsWhomItSendsAway) {
  auto opts = resp::test_options();
  opts.max_clients = 1;
  start(opts);
  std::vector<test_client> idle;
  idle.reserve(http_connections_max(1));
  for (uint32_t i = 0; i < http_connections_max(1); ++i)
    idle.emplace_back(gateway_->http_port());
  auto answer = test_client(gateway_->http_port()).receive_all();
  EXPECT_EQ(first_line(answer), "HTTP/1.1 503 Service Unavailable");
  EXPECT_EQ(body(answer), "too many connections\n");
}

TEST_F(Http, ARedisClientLearnsOfTheRightPort) {
  start();
  test_client client(gateway_->http_port());
  client.send(resp::encoded({"PING"}));
  EXPECT_EQ(client.receive_all().substr(0, 49), "-ERR this port speaks HTTP; Redis clients connect");
}

TEST_F(Http, StatusIsWhatTheBackendTells) {
  start();
  auto answer = get("/status?pretty");
  EXPECT_NE(answer.find("Content-Type: application/json\r\n"), std::string::npos);
  EXPECT_EQ(body(answer), R"({"node":"n1"})");
}

TEST_F(Http, MetricsAreTheRegistrysAndTheGatewaysOwn) {
  auto opts = resp::test_options();
  opts.metrics = std::make_shared<prometheus::Registry>();
  prometheus::BuildCounter().Name("crema_test_total").Help("For the test").Register(*opts.metrics).Add({}).Increment(3);
  start(opts);
  test_client client(gateway_->resp_port());
  client.call("PING\r\nNONSENSE\r\n", 7);
  auto answer = get("/metrics");
  EXPECT_NE(answer.find("Content-Type: text/plain; version=0.0.4"), std::string::npos);
  EXPECT_NE(answer.find("crema_test_total 3\n"), std::string::npos);
  EXPECT_NE(answer.find("crema_clients_connected 1\n"), std::string::npos);
  EXPECT_NE(answer.find("crema_commands_total 2\n"), std::string::npos);
  EXPECT_NE(answer.find("crema_command_errors_total 1\n"), std::string::npos);
}

TEST_F(Http, MetricsHaveTheCountersOfTheNode) {
  backend.status_json = R"({"counters":{"fallback_acks":7,"odd":"x"}})";
  start();
  auto answer = get("/metrics");
  EXPECT_NE(answer.find("crema_node_fallback_acks 7\n"), std::string::npos) << answer;
  EXPECT_EQ(answer.find("odd"), std::string::npos);
}

TEST_F(Http, EverythingElseIsNotFound) {
  start();
  EXPECT_EQ(first_line(get("/nothing")), "HTTP/1.0 404 Not Found");
  EXPECT_EQ(first_line(get("/healthy")), "HTTP/1.0 404 Not Found");
}

TEST_F(Http, HeadAnswersWithoutABody) {
  start();
  auto answer = ask("HEAD /health HTTP/1.0\r\n\r\n");
  EXPECT_NE(answer.find("Content-Length: 2\r\n"), std::string::npos);
  EXPECT_EQ(body(answer), "");
}

TEST_F(Http, AConnectionIsKeptForMoreRequests) {
  start();
  auto answer =
      ask("GET /health HTTP/1.1\r\nHost: x\r\n\r\nGET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(first_line(answer), "HTTP/1.1 200 OK");
  EXPECT_NE(answer.find("ok", answer.find("ok\r") + 1), std::string::npos);
  EXPECT_NE(answer.rfind("HTTP/1.1 200 OK"), 0U);
}

TEST_F(Http, WhatIsNotHttpOrTooLongIsRefused) {
  start();
  EXPECT_EQ(first_line(ask("nonsense\r\n\r\n")).substr(0, 12), "HTTP/1.1 400");
  EXPECT_EQ(first_line(ask("GET /health HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999\r\n\r\n")).substr(0, 12),
            "HTTP/1.1 413");
  EXPECT_EQ(body(get("/health")), "ok");
}

TEST_F(Http, AStatusThatNobodyAnswersDoesNotKeepTheGatewayFromStopping) {
  start();
  backend.hold();
  test_client client(gateway_->http_port());
  client.send("GET /status HTTP/1.0\r\n\r\n");
  EXPECT_EQ(body(get("/health")), "ok");
  gateway_->stop();
  EXPECT_EQ(client.receive_all(), "");
}

} // namespace
} // namespace crema::gateway::http_test
