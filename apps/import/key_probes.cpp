#include "apps/import/key_probes.hpp"

#include "commands/hyperloglog_sketch.hpp"
#include "commands/numbers.hpp"

namespace crema::cli::importer {

namespace {

/// A HyperLogLog has several encodings, and caches its count.
bool is_same_string(const std::string& a, const std::string& b) {
  if (a == b)
    return true;
  commands::hyperloglog_sketch one, other;
  if (!one.merge(a) || !other.merge(b))
    return false;
  return one.has_registers_of(other);
}

bool has_texts(const resp_reply& list, const command_words& texts) {
  return std::equal(list.elements.begin(), list.elements.end(), texts.begin(), texts.end(),
                    [](const auto& x, const auto& text) { return x.what == resp_reply::kind::bulk && x.text == text; });
}

/// A field of a reply that lists names and values.
const resp_reply& reply_field(const resp_reply& fields, std::string_view name) {
  static const resp_reply none;
  for (size_t i = 0; i + 1 < fields.elements.size(); i += 2)
    if (fields.elements[i].text == name)
      return fields.elements[i + 1];
  return none;
}

/// The second item of the only item of a list.
const resp_reply& detail_of_only(const resp_reply& list) {
  static const resp_reply none;
  return list.elements.size() == 1 && list.elements[0].elements.size() > 1 ? list.elements[0].elements[1] : none;
}

} // namespace

std::vector<probe> key_probes::of(key_part&& part) {
  if (part.is_string())
    return {{{"GET", part.key}, "the value differs", [value = std::move(part.value)](const resp_reply& x) {
               return is_same_string(value, x.text);
             }}};
  if (part.content.number == 1)
    elements_ = groups_ = pending_ = 0;
  for (auto& command : part.content.commands) {
    if (part.content.type == "stream")
      add_stream_record(part.key, std::move(command));
    else
      add_members(part.key, std::move(command));
  }
  if (part.content.last)
    add_totals(part.key, part.content.type);
  return std::exchange(probes_, {});
}

void key_probes::add_members(const std::string& key, command_words&& command) {
  auto name = command[0];
  command.erase(command.begin());
  auto first = elements_;
  auto count = name == "rpush" || name == "sadd" ? command.size() : command.size() / 2;
  elements_ += static_cast<int64_t>(count);
  if (name == "rpush") {
    probes_.push_back({{"LRANGE", key, std::to_string(first), std::to_string(elements_ - 1)},
                       "an element differs",
                       [all = std::move(command)](const resp_reply& x) { return has_texts(x, all); }});
    return;
  }
  if (name == "sadd") {
    command.insert(command.begin(), {"SMISMEMBER", key});
    probes_.push_back({std::move(command), "a member is missing in crema", [](const resp_reply& x) {
                         return std::all_of(x.elements.begin(), x.elements.end(),
                                            [](auto& y) { return y.integer == 1; });
                       }});
    return;
  }
  auto is_hash = name == "hset";
  command_words question{is_hash ? "HMGET" : "ZMSCORE", key}, values;
  for (size_t i = 0; i < command.size(); ++i)
    ((i % 2 == 0) == is_hash ? question : values).push_back(std::move(command[i]));
  probes_.push_back({std::move(question), is_hash ? "a field differs" : "a member or its score differs",
                     [is_hash, values = std::move(values)](const resp_reply& x) {
                       if (is_hash)
                         return has_texts(x, values);
                       return std::equal(x.elements.begin(), x.elements.end(), values.begin(), values.end(),
                                         [](const auto& score, const auto& text) {
                                           return commands::to_double(score.text) == commands::to_double(text);
                                         });
                     }});
}

/// Redis does not replicate idle consumers, delivery counts and read counters exactly, so they are not compared.
void key_probes::add_stream_record(const std::string& key, command_words&& command) {
  if (command[0] == "xadd" && command[1] != "maxlen") {
    ++elements_;
    auto id = command[1];
    command.erase(command.begin(), command.begin() + 2);
    probes_.push_back({{"XRANGE", key, id, id}, "an entry differs", [fields = std::move(command)](const resp_reply& x) {
                         return has_texts(detail_of_only(x), fields);
                       }});
  } else if (command[0] == "xsetid") {
    probes_.push_back({{"XINFO", "STREAM", key}, "the last id differs", [id = command[1]](const resp_reply& x) {
                         return reply_field(x, "last-generated-id").text == id;
                       }});
  } else if (command[0] == "xgroup" && command[1] == "create") {
    ++groups_;
    probes_.push_back({{"XINFO", "GROUPS", key},
                       "a consumer group is missing in crema, or its last id differs",
                       [name = command[2], id = command[3]](const resp_reply& x) {
                         return std::any_of(x.elements.begin(), x.elements.end(), [&](const auto& group) {
                           return reply_field(group, "name").text == name &&
                                  reply_field(group, "last-delivered-id").text == id;
                         });
                       }});
  } else if (command[0] == "kv.xpending") {
    ++pending_;
    probes_.push_back({{"XPENDING", key, command[1], command[3], command[3], "1"},
                       "a pending entry differs",
                       [consumer = command[2]](const resp_reply& x) {
                         return !x.elements.empty() && detail_of_only(x).text == consumer;
                       }});
  }
}

void key_probes::add_totals(const std::string& key, const std::string& type) {
  const auto* counting = type == "list"   ? "LLEN"
                         : type == "set"  ? "SCARD"
                         : type == "zset" ? "ZCARD"
                         : type == "hash" ? "HLEN"
                                          : "XLEN";
  probes_.push_back({{counting, key}, "the number of elements differs", [count = elements_](const resp_reply& x) {
                       return x.integer == count;
                     }});
  if (type == "stream")
    probes_.push_back({{"XINFO", "GROUPS", key},
                       "the number of consumer groups or pending entries differs",
                       [groups = groups_, pending = pending_](const resp_reply& x) {
                         int64_t sum = 0;
                         for (const auto& group : x.elements)
                           sum += reply_field(group, "pending").integer;
                         return static_cast<int64_t>(x.elements.size()) == groups && sum == pending;
                       }});
}

} // namespace crema::cli::importer
