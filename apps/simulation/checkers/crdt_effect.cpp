#include "apps/simulation/checkers/crdt_effect.hpp"

#include "apps/simulation/checkers/collection_model.hpp"
#include "base/text.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::simulation {

std::vector<std::vector<std::string>> crdt_commands_of(const client_request& request) {
  using words = std::vector<std::string>;
  if (request.what == client_request::kind::remove)
    return {words{"del", request.key}};
  if (request.what == client_request::kind::put)
    return {words{"set", request.key, request.value, "px", std::to_string(request.ttl_ms)}};
  using protocol::convergent::selection;
  std::string_view encoded = request.value;
  if (request.what == client_request::kind::get)
    encoded = selection::decode(encoded).value_or(selection{}).query;
  return protocol::strong::decode_request(encoded).value_or(protocol::strong::request{}).commands;
}

crdt_effect::crdt_effect(const client_request& request, crdt_content before) : after(std::move(before)) {
  for (const auto& args : crdt_commands_of(request)) {
    reply += (reply.empty() ? "" : " ") + run(args);
    if (args[0].contains("incrby"))
      count_at = split(reply, ' ').size() - 1;
  }
}

void crdt_effect::write_beside(const crdt_slot& slot) {
  assigned[slot] = outranked.at(slot);
  replaced_.erase(slot);
}

std::string crdt_effect::run(const std::vector<std::string>& args) {
  const auto& name = args[0];
  auto existed = !after.members.empty();
  if (name == "del" || name == "set") {
    replaces_key_ = true;
    after = {};
    if (name == "del")
      return existed ? "1" : "0";
    replace({"string", ""}, crdt_number("string", args[2]));
    ttl_ms = std::stoll(args[4]);
    return "OK";
  }
  if (name == "pexpire" || name == "persist") {
    if (!existed)
      return "0";
    ttl_ms = name == "pexpire" ? std::stoll(args[2]) : 0;
    return name == "pexpire" || after.deadline != 0 ? "1" : "0";
  }
  if (name == "pexpiretime")
    return !existed ? "-2" : after.deadline == 0 ? "-1" : std::to_string(after.deadline);
  std::string type = name[0] == 'h' ? "hash" : name[0] == 's' ? "set" : name[0] == 'z' ? "zset" : "string";
  return existed && after.type() != type ? "WRONGTYPE" : run_on_members(type, args);
}

std::string crdt_effect::run_on_members(const std::string& type, const std::vector<std::string>& args) {
  const auto& name = args[0];
  auto size = after.members.size();
  if (name.contains("incrby")) {
    crdt_slot slot{type, type == "string" ? "" : args[type == "hash" ? 2 : 3]};
    auto amount = std::stoll(args[type == "hash" ? 3 : 2]);
    added[slot] += amount;
    return std::to_string(after.members[slot] += amount);
  }
  if (name == "get")
    return size == 0 ? "nil" : std::to_string(after.members.begin()->second);
  if (name == "zrank" || name == "zrange" || name == "zremrangebyrank" || name == "smembers")
    return run_on_ranks(args);
  if (name == "scard")
    return std::to_string(size);
  if (name == "zremrangebyscore") { // From -inf.
    for (const auto& [slot, score] : crdt_values{after.members})
      if (score <= std::stoll(args[3]))
        replace(slot, std::nullopt);
  } else if (name == "zadd" && (args[2] == "gt" || args[2] == "lt")) { // Names each member once.
    direction = args[2] == "gt" ? 1 : -1;
    for (size_t i = 3; i < args.size(); i += 2) {
      crdt_slot slot{type, args[i + 1]};
      auto score = std::stoll(args[i]);
      auto present = value_or(after.members, slot, score);
      if ((present - score) * direction > 0)
        outranked[slot] = std::exchange(score, present);
      replace(slot, score);
    }
  } else if (name == "hset" || name == "zadd") {
    size_t member_at = name == "zadd" ? 1 : 0;
    for (size_t i = 2; i < args.size(); i += 2)
      replace({type, args[i + member_at]}, std::stoll(args[i + 1 - member_at]));
  } else {
    for (size_t i = 2; i < args.size(); ++i)
      replace({type, args[i]}, name == "sadd" ? std::optional<int64_t>{0} : std::nullopt);
  }
  return std::to_string(std::max(size, after.members.size()) - std::min(size, after.members.size()));
}

/// Ranges begin at rank 0.
std::string crdt_effect::run_on_ranks(const std::vector<std::string>& args) {
  std::set<std::pair<int64_t, std::string>> ranked;
  for (const auto& [slot, score] : after.members)
    ranked.emplace(score, slot.second);
  auto range = commands::reply::array({});
  for (const auto& [score, member] : ranked) {
    if (args[0] == "zrank" && member == args[2])
      return std::to_string(range.items.size());
    if (args.size() < 4 || range.items.size() <= std::stoull(args[3]))
      range.items.push_back(commands::reply::bulk(member));
  }
  if (args[0] != "zremrangebyrank")
    return args[0] == "zrank" ? "nil" : flat_text(range);
  for (const auto& x : range.items)
    replace({"zset", x.text}, std::nullopt);
  return std::to_string(range.items.size());
}

void crdt_effect::replace(const crdt_slot& slot, std::optional<int64_t> value) {
  replaced_.insert(slot);
  if (value) {
    assigned[slot] = after.members[slot] = *value;
  } else {
    assigned.erase(slot);
    after.members.erase(slot);
  }
}

} // namespace crema::simulation
