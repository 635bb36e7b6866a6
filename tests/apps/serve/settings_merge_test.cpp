#include "apps/serve/settings_merge.hpp"

#include "base/text.hpp"
#include "gateway/acl/passwords.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <gtest/gtest.h>

namespace crema::cli::serving::settings_merge_test {

namespace acl = gateway::acl;

/// @param lines of a redis.conf, separated by semicolons.
given_settings file_with(std::string_view lines) {
  given_settings given;
  given.has_redis_conf = true;
  given.user_rules = lines;
  for (auto line : split(lines, ';')) {
    auto words = split(line);
    if (words[0] == "user")
      EXPECT_TRUE(given.users.add({words.begin() + 1, words.end()}, false, {}));
    else if (words[0] == "requirepass")
      given.password = words[1];
    else
      given.settings[std::string{words[0]}] = words[1] == "0" ? "" : words[1];
  }
  return given;
}

void store_changes(settings_merge& merge, protocol::ring& ring) {
  for (const auto& x : merge.changes_for(ring)) {
    EXPECT_EQ(x.before, x.is_setting ? ring.settings.text_of(x.name) : ring.users[x.name]);
    if (x.is_setting)
      ring.settings = ring.settings.with({{x.name, x.after}});
    else if (x.after.empty())
      ring.users.erase(x.name);
    else
      ring.users[x.name] = x.after;
  }
}

struct founded {
  explicit founded(std::string_view lines) {
    ring.members.resize(3);
    settings_merge merge{file_with(lines), record, ring};
    store_changes(merge, ring);
    merge.note_in(record);
    ring.settings = ring.settings.with({{protocol::setting::served, "on"}});
  }
  protocol::ring ring;
  serve_record record;
};

std::string differing(const given_settings& given, const protocol::ring& ring) {
  return joined(settings_merge{given, {}, ring}.differences_from(ring), ";", [](const auto& x) { return x.first; });
}

constexpr const char* joins = nullptr;

struct row {
  const char* last_file;
  const char* cluster;
  const char* file;
  const char* cluster_after;
  const char* warned = "";
  bool was_away = false; ///< The cluster has departed from `last_file` while the node was stopped.
};

void check(const row& x) {
  SCOPED_TRACE(std::string{x.last_file != joins ? x.last_file : "joins"} + " | " + x.cluster + " | " + x.file);
  founded last{x.last_file != joins ? x.last_file : ""};
  auto ring = founded{x.cluster}.ring;
  auto record = x.last_file != joins ? last.record : serve_record{};
  auto given = file_with(x.file);
  settings_merge merge{given, record, x.was_away ? last.ring : ring};
  store_changes(merge, ring);
  EXPECT_EQ(differing(file_with(x.cluster_after), ring), "");
  EXPECT_EQ(differing(given, ring), x.warned);
  merge.note_in(record);
  EXPECT_TRUE(settings_merge(given, record, ring).changes_for(ring).empty()) << "a second start changes the cluster";
}

TEST(SettingsMerge, WarnsOfASecondPasswordAndShowsNone) {
  EXPECT_EQ(differing(file_with("requirepass new"), founded{"user default on >old >new ~* &* +@all"}.ring),
            "requirepass");
  EXPECT_EQ(differing(file_with(""), founded{"user >secret off"}.ring), "user (named like a password rule)");
}

TEST(SettingsMerge, OneRuleHoldsForEverySettingAndUser) {
  const char* const kinds[][4] = {
      {"maxmemory", "maxmemory 1", "maxmemory 2", "maxmemory 3"},
      {"maxmemory-policy", "maxmemory-policy a", "maxmemory-policy b", "maxmemory-policy c"},
      {"notify-keyspace-events", "notify-keyspace-events K", "notify-keyspace-events E", "notify-keyspace-events A"},
      {"busy-reply-threshold", "busy-reply-threshold 1", "busy-reply-threshold 2", "busy-reply-threshold 3"},
      {"user u", "user u on +get", "user u on +set", "user u off"}};
  for (const auto& [name, a, b, c] : kinds)
    for (const auto& x : std::vector<row>{
             {"", "", a, a},             // A line is added,
             {a, a, b, b},               // changed,
             {a, a, "", ""},             // removed,
             {a, a, a, a},               // or left alone.
             {a, b, a, b, name},         // A command has changed the value,
             {a, "", a, "", name},       // removed it,
             {"", b, "", b, name},       // or added it.
             {a, b, c, c},               // An edit after a command counts,
             {a, b, "", ""},             // and so does a removal.
             {a, b, b, b, "", true},     // Another node has stored the same edit.
             {a, "", a, "", name, true}, // The node returns with its old file,
             {a, c, b, c, name, true},   // or with an edit that is outdated.
             {joins, a, a, a},           // A node joins with the same file,
             {joins, b, a, b, name},     // with an old value,
             {joins, "", a, "", name},   // with a removed line,
             {joins, a, "", a, name},    // or without a line.
         })
      check(x);
  check({"cluster-enabled no", "cluster-enabled no", "", ""});
  check({joins, "", "cluster-enabled yes", ""});
  check({"", "maxmemory 1", "maxmemory 0", ""});
  check({"user u on;user v on", "user u off;user v on", "user u on", "user u off", "user u"});
}

TEST(SettingsMerge, NoStartOpensTheClusterByOmissionOrLocksEverybodyOut) {
  const auto *a = "requirepass a", *b = "requirepass b", *open = "user default on nopass ~* &* +@all",
             *closed = "user default off;user ops on nopass +@all";
  for (const auto& x : std::vector<row>{
           {a, a, b, b},
           {a, b, a, b, "requirepass"},
           {a, a, "", a, "requirepass"},
           {a, "", a, a},
           {a, a, open, ""},
           {a, a, closed, closed},
           {joins, b, a, b, "requirepass"},
           {joins, "", a, a},
           {joins, "", closed, closed},
           {closed, closed, a, a},
           {closed, closed, "", closed, "user default;user ops"},
           {"user default on nopass +acl", "user default on nopass +acl", "", ""},
           {"user u on >a", "user u on >a", "user u on >b", "user u on >b"},
           {"user u on >a", "user u on >b", "user u on >a", "user u on >b", "user u"},
       })
    check(x);
}

TEST(SettingsMerge, AclLoadCountsAsAReadingOfTheFile) {
  auto [ring, record] = founded{""};
  settings_merge merge{file_with(""), record, ring};
  auto loaded = file_with("user u on").users;
  ring.users = loaded.stored;
  merge.on_acl_load(loaded);
  EXPECT_TRUE(merge.differences_from(ring).empty());
  merge.note_in(record);
  settings_merge next{file_with(""), record, ring};
  store_changes(next, ring);
  EXPECT_TRUE(ring.users.empty());
}

TEST(SettingsMerge, TheRecordOfAnOlderReleaseTellsWhetherItsUsersWereEdited) {
  auto ring = founded{"user u off;user v on"}.ring;
  serve_record record;
  record.password = "";
  record.users = {"u"};
  record.users_hash = acl::stored_password(acl::digest_of("user u on"));
  EXPECT_TRUE(settings_merge(file_with("user u on"), record, ring).changes_for(ring).empty());
  settings_merge merge{file_with(""), record, ring};
  store_changes(merge, ring);
  EXPECT_EQ(differing(file_with(""), ring), "user v");
}

TEST(SettingsMerge, AStartDoesNotRepeatAnEditThatTheClusterHasReplaced) {
  auto [ring, record] = founded{"user u on"};
  settings_merge running{file_with("user u on"), record, ring};
  auto before = ring.users;
  for (const auto& users : {founded{"user u on;user carl on >c"}.ring.users, before}) {
    ring.users = users;
    EXPECT_TRUE(running.note_later_values(ring, record));
  }
  EXPECT_FALSE(running.note_later_values(ring, record));
  EXPECT_TRUE(settings_merge(file_with("user u on;user carl on >c"), record, ring).changes_for(ring).empty());
  EXPECT_EQ(settings_merge(file_with("user u on;user carl on >other"), record, ring).changes_for(ring).size(), 1U);
}

TEST(SettingsMerge, ARolloutDoesNotUndoACorrectionOfItsSetting) {
  auto [ring, record] = founded{""};
  settings_merge running{file_with(""), record, ring};
  for (const auto* line : {"maxmemory 2000", "maxmemory 9000"}) {
    ring.settings = founded{line}.ring.settings;
    running.note_later_values(ring, record);
  }
  EXPECT_TRUE(settings_merge(file_with("maxmemory 2000"), record, ring).changes_for(ring).empty());
}

TEST(SettingsMerge, APostponedBudgetIsStoredByTheNextStart) {
  auto [ring, record] = founded{""};
  settings_merge merge{file_with("maxmemory 1"), record, ring};
  EXPECT_TRUE(merge.postpone_budget());
  EXPECT_TRUE(merge.changes_for(ring).empty());
  merge.note_in(record);
  EXPECT_EQ(settings_merge(file_with("maxmemory 1"), record, ring).changes_for(ring).size(), 1U);
}

TEST(SettingsMerge, FlagsSayNothingAboutOtherSettings) {
  EXPECT_EQ(differing({}, founded{"maxmemory 1;user u on;requirepass a"}.ring), "");
}

} // namespace crema::cli::serving::settings_merge_test
