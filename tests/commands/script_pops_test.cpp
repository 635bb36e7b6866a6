#include "commands/script_pops.hpp"

#include <gtest/gtest.h>

namespace crema::commands::script_pops_test {
namespace {

class ScriptPops : public testing::Test {
protected:
  void write(const arguments& args, const reply& answer) {
    pops.on_write(*data_commands().find_for(args), args, answer, meter);
  }
  std::vector<arguments> put_backs(const reply& returned) {
    return put_backs_of_script(
        {reply::kind::published, 0, {}, {returned, {}, reply::bulk(pops.take_record(returned))}});
  }

  script_pops pops;
  work_meter meter;
};

TEST_F(ScriptPops, AreUndoneAtTheEndsWhereTheyTookElements) {
  write({"RPOP", "list", "2"}, reply::array_of(reply::bulk("b"), reply::bulk("")));
  write({"lpop", "empty"}, {});
  write({"zpopmin", "sorted"}, reply::array_of(reply::bulk("m"), reply{reply::kind::real, 0, "1.5", {}}));
  EXPECT_EQ(put_backs(reply::bulk("b")),
            (std::vector<arguments>{{"rpush", "list", "", "b"}, {"zadd", "sorted", "nx", "1.5", "m"}}));
}

TEST_F(ScriptPops, StayIfTheScriptHasAnotherEffect) {
  write({"lpop", "list"}, reply::bulk("a"));
  write({"rpoplpush", "list", "active"}, reply::bulk("b"));
  write({"lpop", "list"}, reply::bulk("c"));
  EXPECT_TRUE(put_backs(reply::bulk("a")).empty());
}

TEST_F(ScriptPops, StayIfTheScriptOnlyCountsThem) {
  write({"spop", "set"}, reply::bulk("a"));
  EXPECT_TRUE(put_backs(reply::integer(1)).empty());
}

} // namespace
} // namespace crema::commands::script_pops_test
