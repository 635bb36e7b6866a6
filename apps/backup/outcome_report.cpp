#include "apps/backup/outcome_report.hpp"

#include "apps/client/any_node.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/transfer/cluster_reach.hpp"

#include <iostream>

namespace crema::cli {

void report_outcome(const std::vector<address>& nodes, const backup_point& x, std::optional<uint64_t> late_after_s,
                    uint64_t due_s) {
  std::vector<std::string> words{"KV.EVENTS", "BACKUP",
                                 !x.complete      ? "failed"
                                 : x.is_partial() ? "partial"
                                                  : "complete"};
  if (late_after_s)
    words.push_back(std::to_string(*late_after_s));
  if (auto except = exceptions_of(x); x.complete && !x.is_partial() && !except.empty())
    words.insert(words.end(), {"EXCEPT", except});
  if (due_s != 0)
    words.insert(words.end(), {"DUE", std::to_string(due_s)});
  std::string why;
  auto is_reported = false;
  node_search search{nodes, call_timeout};
  while (auto node = search.next({"KV.STATUS"})) {
    auto reply = node->call(words);
    std::string unanswered;
    auto status = ask(*node, {"KV.STATUS"}, unanswered);
    if (reply && !reply->is_error()) {
      if (!status || why_outdated(status->tree).empty())
        return;
      is_reported = true; // The other members may not hear of it, so the next address is told too.
      continue;
    }
    if (reply && reply->text.starts_with("NOPERM")) {
      why = "the user lacks the right +kv.events";
      break;
    }
    auto is_older =
        reply && (reply->text.starts_with("ERR unknown command") || reply->text.starts_with("ERR KV.EVENTS takes"));
    why = is_older ? "the nodes run an older release" : reply ? without_code(reply->text) : node->error();
    if (is_older && status)
      for (const auto& m : members_to_ask(status->tree))
        search.also({m.where});
  }
  // A run that has failed for lack of a node has said so already.
  if (why.empty() && x.complete)
    why = search.why();
  if (!why.empty() && !is_reported)
    std::cerr << "the cluster's status does not show this run: " << harmless(why) << "\n";
}

} // namespace crema::cli
