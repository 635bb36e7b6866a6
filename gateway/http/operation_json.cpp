#include "gateway/http/operation_json.hpp"

#include "commands/numbers.hpp"
#include "config/json_size.hpp"
#include "config/json_text.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/collection_page.hpp"
#include "gateway/http/parameters.hpp"

#include <fmt/format.h>

#include <set>
#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::json;

constexpr size_t operations_max = 10'000;
constexpr size_t json_depth_max = 8, json_values_max = 10 * operations_max;
constexpr const char* update_names = "expire, persist, increment, add, remove";

struct malformed {
  std::string why;
};

/// The fields of one object. A field that nobody has asked for is an error, so nothing is ignored.
class object_fields {
public:
  explicit object_fields(const json& x) : object_(x) {
    if (!x.is_object())
      throw malformed{"is no object"};
  }

  /// Null if the field is absent.
  const json* find(const std::string& name) {
    known_.push_back(name);
    auto found = object_.find(name);
    return found != object_.end() ? &*found : nullptr;
  }
  std::optional<std::string> text(const std::string& name) {
    const auto* x = find(name);
    if (x != nullptr && (!x->is_string() || x->get_ref<const std::string&>().empty()))
      throw malformed{"has an invalid " + name + " (allowed: a text that is not empty)"};
    return x != nullptr ? std::optional{x->get<std::string>()} : std::nullopt;
  }
  std::optional<uint64_t> count(const std::string& name) {
    const auto* x = find(name);
    if (x != nullptr && (!x->is_number_unsigned() || *x == 0))
      throw malformed{"has an invalid " + name + " (allowed: a whole number from 1 up)"};
    return x != nullptr ? std::optional{x->get<uint64_t>()} : std::nullopt;
  }
  /// A number as the argument of a command. It may be given as text, because JSON has no infinity.
  std::optional<std::string> number(const std::string& name) {
    const auto* x = find(name);
    if (x == nullptr)
      return std::nullopt;
    auto given = x->is_string() ? x->get<std::string>() : x->is_number() ? x->dump() : "";
    if (!commands::to_double(given))
      throw malformed{"has an invalid " + name + " (allowed: a number)"};
    return given;
  }
  bool has_bytes(const std::string& name) {
    const auto *plain = find(name), *encoded = find(name + "_base64");
    return plain != nullptr || encoded != nullptr;
  }
  std::string bytes(const std::string& name) {
    auto found = has_bytes(name) ? get_bytes(object_, name) : std::nullopt;
    if (!found)
      throw malformed{fmt::format("has no {0}, or no valid one (allowed: {0} as text, or {0}_base64)", name)};
    return std::move(*found);
  }

  void check_all_known() const {
    for (const auto& item : object_.items())
      if (!contains(known_, item.key()))
        throw malformed{fmt::format("has a field '{}' (allowed: {})", item.key().substr(0, 64),
                                    fmt::join(std::set<std::string>(known_.begin(), known_.end()), ", "))};
  }

private:
  const json& object_;
  std::vector<std::string> known_;
};

void throw_if(const std::optional<problem>& wrong) {
  if (wrong)
    throw malformed{"has " + wrong->message};
}

/// Empty if the object has no expiry.
commands::arguments expire_command(object_fields& fields, const std::string& key) {
  auto seconds = fields.count("ttl"), millis = fields.count("ttl_ms");
  if (seconds && millis)
    throw malformed{"has two expiries (allowed: ttl or ttl_ms)"};
  if (!seconds && !millis)
    return {};
  auto amount = std::to_string(seconds ? *seconds : *millis);
  uint64_t ttl_ms = 0;
  throw_if(read_ttl(seconds ? "ttl" : "ttl_ms", amount, ttl_ms));
  return {seconds ? "expire" : "pexpire", key, amount};
}

commands::arguments increment_command(object_fields& fields, const std::string& key) {
  auto by = fields.number("by").value_or("1");
  auto is_whole = by.find_first_not_of("-0123456789") == std::string::npos;
  if (fields.has_bytes("field"))
    return {is_whole ? "hincrby" : "hincrbyfloat", key, fields.bytes("field"), by};
  if (fields.has_bytes("member"))
    return {"zincrby", key, by, fields.bytes("member")};
  return {is_whole ? "incrby" : "incrbyfloat", key, by};
}

/// A member has the form of an element of a page (collection_page.hpp), or is a text if its name is enough.
void append_member(commands::arguments& command, const json& member, const std::string& type, bool adds) try {
  if (member.is_string() && (type == "set" || !adds))
    return command.push_back(member.get<std::string>());
  object_fields fields{member};
  if (adds && type == "zset") {
    auto score = fields.number("score");
    if (!score)
      throw malformed{"has no score"};
    command.push_back(std::move(*score));
  }
  command.push_back(fields.bytes(type == "hash" ? "field" : "member"));
  if (adds && type == "hash")
    command.push_back(fields.bytes("value"));
  fields.check_all_known();
} catch (const malformed& m) {
  throw malformed{"has a member that " + m.why};
}

commands::arguments members_command(object_fields& fields, const std::string& key, bool adds) {
  auto type = fields.text("type").value_or("set");
  if (type != "set" && type != "hash" && type != "zset")
    throw malformed{"has an invalid type (allowed: set, hash, zset)"};
  const auto* members = fields.find("members");
  if (members == nullptr || !members->is_array() || members->empty())
    throw malformed{"has no members (allowed: a list that is not empty)"};
  commands::arguments command{type == "set"    ? (adds ? "sadd" : "srem")
                              : type == "hash" ? (adds ? "hset" : "hdel")
                                               : (adds ? "zadd" : "zrem"),
                              key};
  for (const auto& member : *members)
    append_member(command, member, type, adds);
  return command;
}

/// @returns false if `op` names no update.
bool parse_update(const json& op, object_fields& fields, key_operation& what) {
  what.what = key_operation::kind::update;
  if (op == "expire") {
    what.command = expire_command(fields, what.key);
    if (what.command.empty())
      throw malformed{"has no expiry (allowed: ttl in seconds, or ttl_ms)"};
  } else if (op == "persist") {
    what.command = {"persist", what.key};
  } else if (op == "increment") {
    what.command = increment_command(fields, what.key);
  } else if (op == "add" || op == "remove") {
    what.command = members_command(fields, what.key, op == "add");
  }
  return !what.command.empty();
}

void parse_get(object_fields& fields, key_operation& what) {
  if (auto cursor = fields.text("cursor"))
    throw_if(read_cursor(*cursor, what.page));
  if (auto limit = fields.count("limit"))
    throw_if(read_limit(std::to_string(*limit), what.page));
  what.command = expire_command(fields, what.key);
  what.reads_next = !what.command.empty();
  what.what = what.reads_next ? key_operation::kind::update : key_operation::kind::get;
}

void parse_put(object_fields& fields, key_operation& what) {
  what.what = key_operation::kind::put;
  what.value = fields.bytes("value");
  what.ttl_ms = fields.count("ttl_ms").value_or(0);
  what.if_match = fields.text("if_match").value_or("");
  auto if_none_match = fields.text("if_none_match");
  what.if_absent = if_none_match.has_value();
  if (what.if_absent && (*if_none_match != "*" || !what.if_match.empty()))
    throw malformed{"has an invalid if_none_match (allowed: *, without if_match)"};
}

json op_in(object_fields& fields) {
  const auto* op = fields.find("op");
  return op != nullptr ? *op : json{};
}

key_operation parse_operation(const json& x) {
  object_fields fields{x};
  key_operation what;
  what.key = fields.bytes("key");
  if (auto op = op_in(fields); op == "get") {
    parse_get(fields, what);
  } else if (op == "put") {
    parse_put(fields, what);
  } else if (op == "delete") {
    what.what = key_operation::kind::remove;
    what.if_match = fields.text("if_match").value_or("");
  } else if (!parse_update(op, fields, what)) {
    throw malformed{fmt::format("has no op (allowed: get, put, delete, {})", update_names)};
  }
  fields.check_all_known();
  return what;
}

/// The result is no list and no object if the body is malformed or too large.
std::variant<json, problem> json_in(const request& asked) {
  // No page of another site can send this type without asking first.
  if (auto type = asked[field::content_type]; !type.starts_with("application/json"))
    return make_problem("wrong_type", "the body is to be JSON");
  if (asked.count(field::if_match) + asked.count(field::if_none_match) > 0)
    return make_problem("bad_parameter", "a POST takes no conditions in its headers (allowed: if_match and "
                                         "if_none_match in the operations of a batch)");
  return json_fits(asked.body(), json_depth_max, json_values_max) ? parse_json(asked.body()) : json{};
}

} // namespace

std::variant<std::vector<key_operation>, problem> operations_in(const request& asked) {
  auto body = json_in(asked);
  if (auto* wrong = std::get_if<problem>(&body))
    return std::move(*wrong);
  const auto& all = std::get<json>(body);
  if (!all.is_array() || all.size() > operations_max)
    return make_problem("bad_request", fmt::format("the body is no list of up to {} operations and {} JSON values",
                                                   operations_max, json_values_max));
  std::vector<key_operation> result;
  std::set<std::string_view> written, read;
  result.reserve(all.size()); // The sets point to the keys.
  for (const auto& x : all) {
    try {
      result.push_back(parse_operation(x));
    } catch (const malformed& m) {
      return make_problem("bad_request", fmt::format("operation {} {}", result.size() + 1, m.why));
    }
    const auto& last = result.back();
    auto writes = last.what != key_operation::kind::get;
    if (written.contains(last.key) || (writes && read.contains(last.key)))
      return make_problem(
          "bad_request", fmt::format("operation {} is about a key that another one writes: their order is not promised",
                                     result.size()));
    (writes ? written : read).insert(last.key);
  }
  return result;
}

std::variant<key_operation, problem> operation_in(const request& asked, std::string key) try {
  auto body = json_in(asked);
  if (auto* wrong = std::get_if<problem>(&body))
    return std::move(*wrong);
  if (!std::get<json>(body).is_object())
    throw malformed{fmt::format("is no object of up to {} JSON values", json_values_max)};
  object_fields fields{std::get<json>(body)};
  key_operation what;
  what.key = std::move(key);
  if (auto op = op_in(fields); op == "get")
    parse_get(fields, what);
  else if (!parse_update(op, fields, what))
    throw malformed{fmt::format("has no op (allowed: get, {})", update_names)};
  fields.check_all_known();
  return what;
} catch (const malformed& m) {
  return make_problem("bad_request", "the body " + m.why);
}

} // namespace crema::gateway::http
