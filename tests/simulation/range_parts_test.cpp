#include "apps/simulation/checkers/range_parts.hpp"

#include "protocol/range/range_page.hpp"
#include "protocol/range/range_query.hpp"
#include "tests/simulation/hand_made.hpp"

namespace crema::simulation::test {
namespace {

/// The key "k" was written twice. A page of the range from "a" to "z" follows.
class RangeParts : public hand_made {
protected:
  RangeParts() {
    put(0, 1, "c0-1");
    put(0, 2, "c0-2");
  }

  /// @param items the keys, and the writes that they show. @returns what is wrong; "" if nothing.
  std::string judge(const std::vector<std::pair<std::string, uint64_t>>& items, std::string_view ended_at = {}) {
    protocol::range_page_writer page;
    for (const auto& [key, n] : items)
      page.add({key, 0, {}, {{"c0-" + std::to_string(n), 0, from_micros(1'000'000 + n)}}});
    auto op = next(client_request::kind::get, 0);
    op.request.is_range = true;
    op.request.value = protocol::range_query{{"a", "z"}, 2}.encode();
    op.values.push_back({page.finish(ended_at)});
    add(std::move(op));
    auto fault = add_range_parts(operations, operations.operations().size() - 1, true);
    return fault.empty() ? finding() : fault;
  }
};

TEST_F(RangeParts, AcceptTheNewestValueOrAPageThatEndsBeforeTheKey) {
  EXPECT_EQ(judge({{"k", 2}}), "");
  EXPECT_EQ(judge({}, "j"), "");
}

TEST_F(RangeParts, RejectAStaleValue) { EXPECT_EQ(judge({{"k", 1}}), "quorum reads see acknowledged writes"); }

TEST_F(RangeParts, RejectAPageThatPassesOverTheKey) {
  EXPECT_EQ(judge({}, "k"), "quorum reads see acknowledged writes");
}

TEST_F(RangeParts, RejectAMalformedPage) {
  EXPECT_EQ(judge({{"k", 2}, {"k", 2}}), "k follows k");
  EXPECT_EQ(judge({{"k", 2}}, "j"), "k is outside the page");
  EXPECT_EQ(judge({}, "z"), "the page ends at z, outside the range");
}

} // namespace
} // namespace crema::simulation::test
