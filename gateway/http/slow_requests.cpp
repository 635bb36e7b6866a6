#include "gateway/http/slow_requests.hpp"

#include "config/json_text.hpp"
#include "gateway/acl/rights.hpp"

#include <nlohmann/json.hpp>

namespace crema::gateway::http {

namespace {

using nlohmann::ordered_json;

constexpr size_t traces_max = 20;

ordered_json fields_json(const explanation::fields& fields) {
  auto all = ordered_json::object();
  for (const auto& [name, value] : fields)
    all[name] = value;
  return all;
}

ordered_json rows_json(const std::vector<explanation::fields>& rows) {
  auto all = ordered_json::array();
  for (const auto& row : rows)
    all.push_back(fields_json(row));
  return all;
}

ordered_json explained_json(const explanation* x) {
  if (x == nullptr)
    return nullptr;
  auto all = fields_json(x->summary);
  all["nodes"] = rows_json(x->nodes);
  all["exchanges"] = rows_json(x->exchanges);
  return all;
}

} // namespace

std::string slow_requests(const resp::environment& env, const acl::user& who) {
  auto requests = ordered_json::array();
  for (const auto& x : env.logs.slow.newest(SIZE_MAX))
    requests.push_back({{"id", x.id},
                        {"ended_s", x.ended_s},
                        {"micros", x.micros},
                        {"arguments", x.arguments},
                        {"client", x.client},
                        {"client_name", x.client_name}});
  auto traces = ordered_json::array();
  for (const auto& x :
       env.logs.traces.last(traces_max, {}, [&who](const auto& t) { return acl::may_see_trace(who, t.user); }))
    traces.push_back({{"id", x->id},
                      {"ended_ms", x->ended_ms},
                      {"micros", x->micros},
                      {"error", x->error},
                      {"bucket", x->bucket},
                      {"arguments", x->arguments},
                      {"client", x->client},
                      {"client_name", x->client_name},
                      {"user", x->user},
                      {"explained", explained_json(x->explained.get())}});
  auto of_peers = ordered_json::array();
  for (const auto& node : env.view().nodes)
    for (const auto& x : node.id != env.opts().self ? env.vitals.board.details_of(node.id).slow
                                                    : std::vector<resp::shared_slow_request>{})
      of_peers.push_back(
          {{"node", node.name}, {"ended_s", x.ended_s}, {"micros", x.micros}, {"text", x.text}, {"client", x.client}});
  ordered_json all{{"slower_than_us", env.logs.slow.slower_than_us.load()},
                   {"requests", std::move(requests)},
                   {"traces", std::move(traces)},
                   {"of_peers", std::move(of_peers)}};
  return json_text(all) + "\n";
}

} // namespace crema::gateway::http
