// Commands as clients get them right and wrong, from a seed.
#pragma once

#include "commands/table.hpp"

#include <random>
#include <string>
#include <vector>

namespace crema::commands {

class random_commands {
public:
  random_commands(uint32_t seed, uint64_t now_ms) : random_(seed), now_s_(now_ms / 1000) {}

  arguments next() {
    static const std::vector<std::vector<const char*>> forms{
        {"get", "K"},
        {"mget", "K", "K", "K"},
        {"set", "K", "V"},
        {"SET", "K", "V", "O"},
        {"set", "K", "V", "O", "O"},
        {"set", "K", "V", "EX", "N", "O"},
        {"set", "K", "V", "O", "PXAT", "M", "O"},
        {"setnx", "K", "V"},
        {"setex", "K", "N", "V"},
        {"psetex", "K", "L", "V"},
        {"mset", "K", "V", "K", "V"},
        {"mset", "K", "V", "K"},
        {"msetnx", "K", "V", "K", "V"},
        {"getset", "K", "V"},
        {"getdel", "K"},
        {"getex", "K"},
        {"getex", "K", "O"},
        {"getex", "K", "EXAT", "T"},
        {"getex", "K", "PX", "L", "O"},
        {"append", "K", "V"},
        {"strlen", "K"},
        {"setrange", "K", "I", "V"},
        {"getrange", "K", "I", "I"},
        {"substr", "K", "I", "I"},
        {"lcs", "K", "K"},
        {"lcs", "K", "K", "len"},
        {"lcs", "K", "K", "IDX", "len"},
        {"lcs", "K", "K", "idx"},
        {"lcs", "K", "K", "idx", "minmatchlen", "I", "withmatchlen"},
        {"incr", "K"},
        {"decr", "K"},
        {"incrby", "K", "V"},
        {"decrby", "K", "V"},
        {"incrbyfloat", "K", "V"},
        {"setbit", "K", "I", "B"},
        {"getbit", "K", "I"},
        {"bitcount", "K"},
        {"bitcount", "K", "I"},
        {"bitcount", "K", "I", "I"},
        {"bitcount", "K", "I", "I", "U"},
        {"bitpos", "K", "B"},
        {"bitpos", "K", "B", "I"},
        {"bitpos", "K", "B", "I", "I"},
        {"bitpos", "K", "B", "I", "I", "U"},
        {"bitop", "P", "K", "K"},
        {"bitop", "P", "K", "K", "K"},
        {"ping", "V"},
        {"ping", "V", "V"},
        {"echo", "V"},
        {"del", "K", "K"},
        {"unlink", "K"},
        {"exists", "K", "K", "K"},
        {"touch", "K", "K"},
        {"type", "K"},
        {"rename", "K", "K"},
        {"renamenx", "K", "K"},
        {"copy", "K", "K"},
        {"copy", "K", "K", "replace"},
        {"copy", "K", "K", "O"},
        {"expire", "K", "N"},
        {"expire", "K", "N", "X"},
        {"pexpire", "K", "L"},
        {"expireat", "K", "T", "C"},
        {"pexpireat", "K", "M", "C"},
        {"pexpireat", "K", "M", "C", "C"},
        {"ttl", "K"},
        {"pttl", "K"},
        {"expiretime", "K"},
        {"pexpiretime", "K"},
        {"persist", "K"},
    };
    const auto& form = any(forms);
    arguments args;
    for (const auto* word : form)
      args.push_back(fill(word));
    if (random_() % 50 == 0)
      args.pop_back(); // Often one too few.
    if (random_() % 50 == 0)
      args.emplace_back("surplus");
    return args;
  }

private:
  template <class T>
  const T& any(const std::vector<T>& of) {
    return of[random_() % of.size()];
  }
  std::string fill(const std::string& word) {
    using words = std::vector<std::string>;
    static const words keys{"a", "b", "c", "d", "e"};
    static const words values{"",
                              "0",
                              "1",
                              "-1",
                              "10",
                              "-7",
                              "01",
                              "+5",
                              " 1",
                              "-0",
                              "3.5",
                              "1e3",
                              "-2.25",
                              "inf",
                              "abc",
                              "0x10",
                              "nan",
                              ".5",
                              "5.0",
                              "1.10",
                              "10000",
                              "-inf",
                              "0.00001",
                              "é",
                              "9223372036854775807",
                              "-9223372036854775808",
                              "9223372036854775808",
                              "170141183460469231731687303715884105728",
                              std::string("\0\1\xff", 3),
                              std::string(20, '\xff'),
                              "a longer value, with words"};
    static const words options{"nx", "XX", "get", "KEEPTTL", "persist", "ex", "px", "exat", "replace", "nonsense", ""};
    static const words conditions{"nx", "xx", "GT", "lt", "never"};
    static const words indexes{"0",    "1", "-1", "2",  "5",   "-3",         "100",
                               "-100", "7", "8",  "15", "one", "4294967296", "-2"};
    static const words seconds{"100", "200", "3000", "0", "-1", "x", "9223372036854775807", "9223372036854775"};
    static const words milliseconds{"100000", "200000", "0", "-5", "", "9223372036854775807"};
    if (word.size() > 1)
      return word;
    switch (word.front()) {
    case 'K':
      return any(keys);
    case 'V':
      return any(values);
    case 'O':
      return any(options);
    case 'C':
      return any(conditions);
    case 'X':
      return any(words{"nx", "xx", "never"});
    case 'I':
      return any(indexes);
    case 'B':
      return any(words{"0", "1", "1", "0", "2", "-1", "yes"});
    case 'U':
      return any(words{"bit", "BYTE", "word"});
    case 'P':
      return any(words{"and", "OR", "xor", "not", "nand"});
    case 'N':
      return any(seconds);
    case 'L':
      return any(milliseconds);
    case 'T': // Far from what relative times lead to: nothing depends on a millisecond more or less.
      return random_() % 8 == 0 ? any(seconds) : std::to_string(now_s_ + 10'000 * (1 + random_() % 5));
    case 'M':
      return random_() % 8 == 0 ? any(milliseconds) : std::to_string((now_s_ + 10'000 * (1 + random_() % 5)) * 1000);
    default:
      return word;
    }
  }

  std::mt19937 random_;
  uint64_t now_s_;
};

} // namespace crema::commands
