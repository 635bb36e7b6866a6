// Who gets in when clients have taken every place.
#include "dialogue.hpp"
#include "gateway/gateway.hpp"
#include "memory_backend.hpp"
#include "test_client.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <thread>
#include <vector>

namespace crema::gateway::operator_seats_test {
namespace {

constexpr std::string_view full = "-ERR max number of clients reached\r\n";

class OperatorSeats : public testing::Test {
protected:
  void SetUp() override {
    auto opts = resp::test_options();
    opts.max_clients = 1;
    opts.threads = 2;
    gateway_.emplace(std::move(opts), backend_);
    auto failure = gateway_->start();
    ASSERT_FALSE(failure) << *failure;
    client_.emplace(gateway_->resp_port());
    expect_served(*client_);
  }
  static void expect_served(test_client& client) { EXPECT_EQ(client.call("PING\r\n", 7), "+PONG\r\n"); }
  void expect_operator_gets_in() {
    test_client someone(gateway_->resp_port());
    std::string status = "$13\r\n{\"node\":\"n1\"}\r\n";
    EXPECT_EQ(someone.call("KV.STATUS\r\n", status.size()), status);
    EXPECT_EQ(someone.call("INFO server\r\n", 1), "$");
  }

  memory_backend backend_;
  std::optional<gateway> gateway_;
  std::optional<test_client> client_; // Has the only place.
};

TEST_F(OperatorSeats, AreForWhatOperatorsAsk) {
  expect_operator_gets_in();
  test_client other(gateway_->resp_port());
  other.send("GET k\r\n");
  EXPECT_EQ(other.receive_all(), full);
  expect_served(*client_);
}

TEST_F(OperatorSeats, CannotBeTakenAwayByClientsThatWait) {
  std::vector<test_client> silent;
  silent.reserve(size_t{3} * operators_max);
  for (uint32_t i = 0; i < 3 * operators_max; ++i)
    silent.emplace_back(gateway_->resp_port());
  expect_operator_gets_in();
  for (auto& x : silent)
    EXPECT_EQ(x.receive_all(), full) << "who says nothing leaves after a moment";
  expect_served(*client_);
}

TEST_F(OperatorSeats, WhoHasOneBecomesAClientWhenThereIsAPlace) {
  test_client next(gateway_->resp_port());
  EXPECT_EQ(next.call("KV.STATUS\r\n", 1), "$");
  client_.reset();
  auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(wait_ms_max);
  while (gateway_->clients() > 0 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::yield();
  next.receive(std::string_view("13\r\n{\"node\":\"n1\"}\r\n").size());
  expect_served(next);
  EXPECT_EQ(gateway_->clients(), 1U);
}

} // namespace
} // namespace crema::gateway::operator_seats_test
