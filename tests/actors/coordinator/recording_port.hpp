// Remembers what leaves a request request table.
#pragma once

#include "actors/coordinator/operation.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace crema {

struct recording_port final : request_port {
  void send(node_id to, replica_op op) override { sent.emplace_back(to, std::move(op)); }
  void note_everywhere(vnode_id /*vnode*/, const dot& write) override { everywhere.push_back(write); }
  void reply(const std::shared_ptr<reply_sink>& /*sink*/, client_reply r) override { replies.push_back(std::move(r)); }
  void repair(repair_wanted wanted) override { repairs.push_back(std::move(wanted)); }
  void want_ring() override {}
  size_t request_group(node_id, partition_id) const override { return 0; }

  std::vector<std::pair<node_id, replica_op>> sent;
  std::vector<dot> everywhere;
  std::vector<client_reply> replies;
  std::vector<repair_wanted> repairs;
};

} // namespace crema
