// The routes that show operators where a key lives, and which keys are large or busy. They are served while a node is
// drained too, and name only the keys that the user may read.
#include "base/whole_number.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/http/data_service.hpp"
#include "gateway/http/login.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

namespace crema::gateway::http {

namespace {

using nlohmann::ordered_json;

/// Keeps the ten rows with the highest number in this field, in that order.
void keep_top_rows(std::vector<ordered_json>& rows, const char* field) {
  constexpr size_t rows_max = 10;
  std::stable_sort(rows.begin(), rows.end(), [field](const auto& a, const auto& b) { return a[field] > b[field]; });
  rows.resize(std::min(rows.size(), rows_max));
}

void answer_json(const exchange_ptr& to, const std::string& json) {
  to->answer(make_response(to->asked(), status::ok, "application/json", json + "\n"));
}

/// @param allowed the name of the only parameter, or empty. @returns false if the request has been refused.
bool is_admitted(const exchange_ptr& to, std::optional<problem> denied, const std::string& allowed) {
  for (const auto& [name, value] : to->where().parameters)
    if (!denied && (allowed.empty() || name != allowed))
      denied = make_problem("bad_parameter", "unknown parameter '" + name.substr(0, 64) +
                                                 "' (allowed: " + (allowed.empty() ? "none" : allowed) + ")");
  if (denied)
    to->answer(refuse(to->asked(), *denied));
  return !denied;
}

} // namespace

void data_service::tell_replicas(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  const auto* given = to->where().parameter("key");
  auto key = given != nullptr ? *given : "";
  auto is_valid = !key.empty() && key.size() <= key_bytes_max;
  if (is_admitted(to,
                  is_valid ? may_run(*who, *bucket, {"kv.replicas", key})
                           : make_problem("bad_parameter", "the parameter key must name a key"),
                  "key"))
    node_.inspect_keys({bucket->id, key}, [to](const result<inspection_result>& found) {
      found ? answer_json(to, found->json) : to->answer(refuse(to->asked(), problem_of(found.error(), false)));
    });
}

void data_service::tell_busiest(const exchange_ptr& to, const acl::user& who) const {
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr || !is_admitted(to, may_use(who, *bucket, std::nullopt, {}), ""))
    return;
  std::map<std::string, double> sums;
  for (const auto& node : env_.view().nodes)
    for (const auto& x : env_.vitals.board.details_of(node.id).busiest)
      if (x.bucket == bucket->id && acl::may_read_key(who, *bucket, x.key, resp::find_command("scan")))
        sums[x.key] += x.per_second;
  std::vector<ordered_json> rows;
  for (const auto& [key, per_second] : sums) {
    put_bytes(rows.emplace_back(), "key", key);
    rows.back()["per_second"] = std::round(per_second * 100) / 100;
  }
  keep_top_rows(rows, "per_second");
  answer_json(to, json_text(ordered_json{{"keys", rows}}));
}

/// Examines one partition after the other, up to a limit. The cursor is "PARTITION:KEY", with the key in base64.
struct data_service::size_search : std::enable_shared_from_this<size_search> {
  static constexpr uint64_t keys_max = 100'000, steps_max = 512, duration_max_us = 1'000'000;

  data_service& service;
  exchange_ptr to;
  protocol::bucket bucket;
  acl::user_ptr who;
  uint32_t partitions = bucket.partitions_in_use(service.env_.opts().partitions);
  uint64_t ends_us = service.env_.steady_us() + duration_max_us;
  uint32_t index = 0;
  std::string after;
  uint64_t examined = 0, steps = 0, unread = 0;
  bool is_filtered = false; // Keys that the user may not read have taken the place of others.
  std::vector<ordered_json> rows;

  size_search(data_service& s, exchange_ptr x, protocol::bucket b, acl::user_ptr by)
      : service(s), to(std::move(x)), bucket(std::move(b)), who(std::move(by)) {}

  bool go_to(const std::string& cursor) {
    auto colon = cursor.find(':');
    auto number = protocol::parse_whole<uint32_t>(cursor.substr(0, colon));
    auto key = colon == std::string::npos ? std::nullopt : from_base64(cursor.substr(colon + 1));
    index = number.value_or(partitions);
    after = key.value_or("");
    return key && key->size() <= key_bytes_max && index < partitions;
  }

  void step() {
    if (index < partitions && examined < keys_max && ++steps <= steps_max && service.env_.steady_us() < ends_us) {
      auto partition = bucket.in_one_partition ? bucket.partition_of({}, service.env_.opts().partitions) : index;
      return service.node_.inspect_keys({bucket.id, after, static_cast<partition_id>(partition)},
                                        [self = shared_from_this()](auto found) { self->take(std::move(found)); });
    }
    answer_json(to, json_text(ordered_json{{"keys", rows},
                                           {"examined", examined},
                                           {"unread_partitions", unread},
                                           {"filtered", is_filtered},
                                           {"next", index < partitions
                                                        ? ordered_json(std::to_string(index) + ":" + to_base64(after))
                                                        : ordered_json()}}));
  }

  void take(result<inspection_result> found) {
    auto told = parse_json(found ? found->json : "");
    auto sizes = config::list_in(told, "sizes");
    for (size_t i = 0; found && i < std::min(sizes.size(), found->keys.size()); ++i)
      if (acl::may_read_key(*who, bucket, found->keys[i], resp::find_command("scan"))) {
        put_bytes(rows.emplace_back(), "key", found->keys[i]);
        rows.back().update(ordered_json(sizes[i]));
      } else {
        is_filtered = true;
      }
    keep_top_rows(rows, "bytes");
    examined += config::number_in(told, "examined");
    unread += found ? 0 : 1;
    after = found ? std::move(found->after) : "";
    index += after.empty() ? 1 : 0;
    step();
  }
};

void data_service::find_largest(const exchange_ptr& to, const acl::user_ptr& who) {
  const auto* bucket = bucket_of(to);
  if (bucket == nullptr)
    return;
  auto search = std::make_shared<size_search>(*this, to, *bucket, who);
  auto denied = may_use(*who, *bucket, std::nullopt, {});
  if (const auto* cursor = to->where().parameter("cursor"); !denied && cursor != nullptr && !search->go_to(*cursor))
    denied = make_problem("bad_parameter", "the cursor is not the `next` of an earlier answer");
  if (is_admitted(to, denied, "cursor"))
    search->step();
}

} // namespace crema::gateway::http
