#include "gateway/http/history.hpp"

#include "base/whole_number.hpp"
#include "config/json_text.hpp"
#include "gateway/http/problem.hpp"

#include <nlohmann/json.hpp>

namespace crema::gateway::http {

response history_for(const resp::environment& env, const exchange& of) {
  using nlohmann::ordered_json;
  uint64_t after_s = 0;
  for (const auto& [name, value] : of.where().parameters) {
    auto number = name == "after" ? protocol::parse_whole<uint64_t>(value) : std::nullopt;
    if (!number)
      return refuse(of.asked(), make_problem("bad_parameter", "the only parameter is after, in seconds since 1970"));
    after_s = *number;
  }
  auto members = ordered_json::array();
  for (const auto& node : env.view().nodes) {
    auto samples = ordered_json::array();
    for (const auto& x : env.vitals.board.samples_of(node.id, after_s))
      samples.push_back(x.numbers);
    members.push_back(
        {{"name", node.name}, {"page", env.vitals.board.details_of(node.id).page}, {"samples", std::move(samples)}});
  }
  ordered_json all{
      {"now_s", env.cluster_ms() / 1000}, {"fields", resp::vital_sample::names}, {"members", std::move(members)}};
  return make_response(of.asked(), status::ok, "application/json", json_text(all) + "\n");
}

} // namespace crema::gateway::http
