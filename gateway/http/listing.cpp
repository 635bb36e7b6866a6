// GET /buckets/{bucket}/keys: the keys in pieces, as they are found. What goes wrong on the way is told at the end,
// with the cursor to go on from.
#include "gateway/dispatch/listing.hpp"
#include "config/json_text.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/collection_page.hpp"
#include "gateway/http/data_service.hpp"
#include "gateway/http/login.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <charconv>
#include <cstring>
#include <utility>

namespace crema::gateway::http {

namespace {

/// @returns false if it is no number from 1 up.
bool read_number(const std::string& text, uint64_t& number) {
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc{} && end == text.data() + text.size() && number > 0;
}

std::string key_text(const std::string& key) {
  nlohmann::ordered_json object;
  put_bytes(object, "key", key);
  return object.contains("key") ? exact_json_text(object["key"]) : exact_json_text(object);
}

} // namespace

struct data_service::listing : std::enable_shared_from_this<listing> {
  data_service& service;
  exchange_ptr to;
  protocol::bucket bucket;
  acl::user_ptr who;
  std::shared_ptr<told_session> session;
  resp::key_scan walk;
  bool begun = false, first = true;

  listing(data_service& s, exchange_ptr x, protocol::bucket b, acl::user_ptr by, std::shared_ptr<told_session> seen,
          resp::key_scan w)
      : service(s), to(std::move(x)), bucket(std::move(b)), who(std::move(by)), session(std::move(seen)),
        walk(std::move(w)) {}

  void start(uint64_t at) {
    auto go_on = [self = shared_from_this(), at](auto&&...) {
      self->walk.resume(self->service.env_.cursors.place_of(at, self->bucket.id));
      self->ask();
    };
    if (!service.env_.cursors.lacks(at))
      return go_on();
    service.env_.peers.ask({std::nullopt, at}, [tell = service.node_.text_for(go_on)](const auto&) { tell({}); });
  }

  void ask() {
    size_t count = 0;
    auto prefix = prefix_of_pattern(walk.pattern, key_bytes_max).text;
    for (auto& query : walk.begin_round()) {
      if (resp::route_of(bucket).has_sessions())
        resp::tell_seen(query, session->seen, service.env_, prefix);
      service.node_.list(std::move(query), [self = shared_from_this(), index = count++](size_t, client_reply&& page) {
        self->session->seen.take({1, 0}, page);
        if (self->walk.take(index, std::move(page)))
          self->write_round();
      });
    }
  }

  std::optional<problem> fault() const {
    if (walk.is_too_costly)
      return problem_of({errc::too_big, "the pattern takes too long to match", false}, false);
    return walk.failed ? std::optional{problem_of(*walk.failed, false)} : std::nullopt;
  }

  void write_round() {
    if (auto denied = may_use(*present_user(service.env_, *who), bucket, std::nullopt, {})) {
      close_snapshots();
      return begun ? to->end_body(end(nullptr, to_json(*denied))) : to->answer(refuse(to->asked(), *denied));
    }
    walk.follow(service.env_.view().buckets, service.env_.opts().partitions);
    if (!walk.done() && walk.found.empty() && walk.is_atomic()) // A cut that fails still gets an error status.
      return ask();
    auto error = fault();
    if (error)
      close_snapshots();
    if (error && !begun && walk.found.empty())
      return to->answer(refuse(to->asked(), *error));
    std::string piece = begun ? "" : R"({"keys":[)";
    begin();
    for (const auto& key : walk.take_found()) {
      piece += std::exchange(first, false) ? "\n" : ",\n";
      piece += key_text(key);
    }
    if (walk.done())
      return to->end_body(piece + (error ? end(cursor(), to_json(*error)) : end(cursor(), nullptr)));
    if (piece.empty())
      return ask();
    to->write_body(std::move(piece),
                   [self = shared_from_this()](bool is_taken) { is_taken ? self->ask() : self->close_snapshots(); });
  }

  /// Snapshots keep disk space in use and primaries in place, so a listing that ends early does not let them expire.
  void close_snapshots() {
    for (auto& query : walk.take_closings())
      service.node_.list(std::move(query), [](size_t, client_reply&&) {});
  }

  void begin() {
    if (!std::exchange(begun, true))
      to->begin_body(make_response(to->asked(), status::ok, "application/json", ""));
  }

  nlohmann::ordered_json cursor() const {
    if (auto next = resp::issue_cursor(service.env_, walk); next != 0)
      return std::to_string(next);
    return nullptr;
  }

  std::string end(const nlohmann::ordered_json& next, const nlohmann::ordered_json& error) {
    auto text = "\n],\"next\":" + exact_json_text(next);
    if (walk.scope.is_limited()) {
      auto left_out = nlohmann::ordered_json::array();
      for (const auto& [partition, why] : walk.left_out)
        left_out.push_back({{"partition", partition}, {"why", why}});
      text += ",\"left_out\":" + json_text(left_out);
    }
    if (!error.is_null())
      text += ",\"error\":" + json_text(error);
    if (auto seen = service.token(*session, bucket); !seen.empty())
      text += R"(,"session":")" + seen + "\"";
    return text + "}\n";
  }
};

void data_service::list_keys(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto& asked = to->asked();
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  if (auto denied = may_use(*who, *bucket, std::nullopt, {}))
    return to->answer(refuse(asked, *denied));
  auto wrong = [&](std::string why) { to->answer(refuse(asked, make_problem("bad_parameter", std::move(why)))); };
  resp::key_scan walk{*bucket, env_.opts().partitions, resp::key_scan::kind::scan};
  uint64_t limit = UINT64_MAX, cursor = 0;
  for (const auto& [name, value] : to->where().parameters) {
    if (name == "match")
      walk.pattern = value;
    else if (name == "type" && !is_type_name(value))
      return wrong("type=" + value.substr(0, 64) + " (allowed: string, hash, list, set, zset, stream)");
    else if (name == "type")
      walk.type = value;
    else if (name == "group" && !env_.view().check_group(value).empty())
      return wrong("group=" + value.substr(0, 64) + ": " + env_.view().check_group(value));
    else if (name == "group")
      walk.scope.group = value;
    else if (name == "reachable" && value != "true" && value != "false")
      return wrong("reachable=" + value.substr(0, 64) + " (allowed: true, false)");
    else if (name == "reachable")
      walk.scope.reachable = value == "true";
    else if (name == "limit" && !read_number(value, limit))
      return wrong("limit=" + value.substr(0, 64) + " (allowed: a number from 1 up)");
    else if (name == "cursor" && !(read_number(value, cursor) && walk.start_at(cursor)))
      return wrong("the cursor is none that a listing of this bucket has told");
    else if (auto chosen =
                 name == "r" || name == "pr" ? resp::choose_read_quorum(walk, *bucket, name, value) : result<void>{};
             !chosen)
      return wrong(name + "=" + value.substr(0, 64) + ": " + chosen.error().text.substr(std::strlen("ERR ")));
    else if (name != "limit" && name != "cursor" && name != "r" && name != "pr")
      return wrong("unknown parameter '" + name.substr(0, 64) +
                   "' (allowed: match, type, limit, cursor, group, reachable, r, pr)");
  }
  auto session = session_of(asked);
  if (auto* x = std::get_if<problem>(&session))
    return to->answer(refuse(asked, *x));
  if (asked.method() == beast_http::verb::head) {
    auto r = make_response(asked, status::ok, "application/json", "");
    r.erase(field::content_length); // It would take the whole listing to know it.
    return to->answer(std::move(r));
  }
  walk.enough = limit;
  walk.has_crossed_partitions = [this] { return env_.facts().has_crossed_partitions(); };
  std::make_shared<listing>(*this, to, *bucket, who, std::get<std::shared_ptr<told_session>>(session), std::move(walk))
      ->start(cursor);
}

} // namespace crema::gateway::http
