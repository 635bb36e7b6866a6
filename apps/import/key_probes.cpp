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
  if (part.content.number == 1) {
    elements_ = groups_ = pending_ = 0;
    expiring_.clear();
  }
  if (part.content.type == "hash")
    add_fields(part.key, part.content);
  else if (part.content.type == "stream")
    for (auto& command : part.content.commands)
      add_stream_record(part.key, std::move(command));
  else
    for (auto& command : part.content.commands)
      add_members(part.key, std::move(command));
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
    probes_.push_back({std::move(command), "a member is missing in crema",
                       [](const resp_reply& x) { return all_of(x.elements, [](auto& y) { return y.integer == 1; }); }});
    return;
  }
  command_words question{"ZMSCORE", key}, values;
  for (size_t i = 0; i < command.size(); ++i)
    (i % 2 == 1 ? question : values).push_back(std::move(command[i]));
  probes_.push_back(
      {std::move(question), "a member or its score differs", [values = std::move(values)](const resp_reply& x) {
         return std::equal(x.elements.begin(), x.elements.end(), values.begin(), values.end(),
                           [](const auto& score, const auto& text) {
                             return commands::to_double(score.text) == commands::to_double(text);
                           });
       }});
}

void key_probes::add_fields(const std::string& key, const collection_part& part) {
  constexpr uint64_t comparison_ms_max = uint64_t{6} * 3600 * 1000;
  auto deadlines = part.field_deadlines();
  auto now_ms = now_ms_();
  command_words fields, values;
  std::vector<uint64_t> times;
  for (const auto& command : part.commands)
    for (size_t i = 1; command[0] == "hset" && i < command.size(); i += 2) {
      auto found = deadlines.find(fields.emplace_back(command[i]));
      values.push_back(command[i + 1]);
      if (auto at = times.emplace_back(found != deadlines.end() ? found->second : 0);
          at != 0 && at < now_ms + comparison_ms_max)
        ++expiring_[std::max(at, now_ms) / 1000];
      ++elements_;
    }
  auto for_each_field = [this, &times](auto matches) {
    return [this, times, matches = std::move(matches)](const resp_reply& x) {
      auto is_same = x.elements.size() == times.size();
      for (size_t i = 0; is_same && i < times.size(); ++i)
        is_same = matches(x.elements[i], i, times[i] != 0 && times[i] <= now_ms_());
      return is_same;
    };
  };
  auto has_value = [values = std::move(values)](const resp_reply& x, size_t i, bool is_over) {
    return x.what == resp_reply::kind::bulk ? x.text == values[i] : is_over;
  };
  auto has_deadline = [times](const resp_reply& x, size_t i, bool is_over) {
    return x.integer == -2 ? is_over : real_expiry(static_cast<uint64_t>(std::max<int64_t>(x.integer, 0))) == times[i];
  };
  auto question = deadlines_question(key, fields);
  fields.insert(fields.begin(), {"HMGET", key});
  probes_.push_back({std::move(fields), "a field differs", for_each_field(std::move(has_value))});
  probes_.push_back({std::move(question), "the expiry of a field differs", for_each_field(std::move(has_deadline)),
                     deadlines.empty()});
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
                         return any_of(x.elements, [&](const auto& group) {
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
  auto has_count = [this, count = elements_, expiring = expiring_](const resp_reply& x) {
    auto least = count;
    for (auto [second, fields] : expiring)
      least -= second <= now_ms_() / 1000 ? fields : 0;
    return least <= x.integer && x.integer <= count;
  };
  probes_.push_back({{counting, key}, "the number of elements differs", std::move(has_count)});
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
