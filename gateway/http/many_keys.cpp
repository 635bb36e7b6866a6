// POST /buckets/{bucket}/keys: a list of operations, each on a key of its own and by itself.
#include "config/json_text.hpp"
#include "gateway/http/collection_page.hpp"
#include "gateway/http/data_service.hpp"
#include "gateway/http/login.hpp"
#include "gateway/http/operation_json.hpp"
#include "gateway/http/parameters.hpp"
#include "protocol/data/context.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::ordered_json;
using kind = key_operation::kind;

constexpr size_t at_once_max = 128;
constexpr size_t values_bytes_max = size_t{64} << 20;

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
    service.count_request(bucket, who->name, operations[place], began_us, reply);
    auto step = next_step(*who, bucket, service.env_, operations[place], std::move(reply));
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

  static ordered_json row_of_problem(const problem& x) {
    auto row = to_json(x);
    row["status"] = static_cast<unsigned>(x.kind->answer);
    return row;
  }

  ordered_json row_of_result(const key_result& x) const {
    ordered_json row{{"status", x.values.size() > 1 ? 300 : x.values.empty() && !x.of_update ? 204 : 200}};
    auto now = service.env_.cluster_ms();
    if (x.of_update) {
      row.update(*x.of_update);
    } else if (x.page) {
      row.update(*x.page);
      if (auto expires_at = x.values.front().expires_at; expires_at > now)
        row["ttl_ms"] = expires_at - now;
    } else if (x.values.size() == 1) {
      put_value(row, x.values.front(), bucket.conflict == conflict_rule::siblings, now);
    } else if (!x.values.empty()) {
      row["siblings"] = siblings_json(x.values, now);
    }
    return row;
  }

  void fail(size_t place, const problem& x) { results[place] = row_of_problem(x); }

  void note(size_t place, key_result&& x) {
    bytes -= std::exchange(sizes[place], x.page_bytes);
    for (const auto& v : x.values)
      sizes[place] += v.value.size();
    bytes += sizes[place];
    if (!x.failed && !x.values.empty() && bytes > values_bytes_max)
      return fail(place, make_problem("too_big", fmt::format("the values have more than {} MiB together: ask for fewer",
                                                             values_bytes_max >> 20)));
    auto row = x.failed ? row_of_problem(*x.failed) : row_of_result(x);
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
  auto parsed = operations_in(asked);
  if (auto* wrong = std::get_if<problem>(&parsed))
    return to->answer(refuse(asked, *wrong));
  resp::quorum_choice quorums;
  if (auto wrong = read_batch_parameters(to->where(), *bucket, quorums))
    return to->answer(refuse(asked, *wrong));
  auto session = session_of(asked);
  if (auto* wrong = std::get_if<problem>(&session))
    return to->answer(refuse(asked, *wrong));
  auto& all = std::get<std::vector<key_operation>>(parsed);
  for (auto& x : all)
    x.quorums = quorums;
  std::make_shared<many>(*this, to, *bucket, who, std::get<std::shared_ptr<told_session>>(session), std::move(all))
      ->go_on();
}

} // namespace crema::gateway::http
