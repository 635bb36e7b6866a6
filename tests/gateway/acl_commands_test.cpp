#include "dialogue.hpp"

#include "gateway/acl/passwords.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::acl_commands_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

options with_users(acl::stored_users users) {
  auto opts = test_options();
  opts.cluster_now.stored = std::move(users);
  return opts;
}

const std::string nobody = "-NOAUTH Authentication required.\r\n";

std::string with_password(const char* password) {
  return "on #" + acl::stored_password(acl::digest_of(password)) + " ~* &* +@all";
}

void show_users(dialogue& d, acl::stored_users users, uint64_t epoch) {
  auto view = d.env.view();
  view.stored = std::move(users);
  view.epoch = epoch;
  d.env.set_view(std::move(view));
}

/// As the cluster would, with what was asked for last.
void agree(dialogue& d) {
  auto order = d.confirm_ring();
  auto wanted = order.as<user_update>().prepare();
  ASSERT_EQ(wanted.refused, "");
  auto view = d.env.view();
  view.stored = d.env.users()->stored();
  for (const auto& x : wanted.changes)
    if (x.after.empty())
      view.stored.erase(x.name);
    else
      view.stored[x.name] = x.after;
  d.env.set_view(std::move(view));
  d.store_change(order);
}

TEST(AclCommands, NobodyGetsInWithoutAPassword) {
  dialogue d{with_users({{"default", with_password("secret")}})};
  EXPECT_EQ(d.call({"GET", "a"}), nobody);
  EXPECT_EQ(d.call({"PING"}), nobody);
  EXPECT_EQ(d.call({"KV.READY"}), "+OK\r\n") << "whoever waits for the node need not know a password";
  EXPECT_EQ(d.call({"GET"}), "-ERR wrong number of arguments for 'get' command\r\n");
  EXPECT_TRUE(contains(d.call({"HELLO", "3"}), "-NOAUTH HELLO must be called with the client already authenticated"));

  // What comes behind it waits.
  d.send_bytes(encoded({"AUTH", "wrong"}) + encoded({"PING"}));
  ASSERT_EQ(d.port.questions.size(), 1U);
  EXPECT_EQ(d.port.questions[0].as<password_check>().digest, acl::digest_of("wrong"));
  EXPECT_EQ(d.heard(), "");
  d.talk.on_reply(d.port.questions[0].sequence, 0, count_reply(0));
  d.go_on();
  EXPECT_EQ(d.heard(), "-WRONGPASS invalid username-password pair or user is disabled.\r\n" + nobody);

  d.send_bytes(encoded({"HELLO", "3", "AUTH", "default", "secret", "SETNAME", "me"}) + encoded({"CLIENT", "GETNAME"}));
  d.talk.on_reply(d.port.questions[1].sequence, 0, count_reply(1));
  d.go_on();
  auto reply = d.heard();
  EXPECT_EQ(reply.substr(0, 4), "%7\r\n");
  EXPECT_TRUE(contains(reply, "$2\r\nme\r\n"));
  EXPECT_EQ(d.call({"ACL", "WHOAMI"}), "$7\r\ndefault\r\n");
  EXPECT_EQ(d.call({"RESET"}), "+RESET\r\n");
  EXPECT_EQ(d.call({"PING"}), nobody);
}

TEST(AclCommands, SomebodyMayDoWhatItsRulesSay) {
  dialogue d{with_users({{"app", "on nopass ~app:* +@read +@write +auth +multi +exec bucket:default"}})};
  EXPECT_EQ(d.call({"AUTH", "app", "x"}), "+OK\r\n");
  EXPECT_EQ(d.call({"GET", "other"}),
            "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n");
  EXPECT_EQ(d.call({"CONFIG", "GET", "port"}),
            "-NOPERM this user has no permissions to run the 'config|get' command\r\n");
  EXPECT_EQ(d.call({"SELECT", "carts"}), "-NOPERM this user has no permissions to run the 'select' command\r\n");
  d.send({"GET", "app:1"});
  EXPECT_EQ(d.port.open.size(), 1U);
  d.answer(0, {});
  d.heard();
  EXPECT_EQ(d.call({"RESET"}), "+RESET\r\n");
  auto log = d.call({"ACL", "LOG"});
  EXPECT_EQ(log.substr(0, 4), "*3\r\n");
  EXPECT_TRUE(contains(log, "$6\r\nobject\r\n$5\r\nother\r\n"));
  EXPECT_EQ(d.call({"ACL", "LOG", "RESET"}), "+OK\r\n");
  EXPECT_EQ(d.call({"ACL", "LOG"}), "*0\r\n");
}

TEST(AclCommands, UsersAreChangedTogetherWithTheCluster) {
  dialogue d;
  d.send_bytes(encoded({"ACL", "SETUSER", "app", "on", ">pw", "~a:*", "+get"}) + encoded({"ACL", "USERS"}));
  EXPECT_EQ(d.heard(), "") << "what follows waits for it";
  agree(d);
  EXPECT_EQ(d.heard(), "+OK\r\n*2\r\n$3\r\napp\r\n$7\r\ndefault\r\n");
  auto described = d.call({"ACL", "GETUSER", "app"});
  EXPECT_EQ(described.substr(0, 5), "*14\r\n");
  EXPECT_TRUE(contains(described, "$10\r\n-@all +get\r\n"));
  EXPECT_EQ(d.call({"ACL", "GETUSER", "nobody"}), "$-1\r\n");

  d.send({"ACL", "SETUSER", "app", "+nosuch"});
  EXPECT_EQ(d.confirm_ring().as<user_update>().prepare().refused,
            "Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL");
  dialogue other;
  EXPECT_EQ(other.call({"ACL", "SETUSER", "a b", "on"}), "-ERR Usernames can't contain spaces or null characters\r\n");
  EXPECT_EQ(other.call({"ACL", "DELUSER", "default"}), "-ERR The 'default' user cannot be removed\r\n");
  other.send({"ACL", "DELUSER", "nobody"});
  agree(other);
  EXPECT_EQ(other.heard(), ":0\r\n");
}

TEST(AclCommands, ADeletedUserIsSentAway) {
  dialogue d{with_users({{"app", "on nopass ~* &* +@all"}})};
  EXPECT_EQ(d.call({"AUTH", "app", "x"}), "+OK\r\n");
  d.send({"ACL", "DELUSER", "app"});
  agree(d);
  EXPECT_EQ(d.heard(), ":1\r\n");
  EXPECT_EQ(d.call({"PING"}), "-NOAUTH the user 'app' was deleted\r\n");
  EXPECT_TRUE(d.talk.closing());
}

TEST(AclCommands, AChangeIsMadeFromTheConfirmedRing) {
  dialogue d{with_users({{"app", "off resetchannels -@all"}})};
  d.send({"ACL", "SETUSER", "app", "off"});
  show_users(d, {{"app", "on resetchannels -@all"}}, 1);
  auto changes = d.confirm_ring().as<user_update>().prepare().changes;
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(changes[0].after, "off resetchannels -@all");
}

TEST(AclCommands, AUserThatTheConfirmedRingRestrictsChangesNothing) {
  for (const auto& now : {acl::stored_users{}, acl::stored_users{{"app", "on nopass ~* &* +@all -acl"}}}) {
    dialogue d{with_users({{"app", "on nopass ~* &* +@all"}})};
    EXPECT_EQ(d.call({"AUTH", "app", "x"}), "+OK\r\n");
    d.send({"ACL", "SETUSER", "app", "on", "nopass", "+@all"});
    auto prepare = d.confirm_ring().as<user_update>().prepare;
    show_users(d, now, 1);
    EXPECT_TRUE(contains(prepare().refused, "lost the right"));
  }
}

TEST(AclCommands, FewRepliesAreHeldBeforeALogin) {
  dialogue d{with_users({{"default", with_password("secret")}})};
  std::string pings;
  for (int i = 0; i < 10'000; ++i)
    pings += encoded({"PING"});
  EXPECT_LT(d.talk.consume(pings), pings.size());
  EXPECT_LT(d.talk.unsent().size(), 8192U);
}

TEST(AclCommands, OnlyTheLoadOfAFileIsLong) {
  dialogue load, change;
  load.send({"KV.ACL", "user app on"});
  change.send({"ACL", "DELUSER", "app"});
  EXPECT_TRUE(load.confirm_ring().as<user_update>().is_long);
  EXPECT_FALSE(change.confirm_ring().as<user_update>().is_long);
}

TEST(AclCommands, AForbiddenExecEndsTheTransaction) {
  auto opts = with_users({{"app", "on nopass ~* &* +@all -exec"}});
  opts.cluster_now.buckets.front().mode = *protocol::mode_named("strong");
  dialogue d{opts};
  EXPECT_EQ(d.call({"AUTH", "app", "x"}), "+OK\r\n");
  EXPECT_EQ(d.call({"MULTI"}), "+OK\r\n");
  EXPECT_TRUE(contains(d.call({"EXEC"}), "-EXECABORT Transaction discarded because of: NOPERM"));
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n");
}

TEST(AclCommands, APasswordThatIsRemovedDuringItsCheckIsWrong) {
  dialogue d{with_users({{"app", with_password("old")}})};
  d.send({"AUTH", "app", "old"});
  auto check = d.port.take_question();
  ASSERT_TRUE(d.env.passwords.is_right(*check.as<password_check>().who, acl::digest_of("old")));
  show_users(d, {{"app", with_password("new")}}, 1);
  d.talk.on_reply(check.sequence, 0, count_reply(1));
  EXPECT_TRUE(contains(d.heard(), "-WRONGPASS"));
}

TEST(AclCommands, AnOutdatedPasswordIsHashedOnce) {
  acl::password_checker checker;
  auto before = acl::from_words("app", with_password("new")), after = acl::from_words("app", with_password("old"));
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(checker.is_right(before, acl::digest_of("old")));
  EXPECT_EQ(checker.hashes(), 1);
  EXPECT_TRUE(checker.is_right(before, acl::digest_of("new")));
  EXPECT_TRUE(checker.is_right(after, acl::digest_of("old")));
}

TEST(AclCommands, ANewPasswordEndsLoginsOnlyAfterMissedEpochs) {
  for (uint64_t epoch : {1, 2}) {
    dialogue d{with_users({{"app", "on nopass ~* +@all"}})};
    EXPECT_EQ(d.call({"AUTH", "app", "x"}), "+OK\r\n");
    show_users(d, {{"app", with_password("new")}}, epoch);
    EXPECT_EQ(d.call({"PING"}), epoch == 1 ? "+PONG\r\n" : "-NOAUTH the user 'app' was deleted or replaced\r\n");
  }
}

TEST(AclCommands, ANodeThatStartsWithAnOldRingKeepsNoLoginThatTheNewOneRefuses) {
  auto opts = test_options();
  opts.starting = true;
  dialogue d{opts};
  show_users(d, {{"default", with_password("new")}}, 1);
  EXPECT_TRUE(contains(d.call({"PING"}), "-NOAUTH"));
}

TEST(AclCommands, OnlyChangedUsersAreParsedAgain) {
  dialogue d{with_users({{"a", "on"}, {"b", "on"}})};
  auto before = d.env.users();
  std::weak_ptr<const acl::user> changed = before->find("b");
  show_users(d, {{"a", "on"}, {"b", "off"}}, 1);
  EXPECT_EQ(d.env.users()->find("a"), before->find("a"));
  before.reset();
  EXPECT_TRUE(changed.expired());
}

TEST(AclCommands, RequirepassIsThePasswordOfTheDefaultUser) {
  dialogue d;
  EXPECT_EQ(d.call({"CONFIG", "GET", "requirepass"}), "*2\r\n$11\r\nrequirepass\r\n$0\r\n\r\n");
  d.send({"CONFIG", "SET", "requirepass", "secret"});
  agree(d);
  EXPECT_EQ(d.heard(), "+OK\r\n");
  EXPECT_TRUE(contains(d.call({"CONFIG", "GET", "requirepass"}), "(hidden)"));
  EXPECT_EQ(d.call({"PING"}), "+PONG\r\n") << "who was there before stays";
  dialogue fresh{with_users(d.env.users()->stored())};
  EXPECT_EQ(fresh.call({"PING"}), nobody);
  d.send({"CONFIG", "SET", "requirepass", ""});
  agree(d);
  EXPECT_EQ(d.heard(), "+OK\r\n");
  dialogue open{with_users(d.env.users()->stored())};
  EXPECT_EQ(open.call({"PING"}), "+PONG\r\n");
}

TEST(AclCommands, TellWhatSomebodyCouldDo) {
  dialogue d{with_users({{"app", "off ~app:* +get"}})};
  EXPECT_EQ(d.call({"ACL", "DRYRUN", "app", "GET", "app:1"}), "+OK\r\n");
  EXPECT_TRUE(contains(d.call({"ACL", "DRYRUN", "app", "GET", "x"}), "has no permissions to access the 'x' key"));
  EXPECT_TRUE(contains(d.call({"ACL", "DRYRUN", "app", "SET", "x", "y"}), "has no permissions to run the 'set'"));
  EXPECT_EQ(d.call({"ACL", "DRYRUN", "app", "GET"}), "-ERR wrong number of arguments for 'get' command\r\n");
  EXPECT_EQ(d.call({"ACL", "DRYRUN", "no", "GET", "x"}), "-ERR User 'no' not found\r\n");
  EXPECT_EQ(d.call({"ACL", "CAT", "nosuch"}), "-ERR Unknown category 'nosuch'\r\n");
  EXPECT_TRUE(contains(d.call({"ACL", "CAT", "transaction"}), "multi"));
  EXPECT_EQ(d.call({"ACL", "GENPASS", "5"}).substr(0, 4), "$2\r\n");
  EXPECT_EQ(d.call({"ACL", "GENPASS"}).substr(0, 5), "$64\r\n");
}

} // namespace
} // namespace crema::gateway::resp::acl_commands_test
