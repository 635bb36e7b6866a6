// COMMAND. tests/cluster/test_redis_commands.py compares all of it with redis-server.
#include "dialogue.hpp"

#include "gateway/wire/command_table.hpp"
#include "tests/support/source_file.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

namespace crema::gateway::resp::command_command_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

TEST(CommandCommand, DescribesTheTable) {
  dialogue d;
  auto count = std::to_string(subcommands_of(nullptr).size());
  EXPECT_EQ(d.call({"COMMAND", "COUNT"}), ":" + count + "\r\n");
  EXPECT_EQ(d.call({"COMMAND"}).substr(0, 2 + count.size()), "*" + count + "\r");
  EXPECT_EQ(
      d.call({"COMMAND", "INFO", "get", "nope"}),
      "*2\r\n*10\r\n$3\r\nget\r\n:2\r\n*2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n*3\r\n+@read\r\n+@string\r\n"
      "+@fast\r\n*0\r\n*1\r\n*6\r\n$5\r\nflags\r\n*2\r\n+RO\r\n+access\r\n$12\r\nbegin_search\r\n*4\r\n$4\r\ntype\r\n"
      "$5\r\nindex\r\n$4\r\nspec\r\n*2\r\n$5\r\nindex\r\n:1\r\n$9\r\nfind_keys\r\n*4\r\n$4\r\ntype\r\n$5\r\nrange\r\n"
      "$4\r\nspec\r\n*6\r\n$7\r\nlastkey\r\n:0\r\n$7\r\nkeystep\r\n:1\r\n$5\r\nlimit\r\n:0\r\n*0\r\n*-1\r\n");
  EXPECT_TRUE(contains(d.call({"COMMAND", "DOCS", "get", "nope"}), "*2\r\n$3\r\nget\r\n*6\r\n$7\r\nsummary\r\n"));
  d.call({"HELLO", "3"});
  EXPECT_EQ(d.call({"COMMAND", "DOCS", "get"}).substr(0, 4), "%1\r\n");
}

TEST(CommandCommand, ListFilters) {
  dialogue d;
  EXPECT_EQ(d.call({"COMMAND", "LIST", "FILTERBY", "PATTERN", "mge*"}), "*1\r\n$4\r\nmget\r\n");
  EXPECT_TRUE(contains(d.call({"COMMAND", "LIST", "FILTERBY", "ACLCAT", "scripting"}), "evalsha"));
  EXPECT_EQ(d.call({"COMMAND", "LIST", "FILTERBY", "MODULE", "json"}), "*0\r\n");
  EXPECT_EQ(d.call({"COMMAND", "LIST", "FILTERBY", "x", "y"}), "-ERR syntax error\r\n");
  EXPECT_TRUE(contains(d.call({"COMMAND", "LIST"}), "client|list"));
}

TEST(CommandCommand, FindsKeys) {
  dialogue d;
  auto keys = [&d](std::vector<std::string> args) {
    args.insert(args.begin(), {"COMMAND", "GETKEYS"});
    return d.call(args);
  };
  EXPECT_EQ(keys({"MSET", "a", "1", "b", "2"}), "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(keys({"EVAL", "return 1", "2", "a", "b", "c"}), "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(keys({"BITOP", "AND", "to", "a", "b"}), "*3\r\n$2\r\nto\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(keys({"MEMORY", "USAGE", "k"}), "*1\r\n$1\r\nk\r\n");
  EXPECT_EQ(keys({"EVAL", "s", "3", "a", "b"}), "*0\r\n");
  EXPECT_EQ(keys({"PING", "x"}), "-ERR The command has no key arguments\r\n");
  EXPECT_EQ(keys({"NOPE", "x"}), "-ERR Invalid command specified\r\n");
  EXPECT_EQ(keys({"GET", "a", "b"}), "-ERR Invalid number of arguments specified for command\r\n");
  EXPECT_EQ(d.call({"COMMAND", "GETKEYSANDFLAGS", "SET", "a", "b"}), "*1\r\n*2\r\n$1\r\na\r\n*2\r\n+OW\r\n+update\r\n");
}

TEST(CommandTable, IsWhatTheReferencePageShows) {
  std::ostringstream page;
  page << std::ifstream{source_file("docs/reference/commands.md")}.rdbuf();
  EXPECT_TRUE(page.str() == command_reference()) << "run: crema commands > docs/reference/commands.md";
}

} // namespace
} // namespace crema::gateway::resp::command_command_test
