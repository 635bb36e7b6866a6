#include "protocol/pipelines/command_line.hpp"

#include "protocol/modes/strong/request.hpp"

#include <gtest/gtest.h>

#include <set>
#include <sstream>

namespace crema::protocol::command_line_test {

using namespace strong;
namespace {

using scope = lined_command::scope;

/// A word stands for a command: "a" reads the key a and "A" writes it. A longer word is a transaction. Each letter has
/// a partition of its own. A command is answered with its letter. "S" is a script that declares the key a.
class CommandLine : public testing::Test, protected line_connection {
protected:
  /// @param of_commands the scope of all that are no transaction.
  void add(const std::string& words, scope of_commands = scope::bucket) {
    std::istringstream in{words};
    for (std::string word; in >> word;) {
      request what{{}, word.size() > 1, {}};
      for (auto letter : word)
        what.commands.push_back({std::isupper(letter) != 0 ? "INCR" : "GET", std::string(1, letter)});
      auto key = static_cast<char>(word == "S" ? 'a' : std::tolower(word[0]));
      lined_command x{0, std::string(1, key), static_cast<partition_id>(key), encode(what), read_only(what)};
      x.within = what.transaction ? scope::bucket : of_commands;
      x.crosses = word != "S" && any_of(word, [key](char letter) { return std::tolower(letter) != key; });
      x.queued = what.transaction ? word.size() : 0;
      x.has_script = word == "S";
      x.sequence = ++added_;
      line_.add(std::move(x));
    }
    line_.send_ready(*this);
  }

  request oldest_sent() const { return decode_request(sent_.at(0).value).value(); }
  std::string under_way() const {
    std::string text;
    for (const auto& x : sent_) {
      auto what = decode_request(x.value).value();
      text += text.empty() ? "" : "+";
      for (const auto& args : what.commands)
        text += args[1];
    }
    return text;
  }

  void end_oldest(const result<std::string_view>& told) {
    auto sequence = sent_.at(0).sequence;
    sent_.erase(sent_.begin());
    if (!line_.take_reply(sequence, told, *this))
      answer(sequence, told);
    line_.send_ready(*this);
  }
  void time_out(bool outcome_unknown = false) { end_oldest(unexpected{{errc::no_quorum, "down", outcome_unknown}}); }
  void run_oldest() {
    auto what = oldest_sent();
    std::vector<reply> all;
    all.reserve(what.commands.size());
    for (const auto& args : what.commands)
      all.push_back(reply::bulk(args[1]));
    auto encoded = encode(what.transaction ? reply::array(all) : all.front());
    end_oldest(std::string_view{encoded});
  }

  /// Runs the requests, except that those with the letters in `down` time out. @returns what was under way each time.
  std::string steps(const std::string& down = {}) {
    std::string text;
    while (!sent_.empty()) {
      text += (text.empty() ? "" : " ") + under_way();
      under_way().find_first_of(down) == std::string::npos ? run_oldest() : time_out();
    }
    return text;
  }
  std::string steps_of(const std::string& words, scope of_commands = scope::bucket) {
    add(words, of_commands);
    return steps();
  }

  /// In the order of the commands. "-" is a failure, and "?" one with an unknown outcome.
  std::string answers() const {
    std::string text;
    for (const auto& x : answers_)
      text += (text.empty() ? "" : " ") + x.second;
    return text;
  }

private:
  void set_in_flight(uint64_t sequence, bool is_in_flight) override {
    is_in_flight ? void(in_flight_.insert(sequence)) : void(in_flight_.erase(sequence));
  }
  bool has_any_in_flight() const override { return !in_flight_.empty(); }
  bool conflicts(uint64_t /*sequence*/) const override { return false; }
  void send(line_request&& x) override { sent_.push_back(std::move(x)); }
  void answer(uint64_t sequence, const result<std::string_view>& told) override {
    auto decoded = told ? decode_reply(*told).value() : reply::bulk(told.error().outcome_unknown ? "?" : "-");
    for (const auto& item : decoded.items)
      decoded.text += item.text;
    EXPECT_TRUE(answers_.emplace(sequence, decoded.text).second);
    in_flight_.erase(sequence);
  }

  command_line line_;
  uint64_t added_ = 0;
  std::set<uint64_t> in_flight_;
  std::vector<line_request> sent_;
  std::map<uint64_t, std::string> answers_;
};

TEST_F(CommandLine, SendsTheReadsBetweenFewWritesByThemselves) {
  EXPECT_EQ(steps_of("a b c"), "abc");
  EXPECT_EQ(steps_of("a b C d e F g"), "ab C de F g");
  EXPECT_EQ(steps_of("A B c d E"), "A B cd E");
  EXPECT_EQ(steps_of("A B C d e"), "A B C de");
  EXPECT_EQ(steps_of("a A a A b"), "aAaA b");
}

TEST_F(CommandLine, SendsManyWritesAsOneTransaction) {
  EXPECT_EQ(steps_of("a B C D e"), "a BCD e");
  EXPECT_EQ(steps_of("A b C d E f G"), "AbCdEfG");
  EXPECT_EQ(steps_of("AB CD"), "ABCD");
  EXPECT_EQ(answers(), "a B C D e A b C d E f G AB CD");
}

TEST_F(CommandLine, ReadsATransactionAtOneMoment) {
  add("a b");
  EXPECT_TRUE(oldest_sent().together);
  add("a bc d");
  run_oldest();
  EXPECT_EQ(under_way(), "abcd");
  EXPECT_FALSE(oldest_sent().together);
}

TEST_F(CommandLine, KeepsTheOrderAroundATransactionWithoutOrderedPipelines) {
  EXPECT_EQ(steps_of("A B CD E FG H I", scope::slot), "A+B B CDEFG H+I I");
}

TEST_F(CommandLine, NeverDividesATransactionOfARefusedBatch) {
  add("AB C DE");
  auto refusal = encode(reply{});
  end_oldest(std::string_view{refusal});
  EXPECT_EQ(steps(), "AB C DE");
  EXPECT_EQ(answers(), "AB C DE");
}

TEST_F(CommandLine, FailsOnlyTheCommandsOfAPartitionThatIsDown) {
  add("A A B C DE F");
  EXPECT_EQ(steps("C"), "AABCDEF AA B C DE F");
  EXPECT_EQ(answers(), "A A B - DE F");
}

TEST_F(CommandLine, DoesNotRepeatABatchThatMayHaveRun) {
  add("A B C");
  time_out(true);
  EXPECT_EQ(steps(), "");
  EXPECT_EQ(answers(), "? ? ?");
}

TEST_F(CommandLine, FailsOnlyTheScriptWhoseUndeclaredKeyIsDown) {
  add("A a S a");
  EXPECT_EQ(steps("S"), "AaSa Aa S a");
  EXPECT_EQ(answers(), "A a - a");
}

TEST_F(CommandLine, LetsNoCommandWaitForMoreThanThreeTimeouts) {
  add("A B C D E F");
  EXPECT_EQ(steps("BDE"), "ABCDEF A B C D");
  EXPECT_EQ(answers(), "A - C - - -");
  EXPECT_EQ(steps_of("F"), "F");
}

} // namespace
} // namespace crema::protocol::command_line_test
