#include "apps/transfer/collection_part.hpp"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace crema::cli::collection_part_test {
namespace {

std::string text_of(const collection_part& part) {
  nlohmann::ordered_json line;
  put_part(line, part);
  return line.dump();
}

result<collection_part> parse(const std::string& text) { return part_in(nlohmann::json::parse(text)); }

TEST(CollectionPart, KeepsItsStoredForm) {
  const std::pair<collection_part, const char*> forms[] = {
      {{"set", 1, true, false, 0, {{"sadd", "milk"}}}, R"({"type":"set","commands":[["sadd","milk"]]})"},
      {{"list", 1, false, false, 0, {{"rpush", "\xff", ""}}},
       R"({"type":"list","part":1,"more":true,"commands":[["rpush",{"base64":"/w=="},""]]})"},
      {{"hash", 2, true, false, 5000, {{"hset", "f", "v"}}},
       R"({"type":"hash","part":2,"expires_at":5000,"commands":[["hset","f","v"]]})"},
      {{"stream", 3, true, true, 0, {}}, R"({"type":"stream","part":3,"cancelled":true,"commands":[]})"}};
  for (const auto& [part, text] : forms) {
    EXPECT_EQ(text_of(part), text);
    auto parsed = parse(text);
    ASSERT_TRUE(parsed) << text;
    EXPECT_EQ(text_of(*parsed), text);
  }
}

TEST(CollectionPart, SaysWhyALineIsRefused) {
  const std::pair<const char*, const char*> refusals[] = {
      {R"({"type":"set","commands":[["flushall","sync"]]})", "does not build the type"},
      {R"({"type":"set","commands":[["rpush","a"]]})", "does not build the type"},
      {R"({"type":"hash","commands":[["hset","f"]]})", "does not build the type"},
      {R"({"type":"stream","commands":[["xgroup","destroy","g"]]})", "does not build the type"},
      {R"({"commands":[["del","a"]]})", "does not build the type"},
      {R"({"type":"set","commands":[]})", "not a list of commands"},
      {R"({"type":"set","commands":[[]]})", "not a list of words"},
      {R"({"type":"set","commands":[["sadd",1]]})", "neither text nor"},
      {R"({"type":"set","commands":[["sadd",{"base64":"?"}]]})", "neither text nor"},
      {R"({"type":"set","part":0,"commands":[["sadd","a"]]})", "part is not a number"},
      {R"({"type":"set","expires_at":-1,"commands":[["sadd","a"]]})", "expires_at is not a number"},
      {R"({"type":"set","more":1,"commands":[["sadd","a"]]})", "more is neither true nor false"}};
  for (const auto& [text, why] : refusals) {
    auto parsed = parse(text);
    ASSERT_FALSE(parsed) << text;
    EXPECT_NE(parsed.error().text.find(why), std::string::npos) << text << ": " << parsed.error().text;
  }
}

TEST(CollectionPart, PutsTheKeyWhereEachCommandExpectsIt) {
  EXPECT_EQ(with_key({"sadd", "a"}, "k"), (command_words{"sadd", "k", "a"}));
  EXPECT_EQ(with_key({"XGROUP", "CREATE", "g", "0"}, "k"), (command_words{"XGROUP", "CREATE", "k", "g", "0"}));
}

TEST(CollectionPart, RemovesAnOldExpiryIfItHasNone) {
  EXPECT_EQ(expiry_command("k", 0), (command_words{"PERSIST", "k"}));
  EXPECT_EQ(expiry_command("k", 5000), (command_words{"PEXPIREAT", "k", "5000"}));
}

TEST(CollectionPart, GivesEmptyWordsAWeight) {
  EXPECT_GT(weight_of({"rpush", "", ""}), weight_of({"rpush", ""}));
  EXPECT_EQ(weight_of({"rpush", "milk"}), weight_of({"rpush", ""}) + 4);
}

} // namespace
} // namespace crema::cli::collection_part_test
