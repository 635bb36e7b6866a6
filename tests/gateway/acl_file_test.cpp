#include "gateway/acl/acl_file.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::acl {
namespace {

stored_users after_loading(stored_users users, std::string_view text, load_options how = {}) {
  auto changes = load_users(users, text, how);
  for (const auto& x : changes.value()) {
    EXPECT_EQ(x.before, users[x.name]);
    users[x.name] = x.after;
    if (x.after.empty())
      users.erase(x.name);
  }
  return users;
}

std::string refusal_of_file(std::string_view text, load_options how = {}) {
  auto changes = load_users({}, text, how);
  return changes ? "" : changes.error().text;
}

TEST(AclFile, GivesEachUserExactlyItsRules) {
  auto users = after_loading({{"ops", "on nopass ~old resetchannels +get"}, {"kept", "off resetchannels -@all"}},
                             "# Users\r\nuser default off\r\n\r\n user\tops on  nopass +@all (+get ~a)");
  EXPECT_EQ(users, (stored_users{{"default", "off resetchannels -@all"},
                                 {"kept", "off resetchannels -@all"},
                                 {"ops", "on nopass resetchannels +@all (~a resetchannels -@all +get)"}}));
}

TEST(AclFile, DropsOtherUsersButNeverTheDefaultUser) {
  stored_users now{{"default", "off resetchannels -@all"}, {"old", "on nopass ~* &* +@all"}};
  EXPECT_EQ(after_loading(now, "user new on nopass ~* &* +@all", {true, false}),
            (stored_users{{"default", now["default"]}, {"new", now["old"]}}));
  EXPECT_FALSE(load_users(now, "", {true, false}));
}

TEST(AclFile, ChangesNothingTheSecondTime) {
  const auto* text = "user ops on >secret +@all";
  EXPECT_TRUE(load_users(after_loading({}, text), text, {}).value().empty());
}

TEST(AclFile, MustLeaveAnAdministrator) {
  for (const auto* ops : {"off nopass +@all", "on +@all", "on nopass +@all -@dangerous", "on nopass +@all -acl"})
    EXPECT_EQ(refusal_of_file(std::string{"user default off\nuser ops "} + ops), no_administrator) << ops;
  EXPECT_EQ(refusal_of_file("user default off\nuser ops on nopass +acl|setuser"), "");
  EXPECT_EQ(refusal_of_file("user default off\nuser ops on +@all", {false, true}), "");
}

TEST(AclFile, NamesTheWrongLine) {
  EXPECT_EQ(refusal_of_file("user a on\n\nuser b +nonsense").find("line 3: Error in ACL SETUSER modifier"), 0U);
  EXPECT_EQ(refusal_of_file("user a on\nuser a off").find("line 2: the user 'a' has two lines"), 0U);
  EXPECT_EQ(refusal_of_file("requirepass x").find("line 1: a line must begin with 'user'"), 0U);
  EXPECT_EQ(refusal_of_file("user a (+get").find("line 1: Unmatched parenthesis"), 0U);
}

} // namespace
} // namespace crema::gateway::acl
