// GET /buckets/{bucket}/changes: the change feed, with long polling. An item has the form of a dump's line.
#include "base/whole_number.hpp"
#include "config/json_text.hpp"
#include "gateway/context/change_poll.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/data_service.hpp"
#include "gateway/http/login.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::ordered_json;
using protocol::change;
using resp::change_poll;

void put_value(ordered_json& object, const change::value& x) {
  put_bytes(object, "value", x.bytes);
  if (x.expires_at != 0)
    object["expires_at"] = x.expires_at;
}

ordered_json json_of(const change& x) {
  if (x.what == change::kind::flush)
    return {{"flush", true}};
  ordered_json item;
  put_bytes(item, "key", x.key);
  if (x.what == change::kind::gone || x.what == change::kind::large)
    item[x.what == change::kind::gone ? "gone" : "large"] = true;
  if (!x.owner.empty())
    item["owner"] = x.owner;
  if (x.members) {
    auto& names = item["members"] = ordered_json::array();
    for (const auto& name : *x.members)
      names.push_back(json_of_word(name));
  }
  for (const auto& value : x.values)
    put_value(x.values.size() == 1 ? item : item["siblings"].emplace_back(), value);
  if (x.what != change::kind::collection)
    return item;
  item["type"] = commands::type_name(x.type);
  if (x.expires_at != 0)
    item["expires_at"] = x.expires_at;
  for (const auto& words : x.commands) {
    auto& command = item["commands"].emplace_back();
    for (const auto& word : words)
      command.push_back(json_of_word(word));
  }
  return item;
}

std::string body_of_feed(const protocol::feed_result& x) {
  auto changes = ordered_json::array();
  for (const auto& one : x.changes)
    changes.push_back(json_of(one));
  return exact_json_text(ordered_json{{"changes", std::move(changes)},
                                      {"cursor", x.cursor.text()},
                                      {"state", protocol::word_of(x.reached)},
                                      {"complete_until", x.complete_ms},
                                      {"now", x.now_ms},
                                      {"cause", x.cause},
                                      {"unread", x.unread}}) +
         "\n";
}

problem problem_of_feed(const failure& x) {
  return x.why == errc::behind        ? make_problem("cursor_too_old", x.text)
         : x.why == errc::bad_request ? make_problem("bad_parameter", x.text)
                                      : problem_of(x, false);
}

result<change_poll::options> options_in(const target& where) {
  constexpr uint64_t wait_ms_max = 300'000;
  change_poll::options wanted{"0"};
  for (const auto& [name, value] : where.parameters) {
    auto number = protocol::parse_whole<uint64_t>(value);
    auto wrong = [given = name + "=" + value.substr(0, 64)](const char* allowed) {
      return fail(given + " (allowed: " + allowed + ")");
    };
    auto* flag = name == "reachable"    ? &wanted.reachable
                 : name == "unfiltered" ? &wanted.unfiltered
                 : name == "members"    ? &wanted.members
                                        : nullptr;
    if (name == "cursor")
      wanted.cursor = value;
    else if (name == "match")
      wanted.pattern = value;
    else if (name == "limit" && !number)
      return wrong("a number from 0 up");
    else if (name == "limit")
      wanted.count = *number;
    else if (name == "wait_ms" && number.value_or(UINT64_MAX) > wait_ms_max)
      return wrong("a number from 0 to 300000");
    else if (name == "wait_ms")
      wanted.block_ms = *number != 0 ? number : std::nullopt;
    else if (flag != nullptr && value != "true" && value != "false")
      return wrong("true, false");
    else if (flag != nullptr)
      *flag = value == "true";
    else
      return fail("unknown parameter '" + name.substr(0, 64) +
                  "' (allowed: cursor, match, limit, wait_ms, reachable, unfiltered, members)");
  }
  return wanted;
}

std::optional<problem> may_follow(const acl::user& who, const protocol::bucket& bucket) {
  return may_run(who, bucket, {"kv.changes", "0"});
}

} // namespace

struct data_service::changes : std::enable_shared_from_this<changes> {
  data_service& service;
  exchange_ptr to;
  protocol::bucket bucket;
  acl::user_ptr who;
  change_poll poll;

  changes(data_service& s, exchange_ptr x, protocol::bucket b, acl::user_ptr by, change_poll p)
      : service(s), to(std::move(x)), bucket(std::move(b)), who(std::move(by)), poll(std::move(p)) {}

  void call() {
    service.node_.read_changes(
        poll.next_query(service.env_),
        [self = shared_from_this()](size_t, client_reply&& reply) { self->take(std::move(*reply.feed)); });
  }

  void take(protocol::feed_result found) {
    auto user = present_user(service.env_, *who);
    if (auto denied = may_follow(*user, bucket))
      return to->answer(refuse(to->asked(), *denied));
    auto next = poll.take(std::move(found), service.env_, *user, bucket);
    if (poll.told.failed)
      return to->answer(refuse(to->asked(), problem_of_feed(*poll.told.failed)));
    if (next == change_poll::next::answer || to->has_hung_up())
      return to->answer(make_response(to->asked(), status::ok, "application/json", body_of_feed(poll.told)));
    if (next == change_poll::next::call)
      return call();
    service.node_.after(poll.pause(), [self = shared_from_this()] { self->call(); });
  }
};

void data_service::read_changes(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  if (auto denied = may_follow(*who, *bucket))
    return to->answer(refuse(to->asked(), *denied));
  auto poll = options_in(to->where()).and_then([&](auto wanted) {
    return change_poll::begin(env_, *bucket, std::move(wanted));
  });
  if (!poll)
    return to->answer(refuse(to->asked(), problem_of_feed(poll.error())));
  std::make_shared<changes>(*this, to, *bucket, who, std::move(*poll))->call();
}

} // namespace crema::gateway::http
