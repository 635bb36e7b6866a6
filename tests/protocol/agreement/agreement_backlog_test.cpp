#include "protocol/agreement/agreement_backlog.hpp"

#include <gtest/gtest.h>

#include <tuple>
#include <vector>

namespace crema::protocol::agreement_backlog_test {
namespace {

using kind = agreement_message::kind;
using taken = std::vector<std::tuple<node_id, kind, uint64_t>>;
constexpr node_id first{1}, second{2};

agreement_message message(kind what, uint64_t number, uint64_t round = 1) { return {what, number, {round, 1}, {}, {}}; }

taken take_all(agreement_backlog& backlog) {
  taken all;
  while (auto x = backlog.take_next())
    all.emplace_back(x->first, x->second.what, x->second.number);
  return all;
}

TEST(AgreementBacklog, ManyDecisionsCostOneSyncWhichComesFirst) {
  agreement_backlog backlog;
  backlog.add(second, message(kind::prepare, 7));
  for (uint64_t number = 2; number <= 100; ++number)
    for (auto what : {kind::prepare, kind::propose, kind::decided})
      backlog.add(first, message(what, number));
  backlog.add(second, message(kind::decided, 99));
  backlog.add(first, message(kind::prepare, 101));
  EXPECT_EQ(take_all(backlog), (taken{{first, kind::decided, 100}, {first, kind::prepare, 101}}));
}

TEST(AgreementBacklog, EveryProposerIsAnsweredAndTheHighestBallotFirst) {
  agreement_backlog backlog;
  backlog.add(first, message(kind::prepare, 5));
  backlog.add(first, message(kind::propose, 5));
  backlog.add(second, message(kind::prepare, 5, 2));
  EXPECT_EQ(take_all(backlog), (taken{{second, kind::prepare, 5}, {first, kind::propose, 5}}));
}

} // namespace
} // namespace crema::protocol::agreement_backlog_test
