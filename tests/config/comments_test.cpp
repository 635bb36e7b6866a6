// Files as people write and save them.
#include "tests/config/config_documents.hpp"

#include "config/json_reader.hpp"

#include <gtest/gtest.h>

using namespace crema::config;
using crema::config::test::describe;
using crema::config::test::valid_document;

namespace {

std::string problems_of(const std::string& text) { return describe(parse_config(text, "test.json")); }

/// The valid document over many lines.
std::string valid_lines() { return valid_document().dump(2); }

std::string replaced(std::string text, const std::string& what, const std::string& by) {
  for (size_t at = 0; (at = text.find(what, at)) != std::string::npos; at += by.size())
    text.replace(at, what.size(), by);
  return text;
}

} // namespace

TEST(ConfigComments, MayStandWhereverThereMayBeASpace) {
  auto text = "// The cluster of the shop.\n" + replaced(valid_lines(), ",\n", ", // why\n") + "/* the end */ // of it";
  auto result = parse_config(text, "test.json");
  ASSERT_TRUE(result.config) << describe(result);
  EXPECT_EQ(fingerprint(*result.config), fingerprint(*parse_config(valid_lines(), "test.json").config));
}

TEST(ConfigComments, AreNoCommentsWithinText) {
  auto result = parse_config(test::with("/nodes/0/data_dir", R"("data//n1/*x*/")"), "test.json");
  ASSERT_TRUE(result.config) << describe(result);
  EXPECT_EQ(result.config->nodes[0].data_dir, "data//n1/*x*/");
}

TEST(ConfigComments, AMistakeBehindThemIsFoundWhereItIs) {
  EXPECT_NE(problems_of("// one\n/* two\n three */ {\"cluster\" 1}").find("line 3, column 22"), std::string::npos)
      << problems_of("// one\n/* two\n three */ {\"cluster\" 1}");
  EXPECT_NE(problems_of("{} # a comment").find("comments are // to the end of the line, or /* */"), std::string::npos);
}

TEST(ConfigComments, AreNotAllowedInWhatNodesTell) {
  std::vector<problem> problems;
  EXPECT_FALSE(read_json("{} // a comment", problems));
  EXPECT_EQ(problems.size(), 1U);
}

TEST(ConfigText, MayHaveAByteOrderMarkAndWindowsLineEnds) {
  auto text = "\xef\xbb\xbf// First.\r\n" + replaced(valid_lines(), "\n", "\r\n") + "\r\n";
  EXPECT_EQ(problems_of(text), "no problems");
  EXPECT_NE(problems_of("\xef\xbb\xbf{\r\n  1}").find("line 2, column 3"), std::string::npos);
}

TEST(ConfigText, InUtf16IsRefusedWithTheCure) {
  for (const std::string mark : {"\xff\xfe", "\xfe\xff"})
    EXPECT_NE(problems_of(mark + std::string("{\0}\0", 4)).find("is UTF-16 text (allowed: JSON text in UTF-8: save it"),
              std::string::npos);
}

TEST(ConfigText, ACommaBehindTheLastElementIsNamed) {
  EXPECT_NE(problems_of("{\"nodes\": [1, 2,\r\n]}").find("remove the comma after the last element"), std::string::npos);
  EXPECT_EQ(problems_of("{\"nodes\": [1, 2 3]}").find("remove the comma"), std::string::npos);
}
