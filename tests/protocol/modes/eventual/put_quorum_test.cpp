#include "protocol/modes/eventual/put_quorum.hpp"
#include "tests/protocol/modes/eventual/put_recorder.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace put_quorum_test {

using namespace crema;
using namespace crema::protocol;

namespace {

constexpr node_id a{1}, b{2}, c{3}, f{4}, g{5}, outsider{99};

using recorder = put_recorder;
using words = std::vector<std::string>;

/// A put to a, b, c that has been started, and given its dot by a.
struct put_with_dot {
  explicit put_with_dot(uint32_t required, bool durable = true, std::vector<node_id> fallbacks = {},
                        uint32_t required_owners = 0)
      : put({a, b, c}, {true, true, true}, required, required_owners) {
    out.fallbacks = std::move(fallbacks);
    put.start(out);
    put.dot_given(a, 10, durable, out);
    out.take();
  }
  recorder out;
  put_quorum put;
};

} // namespace

TEST(PutQuorum, AsksTheFirstReachableOwnerForTheDot) {
  recorder out;
  put_quorum put({a, b, c}, {false, true, true}, 2);
  put.start(out);
  EXPECT_EQ(out.take(), words{"put 2"});
}

TEST(PutQuorum, SendsNothingWhenTooFewOwnersAreReachable) {
  recorder out;
  put_quorum put({a, b, c}, {false, true, false}, 2);
  put.start(out);
  EXPECT_EQ(out.take(), words{"failed no_quorum 0/2"});
  EXPECT_TRUE(put.done());
}

TEST(PutQuorum, SendsTheDeltaToEveryOtherReachableOwnerOnceTheDotIsGiven) {
  recorder out;
  put_quorum put({a, b, c}, {true, false, true}, 2);
  put.start(out);
  out.take();
  put.dot_given(a, 10, false, out);
  EXPECT_EQ(out.take(), words{"delta 3"});
  put.dot_given(a, 10, false, out);
  EXPECT_EQ(out.take(), words{});
}

TEST(PutQuorum, RepliesOnceTheWriteQuorumIsReached) {
  put_with_dot x(2);
  EXPECT_FALSE(x.put.replied());
  x.put.acked(b, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
  EXPECT_FALSE(x.put.done());
  x.put.acked(c, 0, x.out);
  EXPECT_EQ(x.out.take(), words{});
  EXPECT_TRUE(x.put.done());
}

TEST(PutQuorum, CountsADurableDotAsAnAcknowledgement) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 1);
  put.start(out);
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "delta 2", "delta 3", "written"}));
}

TEST(PutQuorum, WaitsForTheDotSourceToBeDurableWhenItSaidItIsNot) {
  put_with_dot x(1, false);
  EXPECT_FALSE(x.put.replied());
  x.put.acked(a, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
}

TEST(PutQuorum, CountsAnOwnerOnce) {
  put_with_dot x(3);
  for (int i = 0; i < 5; ++i)
    x.put.acked(b, 0, x.out);
  x.put.acked(a, 0, x.out);
  x.put.acked(outsider, 0, x.out);
  EXPECT_EQ(x.put.acks(), 2U);
  EXPECT_FALSE(x.put.replied());
}

TEST(PutQuorum, IgnoresAcknowledgementsOfOwnersThatWereNotAsked) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, false}, 2);
  put.start(out);
  put.acked(b, 0, out);
  put.dot_given(b, 10, true, out);
  put.dot_given(a, 10, true, out);
  put.acked(c, 0, out);
  EXPECT_FALSE(put.replied());
  EXPECT_EQ(put.acks(), 1U);
}

TEST(PutQuorum, IgnoresAcknowledgementsBeforeTheDot) {
  recorder out;
  put_quorum put({a, b}, {true, true}, 1);
  put.start(out);
  put.acked(a, 0, out);
  EXPECT_FALSE(put.replied());
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "delta 2", "written"}));
}

TEST(PutQuorum, AnswersWithTheReasonOfADotSourceThatRefuses) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.refused(a, errc::too_many_siblings, out);
  EXPECT_EQ(out.take(), (words{"put 1", "failed too_many_siblings 0/2"}));
  EXPECT_TRUE(put.done());
}

TEST(PutQuorum, DoesNotKnowTheOutcomeWhenTheDotSourceIsLostBeforeTheDot) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.lost(a, out);
  EXPECT_EQ(out.take(), (words{"put 1", "failed unknown_outcome 0/2"}));
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), words{});
  EXPECT_TRUE(put.done());
}

TEST(PutQuorum, DoesNotSendTheDeltaToAnOwnerLostBeforeTheDot) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.lost(b, out);
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "delta 3"}));
  put.acked(c, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorum, GoesOnWhileTheQuorumCanStillBeReached) {
  put_with_dot x(2);
  x.put.lost(b, x.out);
  EXPECT_FALSE(x.put.replied());
  x.put.acked(c, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
}

TEST(PutQuorum, DoesNotKnowTheOutcomeWhenTheQuorumCanNoLongerBeReached) {
  put_with_dot x(2);
  x.put.lost(b, x.out);
  x.put.refused(c, errc::storage_failure, x.out);
  EXPECT_EQ(x.out.take(), words{"failed unknown_outcome 1/2"});
  EXPECT_TRUE(x.put.done());
}

TEST(PutQuorum, KeepsAnAcknowledgementWhenTheOwnerIsLostAfterwards) {
  put_with_dot x(3);
  x.put.acked(b, 0, x.out);
  x.put.lost(b, x.out);
  x.put.refused(b, errc::storage_failure, x.out);
  EXPECT_FALSE(x.put.replied());
  x.put.acked(c, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
}

TEST(PutQuorum, TimesOutAtTheDeadline) {
  put_with_dot x(3);
  x.put.acked(b, 0, x.out);
  x.put.deadline_passed(x.out);
  EXPECT_EQ(x.out.take(), words{"failed timeout 2/3"});
  EXPECT_FALSE(x.put.done());
  x.put.acked(c, 0, x.out);
  x.put.deadline_passed(x.out);
  EXPECT_EQ(x.out.take(), words{});
  EXPECT_TRUE(x.put.done());
}

TEST(PutQuorum, StillSpreadsAWriteWhoseDotComesAfterTheDeadline) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.deadline_passed(out);
  out.take();
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 2", "delta 3"}));
}

// Clocks that are ahead.

TEST(PutQuorum, AsksTheNextOwnerForTheDotWhenTheClockOfTheDotSourceIsAhead) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.ahead(a, 70, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2"}));
  put.dot_given(b, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 1", "delta 3"})) << "the one that gave nothing is an owner like any other";
  put.acked(a, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorum, AsksTheOneThatIsLeastAheadToGiveAtAnyTimeWhenAllAre) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.ahead(a, 70, out);
  put.ahead(b, 50, out);
  put.ahead(c, 60, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2", "put 3", "put 2 at any time"}));
  put.dot_given(b, 10, true, out);
  put.acked(c, 0, out);
  EXPECT_EQ(out.take(), (words{"delta 1", "delta 3", "written"}));
}

TEST(PutQuorum, StaysWritableWithOneOwnerWhoseClockIsAhead) {
  recorder out;
  put_quorum put({a}, {true}, 1);
  put.start(out);
  put.ahead(a, 0, out);
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 1 at any time", "written"}));
}

TEST(PutQuorum, AsksNobodyTwiceToGiveAtAnyTime) {
  recorder out;
  put_quorum put({a, b}, {true, true}, 1);
  put.start(out);
  put.ahead(a, 70, out);
  put.ahead(b, 50, out);
  put.ahead(b, 50, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2", "put 2 at any time", "failed clock_skew 0/1"}));
  EXPECT_TRUE(put.done());
}

TEST(PutQuorum, DoesNotAskAnOwnerThatWasLostMeanwhile) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 1);
  put.start(out);
  put.lost(b, out);
  put.ahead(a, 50, out);
  put.lost(a, out);
  put.ahead(c, 70, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 3", "put 3 at any time"}));
}

TEST(PutQuorum, AsksNobodyElseOnceItHasReplied) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.deadline_passed(out);
  put.ahead(a, 70, out);
  EXPECT_EQ(out.take(), (words{"put 1", "failed timeout 0/2"}));
  EXPECT_TRUE(put.done());
}

TEST(PutQuorum, TakesAnOwnerThatIsAheadOfTheDeltaForOneThatRefuses) {
  put_with_dot x(3);
  x.put.ahead(b, 70, x.out);
  EXPECT_EQ(x.out.take(), words{"failed unknown_outcome 1/3"});
}

TEST(PutQuorum, IgnoresThoseWhoSayThatTheyAreAheadUnasked) {
  recorder out;
  put_quorum put({a, b}, {true, true}, 1);
  put.start(out);
  put.ahead(b, 70, out);
  put.ahead(outsider, 70, out);
  put.ahead(a, 70, out);
  put.ahead(a, 70, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2"}));
}

// Sloppy quorums.

TEST(PutQuorum, ReplacesAnOwnerThatIsDownByTheNextFallback) {
  recorder out;
  out.fallbacks = {f, g};
  put_quorum put({a, b, c}, {true, false, true}, 3);
  put.start(out);
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "delta 3", "delta 4"}));
  put.acked(f, 0, out);
  EXPECT_EQ(put.fallback_acks(), 1U);
  put.acked(c, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorum, AddsFallbacksOnlyWhereWNeedsAnUnfitNode) {
  auto asked = [](uint32_t w, uint32_t pw, std::vector<node_id> unfit) {
    recorder out;
    out.fallbacks = {f, g};
    out.unfit = std::move(unfit);
    put_quorum put({a, b, c}, {true, true, true}, w, pw);
    put.start(out);
    put.dot_given(a, 10, true, out);
    return out.take();
  };
  EXPECT_EQ(asked(2, 0, {c}), (words{"put 1", "delta 2", "delta 3"}));
  EXPECT_EQ(asked(3, 0, {c}), (words{"put 1", "delta 2", "delta 3", "delta 4"}));
  EXPECT_EQ(asked(3, 3, {c}), (words{"put 1", "delta 2", "delta 3", "delta 4"}));
  EXPECT_EQ(asked(3, 0, {c, f}), (words{"put 1", "delta 2", "delta 3", "delta 4", "delta 5"}));
  EXPECT_EQ(asked(3, 0, {a, b, c, f, g}), (words{"put 1", "delta 2", "delta 3", "delta 4", "delta 5"}));
}

TEST(PutQuorum, LetsAFallbackGiveTheDotOnlyWhenNoOwnerIsReachable) {
  recorder out;
  out.fallbacks = {f, g};
  put_quorum put({a, b, c}, {false, false, false}, 2);
  put.start(out);
  put.dot_given(f, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 4", "delta 5"}));
  put.acked(g, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
  EXPECT_EQ(put.fallback_acks(), 2U);
}

TEST(PutQuorum, ReplacesAnOwnerThatIsLostWhileTheRequestRuns) {
  put_with_dot x(3, true, {f, g});
  x.put.lost(b, x.out);
  EXPECT_EQ(x.out.take(), words{"delta 4"});
  x.put.lost(f, x.out); // The fallback as well.
  EXPECT_EQ(x.out.take(), words{"delta 5"});
  x.put.acked(c, 0, x.out);
  x.put.acked(g, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
}

TEST(PutQuorum, ReplacesAnOwnerThatIsLostBeforeTheDotOnceThereIsOne) {
  recorder out;
  out.fallbacks = {f};
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.lost(b, out);
  EXPECT_EQ(out.take(), words{"put 1"});
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 3", "delta 4"}));
}

TEST(PutQuorum, ReplacesAnOwnerAfterTheReplyAsWell) {
  put_with_dot x(2, true, {f});
  x.put.acked(b, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
  x.put.lost(c, x.out);
  EXPECT_EQ(x.out.take(), words{"delta 4"}) << "N copies are wanted, not W";
}

TEST(PutQuorum, ReplacesAnIncompleteOwnerButNotOneThatHasAnotherReason) {
  put_with_dot x(2, true, {f});
  x.put.refused(b, errc::storage_failure, x.out);
  EXPECT_EQ(x.out.take(), words{});
  x.put.refused(c, errc::incomplete, x.out);
  EXPECT_EQ(x.out.take(), words{"delta 4"});
}

TEST(PutQuorum, AsksTheNextDotSourceWhenOneIsIncompleteAndSendsItTheDelta) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, false}, 2);
  put.start(out);
  put.refused(a, errc::incomplete, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2"}));
  put.dot_given(b, 10, true, out);
  EXPECT_EQ(out.take(), words{"delta 1"});
  put.acked(a, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorum, SaysNoQuorumWhenNoOwnerIsCompleteAndTheBucketIsStrict) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, false}, 2);
  put.start(out);
  put.refused(a, errc::incomplete, out);
  put.refused(b, errc::incomplete, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2", "failed no_quorum 0/2"}));
  EXPECT_TRUE(put.done());
}

TEST(PutQuorum, AsksTheNextOwnerForTheDotWhenADiskIsFull) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.refused(a, errc::no_space, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2"}));
}

TEST(PutQuorum, LetsAFallbackGiveTheDotWhenNoOwnerIsComplete) {
  recorder out;
  out.fallbacks = {f, g};
  put_quorum put({a, b}, {true, true}, 2);
  put.start(out);
  put.refused(a, errc::incomplete, out);
  put.refused(b, errc::incomplete, out);
  put.refused(f, errc::not_owner, out); // It knows another ring.
  EXPECT_EQ(out.take(), (words{"put 1", "put 2", "put 4", "put 5"}));
  put.dot_given(g, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 1", "delta 2"}));
}

TEST(PutQuorum, DoesNotCountFallbacksWhereOwnersAreAskedFor) {
  recorder out;
  out.fallbacks = {f};
  put_quorum put({a, b, c}, {true, false, false}, 2, 2);
  put.start(out);
  EXPECT_EQ(out.take(), words{"failed no_quorum 0/2 owners"});

  put_with_dot x(2, true, {f}, 2);
  x.put.lost(c, x.out);
  x.put.acked(f, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"delta 4"}) << "two have it, one of them an owner";
  x.put.lost(b, x.out);
  EXPECT_EQ(x.out.take(), words{"failed unknown_outcome 1/2 owners"});
}

TEST(PutQuorum, LetsAFallbackGiveTheDotRatherThanAnOwnerWhoseClockIsAhead) {
  recorder out;
  out.fallbacks = {f};
  put_quorum put({a, b}, {true, false}, 2);
  put.start(out);
  put.ahead(a, 70, out);
  put.dot_given(f, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 4", "delta 1"}));
}

TEST(PutQuorum, AsksNobodyElseToGiveOnceItHasReplied) {
  recorder out;
  put_quorum put({a, b, c}, {true, true, true}, 2);
  put.start(out);
  put.deadline_passed(out);
  put.refused(a, errc::incomplete, out);
  EXPECT_EQ(out.take(), (words{"put 1", "failed timeout 0/2"}));
  EXPECT_TRUE(put.done());
}

// Second rounds.

TEST(PutQuorum, WritesOnceMoreWhenItMeetsANewerWrite) {
  put_with_dot x(2);
  x.put.acked(b, 70, x.out);
  EXPECT_EQ(x.out.take(), words{"put 1 after 70"});
  EXPECT_TRUE(x.put.second_round());
  x.put.dot_given(a, 10, true, x.out);
  EXPECT_EQ(x.out.take(), (words{"delta 2", "delta 3"}));
  x.put.acked(c, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
  x.put.acked(b, 0, x.out);
  EXPECT_TRUE(x.put.done());
}

TEST(PutQuorum, WritesAfterTheNewestThatTheQuorumTellsOf) {
  put_with_dot x(3);
  x.put.acked(b, 90, x.out);
  EXPECT_EQ(x.out.take(), words{}) << "first the quorum, so that all of it has told";
  x.put.acked(c, 70, x.out);
  EXPECT_EQ(x.out.take(), words{"put 1 after 90"});
}

/// Too far ahead of a write of time 10.
const timestamp far = from_micros(61'000'000);

TEST(PutQuorum, DoesNotCountThoseWhoHoldWhatIsTooFarAheadWhileThereAreEnoughOthers) {
  put_with_dot x(2);
  x.put.acked(b, far, x.out);
  EXPECT_EQ(x.out.take(), words{}) << "c may do";
  x.put.acked(c, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"}) << "a and c know of nothing newer: it was not acknowledged";
}

TEST(PutQuorum, BeatsWhatTheOthersKnowOf) {
  put_with_dot x(2);
  x.put.acked(b, far, x.out);
  x.put.acked(c, 70, x.out);
  EXPECT_EQ(x.out.take(), words{"put 1 after 70"});
}

TEST(PutQuorum, GoesBeyondWhateverIsToldWhereEverybodyTakesAnyTime) {
  recorder out;
  put_quorum put{{a, b, c}, {true, true, true}, 2};
  put.go_beyond_any_time();
  put.start(out);
  put.dot_given(a, 10, true, out);
  out.take();
  put.acked(b, far, out);
  EXPECT_EQ(out.take(), words{"put 1 after " + std::to_string(far)}) << "not at any time: no giver is ahead";
  put.dot_given(a, far + 1, true, out);
  put.acked(b, 0, out);
  EXPECT_EQ(out.written, 1);
}

TEST(PutQuorum, GoesBeyondWhatIsTooFarAheadWhenAQuorumMayHaveIt) {
  for (bool lost : {true, false}) {
    put_with_dot x(2);
    x.put.acked(b, far, x.out);
    lost ? x.put.lost(c, x.out) : x.put.acked(c, far + 5, x.out);
    auto holder = lost ? b : c;
    EXPECT_EQ(x.out.take(), words{"put " + std::to_string(to_index(holder)) + " after " +
                                  std::to_string(lost ? far : far + 5) + " at any time"});
    x.put.dot_given(holder, far + 6, true, x.out);
    x.out.take();
    x.put.ahead(a, 0, x.out); // It is too far ahead for this one.
    if (lost) {
      EXPECT_EQ(x.out.last_error, errc::unknown_outcome);
      continue;
    }
    x.put.acked(b, 0, x.out);
    EXPECT_EQ(x.out.take(), words{"written"});
  }
}

TEST(PutQuorum, CountsThoseWhoCannotTellOnlyWhenThereAreNotEnoughOthers) {
  put_with_dot x(2);
  x.put.acked(b, time_unknown, x.out);
  EXPECT_EQ(x.out.take(), words{});
  x.put.acked(c, 70, x.out);
  EXPECT_EQ(x.out.take(), words{"put 1 after 70"});
  put_with_dot y(2);
  y.put.acked(b, time_unknown, y.out);
  y.put.lost(c, y.out);
  EXPECT_EQ(y.out.take(), words{"written"});
}

TEST(PutQuorum, CountsThemAtTheDeadlineToo) {
  put_with_dot x(2);
  x.put.acked(b, time_unknown, x.out);
  x.put.deadline_passed(x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
}

TEST(PutQuorum, DoesNotWriteAThirdTime) {
  put_with_dot x(2);
  x.put.acked(b, 70, x.out);
  x.put.dot_given(a, 10, true, x.out);
  x.out.take();
  x.put.acked(b, 99, x.out);
  EXPECT_EQ(x.out.take(), words{"written"}) << "what is newer now is concurrent";
}

TEST(PutQuorum, DoesNotWriteAgainForANewerWriteMetAfterTheReply) {
  put_with_dot x(2);
  x.put.acked(b, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"written"});
  x.put.acked(c, 70, x.out);
  EXPECT_EQ(x.out.take(), words{});
  EXPECT_TRUE(x.put.done());
}

TEST(PutQuorum, DoesNotKnowTheOutcomeWhenTheSecondRoundFails) {
  for (auto why : {errc::storage_failure, errc::incomplete}) {
    put_with_dot x(2);
    x.put.acked(b, 70, x.out);
    for (auto node : {a, b, c})
      x.put.refused(node, why, x.out);
    EXPECT_EQ(x.out.last_error, errc::unknown_outcome);
    EXPECT_EQ(x.out.replies, 1);
  }
  put_with_dot late(2);
  late.put.acked(b, 70, late.out);
  late.put.deadline_passed(late.out);
  EXPECT_EQ(late.out.last_error, errc::timeout);
}

TEST(PutQuorum, AsksAnotherDotSourceInTheSecondRoundWhenTheFirstIsGone) {
  put_with_dot x(2, false, {f});
  x.put.lost(a, x.out);
  x.put.acked(b, 70, x.out);
  x.out.take();
  x.put.acked(f, 0, x.out);
  EXPECT_EQ(x.out.take(), words{"put 2 after 70"});
  x.put.dot_given(b, 10, true, x.out);
  EXPECT_EQ(x.out.take(), (words{"delta 3", "delta 4"}));
}

// Laws, over random clusters and random orders, repetitions and losses of events.

TEST(PutQuorum, RepliesExactlyOnceAndNeverClaimsAWriteThatTooFewOwnersHave) {
  int written = 0, failed = 0, twice = 0;
  for (uint32_t seed = 0; seed < 20000; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed)); // Enough to replay a failure.
    std::mt19937 random(seed);
    auto below = [&](uint32_t n) { return static_cast<uint32_t>(random() % n); };
    uint32_t n = 1 + below(5), required = 1 + below(n);
    std::vector<node_id> owners;
    std::vector<bool> reachable;
    for (uint32_t i = 0; i < n; ++i) {
      owners.push_back(node_id{10 + i});
      reachable.push_back(below(6) != 0);
    }
    recorder out;
    auto sloppy = below(2) == 0;
    auto everyone = owners;
    for (uint32_t i = 0; sloppy && i < below(5); ++i) {
      out.fallbacks.push_back(node_id{20 + i});
      everyone.push_back(node_id{20 + i});
    }
    uint32_t required_owners = below(3) == 0 ? 1 + below(required) : 0;
    put_quorum put(owners, reachable, required, required_owners);
    put.start(out);
    std::set<node_id> has_it; // The truth: who said it has the write on disk.
    bool dot_source_refused = false, dot = false, second = false;
    for (int step = 0; step < 25; ++step) {
      auto who = below(8) == 0 ? outsider : everyone[below(static_cast<uint32_t>(everyone.size()))];
      auto put_to_who = "put " + std::to_string(to_index(who));
      bool asked_put =
          !out.said.empty() && (out.said.back() == put_to_who || out.said.back() == put_to_who + " at any time");
      switch (below(9)) {
      case 0:
      case 1: {
        bool durable = below(2) == 0;
        auto before = out.said.size();
        put.dot_given(who, 10, durable, out);
        dot = dot || out.said.size() > before || (asked_put && !out.replies);
        if (durable)
          has_it.insert(who);
        break;
      }
      case 2:
      case 3:
      case 4:
        put.acked(who, below(3) == 0 ? 1 + below(9) + (below(3) == 0 ? far : 0) : 0, out);
        has_it.insert(who);
        break;
      case 5:
        dot_source_refused = dot_source_refused || (asked_put && !dot && !second);
        put.refused(who, below(2) == 0 ? errc::too_many_siblings : errc::incomplete, out);
        break;
      case 6:
        put.lost(who, out);
        break;
      case 7:
        if (below(10) == 0)
          put.deadline_passed(out);
        break;
      case 8:
        put.ahead(who, below(100), out);
        break;
      }
      if (put.second_round() && !second) {
        second = true;
        has_it.clear(); // Another write.
      }
      if (out.written > 0) {
        ASSERT_GE(has_it.size(), required);
        auto is_owner = [](node_id id) { return to_index(id) < 20; };
        ASSERT_GE(std::count_if(has_it.begin(), has_it.end(), is_owner), required_owners);
      }
      ASSERT_LE(out.replies, 1);
      ASSERT_EQ(put.replied(), out.replies == 1);
      if (out.replies == 1 && out.last_error == errc::too_many_siblings) {
        ASSERT_TRUE(dot_source_refused); // "Nothing was written" is said only when nothing was.
      }
    }
    put.deadline_passed(out);
    ASSERT_EQ(out.replies, 1);
    std::multiset<std::string> sent(out.said.begin(), out.said.end());
    for (uint32_t i = 0; i < everyone.size(); ++i) {
      auto name = std::to_string(to_index(everyone[i]));
      auto most = i < n && !reachable[i] ? 0U : 1U;
      ASSERT_LE(sent.count("put " + name), most);
      ASSERT_LE(sent.count("put " + name + " at any time"), most);
      most *= second ? 2 : 1; // Once in each round.
      ASSERT_LE(sent.count("delta " + name), most);
    }
    for (auto id : everyone)
      put.lost(id, out);
    ASSERT_TRUE(put.done()) << "nobody is left to wait for";
    (out.written > 0 ? written : failed)++;
    twice += second && out.written > 0 ? 1 : 0;
  }
  EXPECT_GT(written, 1000); // Both ends were reached often, or this test says little.
  EXPECT_GT(failed, 1000);
  EXPECT_GT(twice, 100);
}

TEST(PutQuorum, IsWrittenWhateverTheOrderWhenEveryOwnerAcknowledges) {
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    std::vector<node_id> order{a, b, c};
    std::shuffle(order.begin(), order.end(), random);
    put_with_dot x(1 + seed % 3, false);
    for (auto id : order)
      x.put.acked(id, 0, x.out);
    EXPECT_EQ(x.out.take(), words{"written"});
    EXPECT_TRUE(x.put.done());
  }
}

// -- While owners change (docs/internals/membership.md) ---------------------------------------------------------------

namespace {

constexpr node_id d{6}, e{7};
const write_set abc{{a, b, c}, {true, true, true}, 2, 0};

} // namespace

TEST(PutQuorumOfTwoSets, NeedsAQuorumOfBoth) {
  recorder out;
  put_quorum put(abc, {{a, d, e}, {true, true, true}, 2, 0});
  put.start(out);
  EXPECT_EQ(out.take(), words{"put 1"});
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 2", "delta 3", "delta 6", "delta 7"}));
  put.acked(b, 0, out);
  put.acked(c, 0, out);
  EXPECT_EQ(out.take(), words{}) << "Of those that are to own it only one has the write.";
  put.acked(e, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorumOfTwoSets, IsNotWrittenByTheSecondSetAlone) {
  recorder out;
  put_quorum put(abc, {{a, d, e}, {true, true, true}, 2, 0});
  put.start(out);
  put.dot_given(a, 10, true, out);
  out.take();
  put.acked(d, 0, out);
  put.acked(e, 0, out);
  EXPECT_EQ(out.take(), words{});
  put.deadline_passed(out);
  EXPECT_EQ(out.take(), words{"failed timeout 1/2"});
}

TEST(PutQuorumOfTwoSets, FailsWhenTheSecondSetCannotBeHad) {
  recorder out;
  put_quorum put(abc, {{c, d, e}, {true, false, false}, 2, 0});
  put.start(out);
  EXPECT_EQ(out.take(), words{"failed no_quorum 0/2 changing"});
}

TEST(PutQuorumOfTwoSets, NeverAsksWhoIsOnlyInTheSecondForTheDot) {
  recorder out;
  put_quorum put({{a, b}, {true, true}, 1, 0}, {{d, e}, {true, true}, 1, 0});
  put.start(out);
  put.refused(a, errc::incomplete, out);
  put.refused(b, errc::incomplete, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2", "failed no_quorum 0/1"}));
}

TEST(PutQuorumOfTwoSets, LetsAFallbackStandInForBoth) {
  recorder out;
  out.fallbacks = {f};
  put_quorum put({{a, b, c}, {true, false, true}, 3, 0}, {{b, c, d}, {false, true, true}, 3, 0});
  put.start(out);
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"put 1", "delta 3", "delta 6", "delta 4"}));
  put.acked(c, 0, out);
  put.acked(d, 0, out);
  put.acked(f, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorumOfTwoSets, IsSentToAllOnceMoreWhenOwnersChange) {
  put_with_dot x(2);
  x.put.acked(c, 0, x.out); // Written, but for the change:
  EXPECT_EQ(x.out.take(), words{"written"});
  put_with_dot y(3);
  y.put.acked(c, 0, y.out);
  y.put.rebase(abc, {{b, c, d}, {true, true, true}, 2, 0}, y.out);
  EXPECT_EQ(y.out.take(), (words{"delta 1", "delta 2", "delta 3", "delta 6"}));
  y.put.acked(c, 0, y.out);
  y.put.acked(d, 0, y.out);
  EXPECT_EQ(y.out.take(), words{}) << "What a had acknowledged before does not count.";
  y.put.acked(a, 0, y.out);
  EXPECT_EQ(y.out.take(), words{"written"});
}

TEST(PutQuorumOfTwoSets, TakesTheDotOfWhoeverWasAskedBeforeOwnersChanged) {
  recorder out;
  put_quorum put(abc, {});
  put.start(out);
  put.rebase({{b, c, d}, {true, true, true}, 2, 0}, {}, out);
  EXPECT_EQ(out.take(), words{"put 1"});
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 2", "delta 3", "delta 6"}));
  put.acked(b, 0, out);
  EXPECT_EQ(out.take(), words{}) << "a owns it no more.";
  put.acked(d, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorumOfTwoSets, AsksAnotherOneWhenItWasAskedByAnOldRing) {
  recorder out;
  put_quorum put(abc, {});
  put.start(out);
  put.rebase({{b, c, d}, {true, true, true}, 2, 0}, {}, out);
  put.refused(a, errc::stale_epoch, out);
  EXPECT_EQ(out.take(), (words{"put 1", "put 2"}));
}

TEST(PutQuorum, AsksNobodyBeforeAnAwaitedOwnerWithoutWhichThereAreTooFewIsThere) {
  recorder out;
  out.fallbacks = {f};
  put_quorum put(abc, {{a, d, e}, {true, false, false}, 2, 0, {d, e}});
  put.start(out);
  EXPECT_EQ(out.take(), words{}) << "A fallback would have to hand over to a node that is about to come.";
  put.arrived(d, out);
  EXPECT_EQ(out.take(), words{"put 1"});
  put.dot_given(a, 10, true, out);
  EXPECT_EQ(out.take(), (words{"delta 2", "delta 3", "delta 6"}));
  put.arrived(e, out);
  EXPECT_EQ(out.take(), words{"delta 7"});
  put.acked(b, 0, out);
  put.acked(e, 0, out);
  EXPECT_EQ(out.take(), words{"written"});
}

TEST(PutQuorum, WroteNothingIfAnAwaitedOwnerDoesNotCome) {
  const write_set two_new{{a, d, e}, {true, false, false}, 2, 0, {d, e}};
  recorder out;
  put_quorum late(abc, two_new);
  late.start(out);
  late.deadline_passed(out);
  EXPECT_EQ(out.take(), words{"failed no_quorum 0/2 changing"});
  EXPECT_TRUE(late.done());
  put_quorum given_up(abc, two_new);
  given_up.start(out);
  given_up.lost(d, out);
  EXPECT_EQ(out.take(), words{}) << "e may still come.";
  given_up.lost(e, out);
  EXPECT_EQ(out.take(), words{"failed no_quorum 0/2 changing"});
}

TEST(PutQuorum, WaitsForAwaitedOwnersIfTheyBecomeSomeWhileItRuns) {
  put_with_dot x(3);
  const write_set two_new{{c, d, e}, {true, false, false}, 2, 0, {d, e}};
  x.put.rebase(abc, two_new, x.out);
  EXPECT_EQ(x.out.take(), (words{"delta 1", "delta 2", "delta 3"}));
  for (auto owner : {a, b, c})
    x.put.acked(owner, 0, x.out);
  EXPECT_EQ(x.out.take(), words{});
  x.put.arrived(d, x.out);
  x.put.acked(d, 0, x.out);
  EXPECT_EQ(x.out.take(), (words{"delta 6", "written"}));

  recorder out;
  put_quorum asked(abc, {});
  asked.start(out);
  asked.rebase(abc, two_new, out);
  asked.refused(a, errc::stale_epoch, out);
  EXPECT_EQ(out.take(), words{"put 1"});
  asked.arrived(e, out);
  EXPECT_EQ(out.take(), words{"put 2"});
}

} // namespace put_quorum_test
