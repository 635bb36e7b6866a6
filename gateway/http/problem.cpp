#include "gateway/http/problem.hpp"

#include "base/error_words.hpp"
#include "config/json_text.hpp"
#include "gateway/dispatch/errors.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::gateway::http {

const std::vector<problem_kind>& all_problems() {
  static const std::vector<problem_kind> all{
      {"bad_request", status::bad_request, "compare the request with /openapi.json"},
      {"bad_parameter", status::bad_request, "the message says what is allowed"},
      {"bad_host", status::forbidden,
       "address the node by an IP address, localhost or the name of a member, or allow the name: \"http\": {\"names\": "
       "[…]} in the configuration"},
      {"needs_login", status::unauthorized, "send the header Authorization: Basic, as curl --user NAME:PASSWORD does"},
      {"wrong_password", status::unauthorized, "'redis-cli ACL LIST' names the users; they are those of Redis clients"},
      {"not_allowed", status::forbidden, "'redis-cli ACL SETUSER' gives rights to a user"},
      {"protected_mode", status::forbidden, "set a password: redis-cli CONFIG SET requirepass PASSWORD"},
      {"foreign_origin", status::forbidden, "a page of another site must not use this node: ask from your server"},
      {"needs_tls", status::upgrade_required, "ask with https:// (curl --cacert ca.crt https://…)"},
      {"not_found", status::not_found, "the key has no value, or it has expired"},
      {"no_such_bucket", status::not_found, "GET /buckets lists the buckets; 'crema ctl bucket create' makes one"},
      {"no_such_path", status::not_found, "GET /openapi.json lists the paths; '/' in a bucket's name is %2F"},
      {"wrong_method", status::method_not_allowed, "the header Allow lists the methods"},
      {"changed", status::precondition_failed, "read the key again, and retry with its new ETag"},
      {"needs_strong_bucket", status::conflict,
       "use a strong bucket ('crema ctl bucket create NAME mode=strong'); in one with siblings, If-Match takes the "
       "ETag of a read, also of a 404"},
      {"wrong_value", status::conflict, "read the key: the operation does not fit its type or its value"},
      {"too_many_siblings", status::conflict, "read the key, merge its values, and write with If-Match"},
      {"too_big", status::payload_too_large, "the message says how much is allowed"},
      {"header_too_big", status::request_header_fields_too_large, "shorten the headers or the path"},
      {"wrong_type", status::unsupported_media_type, "send Content-Type: application/json"},
      {"wrong_expectation", status::expectation_failed, "only Expect: 100-continue is known"},
      {"session_lost", status::conflict, "begin a new session: leave the header out"},
      {"cursor_too_old", status::gone, "empty the copy, and begin again with cursor=0"},
      {"no_quorum", status::service_unavailable,
       "ask again when more nodes are up ('crema ctl status' lists them); in an eventual or causal bucket, also with "
       "lower quorums: the parameters r and pr, and w and pw for a write"},
      {"unseen", status::service_unavailable,
       "ask again when the nodes that the message names are back, or begin a new session: leave the header out"},
      {"busy", status::service_unavailable, "ask again later, with fewer requests at a time"},
      {"starting", status::service_unavailable, "ask again in a moment, or another node"},
      {"drained", status::service_unavailable, "ask the nodes that the message names"},
      {"needs_upgrade", status::service_unavailable, "upgrade all members ('crema ctl status' shows their releases)"},
      {"no_space", status::insufficient_storage,
       "delete keys, raise maxmemory, or add disk space ('crema ctl status' names the nodes)"},
      {"timeout", status::gateway_timeout, "retry; a write may have happened, so read the key first"},
      {"failed", status::internal_server_error, "see the node's log"},
  };
  return all;
}

problem make_problem(std::string_view code, std::string message) {
  const auto& all = all_problems();
  auto found = std::find_if(all.begin(), all.end(), [code](const problem_kind& x) { return x.code == code; });
  assert(found != all.end());
  return {&*found, std::move(message)};
}

problem problem_of(const failure& failed, bool write) {
  auto message = resp::told_failure(failed, write).text;
  if (message.empty())
    message = in_words(failed.why);
  switch (failed.why) {
  case errc::timeout:
  case errc::unknown_outcome:
    return make_problem("timeout", std::move(message));
  case errc::no_quorum:
  case errc::incomplete:
    return make_problem("no_quorum", std::move(message));
  case errc::not_allowed:
    return make_problem("not_allowed", std::move(message));
  case errc::busy:
    return make_problem("busy", std::move(message));
  case errc::too_big:
    return make_problem("too_big", std::move(message));
  case errc::invalid_context:
    return make_problem("bad_parameter", std::move(message));
  case errc::too_many_siblings:
    return make_problem("too_many_siblings", std::move(message));
  case errc::unseen:
    return make_problem("unseen", std::move(message));
  case errc::moved:
    return make_problem("busy", std::move(message));
  case errc::no_space:
    return make_problem("no_space", std::move(message));
  case errc::unknown_version:
    return make_problem("needs_upgrade", std::move(message));
  default:
    return make_problem("failed", std::move(message));
  }
}

nlohmann::ordered_json to_json(const problem& x) {
  return {{"code", x.kind->code}, {"message", x.message}, {"cure", x.kind->cure}};
}

response refuse(const request& to, const problem& x) {
  auto text = json_text(to_json(x)) + "\n";
  auto result = make_response(to, x.kind->answer, "application/json", std::move(text));
  if (x.kind->answer == status::unauthorized)
    result.set(field::www_authenticate, "Basic realm=\"crema\", charset=\"UTF-8\"");
  if (x.kind->code == "starting" || x.kind->code == "busy")
    result.set(field::retry_after, "1");
  return result;
}

} // namespace crema::gateway::http
