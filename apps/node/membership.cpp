#include "apps/node/membership.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "base/text.hpp"

#include <fmt/format.h>

namespace crema::cli {

std::string membership::explain(const std::string& node, bool runs) const {
  auto all = joined(names, ", ", harmless);
  auto cure = runs ? fmt::format("to let it in: crema ctl plan join {}, then crema ctl commit", node)
                   : std::string{"to let it in, give it an empty data_dir and start it with --join"};
  return fmt::format("{} is no member of the cluster, which is {} now; {}", node, all, cure);
}

std::optional<membership> membership_now(const config::cluster_config& config) {
  std::optional<membership> result;
  uint64_t newest = 0;
  for (const auto& node : config.nodes) { // Also at the address of one that is not to run: another may be there.
    std::string why;
    auto told = ask_at({{node.host, node.resp_port}}, {"KV.TOPOLOGY", "SHOW"}, why, std::chrono::seconds{1});
    auto epoch = told ? number_in(told->tree, "epoch") : 0;
    if (epoch <= newest || text_in(told->tree, "cluster") != config.cluster)
      continue;
    newest = epoch;
    result.emplace();
    for (const auto& m : list_in(told->tree, "members"))
      if (auto state = text_in(m, "state"); state != "gone")
        result->names.insert(text_in(m, "name"));
  }
  return result;
}

} // namespace crema::cli
