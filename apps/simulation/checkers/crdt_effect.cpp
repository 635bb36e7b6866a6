#include "apps/simulation/checkers/crdt_effect.hpp"

#include "protocol/modes/strong/request.hpp"

namespace crema::simulation {

std::vector<std::vector<std::string>> crdt_commands_of(const client_request& write) {
  using words = std::vector<std::string>;
  if (write.what == client_request::kind::remove)
    return {words{"del", write.key}};
  if (write.what == client_request::kind::put)
    return {words{"set", write.key, write.value, "px", std::to_string(write.ttl_ms)}};
  return protocol::strong::decode_request(write.value).value_or(protocol::strong::request{}).commands;
}

crdt_effect::crdt_effect(const client_request& write, crdt_content before) : after(std::move(before)) {
  for (const auto& args : crdt_commands_of(write))
    reply += (reply.empty() ? "" : " ") + run(args);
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
    replaced_.insert(expiry_slot());
    ttl_ms = name == "pexpire" ? std::stoll(args[2]) : 0;
    return name == "pexpire" || after.deadline != 0 ? "1" : "0";
  }
  std::string type = name[0] == 'h' ? "hash" : name[0] == 's' ? "set" : name[0] == 'z' ? "zset" : "string";
  return existed && after.type() != type ? "WRONGTYPE" : run_on_members(type, args);
}

std::string crdt_effect::run_on_members(const std::string& type, const std::vector<std::string>& args) {
  const auto& name = args[0];
  auto size = after.members.size();
  if (name.find("incrby") != std::string::npos) {
    crdt_slot slot{type, type == "string" ? "" : args[type == "hash" ? 2 : 3]};
    auto amount = std::stoll(args[type == "hash" ? 3 : 2]);
    added[slot] += amount;
    return std::to_string(after.members[slot] += amount);
  }
  if (name == "scard")
    return std::to_string(size);
  if (name == "zremrangebyscore") { // From -inf.
    for (const auto& [slot, score] : crdt_values{after.members})
      if (score <= std::stoll(args[3]))
        replace(slot, std::nullopt);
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
