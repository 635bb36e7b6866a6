// The functions behind commands.hpp. Each finds its arity checked.
#pragma once

#include "protocol/modes/strong/commands.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol::strong {

struct command {
  std::string_view name; ///< In small letters.
  int arity;             ///< As Redis counts: the name too; -n: at least n.
  reply (*run)(const arguments& args, key_changes& keys);
  bool looks = false; ///< It changes nothing, and tells of no time: any owner that has the key may answer.
};

// string_commands.cpp
reply get(const arguments& args, key_changes& keys);
reply mget(const arguments& args, key_changes& keys);
reply set(const arguments& args, key_changes& keys);
reply setnx(const arguments& args, key_changes& keys);
reply setex(const arguments& args, key_changes& keys);
reply psetex(const arguments& args, key_changes& keys);
reply mset(const arguments& args, key_changes& keys);
reply msetnx(const arguments& args, key_changes& keys);
reply getset(const arguments& args, key_changes& keys);
reply getdel(const arguments& args, key_changes& keys);
reply getex(const arguments& args, key_changes& keys);
reply append(const arguments& args, key_changes& keys);
reply strlen(const arguments& args, key_changes& keys);
reply setrange(const arguments& args, key_changes& keys);
reply getrange(const arguments& args, key_changes& keys);
reply compare_and_set(const arguments& args, key_changes& keys);

// counter_commands.cpp
reply incr(const arguments& args, key_changes& keys);
reply decr(const arguments& args, key_changes& keys);
reply incrby(const arguments& args, key_changes& keys);
reply decrby(const arguments& args, key_changes& keys);
reply incrbyfloat(const arguments& args, key_changes& keys);

// bit_commands.cpp
reply setbit(const arguments& args, key_changes& keys);
reply getbit(const arguments& args, key_changes& keys);
reply bitcount(const arguments& args, key_changes& keys);
reply bitpos(const arguments& args, key_changes& keys);
reply bitop(const arguments& args, key_changes& keys);

// key_commands.cpp
reply del(const arguments& args, key_changes& keys);
reply ping(const arguments& args, key_changes& keys);
reply echo(const arguments& args, key_changes& keys);
reply exists(const arguments& args, key_changes& keys);
reply type(const arguments& args, key_changes& keys);
reply rename(const arguments& args, key_changes& keys);
reply renamenx(const arguments& args, key_changes& keys);
reply copy(const arguments& args, key_changes& keys);

// expiry_commands.cpp
reply expire(const arguments& args, key_changes& keys);
reply pexpire(const arguments& args, key_changes& keys);
reply expireat(const arguments& args, key_changes& keys);
reply pexpireat(const arguments& args, key_changes& keys);
reply ttl(const arguments& args, key_changes& keys);
reply pttl(const arguments& args, key_changes& keys);
reply expiretime(const arguments& args, key_changes& keys);
reply pexpiretime(const arguments& args, key_changes& keys);
reply persist(const arguments& args, key_changes& keys);

// bucket_commands.cpp
reply dbsize(const arguments& args, key_changes& keys);
reply flushdb(const arguments& args, key_changes& keys);
reply matching_keys(const arguments& args, key_changes& keys);
reply randomkey(const arguments& args, key_changes& keys);
reply scan(const arguments& args, key_changes& keys);

// What they share.
reply ok();
reply syntax_error();
reply not_an_integer();
reply too_long();
reply too_large_a_reply();
reply invalid_expiry(const std::string& command);
std::string in_small_letters(std::string_view text);
/// Is the text, in any case, this word of small letters?
bool is_word(std::string_view text, std::string_view word);
/// The moment that an option or argument means, in milliseconds since 1970; nothing: it is no moment in the future.
/// @param seconds it counts seconds. @param from 0, or now if it counts from there.
std::optional<expiry_ms> moment_of(int64_t number, bool seconds, uint64_t from);

} // namespace crema::protocol::strong
