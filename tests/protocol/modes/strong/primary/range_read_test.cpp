#include "commands/collections/paged_string.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/range/range_page.hpp"
#include "protocol/range/range_query.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::range_read_test {
namespace {

request span(uint64_t limit, bool reverse = false) {
  return {{{internal::name::span, range_query{{"k", "l", reverse}, limit}.encode()}}, false, {}};
}

/// "k1=a k2=b until k2"
std::string shown(const reply& told) {
  auto page = range_page::decode(told.text).value();
  std::string text;
  page.for_each([&](const range_item& x) {
    auto type = static_cast<commands::value_type>(x.type);
    text.append(x.key).append("=").append(x.type == 0 ? x.values.front().bytes.substr(0, 9) : type_name(type)) += ' ';
  });
  return text + (page.ended_at().empty() ? "end" : "until " + std::string{page.ended_at()});
}

class RangeAtPrimary : public ::testing::Test, protected lone_primary {};

TEST_F(RangeAtPrimary, MergesTheOpenEntryInBothDirections) {
  run({"mset", "j", "no", "k1", "a", "k2", "b", "k3", "c", "k5", "e", "l", "no"});
  send({{{"mset", "k0", "new", "k2", "new", "k6", "new"}, {"del", "k3"}, {"set", "l0", "no"}}, true, {}});
  for (const auto& what : {span(9), span(3), span(3, true)})
    send(what);
  auto answers = commit();
  EXPECT_EQ(shown(decode_reply(answers.at(1).reply).value()), "k0=new k1=a k2=new k5=e k6=new end");
  EXPECT_EQ(shown(decode_reply(answers.at(2).reply).value()), "k0=new k1=a k2=new until k2");
  EXPECT_EQ(shown(decode_reply(answers.at(3).reply).value()), "k6=new k5=e k2=new until k2");
}

TEST_F(RangeAtPrimary, NamesCollectionsAndEndsAtALargeString) {
  run({"rpush", "k1", "element"});
  run({"set", "k2", std::string(commands::paged_when_set_bytes(), 'x')});
  EXPECT_EQ(shown(run(span(9))), "k1=list until k1");
  EXPECT_EQ(shown(run(span(9, true))), "k2=xxxxxxxxx until k2");
}

TEST_F(RangeAtPrimary, RemovesABoundedNumberOfExpiredKeysWithEachPage) {
  for (size_t i = 0; i < page_limiter::hidden_keys_max() + 5; ++i)
    send({{{"set", "k" + std::to_string(10'000 + i), "v", "px", "10"}}, false, {}});
  commit();
  run({"set", "kz", "live"});
  now_ms += 20;
  EXPECT_EQ(shown(run(span(9))), "until k" + std::to_string(9'999 + page_limiter::hidden_keys_max()));
  EXPECT_EQ(shown(run(span(9))), "kz=live end");
}

TEST(RangeAtBackup, IsLeftToThePrimaryIfAKeyMayHaveChanged) {
  for (const arguments& change : {arguments{"set", "k2", "new"}, {"set", "k1", "new"}, {"del", "k1"}}) {
    three_replicas all;
    all.name(all.a, {all.a, all.b, all.c});
    all.ask({"set", "k1", "old"});
    auto read = [&all, committed = all[all.b].copy().last()] {
      request_budget budget;
      auto told = all[all.b].follower_read(span(9), committed, all.wall, budget);
      return told ? shown(*told) : "refused";
    };
    all.ask({"set", "other", "v"});
    EXPECT_EQ(read(), "k1=old end");
    all.ask(change);
    EXPECT_EQ(read(), "refused") << change[0] << change[1];
  }
}

} // namespace
} // namespace crema::protocol::strong::range_read_test
