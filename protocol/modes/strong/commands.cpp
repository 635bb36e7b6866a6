#include "protocol/modes/strong/commands.hpp"

#include "protocol/modes/strong/command_list.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

namespace crema::protocol::strong {

namespace {

constexpr std::array commands{
    command{"append", 3, append},
    command{"bitcount", -2, bitcount, true},
    command{"bitop", -4, bitop},
    command{"bitpos", -3, bitpos, true},
    command{"copy", -3, copy},
    command{"decr", 2, decr},
    command{"decrby", 3, decrby},
    command{"del", -2, del},
    command{"echo", 2, echo},
    command{"exists", -2, exists, true},
    command{"expire", -3, expire},
    command{"expireat", -3, expireat},
    command{"expiretime", 2, expiretime},
    command{"get", 2, get, true},
    command{"getbit", 3, getbit, true},
    command{"getdel", 2, getdel},
    command{"getex", -2, getex},
    command{"getrange", 4, getrange, true},
    command{"getset", 3, getset},
    command{"incr", 2, incr},
    command{"incrby", 3, incrby},
    command{"incrbyfloat", 3, incrbyfloat},
    command{"kv.cas", 4, compare_and_set},
    command{"mget", -2, mget, true},
    command{"mset", -3, mset},
    command{"msetnx", -3, msetnx},
    command{"persist", 2, persist},
    command{"pexpire", -3, pexpire},
    command{"pexpireat", -3, pexpireat},
    command{"pexpiretime", 2, pexpiretime},
    command{"ping", -1, ping},
    command{"psetex", 4, psetex},
    command{"pttl", 2, pttl},
    command{"rename", 3, rename},
    command{"renamenx", 3, renamenx},
    command{"set", -3, set},
    command{"setbit", 4, setbit},
    command{"setex", 4, setex},
    command{"setnx", 3, setnx},
    command{"setrange", 4, setrange},
    command{"strlen", 2, strlen, true},
    command{"substr", 4, getrange, true},
    command{"touch", -2, exists},
    command{"ttl", 2, ttl},
    command{"type", 2, type, true},
    command{"unlink", -2, del},
};

constexpr std::array commands_on_all_keys{
    command{"dbsize", 1, dbsize},      command{"flushall", -1, flushdb},   command{"flushdb", -1, flushdb},
    command{"keys", 2, matching_keys}, command{"randomkey", 1, randomkey}, command{"scan", -2, scan},
};

char small_letter(char x) { return x >= 'A' && x <= 'Z' ? static_cast<char>(x - 'A' + 'a') : x; }

/// Few names have the same length, so this is faster than a search by their order.
template <class Table>
const command* find_in(const Table& table, std::string_view name) {
  for (const auto& c : table)
    if (c.name.size() == name.size() && is_word(name, c.name))
      return &c;
  return nullptr;
}

const command* find(std::string_view name) {
  const auto* found = find_in(commands, name);
  return found != nullptr ? found : find_in(commands_on_all_keys, name);
}

} // namespace

bool is_command(std::string_view name) { return find(name) != nullptr; }
bool is_about_all_keys(std::string_view name) { return find_in(commands_on_all_keys, name) != nullptr; }

bool only_looks(std::string_view name) {
  const auto* c = find(name);
  return c != nullptr && c->looks;
}

reply run(const arguments& args, key_changes& keys) {
  const auto* c = args.empty() ? nullptr : find(args.front());
  if (c == nullptr)
    return reply::error("ERR unknown command '" + (args.empty() ? "" : args.front()) + "'");
  auto count = static_cast<int>(args.size());
  if (c->arity >= 0 ? count != c->arity : count < -c->arity)
    return reply::error("ERR wrong number of arguments for '" + std::string{c->name} + "' command");
  return c->run(args, keys);
}

reply ok() { return reply::status("OK"); }
reply syntax_error() { return reply::error("ERR syntax error"); }
reply not_an_integer() { return reply::error("ERR value is not an integer or out of range"); }
reply too_long() { return reply::error("ERR string exceeds maximum allowed size (proto-max-bulk-len)"); }
reply too_large_a_reply() {
  return reply::error("TOOBIG a reply of more than " + std::to_string(exchange_bytes_max) +
                      " bytes; nothing was changed");
}
reply invalid_expiry(const std::string& command) {
  return reply::error("ERR invalid expire time in '" + in_small_letters(command) + "' command");
}

std::string in_small_letters(std::string_view text) {
  std::string result{text};
  for (auto& c : result)
    c = small_letter(c);
  return result;
}

bool is_word(std::string_view text, std::string_view word) {
  return std::equal(text.begin(), text.end(), word.begin(), word.end(),
                    [](char a, char b) { return small_letter(a) == b; });
}

std::optional<expiry_ms> moment_of(int64_t number, bool seconds, uint64_t from) {
  if (number <= 0 || (seconds && number > INT64_MAX / 1000))
    return std::nullopt;
  auto ms = static_cast<uint64_t>(seconds ? number * 1000 : number) + from;
  return ms <= INT64_MAX ? std::optional{ms} : std::nullopt;
}

} // namespace crema::protocol::strong
