#include "apps/import/source_guard.hpp"

#include "apps/import/findings.hpp"
#include "base/whole_number.hpp"

namespace crema::cli::importer {

source_guard::view source_guard::look(const address& where, bool is_linked) {
  auto info = read_info(where);
  abort_hopeless_failover(info, is_linked);
  view x{{}, info_field(info, "master_replid")};
  x.offset = protocol::parse_whole<uint64_t>(info_field(info, "master_repl_offset")).value_or(0);
  if (!info_field(info, "shutdown_in_milliseconds").empty())
    x.objection = "the source is shutting down";
  else if (lacks_replicas(info, is_linked))
    x.objection = "the source has too few other replicas for min-replicas-to-write";
  return x;
}

std::string source_guard::read_info(const address& where) {
  if (client_ && !(client_->where() == where))
    client_.reset();
  if (auto now = std::chrono::steady_clock::now(); !client_ && may_ask_info_ && now >= next_connect_) {
    next_connect_ = now + std::chrono::seconds{1};
    if (auto connected = server_.connect(where)) // The link reports why a master cannot be reached.
      client_ = std::move(*connected);
  }
  auto info = client_ ? client_->call({"INFO"}) : std::nullopt;
  if (info && is_forbidden(*info)) {
    may_ask_info_ = false;
    remark("the source refuses INFO, so it counts the import for min-replicas-to-write");
  }
  if (!info || !may_ask_info_)
    client_.reset();
  return client_ && info ? std::move(info->text) : "";
}

/// INFO has the number of good replicas only if the source needs some. Without CONFIG, it is taken to need one.
bool source_guard::lacks_replicas(const std::string& info, bool is_linked) {
  auto good = protocol::parse_whole<uint64_t>(info_field(info, "min_slaves_good_slaves"));
  if (!good || info_field(info, "role") != "master")
    return false;
  auto told = may_ask_config_ ? client_->call({"CONFIG", "GET", "min-replicas-to-write"}) : std::nullopt;
  may_ask_config_ = may_ask_config_ && !(told && is_forbidden(*told));
  auto needed =
      told && told->elements.size() == 2 ? protocol::parse_whole<uint64_t>(told->elements[1].text) : std::nullopt;
  return *good < needed.value_or(1) + (is_linked ? 1 : 0);
}

/// Without the import, the source would have refused that FAILOVER. With it, the source pauses its writers for good.
void source_guard::abort_hopeless_failover(const std::string& info, bool is_linked) {
  auto is_only_replica = is_linked && info_field(info, "connected_slaves") == "1";
  if (info_field(info, "master_failover_state") != "waiting-for-sync") {
    was_only_replica_ = is_only_replica || !is_linked;
    return;
  }
  if (!std::exchange(was_only_replica_, false) || !is_only_replica)
    return;
  auto aborted = client_->call({"FAILOVER", "ABORT"});
  remark(
      std::string{"FAILOVER at the source has no replica but the import, which cannot take over: "} +
      (aborted && !aborted->is_error() ? "it was aborted" : "send FAILOVER ABORT to let the source's writers go on"));
}

} // namespace crema::cli::importer
