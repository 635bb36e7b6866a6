#include "protocol/modes/strong/request.hpp"
#include "tests/actors/coordinator/request_table_fixture.hpp"

namespace crema::amendment_test {
namespace {

namespace commands = protocol::strong;

constexpr uint64_t now_ms = 1'700'000'000'000; // Of the fixture's clock.

class Amendment : public RequestTable {
protected:
  Amendment() {
    up(1);
    up(2);
  }
  void run(const commands::arguments& command) {
    ask(1, client_request::kind::amend, commands::encode(commands::request{{command}, false, {}}));
  }
  /// To the read.
  void show(const std::string& object) {
    for (size_t i = 0, asked = port.sent.size(); i < asked; ++i)
      show_by(i, object);
  }
  void show_by(size_t sent, const std::string& object) {
    replica_answer a;
    a.request = port.sent.at(sent).second.request;
    a.what = port.sent.at(sent).second.what == replica_op::kind::digest ? replica_answer::kind::digest
                                                                        : replica_answer::kind::object;
    a.digest = protocol::digest_lww(protocol::decode_lww(object));
    if (a.what == replica_answer::kind::object)
      a.data = object;
    table.on_answer(port.sent.at(sent).first, std::move(a), now);
  }
  commands::reply reply() {
    const auto& values = only_reply(1).values;
    return values.empty() ? commands::reply{} : commands::decode_reply(values.front().value).value();
  }

  const std::string value = protocol::encode_lww({3, {7, 1}, 0, false, "v"});
};

TEST_F(Amendment, SendsWhatWasReadWithItsNewExpiry) {
  run({"EXPIRE", "k", "100"});
  show(value);
  ASSERT_FALSE(port.sent.empty());
  const auto& [to, op] = port.sent.back();
  EXPECT_EQ(op.what, replica_op::kind::amend);
  EXPECT_EQ(op.data, value);
  EXPECT_EQ(op.expires_at, now_ms + 100'000);
  EXPECT_EQ(op.time, 3U) << "later than what it amends";
  auto asked = port.sent.size() - 1;
  answer(asked, replica_answer::kind::given);
  answer(asked + 1, replica_answer::kind::written);
  EXPECT_EQ(reply(), commands::reply::integer(1));
}

TEST_F(Amendment, WritesNothingIfNothingChanges) {
  run({"EXPIRE", "k", "100", "XX"});
  show(value);
  EXPECT_EQ(reply(), commands::reply::integer(0));
  EXPECT_TRUE(table.idle());
}

TEST_F(Amendment, SaysThatThereIsNoKey) {
  run({"PERSIST", "k"});
  show({});
  EXPECT_EQ(reply(), commands::reply::integer(0));
}

TEST_F(Amendment, GoesOnWithWhatHasReplacedTheValue) {
  run({"GETEX", "k", "EX", "100"});
  show(value);
  auto newer = protocol::encode_lww({4, {8, 1}, 0, false, "newer"});
  show_by(port.sent.size() - 1, newer);
  EXPECT_EQ(port.sent.back().second.what, replica_op::kind::amend);
  EXPECT_EQ(port.sent.back().second.data, newer);
  auto asked = port.sent.size() - 1;
  answer(asked, replica_answer::kind::given);
  answer(asked + 1, replica_answer::kind::written);
  EXPECT_EQ(reply(), commands::reply::bulk("newer"));
}

TEST_F(Amendment, TellsOfAKeyThatIsGoneByThen) {
  run({"EXPIRE", "k", "100"});
  show(value);
  show_by(port.sent.size() - 1, {});
  EXPECT_EQ(reply(), commands::reply::integer(0));
  EXPECT_TRUE(table.idle());
}

TEST_F(Amendment, DoesNotRunAgainAfterItHasFailed) {
  run({"EXPIRE", "k", "100"});
  show(value);
  down(1);
  down(2);
  show_by(port.sent.size() - 1, {});
  EXPECT_EQ(only_reply(1).status, errc::unknown_outcome);
  EXPECT_TRUE(table.idle());
}

TEST_F(Amendment, AsksAnotherOwnerIfOneLacksTheValue) {
  run({"EXPIRE", "k", "100"});
  show(value);
  auto asked = port.sent.size() - 1;
  answer(asked, replica_answer::kind::refused, errc::behind);
  ASSERT_EQ(port.sent.size(), asked + 2);
  EXPECT_EQ(port.sent.back().second.what, replica_op::kind::amend);
  EXPECT_NE(port.sent.back().first, port.sent[asked].first);
}

TEST_F(Amendment, KeepsWhatTheQuorumHasReadIfTheDotSourceReportsAnOlderValue) {
  run({"GETEX", "k", "EX", "100"});
  show(value);
  show_by(port.sent.size() - 1, protocol::encode_lww({2, {8, 1}, 0, false, "older"}));
  EXPECT_EQ(port.sent.back().second.data, value);
}

TEST_F(Amendment, AsksAnotherOwnerIfAnOlderReleaseCallsARenewedValueGone) {
  for (uint32_t node : {0, 1, 2})
    table.on_version(node_id{node}, first_with_sibling_amendments - 1);
  auto renewed = protocol::encode_lww({4, {7, 2}, now_ms + 1000, false, "v", {}, {3, {7, 1}}});
  run({"GETEX", "k", "EX", "100"});
  show(renewed);
  auto asked = port.sent.size() - 1;
  show_by(asked, {});
  ASSERT_EQ(port.sent.size(), asked + 2);
  EXPECT_EQ(port.sent.back().second.data, renewed);
  EXPECT_NE(port.sent.back().first, port.sent[asked].first);
}

TEST_F(Amendment, APastDeadlineIsWrittenInTheReleasedFormat) {
  run({"EXPIRE", "k", "0"});
  show(value);
  EXPECT_FALSE(port.sent.back().second.remove);
  EXPECT_EQ(port.sent.back().second.expires_at, now_ms);
}

TEST_F(Amendment, RemovesWithATombstoneOnlyIfAllMembersCanReadIt) {
  run({"GETDEL", "k"});
  show(value);
  EXPECT_TRUE(port.sent.back().second.remove);
  table.on_version(node_id{2}, first_with_amending_tombstones - 1);
  port.sent.clear();
  run({"GETDEL", "k"});
  show(value);
  EXPECT_FALSE(port.sent.back().second.remove);
  EXPECT_EQ(port.sent.back().second.expires_at, now_ms);
}

TEST_F(Amendment, IsRefusedWhileAMemberCannotReadIt) {
  table.on_version(node_id{2}, first_with_amendments - 1);
  run({"EXPIRE", "k", "100"});
  show(value);
  EXPECT_EQ(only_reply(1).status, errc::unknown_version);
  EXPECT_NE(only_reply(1).error.find("n3"), std::string::npos) << only_reply(1).error;
}

} // namespace
} // namespace crema::amendment_test
