#include "protocol/modes/strong/command_list.hpp"
#include "protocol/modes/strong/numbers.hpp"

#include <utility>

namespace crema::protocol::strong {

namespace {

/// With its expiry.
bool move(const std::string& from, const std::string& to, key_changes& keys) {
  const auto* x = keys.find(from);
  if (x == nullptr)
    return false;
  if (from == to)
    return true;
  auto moved = *x;
  keys.erase(from);
  keys.put(to, std::move(moved));
  return true;
}

reply no_such_key() { return reply::error("ERR no such key"); }

} // namespace

/// In transactions and scripts; else the gateway answers.
reply ping(const arguments& args, key_changes& /*keys*/) {
  if (args.size() > 2)
    return reply::error("ERR wrong number of arguments for 'ping' command");
  return args.size() > 1 ? reply::bulk(args[1]) : reply::status("PONG");
}

reply echo(const arguments& args, key_changes& /*keys*/) { return reply::bulk(args[1]); }

reply del(const arguments& args, key_changes& keys) {
  int64_t count = 0;
  for (size_t i = 1; i < args.size(); ++i)
    count += keys.erase(args[i]) ? 1 : 0;
  return reply::integer(count);
}

/// TOUCH too: nobody is evicted by when it was used last. A key that is named twice counts twice.
reply exists(const arguments& args, key_changes& keys) {
  int64_t count = 0;
  for (size_t i = 1; i < args.size(); ++i)
    count += keys.find(args[i]) != nullptr ? 1 : 0;
  return reply::integer(count);
}

reply type(const arguments& args, key_changes& keys) {
  return reply::status(keys.find(args[1]) != nullptr ? "string" : "none");
}

reply rename(const arguments& args, key_changes& keys) { return move(args[1], args[2], keys) ? ok() : no_such_key(); }

reply renamenx(const arguments& args, key_changes& keys) {
  if (keys.find(args[1]) == nullptr)
    return no_such_key();
  if (keys.find(args[2]) != nullptr)
    return reply::integer(0);
  move(args[1], args[2], keys);
  return reply::integer(1);
}

reply copy(const arguments& args, key_changes& keys) {
  auto replace = false;
  for (size_t i = 3; i < args.size(); ++i) {
    auto word = in_small_letters(args[i]);
    if (word == "db" && i + 1 < args.size())
      return to_integer(args[i + 1]) ? reply::error("ERR a key cannot be copied into another bucket")
                                     : not_an_integer();
    if (word != "replace")
      return syntax_error();
    replace = true;
  }
  if (args[1] == args[2])
    return reply::error("ERR source and destination objects are the same");
  const auto* x = keys.find(args[1]);
  if (x == nullptr || (!replace && keys.find(args[2]) != nullptr))
    return reply::integer(0);
  keys.put(args[2], *x);
  return reply::integer(1);
}

} // namespace crema::protocol::strong
