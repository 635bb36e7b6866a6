#include "gateway/http/key_operation.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::gateway::http {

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
    return make_problem("needs_strong_bucket", "bucket '" + bucket.name + "' of mode " + word_of(bucket.mode) +
                                                   " cannot check a condition and write in one step");
  auto built = via.request_for(bucket, partitions, what);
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
  auto found = resp::route_of(bucket).result_of(bucket, partitions, what, reply);
  if (!found && found.error().why == errc::no_space)
    return {{}, problem_of({errc::no_space, found.error().text}, true)};
  if (!found)
    return {{}, make_problem(found.error().why == errc::bad_request ? "bad_parameter" : "failed", found.error().text)};
  if (found->condition_failed)
    return {{}, make_problem("changed", "the key is not as the condition says")};
  if (reads && found->values.empty())
    return {{}, make_problem("not_found", "there is no value")};
  return {std::move(*found), std::nullopt};
}

bool same_value(std::string_view etag, std::string_view other) {
  return etag.substr(0, etag.find('.')) == other.substr(0, other.find('.'));
}

} // namespace crema::gateway::http
