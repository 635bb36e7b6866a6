#include "apps/simulation/workloads/collection_commands.hpp"

#include <fmt/format.h>

namespace crema::simulation {

collection_commands::collection_commands(random_stream random)
    : random_(random), type_(static_cast<modeled_type>(random_.below(6))), padding_(random_.one_in(3) ? 150 : 0) {}

/// There are few names, so that commands often meet an element that exists.
std::string collection_commands::element() {
  auto name = random_.between(10, 99);
  return std::to_string(name) + std::string(name % 7 + padding_, '.');
}

std::string collection_commands::text() {
  std::string all;
  for (const auto& x : with_elements({}))
    all += x;
  return all;
}

std::string collection_commands::number(int64_t least, int64_t most) {
  return std::to_string(least + static_cast<int64_t>(random_.below(static_cast<uint64_t>(most - least + 1))));
}

collection_commands::command collection_commands::with_elements(command start) {
  for (auto count = random_.between(1, 16); count > 0; --count)
    start.push_back(element());
  return start;
}

std::vector<collection_commands::command> collection_commands::change(const std::string& key) {
  return random_.below(5) < 3 ? addition(key) : std::vector<command>{removal(key)};
}

std::vector<collection_commands::command> collection_commands::addition(const std::string& key) {
  if (type_ == modeled_type::string)
    return {command{"APPEND", key, text()}};
  if (type_ == modeled_type::list)
    return {with_elements({random_.one_in(2) ? "LPUSH" : "RPUSH", key})};
  if (type_ == modeled_type::set)
    return {with_elements({"SADD", key})};
  std::vector<command> entries;
  command pairs{type_ == modeled_type::hash ? "HSET" : "ZADD", key};
  for (const auto& x : with_elements({}))
    if (type_ == modeled_type::stream)
      entries.push_back({"XADD", key, fmt::format("{}-1", ++stream_id_), "f", x});
    else
      pairs.insert(pairs.end(), {type_ == modeled_type::hash ? element() : number(-20, 20), x});
  return entries.empty() ? std::vector<command>{pairs} : entries;
}

/// Also draws the changes in the middle of strings and lists.
collection_commands::command collection_commands::removal(const std::string& key) {
  auto dice = random_.below(6);
  switch (type_) {
  case modeled_type::string:
    return {"SETRANGE", key, number(0, 300), text()};
  case modeled_type::hash:
    return with_elements(with_elements({"HDEL", key}));
  case modeled_type::set:
    return with_elements(with_elements({"SREM", key}));
  case modeled_type::zset:
    return dice < 3 ? with_elements({"ZREM", key}) : command{"ZREMRANGEBYRANK", key, number(0, 20), number(-20, 30)};
  case modeled_type::stream:
    return dice < 3 ? command{"XDEL", key, fmt::format("{}-1", stream_id_ - random_.below(30))}
                    : command{"XTRIM", key, "MAXLEN", number(0, 50)};
  default:
    return dice == 0   ? command{random_.one_in(2) ? "LPOP" : "RPOP", key, number(1, 20)}
           : dice == 1 ? command{"LSET", key, number(0, 30), element()}
           : dice == 2 ? command{"LREM", key, "0", element()}
           : dice == 3 ? command{"LINSERT", key, "BEFORE", element(), element()}
                       : command{"LTRIM", key, number(0, 15), number(-15, -1)};
  }
}

collection_commands::command collection_commands::replacement(const std::string& key, const std::string& other_key) {
  switch (random_.below(5)) {
  case 0:
    return {"DEL", key};
  case 1:
    return {"RENAME", key, other_key};
  case 2:
    return {"COPY", key, other_key, "REPLACE"};
  case 3:
    return {"PEXPIRE", key, number(1, random_.one_in(2) ? 100 : 10'000)};
  default:
    return {"SET", key, text()};
  }
}

collection_commands::command collection_commands::read_part(const std::string& key) {
  auto counts = random_.one_in(3);
  switch (type_) {
  case modeled_type::string:
    return counts ? command{"STRLEN", key} : command{"GETRANGE", key, number(0, 200), number(100, 400)};
  case modeled_type::hash:
    return counts ? command{"HLEN", key} : command{"HGET", key, element()};
  case modeled_type::set:
    return counts ? command{"SCARD", key} : command{"SISMEMBER", key, element()};
  case modeled_type::zset:
    return counts ? command{"ZRANK", key, element()}
                  : command{"ZRANGE", key, number(-20, 20), number(-20, 40), "WITHSCORES"};
  case modeled_type::stream:
    return {"XLEN", key};
  default:
    return counts ? command{"LLEN", key} : command{"LRANGE", key, number(-20, 20), number(-20, 40)};
  }
}

collection_commands::command collection_commands::read_all(const std::string& key) const {
  switch (type_) {
  case modeled_type::string:
    return {"GETRANGE", key, "0", "-1"};
  case modeled_type::hash:
    return {"HGETALL", key};
  case modeled_type::set:
    return {"SMEMBERS", key};
  case modeled_type::zset:
    return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  case modeled_type::stream:
    return {"XRANGE", key, "-", "+"};
  default:
    return {"LRANGE", key, "0", "-1"};
  }
}

} // namespace crema::simulation
