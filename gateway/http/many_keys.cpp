// POST /buckets/{bucket}/keys: a list of operations, each on a key of its own and by itself.
#include "config/json_size.hpp"
#include "config/json_text.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/collection_page.hpp"
#include "gateway/http/data_service.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <set>
#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::json;
using nlohmann::ordered_json;
using kind = key_operation::kind;

constexpr size_t operations_max = 10'000;
constexpr size_t at_once_max = 128;
constexpr size_t values_bytes_max = size_t{64} << 20;

struct malformed {
  std::string why;
};

key_operation parse_operation(const json& x) {
  if (!x.is_object())
    throw malformed{"is no object"};
  key_operation result;
  auto op = x.value("op", json{});
  if (op == "get")
    result.what = kind::get;
  else if (op == "put")
    result.what = kind::put;
  else if (op == "delete")
    result.what = kind::remove;
  else
    throw malformed{"has no op (allowed: get, put, delete)"};
  auto key = get_bytes(x, "key");
  auto value = get_bytes(x, "value");
  if (!key)
    throw malformed{"has no key, or no valid one (allowed: key as text, or key_base64)"};
  if (value.has_value() != (result.what == kind::put))
    throw malformed{"needs a value if it is a put, and else none (allowed: value as text, or value_base64)"};
  result.key = std::move(*key);
  result.value = std::move(value).value_or("");
  for (const auto& [name, field] : x.items()) {
    std::optional<problem> wrong;
    if (name == "ttl_ms" && result.what == kind::put && field.is_number_unsigned() && field > 0)
      result.ttl_ms = field;
    else if (name == "if_match" && result.what != kind::get && field.is_string() &&
             !field.get_ref<const std::string&>().empty())
      result.if_match = field;
    else if (name == "cursor" && result.what == kind::get && field.is_string())
      wrong = read_cursor(field.get_ref<const std::string&>(), result.page);
    else if (name == "limit" && result.what == kind::get && field.is_number_unsigned())
      wrong = read_limit(std::to_string(field.get<uint64_t>()), result.page);
    else if (name != "op" && name != "key" && name != "key_base64" &&
             (result.what != kind::put || (name != "value" && name != "value_base64")))
      throw malformed{"has a field '" + name.substr(0, 64) +
                      "' (allowed: op, key, value; ttl_ms, if_match, cursor and limit where they mean something)"};
    if (wrong)
      throw malformed{"has " + wrong->message};
  }
  return result;
}

/// @throws malformed
std::vector<key_operation> parse_operations(const std::string& body) {
  constexpr size_t depth_max = 8, values_per_operation = 10; // More than are valid: the errors below say more.
  auto all = json_fits(body, depth_max, values_per_operation * operations_max) ? parse_json(body) : json{};
  if (!all.is_array() || all.size() > operations_max)
    throw malformed{fmt::format("the body is no list of up to {} operations", operations_max)};
  std::vector<key_operation> result;
  std::set<std::string_view> written, read;
  result.reserve(all.size()); // The names of keys are looked at below.
  for (const auto& x : all) {
    try {
      result.push_back(parse_operation(x));
    } catch (const malformed& m) {
      throw malformed{fmt::format("operation {} {}", result.size() + 1, m.why)};
    }
    const auto& last = result.back();
    auto writes = last.what != kind::get;
    if (written.count(last.key) > 0 || (writes && read.count(last.key) > 0))
      throw malformed{fmt::format("operation {} is about a key that another one writes: their order is not promised",
                                  result.size())};
    (writes ? written : read).insert(last.key);
  }
  return result;
}

} // namespace

struct data_service::many : std::enable_shared_from_this<many> {
  data_service& service;
  exchange_ptr to;
  protocol::bucket bucket;
  acl::user_ptr who;
  std::shared_ptr<told_session> session;
  std::vector<key_operation> operations;
  std::vector<ordered_json> results;
  std::vector<size_t> sizes; // Of their values: one may be read again.
  size_t first = 0;          // Of this round.
  size_t next = 0;           // The first that has not been asked.
  size_t waiting = 0;        // For replies.
  uint64_t round = 0;
  uint64_t began_us = 0; // This round.
  size_t bytes = 0;      // Of values so far.

  many(data_service& s, exchange_ptr x, protocol::bucket b, acl::user_ptr by, std::shared_ptr<told_session> seen,
       std::vector<key_operation> all)
      : service(s), to(std::move(x)), bucket(std::move(b)), who(std::move(by)), session(std::move(seen)),
        operations(std::move(all)), results(operations.size()), sizes(operations.size()) {}

  void go_on() {
    ++round;
    first = next;
    who = present_user(service.env_, *who);
    began_us = service.env_.steady_us();
    std::vector<client_request> requests;
    std::vector<size_t> places;
    while (next < operations.size() && requests.size() < at_once_max) {
      if (auto wrong = service.may_begin_now(*who, bucket, operations[next])) {
        fail(next++, *wrong);
        continue;
      }
      // What a session writes comes after all that it has seen.
      auto alone = resp::route_of(bucket).has_sessions() && operations[next].what != kind::get;
      if (alone && !requests.empty())
        break;
      auto request = request_for(bucket, service.env_.opts().partitions, operations[next]);
      if (auto* wrong = std::get_if<problem>(&request)) {
        fail(next++, *wrong);
        continue;
      }
      auto& r = std::get<client_request>(request);
      prepare(r, next);
      requests.push_back(std::move(r));
      places.push_back(next++);
      if (alone)
        break;
    }
    if (requests.empty())
      return next < operations.size() ? go_on() : finish();
    ask(std::move(requests), std::move(places));
  }

  void prepare(client_request& r, size_t place) {
    r.explain_after_us = service.env_.logs.slow.explain_after_us();
    resp::route_of(bucket).add_session(r, session->seen, service.env_, {round, static_cast<uint32_t>(place)},
                                       operations.size() == 1);
  }

  void ask(std::vector<client_request> requests, std::vector<size_t> places) {
    waiting += requests.size();
    service.node_.submit(to, std::move(requests),
                         [self = shared_from_this(), places = std::move(places)](size_t i, client_reply&& reply) {
                           self->take(places[i], std::move(reply));
                         });
  }

  void take(size_t place, client_reply&& reply) {
    auto outdated = false;
    for (auto& again : session->seen.take({round, static_cast<uint32_t>(place)}, reply)) {
      outdated = outdated || again.at.part == place;
      ask({std::move(again.request)}, {again.at.part});
    }
    --waiting;
    if (!outdated)
      advance(place, std::move(reply));
    if (waiting == 0 && session->seen.has_reads())
      compare();
    if (waiting > 0)
      return;
    session->seen.given_before(round + 1);
    go_on();
  }

  void advance(size_t place, client_reply&& reply) {
    service.keep_trace(bucket, who->name, operations[place], began_us, reply);
    auto step = next_step(*who, bucket, service.env_.opts().partitions, operations[place], std::move(reply));
    auto* request = std::get_if<client_request>(&step);
    if (request == nullptr)
      return note(place, std::get<key_result>(std::move(step)));
    prepare(*request, place);
    ask({std::move(*request)}, {place});
  }

  /// The reads of one round must fit together.
  void compare() {
    auto again = session->seen.compare(round);
    for (auto place = first; !again && place < next; ++place)
      note(place,
           result_of(bucket, service.env_.opts().partitions, operations[place], resp::causal_session::restless_keys()));
    if (!again || again->empty())
      return;
    std::vector<client_request> requests;
    std::vector<size_t> places;
    for (auto& x : *again) {
      requests.push_back(std::move(x.request));
      places.push_back(x.at.part);
    }
    ask(std::move(requests), std::move(places));
  }

  void fail(size_t place, const problem& x) {
    results[place] = to_json(x);
    results[place]["status"] = static_cast<unsigned>(x.kind->answer);
  }

  void note(size_t place, key_result&& x) {
    bytes -= std::exchange(sizes[place], x.page_bytes);
    for (const auto& v : x.values)
      sizes[place] += v.value.size();
    bytes += sizes[place];
    if (x.failed)
      return fail(place, *x.failed);
    if (!x.values.empty() && bytes > values_bytes_max)
      return fail(place, make_problem("too_big", fmt::format("the values have more than {} MiB together: ask for fewer",
                                                             values_bytes_max >> 20)));
    ordered_json row{{"status", x.values.empty() ? 204 : x.values.size() == 1 ? 200 : 300}};
    if (x.page)
      row.update(*x.page);
    else if (x.values.size() == 1)
      put_bytes(row, "value", x.values.front().value);
    for (size_t i = 0; x.values.size() > 1 && i < x.values.size(); ++i)
      put_bytes(row["siblings"].emplace_back(), "value", x.values[i].value);
    auto now = service.env_.cluster_ms();
    if (x.values.size() == 1 && x.values.front().expires_at > now)
      row["ttl_ms"] = x.values.front().expires_at - now;
    if (!x.etag.empty())
      row["etag"] = x.etag;
    results[place] = std::move(row);
  }

  void finish() {
    ordered_json all{{"results", std::move(results)}};
    auto r = make_response(to->asked(), status::ok, "application/json", exact_json_text(all) + "\n");
    service.tell_session(r, *session, bucket);
    to->answer(std::move(r));
  }
};

void data_service::many_keys(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto& asked = to->asked();
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  // No page of another site can send this type without asking first.
  if (auto type = asked[field::content_type]; type.substr(0, 16) != "application/json")
    return to->answer(refuse(asked, make_problem("wrong_type", "the body is to be JSON")));
  if (!to->where().parameters.empty() || asked.count(field::if_match) + asked.count(field::if_none_match) > 0)
    return to->answer(
        refuse(asked, make_problem("bad_parameter", "a list of operations takes no parameters or conditions (allowed: "
                                                    "ttl_ms and if_match in each operation)")));
  auto session = session_of(asked);
  if (auto* wrong = std::get_if<problem>(&session))
    return to->answer(refuse(asked, *wrong));
  try {
    auto all = parse_operations(asked.body());
    std::make_shared<many>(*this, to, *bucket, who, std::get<std::shared_ptr<told_session>>(session), std::move(all))
        ->go_on();
  } catch (const malformed& m) {
    to->answer(refuse(asked, make_problem("bad_request", m.why)));
  }
}

} // namespace crema::gateway::http
