#include "gateway/http/key_operation.hpp"

#include "gateway/dispatch/errors.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/http/body_text.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::gateway::http {

namespace {

/// @param error the error reply of a command, with its code.
problem problem_of_command(const std::string& error) {
  auto code = error.substr(0, error.find(' ')), text = error.substr(error.find(' ') + 1);
  if (auto need = resp::need_of_strong_bucket(text))
    return make_problem("needs_strong_bucket", std::move(*need));
  return make_problem(code == "TOOBIG"                       ? "too_big"
                      : code == "OOM"                        ? "no_space"
                      : code == "BUSY"                       ? "busy"
                      : code == "ERR" || code == "WRONGTYPE" ? "wrong_value"
                                                             : "failed",
                      std::move(text));
}

key_result result_of_update(const key_operation& what, const client_reply& reply) {
  auto answer = resp::primary_reply(reply);
  if (answer.what == commands::reply::kind::error)
    return {{}, problem_of_command(answer.text)};
  auto is_integer = answer.what == commands::reply::kind::integer;
  const auto& name = what.command.front();
  if ((name == "expire" || name == "pexpire") && answer.number == 0 && !what.reads_next)
    return {{}, make_problem("not_found", "there is no value")};
  key_result done;
  done.of_update.emplace()["result"] =
      is_integer ? nlohmann::ordered_json(answer.number) : nlohmann::ordered_json(answer.text);
  return done;
}

} // namespace

std::variant<client_request, problem> request_for(const protocol::bucket& bucket, uint32_t partitions,
                                                  const key_operation& what) {
  if (what.key.empty())
    return make_problem("bad_parameter", "the key is empty (allowed: 1 to 65536 bytes)");
  if (what.key.size() > key_bytes_max)
    return make_problem("too_big", fmt::format("a key of {} bytes (allowed: {})", what.key.size(), key_bytes_max));
  if (what.value.size() > value_bytes_max)
    return make_problem("too_big",
                        fmt::format("a value of {} bytes (allowed: {})", what.value.size(), value_bytes_max));
  const auto& via = resp::route_of(bucket);
  auto replaces_siblings = what.if_match != "*" && bucket.conflict == conflict_rule::siblings;
  if (!via.is_atomic() && (what.if_absent || (!what.if_match.empty() && !replaces_siblings)))
    return make_problem("needs_strong_bucket",
                        "bucket '" + bucket.name + "' of mode " + word_of(bucket.mode) +
                            " cannot check a condition and write in one step: that needs a strong bucket");
  auto updates = what.what == key_operation::kind::update;
  if (const auto* spec = updates ? resp::find_command(what.command.front()) : nullptr;
      spec != nullptr && !via.serves(*spec))
    return problem_of_command(result<void>{via.refusal(*spec)}.error().text);
  auto built = via.request_for(bucket, partitions, what);
  if (!built && updates)
    return problem_of_command(built.error().text);
  if (!built)
    return make_problem("bad_parameter", "If-Match is no ETag of this key: " + built.error().text);
  what.quorums.apply_to(*built, bucket);
  return std::move(*built);
}

key_result result_of(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what,
                     client_reply&& reply) {
  auto reads = what.what == key_operation::kind::get;
  if (reply.status != errc::ok)
    return {{}, problem_of(reply.to_failure(), !reads)};
  if (what.what == key_operation::kind::update)
    return result_of_update(what, reply);
  auto found = resp::route_of(bucket).result_of(bucket, partitions, what, reply);
  if (!found && found.error().why == errc::no_space)
    return {{}, problem_of({errc::no_space, found.error().text}, true)};
  if (!found)
    return {{}, make_problem(found.error().why == errc::bad_request ? "bad_parameter" : "failed", found.error().text)};
  if (found->condition_failed)
    return {{}, make_problem("changed", "the key is not as the condition says")};
  if (reads && found->values.empty()) // With siblings, the tag has the context for a write that creates the key.
    return {std::move(*found), make_problem("not_found", "there is no value")};
  return {std::move(*found), std::nullopt};
}

void put_value(nlohmann::ordered_json& object, const client_value& x, bool is_sibling, uint64_t now_ms) {
  put_bytes(object, "value", x.value);
  if (is_sibling)
    object["time_us"] = to_micros(x.time);
  if (x.expires_at > now_ms)
    object["ttl_ms"] = x.expires_at - now_ms;
}

nlohmann::ordered_json siblings_json(const std::vector<client_value>& values, uint64_t now_ms) {
  auto all = nlohmann::ordered_json::array();
  for (const auto& x : values)
    put_value(all.emplace_back(), x, true, now_ms);
  return all;
}

bool same_value(std::string_view etag, std::string_view other) {
  return etag.substr(0, etag.find('.')) == other.substr(0, other.find('.'));
}

} // namespace crema::gateway::http
