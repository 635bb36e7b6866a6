#include "commands/scripting/script_keys.hpp"

#include "base/glob.hpp"
#include "commands/pops.hpp"
#include "commands/redis_version.hpp"
#include "commands/script_call.hpp"
#include "commands/scripting/sliced_thread.hpp"

#include <string_view>
#include <utility>

namespace crema {

using commands::arguments;
using commands::entry;
using commands::reply;

namespace {

constexpr size_t message_overhead_bytes = 400;
constexpr std::string_view denied =
    "NOPERM No permissions to access a key: it is not in KEYS, and no key pattern of this user allows the command";

commands::keyspace_options options_of_script(commands::keyspace& all) {
  commands::keyspace_options options{all.options().collections, all.options().events, all.random_below(UINT64_MAX),
                                     true};
  options.space = all.options().space;
  options.is_over_budget = all.options().is_over_budget;
  options.uses = all.options().uses;
  options.last_time_us = all.options().last_time_us;
  return options;
}

bool is_publish(const arguments& args) { return iequals(args.front(), "publish") || iequals(args.front(), "spublish"); }

bool is_wait(const arguments& args) { return iequals(args.front(), "wait") || iequals(args.front(), "waitaof"); }

bool is_memory_usage(const arguments& args) {
  return args.size() > 1 && iequals(args[0], "memory") && iequals(args[1], "usage");
}

reply unknown_in_script(const arguments& args) {
  return reply::error("ERR Unknown Redis command called from script: '" + args.front().substr(0, 128) + "'");
}
reply refuse_to_write() { return reply::error("ERR Write commands are not allowed from read-only scripts."); }
reply wrong_arity_in_script() { return reply::error("ERR Wrong number of args calling Redis command from script"); }

} // namespace

script_keys::script_keys(commands::keyspace& all, bool read_only, const script_name_check& is_client_command,
                         const script_node_commands& ask_node)
    : all_(all), changes_(*this, all.now_ms(), options_of_script(all)), read_only_(read_only),
      is_client_command_(is_client_command), ask_node_(ask_node) {}

/// A script that is given up may have changed a million keys.
script_keys::~script_keys() {
  constexpr size_t frees_between_looks = 4096;
  for (auto changes = changes_.take(); !changes.empty(); changes.erase(changes.begin()))
    if (changes.size() % frees_between_looks == 0)
      sliced_thread::pause_if_due();
}

reply script_keys::run(const arguments& args) {
  if (is_disabled(args.front()))
    return unknown_in_script(args);
  const auto* command = commands::data_commands().find_for(args);
  if (command == nullptr)
    return run_without_keys(args);
  if (!command->accepts(args.size()))
    return wrong_arity_in_script();
  if (auto permitted = check_permission(*command, args); !permitted)
    return reply::error(std::move(permitted.error().text));
  auto writes = command->has(commands::flag::write);
  if (writes && read_only_)
    return refuse_to_write();
  if (all_.options().for_tracker && command->has(commands::flag::readonly))
    command->for_each_key(args, [&](size_t i, unsigned /*use*/) { reads_.add(args[i]); });
  auto answer = commands::run(*command, args, changes_);
  if (writes && !(is_over_budget() && command->has(commands::flag::denyoom))) {
    allow_oom(); // As in Redis. So a worker's script can take a job and record that it has.
    pops_.on_write(*command, args, answer, meter());
    has_flushed_ = has_flushed_ || (command->run.as_listing != nullptr && answer.what != reply::kind::error);
  }
  return answer;
}

void script_keys::allow_only(std::set<std::string> keys) {
  allowed_ = std::move(keys);
  for (const auto& x : denied_)
    if (auto pattern = commands::pattern_in(x))
      patterns_.push_back(std::move(*pattern));
}

bool script_keys::is_allowed(const std::string& key, unsigned use) const {
  return !allowed_ || allowed_->contains(key) || any_of(patterns_, [&](const commands::key_pattern& x) {
    return x.grants(use) && protocol::glob_matches(x.text, key, all_.meter());
  });
}

bool script_keys::may_publish(std::string_view channel) const {
  auto is_limited = false;
  for (const auto& entry : denied_)
    if (auto pattern = commands::channel_in(entry)) {
      if (!pattern->empty() && protocol::glob_matches(*pattern, channel, all_.meter()))
        return true;
      is_limited = true;
    }
  return !is_limited;
}

bool script_keys::is_disabled(std::string_view command) const {
  return any_of(denied_, [command](std::string_view x) {
    return !x.empty() && x.front() == commands::script_call::disabled_mark && iequals(command, x.substr(1));
  });
}

result<void> script_keys::check_not_denied(std::string_view command) const {
  if (!contains(denied_, command))
    return {};
  if (command == "flushall") // Only `crema serve` denies it by name. A user's rights arrive as refuse_all_keys().
    return fail("ERR FLUSHALL cannot empty other dbs from a script: use FLUSHDB, or send FLUSHALL as a command");
  return fail("NOPERM this user has no permissions to run the '" + std::string{command} + "' command");
}

/// During an upgrade the client's node does not say which commands the user lacks.
result<void> script_keys::check_pubsub(const arguments& args) const {
  if (all_.options().collections == commands::collection_support::refused)
    return commands::unfinished_upgrade("pubsub");
  return args.size() > 1 ? check_not_denied("pubsub|" + to_lower(args[1].substr(0, 16))) : result<void>{};
}

result<void> script_keys::check_permission(const commands::data_command& command, const arguments& args) {
  CREMA_CHECK(check_not_denied(command.name));
  // The client's node cannot deny a command that it does not know.
  if (all_.options().has_redis_7_0_member && commands::is_newer_than_redis_7_0(command))
    return commands::unfinished_upgrade(command.name);
  if (command.run.as_listing != nullptr) {
    all_wanted_ = true;
    if (all_refused_)
      return fail("NOPERM a script may call '" + std::string{command.name} +
                  "' only if its user may list and flush all keys");
  }
  auto strays = allowed_ && command.has(commands::flag::reads_by_pattern) &&
                commands::sorts_by_pattern({args.begin(), args.end()});
  if (allowed_) {
    const commands::argument_views views{args.begin(), args.end()};
    command.for_each_key(args, [&](size_t i, unsigned use) {
      strays = strays || !is_allowed(args[i], commands::actual_use(use, views));
    });
  }
  if (strays)
    return fail(std::string{denied});
  return {};
}

std::optional<bool> script_keys::permits(const arguments& args) {
  if (is_disabled(args.front()))
    return std::nullopt;
  if (const auto* command = commands::data_commands().find_for(args))
    return command->accepts(args.size()) && check_permission(*command, args);
  if (is_publish(args))
    return args.size() == 3 && may_publish(args[1]);
  if (ask_node_ && iequals(args.front(), "pubsub"))
    return check_pubsub(args).has_value();
  if (iequals(args.front(), "select") || is_wait(args) || (ask_node_ && iequals(args.front(), "info")))
    return check_not_denied(to_lower(args.front())).has_value();
  if (is_memory_usage(args))
    return args.size() > 2 && check_memory_usage(args);
  return is_client_command_ && is_client_command_(args.front(), false) ? std::optional{false} : std::nullopt;
}

reply script_keys::run_without_keys(const arguments& args) {
  if (is_publish(args))
    return args.size() == 3 ? publish(args) : wrong_arity_in_script();
  if (ask_node_ && iequals(args.front(), "pubsub"))
    return commands::to_reply(check_pubsub(args).transform([&] { return ask_node_(args); }));
  if (ask_node_ && iequals(args.front(), "info"))
    return commands::to_reply(check_not_denied("info").transform([&] { return ask_node_(args); }));
  if (iequals(args.front(), "select"))
    return args.size() == 2 ? commands::to_reply(select(args)) : wrong_arity_in_script();
  if (is_memory_usage(args))
    return args.size() > 2 ? commands::to_reply(memory_usage(args)) : wrong_arity_in_script();
  if (is_wait(args))
    return commands::to_reply(wait(args));
  if (is_client_command_ && is_client_command_(args.front(), true))
    return reply::error("ERR This Redis command is not allowed from script");
  return unknown_in_script(args);
}

result<reply> script_keys::select(const arguments& args) const {
  CREMA_CHECK(check_not_denied("select"));
  CREMA_TRY(auto db, commands::parse_integer(args[1]));
  if (db != all_.options().db)
    return fail("ERR a script cannot SELECT another db: select that db before EVAL or FCALL");
  return reply::status("OK");
}

/// A script cannot block, and its writes reach no replica or disk before it ends.
result<reply> script_keys::wait(const arguments& args) const {
  auto counts_disks = iequals(args.front(), "waitaof");
  if (args.size() != (counts_disks ? 4U : 3U))
    return wrong_arity_in_script();
  CREMA_CHECK(check_not_denied(to_lower(args.front())));
  if (counts_disks)
    CREMA_CHECK(commands::parse_in_range(args[1], 0, 1));
  CREMA_CHECK(commands::parse_integer(args[args.size() - 2]));
  CREMA_CHECK(commands::parse_timeout_ms(args.back(), all_.now_ms()));
  return counts_disks ? reply::array_of(reply::integer(0), reply::integer(0)) : reply::integer(0);
}

result<void> script_keys::check_memory_usage(const arguments& args) const {
  CREMA_CHECK(check_not_denied("memory|usage"));
  return is_allowed(args[2], 0) ? result<void>{} : fail(std::string{denied});
}

result<reply> script_keys::memory_usage(const arguments& args) {
  CREMA_CHECK(check_memory_usage(args));
  CREMA_CHECK(commands::check_memory_samples({args.begin(), args.end()}));
  if (all_.options().for_tracker)
    reads_.add(args[2]);
  auto described = commands::describe_key(args[2], changes_);
  if (described.items.empty())
    return described;
  return reply::integer(static_cast<int64_t>(args[2].size()) + described.items.back().number);
}

/// The client's node sends the message when the script has been committed. An older one knows no sharded channels.
reply script_keys::publish(const arguments& args) {
  if (read_only_)
    return refuse_to_write();
  if (!may_publish(args[1]))
    return reply::error("NOPERM this user has no permissions to access one of the channels used as arguments");
  auto is_sharded = iequals(args.front(), "spublish");
  if (is_sharded && all_.options().collections == commands::collection_support::refused)
    return commands::to_reply(commands::unfinished_upgrade("spublish"));
  auto receivers = ask_node_ ? ask_node_(args) : reply::integer(0);
  if (receivers.what == reply::kind::error)
    return receivers;
  pops_.on_other_effect();
  published_.push_back(is_sharded ? reply::status(args[1]) : reply::bulk(args[1]));
  published_.push_back(reply::bulk(args[2]));
  published_bytes_ += message_overhead_bytes + args[1].size() + args[2].size();
  return receivers;
}

reply script_keys::keep(reply result) {
  all_.absorb(changes_);
  if (auto record = pops_.take_record(result); !record.empty())
    published_ = reply::array_of(reply{}, reply::bulk(std::move(record))).items;
  // The client's node records the flush; a release without collections would take the pair for a message. The number is
  // positive, unlike that of a report of reads.
  if (has_flushed_ && all_.options().collections != commands::collection_support::refused)
    published_.insert(published_.end(), {reply{}, reply::integer(all_.options().db + 1)});
  if (all_.options().for_tracker)
    reads_.append_report(published_);
  if (published_.empty())
    return result;
  published_.insert(published_.begin(), std::move(result));
  return {reply::kind::published, 0, {}, std::move(published_)};
}

std::optional<entry> script_keys::read(const std::string& key) {
  const auto* x = all_.find(key);
  return x != nullptr ? std::optional{*x} : std::nullopt;
}

} // namespace crema
