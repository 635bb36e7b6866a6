#include "base/text.hpp"
#include "gateway/acl/passwords.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/acl/user_table.hpp"
#include "gateway/wire/command_table.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>

namespace crema::gateway::acl::user_test {
namespace {

user make(const std::vector<std::string>& words) {
  user who{"someone"};
  for (const auto& word : words)
    EXPECT_EQ(change(who, word), std::nullopt) << word;
  who.look_whether_everything();
  return who;
}

std::string why_not(const std::vector<std::string>& words, const std::string& last) {
  auto who = make(words);
  return change(who, last).value_or("");
}

protocol::bucket bucket_called(const char* name, uint16_t db = 0) {
  protocol::bucket x;
  x.name = name;
  x.db = db;
  return x;
}

denial verdict_on(const user& who, const std::vector<std::string_view>& args, const char* bucket = "default") {
  return judge(who, *resp::find_command(args), args, bucket_called(bucket)).why;
}

commands::script_call in_scripts(const user& who, const std::vector<std::string_view>& args = {"eval", "return 1", "0"},
                                 bool older_members = false) {
  return rights_of_script(who, *resp::find_command(args), args, bucket_called("default"), older_members);
}

bool may_script_any_key(const user& who) { return in_scripts(who).keys != commands::script_call::reach::declared; }

TEST(User, KeepsRulesAboutWhatOnlyRedisHas) {
  const std::string words = "on ~* &* +@all -debug -module|load -cluster|reset -json.set -@search +debug|object -host:";
  EXPECT_EQ(to_words(from_words("a", words)), words);
  for (const auto* mistake :
       {"-debgu", "-module|laod", "-client|puase", "-@serach", "-jsno.set", "-json.", "-select|0"})
    EXPECT_EQ(why_not({}, mistake), "Unknown command or category name in ACL") << mistake;
  EXPECT_TRUE(is_unknown_to_released_versions("(~a -DEBUG)"));
  EXPECT_FALSE(is_unknown_to_released_versions(">debug"));
  EXPECT_FALSE(is_unknown_to_released_versions("-flushall"));
}

TEST(Rights, CanNameASubcommandOfScriptOrOneDb) {
  auto who = make({"+@scripting", "-script|flush", "+select|3"});
  EXPECT_EQ(verdict_on(who, {"script", "load", "return 1"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"script", "flush"}), denial::command);
  EXPECT_EQ(verdict_on(who, {"select", "3"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"select", "4"}), denial::command);
  EXPECT_EQ(verdict_on(make({"+select|3", "-@connection"}), {"select", "3"}), denial::command);
}

TEST(Rights, ForScriptsListLaterCommandsOnlyAfterTheUpgrade) {
  auto who = make({"+@all", "-lpush", "~*", "&*"});
  EXPECT_EQ(in_scripts(who).denied, std::vector<std::string>{"lpush"});
  EXPECT_EQ(in_scripts(who).keys, commands::script_call::reach::all);
  EXPECT_TRUE(in_scripts(who, {"eval", "return 1", "0"}, true).denied.empty());
  EXPECT_EQ(in_scripts(make({"+@all", "-keys", "~*"})).keys, commands::script_call::reach::named);
}

TEST(User, IsWrittenAsItIsRead) {
  for (const std::string words : {"off resetchannels -@all", "on nopass ~* &* +@all",
                                  "on ~app:* %R~ro:* %W~wo:* resetchannels &news -@all +@read +set -@dangerous",
                                  "on ~* &* resetbuckets bucket:shop bucket:cart* +@all -config|set",
                                  "on resetchannels -@all (~x* resetchannels -@all +get)"})
    EXPECT_EQ(to_words(from_words("a", words)), words);
  EXPECT_EQ(to_words(from_words("a", "on ~* +@all and-what-a-newer-release-knows")), "off resetchannels -@all");
}

TEST(User, RulesFollowEachOther) {
  EXPECT_EQ(words_of_commands(make({"+@all", "-get", "+get", "-@write"}).selectors.front()), "+@all +get -@write");
  EXPECT_EQ(words_of_commands(make({"+get", "-@all"}).selectors.front()), "-@all");
  EXPECT_EQ(to_words(make({"on", "nopass", "~a", "+get", "reset"})), "off resetchannels -@all");
  EXPECT_EQ(words_of_keys(make({"%R~a", "%W~a", "~b"}).selectors.front()), "~a ~b");
  EXPECT_EQ(words_of_buckets(make({"bucket:a", "bucket:b"}).selectors.front()), "bucket:a bucket:b");
}

TEST(User, WhatIsWrongIsSaidAsRedisDoes) {
  EXPECT_EQ(why_not({}, "foo"), "Syntax error");
  EXPECT_EQ(why_not({}, ""), "Syntax error");
  EXPECT_EQ(why_not({}, "%X~a"), "Syntax error");
  EXPECT_EQ(why_not({}, "(+get"), "Syntax error");
  EXPECT_EQ(why_not({}, "+nosuch"), "Unknown command or category name in ACL");
  EXPECT_EQ(why_not({}, "-@nosuch"), "Unknown command or category name in ACL");
  EXPECT_EQ(why_not({}, "+@sortedset"), "") << "a category that is empty so far";
  EXPECT_EQ(why_not({"~*"}, "~a").substr(0, 37), "Adding a pattern after the * pattern ");
  EXPECT_EQ(why_not({}, "<x"), "The password you are trying to remove from the user does not exist");
  EXPECT_EQ(why_not({}, "#x").substr(0, 21), "The password hash mus");
  EXPECT_EQ(std::get<std::string>(join_parentheses({"on", "(+get", "~a"})),
            "Unmatched parenthesis in acl selector starting at '(+get'.");
  EXPECT_EQ(std::get<0>(join_parentheses({"(+get", "~a)", "on"})), (std::vector<std::string>{"(+get ~a)", "on"}));
}

TEST(User, PasswordsAreStoredSlowly) {
  auto who = make({">secret", ">secret", ">other"});
  ASSERT_EQ(who.passwords.size(), 2U);
  EXPECT_TRUE(is_stored_password(who.passwords.front()));
  EXPECT_TRUE(fits(who.passwords.front(), digest_of("secret")));
  EXPECT_FALSE(fits(who.passwords.front(), digest_of("Secret")));
  EXPECT_EQ(change(who, "#" + digest_of("third")), std::nullopt) << "as Redis' ACL LIST shows it";
  EXPECT_TRUE(fits(who.passwords.back(), digest_of("third")));
  EXPECT_EQ(change(who, "<secret"), std::nullopt);
  EXPECT_EQ(change(who, "!" + who.passwords.back()), std::nullopt);
  EXPECT_EQ(who.passwords.size(), 1U);
  auto copy = from_words("copy", to_words(who));
  EXPECT_EQ(copy.passwords, who.passwords);
}

TEST(Rights, AreThoseOfOneSelector) {
  auto who = make({"+get", "+set", "~app:*", "%R~ro:*", "%W~wo:*", "(+del ~app:*)"});
  EXPECT_EQ(verdict_on(who, {"get", "app:1"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"get", "x"}), denial::key);
  EXPECT_EQ(verdict_on(who, {"get", "ro:1"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"get", "wo:1"}), denial::key);
  EXPECT_EQ(verdict_on(who, {"set", "wo:1", "v"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"set", "wo:1", "v", "GET"}), denial::key);
  EXPECT_EQ(verdict_on(who, {"set", "ro:1", "v"}), denial::key);
  EXPECT_EQ(verdict_on(who, {"del", "app:1"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"del", "app:1", "ro:1"}), denial::key);
  EXPECT_EQ(verdict_on(who, {"mget", "app:1"}), denial::command);
  EXPECT_EQ(verdict_on(who, {"config", "get", "x"}), denial::command);
  EXPECT_FALSE(may_see_trace(who, "another"));
  EXPECT_TRUE(may_see_trace(who, who.name));
  EXPECT_FALSE(may_script_any_key(who));
}

/// As many as the command needs, and its name first.
std::vector<std::string_view> fewest_arguments(const resp::command& x) {
  auto args = split(x.name, '|');
  args.resize(std::max<size_t>(args.size(), static_cast<size_t>(std::abs(x.arity))), "1");
  return args;
}

TEST(Rights, EachCommandCanBeGivenAndTaken) {
  for (const auto& x : resp::every_command()) {
    auto args = fewest_arguments(x);
    auto name = std::string{x.name};
    auto open =
        judge(make({"~*", "&*", "-@all"}), x, args, bucket_called("default")).why == denial::none; // AUTH and the like.
    EXPECT_EQ(judge(make({"~*", "&*", "-@all", "+" + name}), x, args, bucket_called("default")).why, denial::none)
        << name;
    EXPECT_EQ(judge(make({"~*", "&*", "+@all", "-" + name}), x, args, bucket_called("default")).why,
              open ? denial::none : denial::command)
        << name;
  }
}

TEST(Rights, EachCategoryCanBeGivenAndTaken) {
  for (auto category : commands::all_categories()) {
    auto name = std::string{category};
    auto only = make({"~*", "&*", "-@all", "+@" + name});
    auto others = make({"~*", "&*", "+@all", "-@" + name});
    for (const auto& x : resp::every_command()) {
      auto args = fewest_arguments(x);
      if (judge(make({"~*", "&*", "-@all"}), x, args, bucket_called("default")).why == denial::none)
        continue;
      auto categories = x.categories();
      auto in_it = std::find(categories.begin(), categories.end(), category) != categories.end();
      auto of_command = [&](const user& who) { return judge(who, x, args, bucket_called("default")).why; };
      EXPECT_EQ(of_command(only), in_it ? denial::none : denial::command) << name << " " << x.name;
      EXPECT_EQ(of_command(others), in_it ? denial::command : denial::none) << name << " " << x.name;
    }
  }
}

TEST(Rights, ForScriptsAreThoseOfOneSelector) {
  EXPECT_TRUE(may_script_any_key(make({"+@read", "+@write", "+eval", "~*"})));
  EXPECT_FALSE(may_script_any_key(make({"+get", "~*", "(+@all ~app:*)"})));
  std::vector<std::string_view> script{"eval", "return 1", "1", "other"};
  auto who = make({"+eval", "~other", "(+@all ~app:*)"});
  auto lacked = in_scripts(who, script).denied;
  EXPECT_EQ(std::count(lacked.begin(), lacked.end(), "get"), 1);
}

TEST(Rights, OfBuckets) {
  auto who = make({"allkeys", "allcommands", "bucket:shop*"});
  EXPECT_FALSE(who.may_do_everything());
  EXPECT_EQ(verdict_on(who, {"get", "a"}), denial::bucket);
  EXPECT_EQ(verdict_on(who, {"get", "a"}, "shops"), denial::none);
  EXPECT_EQ(verdict_on(who, {"ping"}), denial::none);
  EXPECT_TRUE(may_use_bucket(who, bucket_called("shop")));
  EXPECT_FALSE(may_use_bucket(who, bucket_called("default")));
}

TEST(Rights, NameABucketByItsDb) {
  EXPECT_TRUE(may_use_bucket(make({"bucket:3"}), bucket_called("feed", 3)));
  EXPECT_FALSE(may_use_bucket(make({"+@all", "-select"}), bucket_called("feed", 3)));
  EXPECT_FALSE(may_use_bucket(make({"bucket:3"}), bucket_called("db3", 13)));
  EXPECT_FALSE(may_use_bucket(make({"bucket:1*"}), bucket_called("feed", 13)));
  EXPECT_EQ(words_of_buckets(make({"bucket:shop", "db=0,3"}).selectors.front()), "bucket:0 bucket:3");
  EXPECT_EQ(why_not({}, "db=0,x"), "Syntax error");
}

TEST(User, LosesAPasswordThatItHasUnderTwoSalts) {
  auto who = make({">old", "#" + make({">old"}).passwords.front()});
  ASSERT_EQ(who.passwords.size(), 2U);
  EXPECT_EQ(change(who, "<old"), std::nullopt);
  EXPECT_TRUE(who.passwords.empty());
}

TEST(Rights, ForScriptsAreCheckedCallByCall) {
  std::vector<std::string_view> script{"eval", "return 1", "0"};
  EXPECT_EQ(verdict_on(make({"+@all", "-@dangerous", "-@admin", "~app:*"}), script), denial::none);
  EXPECT_EQ(verdict_on(make({"+@read", "+@write", "+eval", "~*"}), script), denial::none);
  EXPECT_EQ(in_scripts(make({"+@all", "-set", "~*"})).denied,
            (std::vector<std::string>{"set", commands::entry_of_pattern({"*"}), commands::entry_of_channel("")}));
  auto who = make({"+@all", "~app:*"});
  EXPECT_EQ(verdict_on(who, {"eval", "return 1", "1", "app:1", "x"}), denial::none);
  EXPECT_EQ(verdict_on(who, {"eval", "return 1", "2", "app:1", "x"}), denial::key);
}

TEST(UserTable, HasAlwaysADefaultUser) {
  user_table fresh{{}};
  ASSERT_TRUE(fresh.anonymous_user());
  EXPECT_TRUE(fresh.anonymous_user()->may_do_everything());
  user_table locked{{{"default", "on #$y$x ~* &* +@all"}, {"app", "on nopass ~app:* +get"}}};
  EXPECT_FALSE(locked.anonymous_user()) << "somebody has broken its password, and nobody may be let in for that";
  EXPECT_FALSE(locked.find("nobody"));
  EXPECT_FALSE(locked.find("app")->may_do_everything());
}

} // namespace
} // namespace crema::gateway::acl::user_test
