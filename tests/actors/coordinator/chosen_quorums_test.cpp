// The read of a write whose client has chosen W or PW, and the settings pr and pw of a bucket.
#include "tests/actors/coordinator/request_table_fixture.hpp"

#include <set>

namespace crema::chosen_quorums_test {
namespace {

using level = protocol::quorum_level;
using nodes = std::set<uint32_t>;

level number(uint32_t x) { return {level::kind::number, x}; }

/// Nodes 0 to 2 are the owners, and 3 and 4 are fallbacks. Node 0 coordinates.
class ChosenQuorums : public RequestTable {
protected:
  ChosenQuorums() : RequestTable(make_env(5)), ring(*env->first_ring) {
    write.what = client_request::kind::put;
    write.read_first = true;
    read.what = client_request::kind::get;
  }
  protocol::bucket& bucket() { return ring.buckets.front(); }

  /// Runs the request to its end. The nodes in `silent` count as up, but never answer.
  errc outcome(client_request r, const nodes& live, const nodes& silent = {}) {
    using told = replica_answer::kind;
    using asked = replica_op::kind;
    table.on_ring(std::make_shared<const protocol::ring>(ring));
    for (uint32_t i = 1; i < 5; ++i)
      live.count(i) + silent.count(i) > 0 ? up(i) : down(i);
    port.sent.clear();
    r.id = ++last;
    r.key = "k";
    table.on_request(nullptr, std::move(r), now);
    for (size_t i = 0; port.replies[last].empty() && now < std::chrono::minutes{10};) {
      if (i == port.sent.size()) {
        table.on_time(now += std::chrono::milliseconds{10});
        continue;
      }
      auto what = port.sent[i].second.what;
      if (live.contains(to_index(port.sent[i].first)))
        answer(i, what == asked::put      ? told::given
                  : what == asked::apply  ? told::written
                  : what == asked::digest ? told::digest
                                          : told::object);
      ++i;
    }
    return only_reply(last).status;
  }
  size_t nodes_read() const {
    nodes all;
    for (const auto& [to, op] : port.sent)
      if (op.what != replica_op::kind::put && op.what != replica_op::kind::apply)
        all.insert(to_index(to));
    return all.size();
  }

  protocol::ring ring;
  client_request write, read;
  uint64_t last = 0;
};

TEST_F(ChosenQuorums, TheReadOfAWriteNeedsNoMoreNodesThanItsW) {
  EXPECT_EQ(outcome(write, {0}), errc::no_quorum);
  write.write = number(1);
  EXPECT_EQ(outcome(write, {0}), errc::ok);
  EXPECT_EQ(outcome(write, {0}, {1, 2}), errc::ok) << "before the others are known to be down";
}

TEST_F(ChosenQuorums, TheReadOfAWriteHasTheBucketsRWhileThatCanBeMet) {
  write.write = number(1);
  EXPECT_EQ(outcome(write, {0, 1}), errc::ok);
  EXPECT_EQ(nodes_read(), 2U);
}

TEST_F(ChosenQuorums, AChosenRIsNeverLowered) {
  write.write = read.write = number(1);
  write.read = number(2);
  EXPECT_EQ(outcome(write, {0}), errc::no_quorum);
  EXPECT_EQ(outcome(read, {0}), errc::no_quorum) << "and W has no effect on a plain read";
  read.precedes_write = true;
  EXPECT_EQ(outcome(read, {0}), errc::ok);
}

TEST_F(ChosenQuorums, ABucketCanDemandOwners) {
  bucket().sloppy = true;
  write.read_first = false;
  EXPECT_EQ(outcome(write, {0, 3, 4}), errc::ok);
  bucket().pw = 2;
  EXPECT_EQ(outcome(write, {0, 3, 4}), errc::no_quorum);
  EXPECT_EQ(outcome(write, {0, 1}), errc::ok);
  EXPECT_EQ(outcome(read, {0, 3, 4}), errc::ok);
  bucket().pr = 2;
  EXPECT_EQ(outcome(read, {0, 3, 4}), errc::no_quorum);
  EXPECT_EQ(outcome(read, {0, 1}), errc::ok);
}

TEST_F(ChosenQuorums, ALowerWOrPwOverridesThePrAndPwOfTheBucket) {
  bucket().sloppy = true;
  bucket().pr = bucket().pw = 2;
  write.write = number(1);
  EXPECT_EQ(outcome(write, {0}), errc::ok);
  write.write = {};
  write.write_owners = number(1);
  EXPECT_EQ(outcome(write, {0, 3}), errc::ok);
}

} // namespace
} // namespace crema::chosen_quorums_test
