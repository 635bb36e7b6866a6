#include "protocol/modes/strong/reads/divided_read.hpp"

#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

#include <list>

namespace crema::protocol::strong::divided_read_test {
namespace {

constexpr uint32_t partitions = 8;

TEST(DividedRead, JoinsThePiecesToTheReplyOfTheWhole) {
  lone_primary whole;
  whole.run({"MSET", "a", "1", "b", "2"});
  whole.run({"RPUSH", "c", "x", "y"});
  const std::vector<arguments> all{
      {"MGET", "a", "d", "c", "b", "a"}, {"EXISTS", "a", "d", "a", "c"}, {"GET", "c"}, {"LRANGE", "c", "0", "-1"}};
  for (const auto& x : {request{all, true, {}}, request{{all[0]}, false, {}}, request{{all[1]}, false, {}}}) {
    auto encoded = encode(x);
    auto divided = divided_read::of(encoded, partitions).value();
    std::list<std::string> replies;
    for (auto& piece : divided.pieces()) {
      std::string command;
      piece.append_command_to(command);
      auto one = decode_request(request_of_command(command)).value();
      EXPECT_EQ(piece.partition, partition_of(one.commands.at(0).at(1), partitions));
      piece.reply = replies.emplace_back(encode(whole.run(one)));
    }
    EXPECT_EQ(divided.join_replies(), encode(whole.run(x)));
  }
}

TEST(DividedRead, LeavesOtherRequestsToLocks) {
  arguments huge(20'000, "MGET");
  for (const auto& command : std::vector<arguments>{
           {"SUNION", "a", "b"}, {"TTL", "a"}, {"TOUCH", "a", "b"}, {"DBSIZE"}, {"GET"}, {"DEL", "a", "b"}, huge})
    EXPECT_FALSE(divided_read::of(encode(request{{command}, false, {}}), partitions)) << command.front();
  auto watching = encode(request{{{"MGET", "a", "b"}}, true, {{"a", "1"}}});
  for (size_t size = 0; size <= watching.size(); ++size)
    EXPECT_FALSE(divided_read::of(watching.substr(0, size), partitions));
}

TEST(DividedRead, SettlesAPipelineUpToItsFirstNewerReply) {
  for (auto is_pipeline : {false, true}) {
    auto encoded =
        encode(request{{{"GET", "a"}, {"GET", "b"}, {"GET", "c"}, {"MGET", "d", "e"}}, true, {}, is_pipeline});
    auto divided = divided_read::of(encoded, partitions).value();
    auto settled_with_newer = [&](size_t newer) {
      for (size_t i = 0; i < divided.pieces().size(); ++i)
        divided.pieces()[i].is_newer = i == newer;
      divided.settle();
      return divided.first_open() - divided.pieces().begin();
    };
    EXPECT_EQ(settled_with_newer(1), is_pipeline ? 2 : 0);
    EXPECT_EQ(settled_with_newer(4), is_pipeline ? 3 : 0); // The keys of MGET show one moment.
    EXPECT_FALSE(divided.settle());
    EXPECT_EQ(settled_with_newer(5), 5);
  }
}

TEST(DividedRead, KeepsNoTouch) {
  for (auto no_touch : {false, true})
    for (uint64_t client : {0U, 128U}) {
      auto encoded = encode(request{{{"MGET", "a", "b"}}, false, {}, false, client, no_touch});
      EXPECT_EQ(divided_read::of(encoded, partitions).value().no_touch(), no_touch);
    }
}

} // namespace
} // namespace crema::protocol::strong::divided_read_test
