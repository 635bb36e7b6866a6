#include "apps/simulation/checkers/collection_model.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace crema::simulation {

namespace {

using model_words = std::vector<std::string>;

std::string spaced(const model_words& words) { return fmt::format("{}", fmt::join(words, " ")); }

/// The half-open range that the inclusive indexes in the arguments 2 and 3 name. Negative ones count from the end.
std::pair<int64_t, int64_t> ranks_in(const model_words& args, size_t count) {
  auto size = static_cast<int64_t>(count);
  int64_t first = std::stoll(args[2]), last = std::stoll(args[3]);
  first = std::clamp<int64_t>(first < 0 ? first + size : first, 0, size);
  return {first, std::clamp<int64_t>((last < 0 ? last + size : last) + 1, first, size)};
}

template <class Sequence>
Sequence slice_of(const Sequence& all, const model_words& args) {
  auto [first, end] = ranks_in(args, all.size());
  return Sequence(all.begin() + first, all.begin() + end);
}

std::string erase_named(modeled_value& x, const model_words& args) {
  size_t erased = 0;
  for (size_t i = 2; i < args.size(); ++i)
    erased += x.named.erase(args[i]);
  return std::to_string(erased);
}

std::string all_named(const modeled_value& x) {
  model_words words;
  for (const auto& [name, value] : x.named)
    words.push_back(value.empty() ? name : fmt::format("{} {}", name, value));
  return spaced(words);
}

std::string run_on_string(modeled_value& x, const model_words& args) {
  if (args[0] == "GETRANGE")
    return slice_of(x.text, args);
  if (args[0] == "APPEND") {
    x.text += args[2];
  } else if (args[0] == "SETRANGE") {
    size_t offset = std::stoul(args[2]);
    x.text.resize(std::max(x.text.size(), offset + args[3].size()));
    x.text.replace(offset, args[3].size(), args[3]);
  }
  return std::to_string(x.text.size());
}

std::string run_on_list(std::vector<std::string>& list, const model_words& args) {
  const auto& name = args[0];
  if (name == "LRANGE")
    return spaced(slice_of(list, args));
  if (name == "LTRIM") {
    list = slice_of(list, args);
    return "OK";
  }
  if (name == "LSET") {
    if (std::stoul(args[2]) >= list.size())
      return "ERR";
    list[std::stoul(args[2])] = args[3];
    return "OK";
  }
  if (name == "LREM") { // With the count 0.
    auto before = list.size();
    list.erase(std::remove(list.begin(), list.end(), args[3]), list.end());
    return std::to_string(before - list.size());
  }
  if (name == "LPOP" || name == "RPOP") {
    model_words popped;
    while (!list.empty() && popped.size() < std::stoul(args[2])) {
      auto at = name == "LPOP" ? list.begin() : list.end() - 1;
      popped.push_back(*at);
      list.erase(at);
    }
    return popped.empty() ? "nil" : spaced(popped);
  }
  if (name == "LINSERT") { // With BEFORE.
    auto pivot = std::find(list.begin(), list.end(), args[3]);
    if (pivot == list.end())
      return list.empty() ? "0" : "-1";
    list.insert(pivot, args[4]);
  } else if (name == "LPUSH") {
    list.insert(list.begin(), args.rbegin(), args.rend() - 2);
  } else if (name == "RPUSH") {
    list.insert(list.end(), args.begin() + 2, args.end());
  }
  return std::to_string(list.size());
}

std::string run_on_hash_or_set(modeled_value& x, const model_words& args) {
  const auto& name = args[0];
  if (name == "HDEL" || name == "SREM")
    return erase_named(x, args);
  if (name == "HGETALL" || name == "SMEMBERS")
    return all_named(x);
  if (name == "HGET")
    return x.named.contains(args[2]) ? x.named[args[2]] : "nil";
  if (name == "SISMEMBER")
    return std::to_string(x.named.count(args[2]));
  auto before = x.named.size();
  for (size_t i = 2; i < args.size(); i += name == "HSET" ? 2 : 1)
    x.named[args[i]] = name == "HSET" ? args[i + 1] : "";
  return std::to_string(name == "HSET" || name == "SADD" ? x.named.size() - before : before);
}

std::string run_on_zset(modeled_value& x, const model_words& args) {
  const auto& name = args[0];
  if (name == "ZREM")
    return erase_named(x, args);
  if (name == "ZADD") {
    auto before = x.named.size();
    for (size_t i = 2; i < args.size(); i += 2)
      x.named[args[i + 1]] = args[i];
    return std::to_string(x.named.size() - before);
  }
  model_words ranked;
  for (const auto& [member, score] : x.named)
    ranked.push_back(member);
  std::stable_sort(ranked.begin(), ranked.end(),
                   [&x](const auto& a, const auto& b) { return std::stoi(x.named[a]) < std::stoi(x.named[b]); });
  if (name == "ZRANK") {
    auto found = std::find(ranked.begin(), ranked.end(), args[2]);
    return found != ranked.end() ? std::to_string(found - ranked.begin()) : "nil";
  }
  auto chosen = slice_of(ranked, args);
  if (name == "ZREMRANGEBYRANK") {
    for (const auto& member : chosen)
      x.named.erase(member);
    return std::to_string(chosen.size());
  }
  for (auto& member : chosen) // ZRANGE WITHSCORES.
    member += " " + x.named[member];
  return spaced(chosen);
}

std::string run_on_stream(modeled_value& x, const model_words& args) {
  const auto& name = args[0];
  if (name == "XDEL")
    return erase_named(x, args);
  if (name == "XRANGE") // From - to +.
    return all_named(x);
  if (name == "XADD") {
    if (args[2] <= x.last_id)
      return "ERR";
    x.named[args[2]] = args[3] + " " + args[4];
    return x.last_id = args[2];
  }
  auto before = x.named.size();
  while (name == "XTRIM" && x.named.size() > std::stoul(args[3]))
    x.named.erase(x.named.begin());
  return std::to_string(name == "XTRIM" ? before - x.named.size() : before);
}

/// Returns nothing unless the command works on keys of any type.
std::optional<std::string> run_on_any_type(modeled_keys& keys, const model_words& args) {
  const auto& name = args[0];
  auto found = keys.find(args[1]);
  auto exists = found != keys.end();
  if (name == "DEL")
    return std::to_string(keys.erase(args[1]));
  if (name == "SET") {
    keys[args[1]] = {modeled_type::string, args[2]};
    return "OK";
  }
  if (name == "PEXPIRE") {
    if (exists)
      found->second.expires = true;
    return exists ? "1" : "0";
  }
  if (name == "COPY") { // With REPLACE.
    if (exists)
      keys[args[2]] = found->second;
    return exists ? "1" : "0";
  }
  if (name != "RENAME")
    return std::nullopt;
  if (exists)
    keys[args[2]] = keys.extract(found).mapped();
  return exists ? "OK" : "ERR";
}

modeled_type type_for_command(const std::string& name) {
  if (name == "APPEND" || name == "SETRANGE" || name == "GETRANGE" || name == "STRLEN")
    return modeled_type::string;
  switch (name.front()) {
  case 'H':
    return modeled_type::hash;
  case 'S':
    return modeled_type::set;
  case 'Z':
    return modeled_type::zset;
  case 'X':
    return modeled_type::stream;
  default:
    return modeled_type::list;
  }
}

} // namespace

std::string run_in_model(modeled_keys& keys, const std::vector<std::string>& command) {
  if (auto reply = run_on_any_type(keys, command))
    return *reply;
  auto type = type_for_command(command[0]);
  auto& x = keys.try_emplace(command[1], modeled_value{type}).first->second;
  if (x.type != type)
    return "WRONGTYPE";
  auto reply = type == modeled_type::string   ? run_on_string(x, command)
               : type == modeled_type::list   ? run_on_list(x.list, command)
               : type == modeled_type::zset   ? run_on_zset(x, command)
               : type == modeled_type::stream ? run_on_stream(x, command)
                                              : run_on_hash_or_set(x, command);
  if (x.text.empty() && x.list.empty() && x.named.empty() && x.last_id.empty())
    keys.erase(command[1]);
  return reply;
}

std::string flat_text(const commands::reply& x) {
  using reply_kind = commands::reply::kind;
  if (x.what == reply_kind::nil || x.what == reply_kind::nil_array)
    return "nil";
  if (x.what == reply_kind::integer)
    return std::to_string(x.number);
  if (!commands::reply::has_items(x.what))
    return x.what == reply_kind::error ? x.text.substr(0, x.text.find(' ')) : x.text;
  model_words words;
  for (size_t i = 0; i < x.items.size(); ++i)
    if (x.what == reply_kind::map && i % 2 == 1)
      words.back() += " " + flat_text(x.items[i]);
    else
      words.push_back(flat_text(x.items[i]));
  if (x.what == reply_kind::map || x.what == reply_kind::set)
    std::sort(words.begin(), words.end());
  return spaced(words);
}

} // namespace crema::simulation
