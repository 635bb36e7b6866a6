#include "actors/modes/factory.hpp"
#include "actors/replica/shard.hpp"
#include "storage/memory_store.hpp"

#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

#include <memory>
#include <vector>

namespace crema::factory_test {
namespace {

struct no_port final : request_port {
  void send(node_id /*to*/, replica_op /*op*/) override {}
  void note_everywhere(vnode_id /*vnode*/, const dot& /*write*/) override {}
  void reply(const std::shared_ptr<reply_sink>& /*sink*/, client_reply /*reply*/) override {}
  void repair(repair_wanted /*wanted*/) override {}
  void want_ring() override {}
  size_t request_group(node_id, partition_id) const override { return 0; }
};
struct no_table final : operation_context {
  using operation_context::operation_context;
  void reply(operation& /*from*/, client_reply /*r*/) override {}
  void reply_failure(operation& /*from*/, failure /*what*/) override {}
  void withdraw(operation&) override {}
  void move_to_successor(operation& /*from*/) override {}
  void begin_write(const operation& /*from*/) override {}
  void hedge_later(const operation& /*from*/, protocol::monotonic /*since*/, bool /*soon*/) override {}
  void remind(const operation& /*from*/) override {}
  void note_read(bucket_id /*bucket*/, size_t /*bytes*/) override {}
};

env_ptr alone_with(protocol::bucket_mode mode) {
  auto env = std::make_shared<node_env>();
  env->name = "n1";
  auto ring = std::make_shared<protocol::ring>();
  ring->epoch = 1;
  ring->members.push_back({node_id{0}, "n1", "h", "", 1});
  ring->owners.assign(8, {node_id{0}});
  ring->buckets.emplace_back().mode = mode;
  env->first_ring = ring;
  env->wall_micros = [] { return uint64_t{1'700'000'000'000'000}; };
  env->own_time = [] { return lease_instant{}; };
  env->log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>());
  return env;
}

TEST(ModeFactory, ServesAllModes) {
  for (auto mode : protocol::bucket_modes) {
    SCOPED_TRACE(protocol::word_of(mode));
    auto env = alone_with(mode);
    no_port port;
    no_table table{env, port, protocol::monotonic{}};
    EXPECT_NE(make_request_mode(mode, table), nullptr);
    std::vector<replica_answer> answers;
    auto answer = [&](size_t, replica_answer a) { answers.push_back(std::move(a)); };
    shard replica{env, storage::open_memory(storage::make_memory_disk()), 7, 0, 1, {}};
    replica.bootstrap({{0, 0}}, answer);
    replica_op op;
    op.key = "k";
    replica.handle(0, op, answer);
    ASSERT_TRUE(replica.flush(answer).ok());
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_NE(answers.front().status, errc::unknown_version);
  }
}

} // namespace
} // namespace crema::factory_test
