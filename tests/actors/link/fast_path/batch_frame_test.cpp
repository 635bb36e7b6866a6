// Our own frames beside those that CAF's serializer makes.
#include "actors/link/fast_path/batch_frame.hpp"

#include "actors/link/caf_links.hpp"
#include "messages/register.hpp"

#include <caf/all.hpp>
#include <caf/io/basp/instance.hpp>
#include <gtest/gtest.h>

namespace crema::test::batch_frame_test {
namespace {

class BatchFrame : public testing::Test {
protected:
  static constexpr protocol::basp_gate::actors between{0x0102030405060708, 77};

  template <class Batch>
  std::vector<char> by_caf(const Batch& batch) {
    namespace basp = caf::io::basp;
    basp::header header{
        basp::message_type::direct_message, 0, 0, caf::make_message_id().integer_value(), between.from, between.to};
    auto fields = caf::make_callback([&batch](caf::serializer& out) {
      std::vector<caf::strong_actor_ptr> stops;
      auto message = caf::make_message(batch);
      return out(stops, message);
    });
    std::vector<char> bytes;
    basp::instance::write(system_.dummy_execution_unit(), bytes, header, &fields);
    return bytes;
  }

  static std::string_view payload_of(const std::vector<char>& frame) {
    return std::string_view{frame.data(), frame.size()}.substr(protocol::basp_gate::header_bytes);
  }

  template <class Batch>
  void expect_the_same_both_ways(Batch batch) {
    batch.epoch = 0xf1f2f3f4f5f6f7f8;
    batch.from = node_id{0x81828384};
    for (batch.version = message_version_oldest; batch.version <= message_version_newest; ++batch.version) {
      std::vector<char> ours;
      append_frame(ours, between, batch);
      ASSERT_EQ(ours, by_caf(batch));
      Batch read;
      ASSERT_TRUE(read_payload(payload_of(ours), read));
      EXPECT_EQ(by_caf(read), ours);
    }
  }

private:
  struct settings : caf::actor_system_config {
    settings() { configure_caf(*this); }
  };
  settings settings_;
  caf::actor_system system_{settings_};
};

TEST_F(BatchFrame, IsWhatCafWritesAndReads) {
  for (size_t size : {0, 1, 127, 128, 16'383, 16'384, 3'000'000}) {
    replica_batch ops;
    ops.heard = -2;
    ops.ops.emplace_back().data.assign(size, 'x');
    expect_the_same_both_ways(ops);
    answer_batch answers;
    answers.answers.emplace_back().data.assign(size, 'x');
    expect_the_same_both_ways(answers);
    log_batch log;
    log.messages.assign(size, 'x');
    expect_the_same_both_ways(log);
  }
}

TEST_F(BatchFrame, LeavesOtherMessagesOtherVersionsAndCutFramesToCaf) {
  replica_batch batch, read;
  batch.ops.emplace_back().key = "k";
  auto frame = by_caf(batch);
  for (size_t size = 0; size < payload_of(frame).size(); ++size)
    EXPECT_FALSE(read_payload(payload_of(frame).substr(0, size), read)) << size;
  EXPECT_FALSE(read_payload(payload_of(by_caf(answer_batch{})), read));
  ++batch.version;
  EXPECT_FALSE(read_payload(payload_of(by_caf(batch)), read));
}

} // namespace
} // namespace crema::test::batch_frame_test
