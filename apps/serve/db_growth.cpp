#include "apps/serve/db_growth.hpp"

#include "apps/serve/serve_config.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "config/topology_changes.hpp"
#include "protocol/topology/topology_growth.hpp"

namespace crema::cli::serving {

bool db_growth::advance(const protocol::ring& ring, client_backend& node, spdlog::logger& log) {
  // Clients wait meanwhile, and so does an operator who has to force an epoch.
  constexpr std::chrono::seconds patience{5};
  if (has_given_up_ || protocol::count_of_dbs(ring.settings) >= wanted_)
    return true;
  if (outcome_.valid()) {
    if (outcome_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      return false;
    take_outcome();
  }
  if (give_up_at_ && clock::now() > *give_up_at_) {
    log.warn("databases: the cluster keeps {} dbs, and the next start tries again to make them {}: {}",
             protocol::count_of_dbs(ring.settings), wanted_, error_);
    return has_given_up_ = true;
  }
  if (!error_.empty() && !give_up_at_)
    give_up_at_ = clock::now() + patience;
  if (ring.epoch < awaited_epoch_ || clock::now() < retry_at_)
    return false;
  auto answer = std::make_shared<std::promise<std::string>>();
  outcome_ = answer->get_future();
  node.topology(next_order(ring), [answer](std::string json) { answer->set_value(std::move(json)); });
  return false;
}

/// A number or a name that another bucket has is left to that bucket.
topology_order db_growth::next_order(const protocol::ring& ring) {
  topology_order order;
  if (!plan_.empty()) {
    order.what = topology_order::kind::commit;
    order.plan = std::exchange(plan_, {});
    return order;
  }
  auto changes = nlohmann::json::array();
  for (auto db = protocol::count_of_dbs(ring.settings); db < wanted_; ++db) {
    auto is_there = [db](const protocol::bucket& b) { return b.db == db || b.name == protocol::name_of_db(db); };
    if (changes.size() < config::topology_changes_max && none_of(ring.buckets, is_there))
      changes.push_back({{"create-bucket", db_of_redis(db, sharded_)}});
  }
  if (changes.empty()) {
    const auto* name = protocol::setting::databases;
    order.what = topology_order::kind::users;
    order.users = {{name, std::string{ring.settings.text_of(name)}, std::to_string(wanted_), true}};
    return order;
  }
  order.what = topology_order::kind::plan;
  order.changes = std::get<0>(config::topology_changes_from_json(json_text(changes)));
  return order;
}

void db_growth::take_outcome() {
  constexpr std::chrono::milliseconds pause{250};
  auto told = nlohmann::json::parse(outcome_.get(), nullptr, false);
  if (told.contains("error")) {
    error_ = config::text_in(told, "error");
    retry_at_ = clock::now() + pause;
  } else if (told.contains("id")) {
    plan_ = config::text_in(told, "id");
  } else {
    awaited_epoch_ = config::number_in(told, "epoch");
    error_.clear();
    give_up_at_.reset();
  }
}

} // namespace crema::cli::serving
