#include "protocol/modes/eventual/convergent_read.hpp"

#include "protocol/convergent/summary.hpp"
#include "tests/protocol/convergent/command_lines.hpp"
#include "tests/protocol/convergent/three_owners.hpp"

namespace crema::protocol::convergent_read_test {

using action = convergent_read::action;
using repair_set = std::set<std::pair<node_id, node_id>>;
constexpr node_id first{0}, second{1};

/// Marks an excerpt as the store does for a key that it keeps in rows.
std::string as_of_large_key(const std::string& excerpt) {
  convergent::slot_reader in{excerpt};
  auto head = in.head();
  auto summary = convergent::summary::decode(head.summary);
  summary.is_large = true;
  auto encoded = summary.encode();
  head.summary = encoded;
  convergent::slot_writer out{head};
  for (; in.more(); in.next())
    out.add(in.slot());
  return out.take();
}

/// A set on three owners, of which each read asks the first two for the exact size.
struct set_reader final : get_outbox {
  explicit set_reader(bool large) : is_large(large) {
    add(convergent::everywhere, convergent::numbers(200, " member"));
  }
  void add(const convergent::places& at, const std::string& members) {
    owners.ask(at, "k", convergent::commands_in("sadd " + members));
  }
  convergent_read::verdict round(bool in_foreground = false) {
    auto answers = owners.answers({0, 1}, "k", read.reads_whole() ? "" : convergent::select_metadata());
    if (is_large)
      std::transform(answers.begin(), answers.end(), answers.begin(), as_of_large_key);
    get_quorum get{conflict_rule::crdt, {first, second}, {true, true}, 2, 0, false, read_repair::none};
    get.start(*this);
    get.object_received(first, answers[0], *this);
    get.object_received(second, answers[1], *this);
    return read.judge(joined, get, in_foreground, owners.now_ms);
  }
  /// Leaves each of the two owners without a write of the other. The second lacks fewer.
  void diverge() {
    add({0}, "a");
    add({1}, "b");
    add({1}, "c");
  }

  void send_get(node_id) override {}
  void send_digest(node_id) override {}
  void reply_object(const std::string& object) override { joined = object; }
  std::optional<node_id> next_fallback() override { return std::nullopt; }
  void reply_failed(errc, const shortfall&) override { ADD_FAILURE(); }
  void repair(node_id, node_id) override { ADD_FAILURE(); }

  bool is_large;
  convergent::three_owners owners;
  convergent_read read;
  std::string joined;
};

constexpr bool small = false, large = true;

TEST(ConvergentRead, UsesTheJoinOfOwnersThatAgree) {
  auto verdict = set_reader{small}.round();
  EXPECT_EQ(verdict.what, action::use);
  EXPECT_FALSE(verdict.leading);
}

TEST(ConvergentRead, UsesTheAnswerOfAnOwnerThatHasAllWritesButNotInTheForeground) {
  set_reader x{small};
  x.add({1}, "a");
  auto verdict = x.round();
  EXPECT_EQ(verdict.what, action::use);
  EXPECT_EQ(verdict.leading, x.owners.answers({1}, "k", convergent::select_metadata()).front());
  EXPECT_EQ(x.round(true).what, action::search);
}

TEST(ConvergentRead, ReadsASmallKeyWholeIfNoOwnerLeads) {
  set_reader x{small};
  x.diverge();
  EXPECT_EQ(x.round().what, action::search);
  EXPECT_TRUE(x.read.reads_whole());
  EXPECT_EQ(x.round().what, action::use);
}

TEST(ConvergentRead, RepairsTheOwnerOfALargeKeyThatLacksTheFewestWrites) {
  set_reader x{large};
  x.diverge();
  for (auto expected : {action::search, action::search, action::repair})
    EXPECT_EQ(x.round().what, expected);
  EXPECT_FALSE(x.read.reads_whole());
  EXPECT_EQ(x.read.repairs(), (repair_set{{second, first}}));
  EXPECT_FALSE(x.read.on_repaired(first, second, true));
  EXPECT_TRUE(x.read.awaits_repairs());
  EXPECT_EQ(x.read.on_repaired(second, first, true), action::search);
  EXPECT_EQ(x.round().what, action::use);
}

TEST(ConvergentRead, SpreadsTheLeadersWritesOfALargeKeyInTheForeground) {
  set_reader x{large};
  x.add({1}, "a");
  for (auto is_done : {false, true}) {
    auto verdict = x.round(true);
    EXPECT_EQ(verdict.what, action::spread);
    EXPECT_EQ(convergent::visible(verdict.leading.value(), x.owners.now_ms, convergent::select_metadata())->members,
              201U);
    EXPECT_EQ(x.read.repairs(), (repair_set{{first, second}}));
    EXPECT_EQ(x.read.on_repaired(first, second, is_done), is_done ? action::use : action::search);
  }
  EXPECT_FALSE(x.read.reads_whole());
}

TEST(ConvergentRead, MakesALeaderBeforeItSpreadsItsWrites) {
  set_reader x{large};
  x.diverge();
  for (auto expected : {action::search, action::search, action::repair})
    EXPECT_EQ(x.round(true).what, expected);
  EXPECT_EQ(x.read.on_repaired(second, first, true), action::search);
  EXPECT_EQ(x.round(true).what, action::spread);
  EXPECT_EQ(x.read.repairs(), (repair_set{{first, second}}));
}

TEST(ConvergentRead, ReadsALargeKeyWholeAfterItsRepairHasFailed) {
  set_reader x{large};
  x.diverge();
  for (int i = 0; i < 3; ++i)
    x.round();
  EXPECT_EQ(x.read.on_repaired(second, first, false), action::search);
  for (int i = 0; i < 4; ++i)
    EXPECT_EQ(x.round().what, action::search);
  EXPECT_TRUE(x.read.reads_whole());
}

} // namespace crema::protocol::convergent_read_test
