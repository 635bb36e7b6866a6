#include "gateway/http/collection_page.hpp"

#include "base/whole_number.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/numbers.hpp"
#include "gateway/context/environment.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/login.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::ordered_json;
using read_step = std::variant<key_result, client_request>;

constexpr uint64_t page_limit_max = 10'000;
/// A read fails with "busy" if the key changes its type more often than this between two requests.
constexpr unsigned type_changes_max = 8;
constexpr std::string_view collection_types[] = {"hash", "list", "set", "zset", "stream"};

/// Parses a cursor that is no stream id. Ranks and scan cursors stay far below the bound, so a sum cannot overflow.
std::optional<uint64_t> position_in(std::string_view cursor) {
  auto position = cursor.empty() ? 0 : protocol::parse_whole<uint64_t>(cursor);
  return position < uint64_t{1} << 62 ? position : std::nullopt;
}

bool is_stream_id(std::string_view text) {
  auto dash = text.find('-');
  return dash != std::string_view::npos && protocol::parse_whole<uint64_t>(text.substr(0, dash)) &&
         protocol::parse_whole<uint64_t>(text.substr(dash + 1));
}

/// @pre The cursor fits the type.
std::vector<std::string> page_command(std::string_view type, const std::string& key, const page_query& page) {
  if (type == "stream") // The entry after the page gives the next cursor.
    return {"xrange", key, page.cursor.empty() ? "-" : page.cursor, "+", "count", std::to_string(page.limit + 1)};
  auto position = position_in(page.cursor).value_or(0);
  auto first = std::to_string(position), last = std::to_string(position + page.limit - 1);
  if (type == "list")
    return {"lrange", key, first, last};
  if (type == "zset")
    return {"zrange", key, first, last, "withscores"};
  return {type == "hash" ? "hscan" : "sscan", key, first, "count", std::to_string(page.limit)};
}

read_step failed_read(problem why) { return key_result{{}, std::move(why)}; }

std::optional<problem> check_page(const acl::user& who, const protocol::bucket& bucket, const key_operation& what) {
  const auto& page = what.page;
  if (page.type != "stream" && !position_in(page.cursor))
    return make_problem("bad_parameter", "the cursor is a stream id, but the key holds a " + page.type);
  return may_run(who, bucket, page_command(page.type, what.key, page));
}

/// @pre check_page() has found no problem.
read_step request_page(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what) {
  const auto& page = what.page;
  if (bucket.is_convergent()) {
    auto query =
        protocol::strong::encode(protocol::strong::request{{page_command(page.type, what.key, page)}, false, {}});
    auto read = std::get<client_request>(request_for(bucket, partitions, what)); // The same call has succeeded before.
    read.value = protocol::convergent::selection{{}, false, false, true, query}.encode();
    return read;
  }
  protocol::strong::request all;
  all.transaction = true;
  all.commands = {page_command(page.type, what.key, page),
                  {"pexpiretime", what.key},
                  protocol::strong::internal::versions(what.key),
                  protocol::strong::internal::describe(what.key)};
  if (page.type == "hash") // An older primary fails this command, and has no deadlines.
    all.commands.push_back(protocol::strong::internal::deadlines(all.commands.front()));
  return resp::primary_request(bucket, what.key, protocol::strong::encode(all), false);
}

/// Makes one object of each item or, if there is a second name, of each pair of items.
ordered_json objects_of(const commands::reply& flat, const std::string& first, const std::string& second = "") {
  auto all = ordered_json::array();
  size_t width = second.empty() ? 1 : 2;
  for (size_t i = 0; i + width <= flat.items.size(); i += width) {
    auto& object = all.emplace_back();
    put_bytes(object, first, flat.items[i].text);
    if (width == 2)
      put_bytes(object, second, flat.items[i + 1].text);
  }
  return all;
}

/// Scores are strings, because JSON has no infinity. Each is the shortest text that parses to the same double.
ordered_json scored_members(const commands::reply& flat) {
  auto all = objects_of(flat, "member", "score");
  for (auto& object : all)
    if (auto score = commands::to_double(object["score"].get_ref<const std::string&>()))
      object["score"] = fmt::format("{}", *score);
  return all;
}

/// @param read the reply to page_command().
ordered_json page_json(const page_query& page, uint64_t count, const commands::reply& read) {
  auto elements = ordered_json::array();
  ordered_json next;
  if (page.type == "stream") {
    for (const auto& entry : read.items)
      if (elements.size() == page.limit)
        next = entry.items.at(0).text;
      else
        elements.push_back(
            {{"id", entry.items.at(0).text}, {"fields", objects_of(entry.items.at(1), "field", "value")}});
  } else if (page.type == "list" || page.type == "zset") {
    elements = page.type == "list" ? objects_of(read, "value") : scored_members(read);
    if (auto end = position_in(page.cursor).value_or(0) + page.limit; end < count)
      next = std::to_string(end);
  } else {
    const auto& found = read.items.at(1);
    elements = page.type == "hash" ? objects_of(found, "field", "value") : objects_of(found, "member");
    if (read.items.front().text != "0")
      next = read.items.front().text;
  }
  return {{"type", page.type}, {"count", count}, {"elements", std::move(elements)}, {"next", std::move(next)}};
}

/// @param fields field, value ... as in `elements`. @param deadlines field, deadline ...
void add_deadlines(ordered_json& elements, const commands::reply& fields, const commands::reply& deadlines) {
  std::map<std::string_view, int64_t> by_field;
  for (size_t i = 0; i + 1 < deadlines.items.size(); i += 2)
    by_field[deadlines.items[i].text] = deadlines.items[i + 1].number;
  for (size_t i = 0; i < elements.size(); ++i)
    if (auto found = by_field.find(fields.items[2 * i].text); found != by_field.end())
      elements[i]["expires_at"] = found->second;
}

read_step restart_read(const protocol::bucket& bucket, uint32_t partitions, key_operation& what) {
  if (++what.page.type_changes > type_changes_max)
    return failed_read(make_problem("busy", "the key keeps changing its type"));
  what.page.type.clear();
  return std::get<client_request>(request_for(bucket, partitions, what)); // The same call has succeeded before.
}

read_step after_page_error(const protocol::bucket& bucket, uint32_t partitions, key_operation& what,
                           const std::string& error) {
  auto too_big = error.starts_with("TOOBIG");
  if (!too_big || what.page.limit == 1)
    return failed_read(make_problem(too_big ? "too_big" : "failed", error));
  what.page.limit = std::max<uint64_t>(what.page.limit / 8, 1);
  return request_page(bucket, partitions, what);
}

read_step take_page(const protocol::bucket& bucket, uint32_t partitions, key_operation& what,
                    const client_reply& reply) {
  using reply_kind = commands::reply::kind;
  if (reply.status != errc::ok)
    return failed_read(problem_of(reply.to_failure(), false));
  auto answer = resp::primary_reply(reply);
  auto& page = what.page;
  if (answer.items.size() >= 4) {
    const auto& described = answer.items[3].items;
    if (described.size() != 3 || described[0].text != page.type)
      return restart_read(bucket, partitions, what);
  }
  const auto& read = answer.items.size() >= 4 ? answer.items[0] : answer;
  if (read.what == reply_kind::error || answer.items.size() < 4 || answer.items[2].items.empty())
    return after_page_error(bucket, partitions, what, read.text);
  key_result found;
  auto body = page_json(page, static_cast<uint64_t>(answer.items[3].items[1].number), read);
  if (answer.items.size() > 4)
    add_deadlines(body["elements"], read.items.at(1), answer.items[4]);
  found.page = std::move(body);
  found.page_bytes = read.bytes();
  found.values.emplace_back().expires_at = static_cast<uint64_t>(std::max<int64_t>(answer.items[1].number, 0));
  found.etag = answer.items[2].items.front().text;
  return found;
}

/// A replica runs the command on a large key of a crdt bucket. A small key arrives whole.
commands::reply page_in(const client_value& value, const key_operation& what) {
  if (value.is_reply)
    return protocol::strong::decode_reply(value.value)
        .value_or(commands::reply::error("ERR a replica returned a malformed reply"));
  commands::scratch_keys none;
  commands::keyspace keys{none, 0, {commands::collection_support::enabled}};
  try {
    commands::plain_collection::decode(value.value)
        .store(keys, what.key, static_cast<commands::value_type>(value.type), 0);
    return commands::run(page_command(what.page.type, what.key, what.page), keys);
  } catch (commands::request_aborted& x) {
    return commands::reply::error(std::move(x.error));
  }
}

read_step take_convergent_page(const protocol::bucket& bucket, uint32_t partitions, key_operation& what,
                               client_reply&& reply) {
  auto found = result_of(bucket, partitions, what, std::move(reply));
  if (found.failed)
    return found;
  if (!found.holds || found.holds->type != what.page.type)
    return restart_read(bucket, partitions, what);
  auto& value = found.values.front();
  auto read = page_in(value, what);
  if (read.what == commands::reply::kind::error)
    return after_page_error(bucket, partitions, what, read.text);
  found.page = page_json(what.page, found.holds->elements, read);
  found.page_bytes = read.bytes();
  value.value = {};
  return found;
}

bool holds_collections(const protocol::bucket& bucket) { return bucket.has_primaries() || bucket.is_convergent(); }

} // namespace

std::optional<problem> read_cursor(std::string_view text, page_query& page) {
  if (text.empty() || (!position_in(text) && !is_stream_id(text)))
    return make_problem("bad_parameter", fmt::format("cursor={} (allowed: 'next' of a page)", text.substr(0, 64)));
  page.cursor = text;
  return std::nullopt;
}

std::optional<problem> read_limit(std::string_view text, page_query& page) {
  auto limit = protocol::parse_whole<uint64_t>(text).value_or(0);
  if (limit == 0 || limit > page_limit_max)
    return make_problem("bad_parameter",
                        fmt::format("limit={} (allowed: 1 to {})", text.substr(0, 64), page_limit_max));
  page.limit = limit;
  return std::nullopt;
}

bool is_type_name(std::string_view text) {
  return text == "string" || std::count(std::begin(collection_types), std::end(collection_types), text) > 0;
}

std::optional<problem> may_begin(const acl::user& who, const protocol::bucket& bucket, const key_operation& what) {
  auto updates = what.what == key_operation::kind::update;
  if (auto denied = updates ? may_run(who, bucket, what.command) : std::nullopt;
      denied || (updates && !what.reads_next))
    return denied;
  auto kind = updates ? key_operation::kind::get : what.what;
  auto denied = may_use(who, bucket, kind, what.key);
  if (denied && kind == key_operation::kind::get && holds_collections(bucket))
    for (auto type : collection_types)
      if (!may_run(who, bucket, page_command(type, what.key, {})))
        return std::nullopt;
  return denied;
}

read_step next_step(const acl::user& who, const protocol::bucket& bucket, const resp::environment& env,
                    key_operation& what, client_reply&& reply) {
  auto partitions = env.opts().partitions;
  what.marks_context = env.facts().all_speak(first_with_context_marks);
  if (!what.page.type.empty())
    return bucket.is_convergent() ? take_convergent_page(bucket, partitions, what, std::move(reply))
                                  : take_page(bucket, partitions, what, reply);
  auto found = result_of(bucket, partitions, what, std::move(reply));
  if (found.of_update && what.reads_next) {
    what.what = key_operation::kind::get;
    return std::get<client_request>(request_for(bucket, partitions, what)); // The update has passed the same checks.
  }
  if (found.holds) {
    what.page.type = std::move(found.holds->type);
    if (auto wrong = check_page(who, bucket, what))
      return failed_read(std::move(*wrong));
    return request_page(bucket, partitions, what);
  }
  // The user may have passed may_begin() with the right to read collections only.
  if (!found.values.empty() && holds_collections(bucket))
    if (auto denied = may_use(who, bucket, what.what, what.key))
      return failed_read(std::move(*denied));
  return found;
}

} // namespace crema::gateway::http
