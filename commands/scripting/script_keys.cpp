#include "commands/scripting/script_keys.hpp"

#include "protocol/modes/strong/command_list.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace crema {

using protocol::strong::arguments;
using protocol::strong::entry;
using protocol::strong::reply;

namespace {

constexpr size_t key_overhead_bytes = 200;
constexpr std::string_view denied =
    "NOPERM No permissions to access a key: a user who may not use all keys names those of a script in its arguments";

/// With the arguments that are its keys: the first, the last (-1: of all arguments), and the distance between two.
struct writing_command {
  std::string_view name;
  int first, last, step;
};

/// From the command table of Redis 7.0, in the order of their names.
constexpr std::array writing_commands{
    writing_command{"append", 1, 1, 1},      writing_command{"bitop", 2, -1, 1},   writing_command{"copy", 1, 2, 1},
    writing_command{"decr", 1, 1, 1},        writing_command{"decrby", 1, 1, 1},   writing_command{"del", 1, -1, 1},
    writing_command{"expire", 1, 1, 1},      writing_command{"expireat", 1, 1, 1}, writing_command{"flushall", 1, 0, 1},
    writing_command{"flushdb", 1, 0, 1},     writing_command{"getdel", 1, 1, 1},   writing_command{"getex", 1, 1, 1},
    writing_command{"getset", 1, 1, 1},      writing_command{"incr", 1, 1, 1},     writing_command{"incrby", 1, 1, 1},
    writing_command{"incrbyfloat", 1, 1, 1}, writing_command{"kv.cas", 1, 1, 1},   writing_command{"mset", 1, -1, 2},
    writing_command{"msetnx", 1, -1, 2},     writing_command{"persist", 1, 1, 1},  writing_command{"pexpire", 1, 1, 1},
    writing_command{"pexpireat", 1, 1, 1},   writing_command{"psetex", 1, 1, 1},   writing_command{"rename", 1, 2, 1},
    writing_command{"renamenx", 1, 2, 1},    writing_command{"set", 1, 1, 1},      writing_command{"setbit", 1, 1, 1},
    writing_command{"setex", 1, 1, 1},       writing_command{"setnx", 1, 1, 1},    writing_command{"setrange", 1, 1, 1},
    writing_command{"unlink", 1, -1, 1},
};

/// Of those that Redis keeps from scripts, the ones that crema has elsewhere.
constexpr std::array commands_outside_scripts{"auth",         "discard", "eval",    "eval_ro",   "evalsha",
                                              "evalsha_ro",   "exec",    "hello",   "multi",     "psubscribe",
                                              "punsubscribe", "quit",    "reset",   "subscribe", "unsubscribe",
                                              "unwatch",      "wait",    "waitaof", "watch"};

const writing_command* find_writing(const std::string& name) {
  const auto* found = std::lower_bound(writing_commands.begin(), writing_commands.end(), name,
                                       [](const writing_command& c, const std::string& x) { return c.name < x; });
  return found != writing_commands.end() && found->name == name ? found : nullptr;
}

std::vector<std::string_view> keys_of(const writing_command& x, const arguments& args) {
  std::vector<std::string_view> keys;
  auto end = x.last < 0 ? args.size() : std::min(args.size(), static_cast<size_t>(x.last) + 1);
  for (auto i = static_cast<size_t>(x.first); i < end; i += static_cast<size_t>(x.step))
    keys.emplace_back(args[i]);
  return keys;
}

reply unknown_in_scripts(const std::string& name) {
  auto elsewhere = std::find(commands_outside_scripts.begin(), commands_outside_scripts.end(), name) !=
                   commands_outside_scripts.end();
  return reply::error(elsewhere ? "ERR This Redis command is not allowed from script"
                                : "ERR Unknown Redis command called from script");
}

/// Not a key's command, but rate limiters ask for it.
reply tell_time(uint64_t now_ms) {
  return reply::array({reply::bulk(std::to_string(now_ms / 1000)), reply::bulk(std::to_string(now_ms % 1000 * 1000))});
}

reply refuse_to_write() { return reply::error("ERR Write commands are not allowed from read-only scripts."); }
reply wrong_arity() { return reply::error("ERR Wrong number of args calling Redis command from script"); }

/// Not if it is MSET itself that complains: of an odd number.
bool is_of_arity(const reply& x, const std::string& name, size_t count) {
  return x.what == reply::kind::error && x.text == "ERR wrong number of arguments for '" + name + "' command" &&
         (count < 3 || name.rfind("mset", 0) != 0);
}

} // namespace

script_keys::script_keys(protocol::strong::key_changes& all, bool read_only)
    : all_(all), changes_(*this, all.now_ms()), read_only_(read_only) {}

reply script_keys::run(const arguments& args) {
  auto name = protocol::strong::in_small_letters(args.front());
  if (name == "time")
    return args.size() == 1 ? tell_time(changes_.now_ms()) : wrong_arity();
  if (name == "publish")
    return args.size() == 3 ? publish(args) : wrong_arity();
  if (!protocol::strong::is_command(name))
    return unknown_in_scripts(name);
  if (protocol::strong::is_about_all_keys(name)) {
    all_wanted_ = true;
    if (all_refused_)
      return reply::error("NOPERM a script may call '" + name + "' only if its user may list and flush all keys");
  }
  const auto* writing = find_writing(name);
  auto written = writing != nullptr ? keys_of(*writing, args) : std::vector<std::string_view>{};
  strayed_ = std::any_of(written.begin(), written.end(),
                         [this](auto key) { return allowed_ && !is_allowed(std::string{key}); });
  if (strayed_)
    return reply::error(std::string{denied});
  auto refused = read_only_ && writing != nullptr;
  protocol::strong::key_changes nowhere{*this, changes_.now_ms()}; // Redis looks at the number of arguments first.
  auto result = protocol::strong::run(args, refused ? nowhere : changes_);
  if (is_of_arity(result, name, args.size()))
    return wrong_arity();
  if (strayed_)
    return reply::error(std::string{denied});
  if (refused)
    return refuse_to_write();
  if (result.what != reply::kind::error)
    for (auto view : written) {
      std::string key{view};
      measure(key, changes_.find(key));
    }
  return result;
}

/// Who listens is known at the client's node only, which sends the message when the script has happened.
reply script_keys::publish(const arguments& args) {
  if (read_only_)
    return refuse_to_write();
  for (const auto& text : {args[1], args[2]})
    bytes_ += key_overhead_bytes + published_.emplace_back(reply::bulk(text)).text.size();
  return reply::integer(0);
}

reply script_keys::keep(reply result) {
  for (auto& [key, holds] : changes_.take()) // Also a key that has come and gone: somebody may watch it.
    all_.change(key, std::move(holds));
  if (published_.empty())
    return result;
  published_.insert(published_.begin(), std::move(result));
  return {reply::kind::published, 0, {}, std::move(published_)};
}

std::optional<entry> script_keys::read(const std::string& key) {
  strayed_ = strayed_ || !is_allowed(key);
  const auto* x = all_.find(key);
  measure(key, x);
  return x != nullptr ? std::optional{*x} : std::nullopt;
}

void script_keys::measure(const std::string& key, const entry* x) {
  auto& bytes = sizes_[key];
  bytes_ -= bytes;
  bytes = key_overhead_bytes + key.size() + (x != nullptr ? x->value.size() : 0);
  bytes_ += bytes;
}

} // namespace crema
