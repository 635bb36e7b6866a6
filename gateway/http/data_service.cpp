#include "gateway/http/data_service.hpp"

#include "config/bucket_settings.hpp"
#include "config/json_text.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/dispatch/errors.hpp"
#include "gateway/http/collection_page.hpp"
#include "gateway/http/operation_json.hpp"
#include "gateway/http/parameters.hpp"
#include "gateway/http/routes.hpp"
#include "protocol/data/context.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::ordered_json;
using kind = key_operation::kind;

std::string to_text(const ordered_json& json) { return json_text(json) + "\n"; }

/// "\"abc\"", "W/\"abc\"" -> "abc"; "*" stays. @returns nothing if it is something else, or several.
std::optional<std::string> entity_tag(std::string_view text) {
  if (text.starts_with("W/"))
    text.remove_prefix(2);
  if (text.empty() || text == "*")
    return std::string{text};
  if (text.size() < 2 || text.front() != '"' || text.find('"', 1) != text.size() - 1)
    return std::nullopt;
  return std::string{text.substr(1, text.size() - 2)};
}

/// Empty: there is none. @returns nothing for one that no value can match: an empty or a weak ETag.
std::optional<std::string> if_match_of(const request& asked) {
  if (asked.count(field::if_match) == 0)
    return "";
  auto text = header(asked, field::if_match);
  auto tag = entity_tag(text);
  return tag == "" || text.starts_with("W/") ? std::nullopt : tag;
}

/// Reads the method, the key, the conditions and the body.
std::variant<key_operation, problem> operation_of(const request& asked, std::string key) {
  if (asked.method() == beast_http::verb::post)
    return operation_in(asked, std::move(key));
  key_operation what;
  what.what = asked.method() == beast_http::verb::put       ? kind::put
              : asked.method() == beast_http::verb::delete_ ? kind::remove
                                                            : kind::get;
  what.key = std::move(key);
  auto if_match = if_match_of(asked);
  auto if_none_match = header(asked, field::if_none_match);
  what.if_absent = if_none_match == "*" && what.what == kind::put;
  if (!if_match || (what.what != kind::get && !if_none_match.empty() && !what.if_absent))
    return make_problem("bad_parameter", "a condition that is not known (allowed: If-Match with one strong ETag or *, "
                                         "If-None-Match: * with PUT)");
  what.if_match = what.what == kind::get ? "" : std::move(*if_match);
  if (what.what == kind::put)
    what.value = asked.body();
  return what;
}

/// The elements of all session headers. Empty ones are ignored (RFC 9110 §5.6.1).
std::vector<std::string_view> session_tokens(const request& asked) {
  std::vector<std::string_view> tokens;
  for (auto [header, end] = asked.equal_range(session_header); header != end; ++header)
    for (std::string_view rest{header->value().data(), header->value().size()}; !rest.empty();) {
      auto element = rest.substr(0, rest.find(','));
      rest.remove_prefix(std::min(element.size() + 1, rest.size()));
      if (auto first = element.find_first_not_of(" \t"); first != std::string_view::npos)
        tokens.push_back(element.substr(first, element.find_last_not_of(" \t") + 1 - first));
    }
  return tokens;
}

} // namespace

std::variant<std::shared_ptr<data_service::told_session>, problem>
data_service::session_of(const request& asked) const {
  auto session = std::make_shared<told_session>();
  auto tokens = session_tokens(asked);
  if (tokens.empty())
    return session;
  auto resumed = resp::resume_session(env_, tokens);
  if (!resumed.session)
    return make_problem(resumed.lost ? "session_lost" : "bad_parameter", "Crema-Session: " + resumed.why);
  session->seen.seen() = std::move(*resumed.session);
  session->told = true;
  return session;
}

std::string data_service::token(told_session& session, const protocol::bucket& bucket) const {
  if (!session.told && !resp::route_of(bucket).has_sessions())
    return {};
  return resp::token_of(session.seen, env_);
}

void data_service::tell_session(response& r, told_session& session, const protocol::bucket& bucket) const {
  if (auto text = token(session, bucket); !text.empty())
    r.set(session_header, text);
}

const protocol::bucket* data_service::bucket_of(const exchange_ptr& to) const {
  const auto& name = to->where().parts[1];
  const auto* bucket = env_.view().find_bucket(std::string_view{name});
  if (bucket == nullptr)
    to->answer(refuse(to->asked(), make_problem("no_such_bucket", "there is no bucket '" + name.substr(0, 128) + "'")));
  return bucket;
}

void data_service::tell_buckets(const exchange_ptr& to, const acl::user& who) const {
  ordered_json all = ordered_json::array();
  for (const auto& b : env_.view().buckets) {
    if (!acl::may_use_bucket(who, b))
      continue;
    ordered_json row{
        {"name", b.name}, {"db", b.db}, {"mode", protocol::word_of(b.mode)}, {"n", config::copies_json(b.n)}};
    if (b.has_primaries()) {
      row["transactions"] = b.in_one_partition ? "bucket" : "slot";
    } else {
      row["r"] = b.r;
      row["w"] = b.w;
      if (b.has_owner_quorums())
        row.update({{"pr", b.pr}, {"pw", b.pw}});
      row["conflict"] = protocol::word_of(b.conflict);
    }
    if (b.keeps_changes())
      row["keep_changes_s"] = b.keep_changes_s;
    all.push_back(std::move(row));
  }
  to->answer(make_response(to->asked(), status::ok, "application/json", to_text({{"buckets", std::move(all)}})));
}

/// An operation on one key, from its first request to the response.
struct data_service::single : std::enable_shared_from_this<single> {
  data_service& service;
  exchange_ptr to;
  protocol::bucket bucket;
  acl::user_ptr who;
  std::shared_ptr<told_session> session;
  key_operation what;
  uint64_t began_us;

  single(data_service& s, exchange_ptr x, protocol::bucket b, acl::user_ptr by, std::shared_ptr<told_session> seen,
         key_operation operation)
      : service(s), to(std::move(x)), bucket(std::move(b)), who(std::move(by)), session(std::move(seen)),
        what(std::move(operation)), began_us(s.env_.steady_us()) {}

  void ask(client_request request) {
    request.explain_after_us = service.env_.logs.slow.explain_after_us();
    resp::route_of(bucket).add_session(request, session->seen, service.env_, {1, 0}, true);
    service.node_.submit(to, {std::move(request)},
                         [self = shared_from_this()](size_t, client_reply&& reply) { self->take(std::move(reply)); });
  }

  void take(client_reply&& reply) {
    service.count_request(bucket, who->name, what, std::exchange(began_us, service.env_.steady_us()), reply);
    session->seen.take({1, 0}, reply);
    auto step = next_step(*who, bucket, service.env_, what, std::move(reply));
    if (auto* request = std::get_if<client_request>(&step))
      return ask(std::move(*request));
    auto r = service.to_response(to->asked(), bucket, what.what == kind::get, std::get<key_result>(std::move(step)));
    service.tell_session(r, *session, bucket);
    to->answer(std::move(r));
  }
};

std::optional<problem> data_service::may_begin_now(const acl::user& who, const protocol::bucket& bucket,
                                                   const key_operation& what) const {
  auto denied = may_begin(who, bucket, what);
  auto held_by = what.what == key_operation::kind::get ? resp::pause_mode::all : resp::pause_mode::writes;
  if (!denied && env_.pause.mode_at(env_.steady_us()) >= held_by)
    return make_problem("busy", "CLIENT PAUSE is in effect; nothing was done");
  return denied;
}

void data_service::one_key(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  const auto& asked = to->asked();
  auto parsed = operation_of(asked, key_in(to->where()));
  if (auto* wrong = std::get_if<problem>(&parsed))
    return to->answer(refuse(asked, *wrong));
  auto& what = std::get<key_operation>(parsed);
  if (auto wrong = read_key_parameters(to->where(), *bucket, what))
    return to->answer(refuse(asked, *wrong));
  if (auto wrong = may_begin_now(*who, *bucket, what))
    return to->answer(refuse(asked, *wrong));
  auto session = session_of(asked);
  if (auto* wrong = std::get_if<problem>(&session))
    return to->answer(refuse(asked, *wrong));
  auto request = request_for(*bucket, env_.opts().partitions, what);
  if (auto* wrong = std::get_if<problem>(&request))
    return to->answer(refuse(asked, *wrong));
  std::make_shared<single>(*this, to, *bucket, who, std::get<std::shared_ptr<told_session>>(session), std::move(what))
      ->ask(std::get<client_request>(std::move(request)));
}

void data_service::count_request(const protocol::bucket& bucket, const std::string& user, const key_operation& what,
                                 uint64_t began_us, const client_reply& reply) const {
  auto micros = env_.steady_us() - began_us;
  auto failed = reply.status != errc::ok;
  env_.vitals.count_http(bucket.id, what.key, micros, began_us + micros);
  if (!failed && !env_.logs.slow.wants(micros))
    return;
  resp::request_trace x;
  if (failed) {
    auto told = resp::told_failure(reply.to_failure(), what.what != kind::get);
    x.error = resp::error_line(told);
    x.outcome_unknown = told.outcome_unknown;
  }
  x.ended_ms = env_.now_ms();
  x.explained = reply.explained;
  env_.logs.traces.take(std::move(x), [&](resp::request_trace& kept) {
    constexpr size_t key_shown_max = 128;
    kept.micros = micros;
    kept.bucket = bucket.name;
    kept.user = user;
    kept.arguments = {what.what == kind::get      ? "GET"
                      : what.what == kind::put    ? "PUT"
                      : what.what == kind::remove ? "DELETE"
                                                  : to_upper(what.command.front()),
                      what.key.substr(0, key_shown_max)};
    kept.client = "HTTP";
  });
}

namespace {

/// Several values of one key: as JSON or, if the client asks for that, as they are.
response siblings(const request& asked, const std::vector<client_value>& values, uint64_t now_ms) {
  if (!header(asked, field::accept).contains("multipart/mixed"))
    return make_response(asked, status::multiple_choices, "application/json",
                         to_text({{"siblings", siblings_json(values, now_ms)}}));
  std::string boundary = "crema"; // Of which no value has a line.
  auto is_in_a_value = [&] {
    for (const auto& v : values)
      if (v.value.contains("--" + boundary))
        return true;
    return false;
  };
  while (is_in_a_value())
    boundary += "-x";
  std::string body;
  for (const auto& v : values) {
    body += fmt::format("--{}\r\nContent-Type: application/octet-stream\r\n{}: {}\r\n", boundary,
                        std::string{time_header}, to_micros(v.time));
    if (v.expires_at > now_ms)
      body += fmt::format("{}: {}\r\n", std::string{ttl_header}, v.expires_at - now_ms);
    body.append("\r\n").append(v.value).append("\r\n");
  }
  body += "--" + boundary + "--\r\n";
  return make_response(asked, status::multiple_choices, "multipart/mixed; boundary=" + boundary, std::move(body));
}

} // namespace

response data_service::to_response(const request& asked, const protocol::bucket& bucket, bool reads,
                                   key_result&& result) const {
  auto with_etag = [&result](response r) {
    if (!result.etag.empty())
      r.set(field::etag, "\"" + result.etag + "\"");
    return r;
  };
  if (result.failed)
    return with_etag(refuse(asked, *result.failed));
  if (result.of_update)
    return make_response(asked, status::ok, "application/json", to_text(*result.of_update));
  auto now = env_.cluster_ms();
  if (auto wanted = if_match_of(asked).value_or("");
      reads && !wanted.empty() && wanted != "*" && !same_value(wanted, result.etag))
    return refuse(asked, make_problem("changed", "the key is not as the condition says"));
  auto known = reads ? entity_tag(header(asked, field::if_none_match)) : std::nullopt;
  auto fresh = known && !known->empty() && (*known == "*" || same_value(*known, result.etag));
  auto expires_at = result.values.size() == 1 ? result.values.front().expires_at : 0;
  auto r = !reads        ? make_response(asked, status::no_content, "", "")
           : fresh       ? make_response(asked, status::not_modified, "", "")
           : result.page ? make_response(asked, status::ok, "application/json", exact_json_text(*result.page) + "\n")
           : result.values.size() == 1
               ? make_response(asked, status::ok, "application/octet-stream", std::move(result.values.front().value))
               : siblings(asked, result.values, now);
  if (expires_at > now)
    r.set(ttl_header, std::to_string(expires_at - now));
  if (result.values.size() == 1 && bucket.conflict == conflict_rule::siblings)
    r.set(time_header, std::to_string(to_micros(result.values.front().time)));
  return with_etag(std::move(r));
}

} // namespace crema::gateway::http
