// The gateway's way into the actors: client_backend over coordinator and node handles. Thread-safe.
#pragma once

#include "messages/client.hpp"
#include "messages/local.hpp"

#include <caf/all.hpp>

#include <vector>

namespace crema {

class actor_backend final : public client_backend {
public:
  actor_backend(caf::actor node, std::vector<caf::actor> coordinators, uint32_t partitions)
      : node_(std::move(node)), coordinators_(std::move(coordinators)), partitions_(partitions) {}

  void submit(client_batch batch) override;
  void status(std::function<void(std::string json)> answer) override;
  void sync_point(uint64_t id, std::function<void(std::string json)> answer) override;
  void repair(repair_order order, std::function<void(std::string json)> answer) override;
  void topology(topology_order order, std::function<void(std::string json)> answer) override;
  void publish(std::string channel, std::string text, bool sharded, std::vector<node_id> unsubscribed) override;
  void send_note(node_id to, std::string note) override;
  void share_script(script_news news, std::function<void()> done) override;
  void count_keys(bucket_id bucket,
                  std::function<void(std::optional<uint64_t> count, std::string error)> answer) override;
  void list_keys(key_query query, std::function<void(key_page)> answer) override;
  void read_changes(protocol::feed_query query, std::function<void(protocol::feed_result)> answer) override;
  void inspect_keys(inspection what, std::function<void(result<inspection_result>)> answer) override;

private:
  caf::actor node_;
  std::vector<caf::actor> coordinators_;
  uint32_t partitions_;
};

} // namespace crema
