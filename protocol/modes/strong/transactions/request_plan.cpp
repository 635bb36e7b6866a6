#include "protocol/modes/strong/transactions/request_plan.hpp"

#include "protocol/modes/strong/transactions/hot_keys.hpp"

namespace crema::protocol::strong {

namespace {

/// Calls `visit(key, writes)`.
template <class Visit>
void for_each_declared_key(const arguments& args, const Visit& visit) {
  constexpr size_t first_of_script = 3;
  if (const auto* command = commands::data_commands().find_for(args)) {
    if (command->accepts(args.size()))
      command->for_each_key(args, [&](size_t i, unsigned use) {
        visit(args[i], command->has(commands::flag::write) && !command->has(commands::flag::blocking) &&
                           (use & commands::key_use::read_only) == 0);
      });
  } else if (args.size() > first_of_script && script_call_of(args.front())) {
    for (size_t i = 0, count = commands::script_key_count(args[2], args.size()).value_or(0); i < count; ++i)
      visit(args[first_of_script + i], false);
  }
}

} // namespace

uint64_t writing_script_of(const request& x) {
  const std::hash<std::string> hash;
  for (const auto& args : x.commands)
    if (auto script = args.size() > 1 ? script_call_of(args.front()) : std::nullopt; script && !script->read_only)
      return (hash(args[1]) + hash(script->function)) | 1;
  return 0;
}

bool needs_values(const arguments& args) {
  using namespace commands;
  const auto* command = data_commands().find_for(args);
  if (command == nullptr || !command->accepts(args.size()) ||
      !(command->run.as_put != nullptr || command->has(flag::metadata_only | flag::removes | flag::puts_pairs)))
    return true;
  auto use = command->keys.runs[0].use;
  return (use & key_use::variable) != 0 && (actual_use(use, {args.begin(), args.end()}) & key_use::read_write) != 0;
}

std::vector<const std::string*> declared_keys_of(const arguments& args) {
  std::vector<const std::string*> keys;
  for_each_declared_key(args, [&keys](const std::string& key, bool /*writes*/) { keys.push_back(&key); });
  return keys;
}

/// The check ends early for a huge request, which finds other partitions when it runs.
bool names_other_partitions(const request& x, const partition_settings& home) {
  size_t keys_left = 1000;
  auto found = false;
  auto check = [&](const std::string& key, bool /*writes*/) {
    if (!found && keys_left > 0) {
      found = !home.has_key(key);
      --keys_left;
    }
  };
  for (auto args = x.commands.begin(); args != x.commands.end() && !found && keys_left > 0; ++args)
    for_each_declared_key(*args, check);
  for (const auto& one : x.watched)
    check(one.key, false);
  return found;
}

bool names_partition(const request& x, partition_id wanted, const partition_settings& home) {
  auto found = false;
  for (const auto& args : x.commands)
    for_each_declared_key(
        args, [&](const std::string& key, bool /*writes*/) { found = found || home.partition_of(key) == wanted; });
  return found;
}

/// A request that begins without a key may have this home in any case.
bool is_guest(const request& x, const partition_settings& home) {
  if (home.is_whole_bucket() || !home.has_key(hot_keys::common_home) || group_keys::of(x).keys.empty())
    return false;
  auto begins_with_key = false;
  for_each_declared_key(x.commands.front(), [&](const std::string&, bool) { begins_with_key = true; });
  return begins_with_key && !names_partition(x, home.partition, home) &&
         none_of(x.watched, [&home](const auto& one) { return home.has_key(one.key); });
}

/// A blocking command counts only the keys that it waits for, so that no member takes what another one has moved.
group_keys group_keys::of(const request& x) {
  using namespace commands;
  constexpr size_t bytes_per_key = 512;
  group_keys found;
  for (auto one = x.watched.begin(); one != x.watched.end() && found.bytes <= bytes_max; ++one)
    found.bytes += bytes_per_key + one->key.size();
  for (const auto& args : x.commands) {
    for (auto word = args.begin(); word != args.end() && found.bytes <= bytes_max; ++word)
      found.bytes += sizeof(std::string) + word->size();
    const auto* command = data_commands().find_for(args);
    auto script = command == nullptr ? script_call_of(args.front()) : std::nullopt;
    if (found.bytes > bytes_max || !(command != nullptr ? command->accepts(args.size()) : script.has_value()))
      return {};
    for_each_declared_key(args, [&](const std::string& key, bool writes) {
      found.bytes += bytes_per_key;
      if (writes || (script && !script->read_only))
        found.keys.push_back(&key);
    });
    if (command != nullptr && command->has(flag::blocking) && command->has(flag::write))
      command->for_each_key(args, [&](size_t i, unsigned use) {
        if ((use & key_use::inserts) == 0)
          found.keys.push_back(&args[i]);
      });
  }
  return found;
}

void request_plan::add(const request& x, work_meter& meter) {
  uses_all_keys = uses_all_keys && !x.no_touch;
  for (const auto& args : x.commands) {
    for_each_declared_key(args, [&, needs_value = needs_values(args)](const std::string& key, bool writes) {
      meter.charge(commands::stored_read_units + key.size());
      keys.push_back(key);
      needs.push_back({writes, needs_value, true});
    });
    const auto* command = commands::data_commands().find_for(args);
    auto script = command == nullptr ? script_call_of(args.front()) : std::nullopt;
    if (command != nullptr ? command->may_write() : script && !script->read_only)
      only_reads = false;
    if (script || (command != nullptr && command->has(commands::flag::no_touch)))
      uses_all_keys = false;
  }
  for (const auto& one : x.watched) {
    meter.charge(commands::stored_read_units + one.key.size());
    watched.push_back(one.key);
  }
}

} // namespace crema::protocol::strong
