#include "gateway/http/parameters.hpp"

#include "base/whole_number.hpp"
#include "gateway/dispatch/kv_commands.hpp"
#include "gateway/http/collection_page.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::gateway::http {

namespace {

/// Reads a quorum, and refuses any other parameter. @param others the other parameters of the request.
std::optional<problem> read_quorum_or_refuse(const std::string& name, const std::string& text,
                                             const protocol::bucket& bucket, bool writes, std::string_view others,
                                             resp::quorum_choice& quorums) {
  std::string allowed{others};
  if (!bucket.has_primaries()) {
    if (const auto* which = resp::quorum_choice::option_named(name, writes))
      return read_quorum(*which, text, bucket, quorums);
    allowed.append(others.empty() ? "" : ", ").append(writes ? "w, pw, r, pr" : "r, pr");
  }
  return make_problem("bad_parameter", fmt::format("unknown parameter '{}' (allowed: {})", name.substr(0, 64),
                                                   allowed.empty() ? "none" : allowed));
}

} // namespace

std::optional<problem> read_key_parameters(const target& where, const protocol::bucket& bucket, key_operation& what) {
  auto puts = what.what == key_operation::kind::put, reads = what.what == key_operation::kind::get;
  auto pages = reads && (bucket.has_primaries() || bucket.is_convergent());
  std::string_view others = puts ? "ttl, ttl_ms" : pages ? "cursor, limit" : "";
  for (const auto& [name, value] : where.parameters) {
    std::optional<problem> wrong;
    if (puts && (name == "ttl" || name == "ttl_ms"))
      wrong = read_ttl(name, value, what.ttl_ms);
    else if (pages && (name == "cursor" || name == "limit"))
      wrong = name == "cursor" ? read_cursor(value, what.page) : read_limit(value, what.page);
    else
      wrong = read_quorum_or_refuse(name, value, bucket, !reads, others, what.quorums);
    if (wrong)
      return wrong;
  }
  return std::nullopt;
}

std::optional<problem> read_batch_parameters(const target& where, const protocol::bucket& bucket,
                                             resp::quorum_choice& quorums) {
  for (const auto& [name, value] : where.parameters)
    if (auto wrong = read_quorum_or_refuse(name, value, bucket, true, {}, quorums))
      return wrong;
  return std::nullopt;
}

std::optional<problem> read_quorum(const resp::quorum_choice::option& which, const std::string& text,
                                   const protocol::bucket& bucket, resp::quorum_choice& quorums) {
  if (auto level = resp::parse_level(bucket, which, text)) {
    quorums.*which.level = *level;
    return std::nullopt;
  }
  if (which.parse(text).value_or(protocol::quorum_level{}).is_local())
    return make_problem(
        "bad_parameter",
        fmt::format("{}=local needs replicas in each zone: bucket '{}' has no n_per_zone", which.name, bucket.name));
  return make_problem("bad_parameter", fmt::format("{}={} (allowed: one, quorum, all, local, or {} to {})", which.name,
                                                   text.substr(0, 64), which.counts_owners ? 0 : 1,
                                                   std::min(bucket.n, protocol::copies_max)));
}

std::optional<problem> read_ttl(const std::string& name, const std::string& text, uint64_t& ttl_ms) {
  constexpr uint64_t longest = uint64_t{1} << 50; // Milliseconds; some 35,000 years.
  auto number = protocol::parse_whole<uint64_t>(text).value_or(0);
  auto unit = name == "ttl" ? 1000U : 1U;
  if (number == 0 || number > longest / unit)
    return make_problem("bad_parameter", fmt::format("{}={} (allowed: a whole number of {} from 1 up)", name,
                                                     text.substr(0, 64), unit == 1 ? "milliseconds" : "seconds"));
  ttl_ms = number * unit;
  return std::nullopt;
}

} // namespace crema::gateway::http
