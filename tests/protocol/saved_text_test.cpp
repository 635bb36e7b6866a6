#include "base/saved_text.hpp"

#include <gtest/gtest.h>

namespace crema::saved_text_test {

using texts = std::vector<std::string>;

texts numbered(const result<std::vector<saved_line>>& lines) {
  if (!lines)
    return {lines.error().text};
  texts all;
  for (auto [number, text] : *lines)
    all.push_back(std::to_string(number) + ":" + std::string{text});
  return all;
}

TEST(SavedText, ContentLinesLeaveOutTheMarkCommentsAndBlankLines) {
  EXPECT_EQ(numbered(content_lines("\xef\xbb\xbf# a\r\nb\r\n \t\r\n  #c\r  d # e")), (texts{"2:b", "5:  d # e"}));
  EXPECT_EQ(numbered(content_lines("\xff\xfex")), texts{"is UTF-16 text: save it as UTF-8"});
}

TEST(SavedText, CommentsAreNoSecrets) {
  for (std::string comment : {"# Managed by a tool", "#retired-secret", "########", " # a", "; a tool", "// a tool"})
    EXPECT_EQ(numbered(secret_lines(comment + "\r\nsecret\r\n")), texts{"2:secret"}) << comment;
  for (const auto* alone : {"# Managed by a tool\n\n", "####################\n", "", "\n"})
    EXPECT_EQ(numbered(secret_lines(alone)), texts{}) << alone;
}

TEST(SavedText, GeneratedSecretsCanLookLikeComments) {
  for (std::string secret : {"#x7Qa", "//8Zk+A=", ";x7Qa", "a # b", "\x01\r\x80"})
    EXPECT_EQ(numbered(secret_lines(secret + "\n")), texts{"1:" + secret});
}

TEST(SavedText, APasswordIsTheSameHoweverItIsSaved) {
  for (const auto* saved : {"p w", "p w\n", "p w\r", "p w\r\n", "\xef\xbb\xbfp w", "\n# a b\np w\n\n", "p w\np w\n"}) {
    auto password = read_password(saved);
    ASSERT_TRUE(password) << saved;
    EXPECT_EQ(password->text + password->doubt, "p w");
  }
  EXPECT_EQ(read_password("# p w")->text, "# p w");
}

TEST(SavedText, AnAmbiguousPasswordIsRefusedOrDoubted) {
  for (const auto* saved : {"", "\r\n", "# a tool\n", "a\rb\n", "\xfe\xffx"})
    EXPECT_FALSE(read_password(saved)) << saved;
  EXPECT_EQ(read_password("pw \n")->text, "pw ");
  EXPECT_NE(read_password("pw \n")->doubt, "");
  EXPECT_EQ(read_password("# a tool\npw\nnotes\n")->doubt, "has several lines, and only line 2 is the password");
}

TEST(SavedText, AClientAlsoTriesTheExactBytes) {
  EXPECT_EQ(passwords_to_try("pw"), texts{"pw"});
  EXPECT_EQ(passwords_to_try("pw\r"), (texts{"pw", "pw\r"}));
  EXPECT_EQ(passwords_to_try(""), texts{""});
}

} // namespace crema::saved_text_test
