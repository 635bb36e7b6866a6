// GET /buckets/{bucket}/range: one page of the keys with a prefix, and their values.
#include "base/whole_number.hpp"
#include "commands/keyspace.hpp"
#include "config/json_text.hpp"
#include "gateway/dispatch/range_command.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/data_service.hpp"
#include "gateway/http/login.hpp"
#include "gateway/http/parameters.hpp"

#include <fmt/format.h>

namespace crema::gateway::http {

namespace {

struct range_parameters {
  protocol::range_query query;
  resp::quorum_choice quorums;
};

std::variant<range_parameters, problem> read_range_parameters(const target& where, const protocol::bucket& bucket,
                                                              std::string_view prefix) {
  range_parameters all;
  protocol::range_bounds bounds{prefix};
  const std::map<std::string_view, std::optional<std::string_view>*> texts{{"from", &bounds.from},
                                                                           {"after", &bounds.after},
                                                                           {"to", &bounds.to},
                                                                           {"before", &bounds.before},
                                                                           {"cursor", &bounds.cursor}};
  auto has_quorums = !bucket.has_primaries();
  for (const auto& [name, value] : where.parameters) {
    auto refuse_value = [&name = name, &value = value](std::string_view allowed) {
      return make_problem("bad_parameter", fmt::format("{}={} (allowed: {})", name, value.substr(0, 64), allowed));
    };
    if (auto text = texts.find(name); text != texts.end()) {
      *text->second = value;
    } else if (name == "reverse") {
      if (value != "true" && value != "false")
        return refuse_value("true or false");
      bounds.reverse = value == "true";
    } else if (name == "limit") {
      all.query.limit = protocol::parse_whole<uint64_t>(value).value_or(0);
      if (all.query.limit == 0 || all.query.limit > protocol::range_query::limit_max)
        return refuse_value(fmt::format("1 to {}", protocol::range_query::limit_max));
    } else if (const auto* which = has_quorums ? resp::quorum_choice::option_named(name, false) : nullptr) {
      if (auto wrong = read_quorum(*which, value, bucket, all.quorums))
        return *wrong;
    } else if (name != "prefix") {
      return make_problem(
          "bad_parameter",
          fmt::format("unknown parameter '{}' (allowed: prefix, from, after, to, before, reverse, limit, cursor{})",
                      name.substr(0, 64), has_quorums ? ", r, pr" : ""));
    }
  }
  auto keys = bounds.to_span();
  if (!keys)
    return make_problem("bad_parameter", keys.error().text);
  all.query.keys = std::move(*keys);
  all.query.with_contexts = bucket.conflict == conflict_rule::siblings;
  return all;
}

nlohmann::ordered_json range_item_json(const protocol::range_item& x, const protocol::bucket& bucket,
                                       const resp::environment& env) {
  auto has_siblings = bucket.conflict == conflict_rule::siblings;
  client_reply read;
  for (const auto& value : x.values)
    read.values.push_back({std::string{value.bytes}, value.expires_at, value.time});
  nlohmann::ordered_json row;
  put_bytes(row, "key", x.key);
  if (read.values.size() == 1)
    put_value(row, read.values.front(), has_siblings, env.cluster_ms());
  else
    row["siblings"] = siblings_json(read.values, env.cluster_ms());
  if (x.type != 0) {
    row.erase("value");
    row["type"] = commands::type_name(static_cast<commands::value_type>(x.type));
  }
  if (has_siblings) { // The entity tag is that of a GET.
    read.context = protocol::dot_clock::decode(x.context).value_or(protocol::dot_clock{});
    key_operation what;
    what.key = x.key;
    row["etag"] = result_of(bucket, env.opts().partitions, what, std::move(read)).etag;
  }
  return row;
}

response range_response(const request& asked, const client_reply& reply, const protocol::range_query& query,
                        const protocol::bucket& bucket, const resp::environment& env) {
  if (reply.status != errc::ok)
    return refuse(asked, problem_of(reply.to_failure(), false));
  auto page = resp::range_page_in(reply, bucket.has_primaries());
  if (!page)
    return refuse(asked, make_problem("failed", page.error().text));
  nlohmann::ordered_json body{{"items", nlohmann::ordered_json::array()}, {"next", nullptr}};
  page->for_each([&](const protocol::range_item& x) { body["items"].push_back(range_item_json(x, bucket, env)); });
  if (!page->ended_at().empty())
    body["next"] = protocol::range_cursor(page->ended_at(), query.keys.reverse);
  return make_response(asked, status::ok, "application/json", exact_json_text(body) + "\n");
}

} // namespace

void data_service::read_range(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  auto fail_with = [&to](const problem& x) { to->answer(refuse(to->asked(), x)); };
  key_operation what;
  const auto* prefix = to->where().parameter("prefix");
  what.key = prefix != nullptr ? *prefix : "";
  if (auto denied = may_run(*who, *bucket, {"kv.range", what.key}))
    return fail_with(*denied);
  if (env_.pause.mode_at(env_.steady_us()) >= resp::pause_mode::all)
    return fail_with(make_problem("busy", "CLIENT PAUSE is in effect; nothing was done"));
  auto parameters = read_range_parameters(to->where(), *bucket, what.key);
  if (const auto* wrong = std::get_if<problem>(&parameters))
    return fail_with(*wrong);
  if (auto supported = resp::check_range_support(env_); !supported)
    return fail_with(make_problem("needs_upgrade", supported.error().text));
  auto told = session_of(to->asked());
  if (const auto* wrong = std::get_if<problem>(&told))
    return fail_with(*wrong);
  auto& [query, quorums] = std::get<range_parameters>(parameters);
  auto session = std::get<std::shared_ptr<told_session>>(told);
  auto request = resp::range_request(*bucket, what.key, query);
  quorums.apply_to(request, *bucket);
  request.explain_after_us = env_.logs.slow.explain_after_us();
  resp::route_of(*bucket).add_session(request, session->seen, env_, {1, 0}, true);
  auto on_reply = [this, to, who, what, session, in = *bucket, asked = std::move(query),
                   began_us = env_.steady_us()](size_t /*place*/, client_reply&& reply) {
    count_request(in, who->name, what, began_us, reply);
    session->seen.take({1, 0}, reply);
    auto r = range_response(to->asked(), reply, asked, in, env_);
    tell_session(r, *session, in);
    to->answer(std::move(r));
  };
  node_.submit(to, {std::move(request)}, std::move(on_reply));
}

} // namespace crema::gateway::http
