// Finds out the sizes of all buckets when a status or a plan needs them. An idle cluster sends nothing for this.
//
//   ring manager ──▶ the ring manager of each member ──▶ its replicas (strong partitions)
//                                                    ──▶ its coordinators (request rates)
//                                                    ──▶ its sampler (leaderless partitions)
#pragma once

#include "actors/interfaces.hpp"
#include "actors/shared/return_address.hpp"
#include "protocol/sizes/cluster_sizes.hpp"
#include "protocol/sizes/report_round.hpp"

namespace crema {

struct ring_manager_state;

class size_survey {
public:
  size_survey(ring_manager_state& manager, const ring_manager_options& options);
  ~size_survey();
  size_survey(const size_survey&) = delete;
  size_survey& operator=(const size_survey&) = delete;

  /// Renews known(), and calls `then` within about a second, whichever members answer.
  void survey(std::function<void()> then);
  /// True if known() is a second old at most. Otherwise a survey begins.
  bool ensure_recent();
  const std::shared_ptr<const protocol::cluster_sizes>& known() const { return known_; }
  /// The answers behind known(), by the index of the member.
  const std::map<uint32_t, protocol::size_report>& reports() const { return members_.reports(); }

  /// Measures this node alone.
  void measure(std::function<void(const protocol::size_report&)> then);
  void on_sample(protocol::size_report sample);
  void on_unlinked(node_id peer);
  /// Ends the rounds that are complete or overdue. Called at every tick.
  void advance();

private:
  void ask(protocol::report_round& round, uint32_t source, const caf::actor& whom, uint16_t version);
  void ask_sampler();

  ring_manager_state& manager_;
  std::vector<caf::actor> parts_; // The sources of `own_`. The sampler has the next number.
  size_sampler sampler_;
  std::shared_ptr<return_address> address_ = std::make_shared<return_address>();
  protocol::report_round own_{std::chrono::milliseconds{600}}, members_{std::chrono::seconds{1}};
  std::vector<std::function<void(const protocol::size_report&)>> waiting_for_own_;
  std::vector<std::function<void()>> waiting_for_members_;
  std::shared_ptr<const protocol::cluster_sizes> known_ = std::make_shared<protocol::cluster_sizes>();
  uint64_t known_epoch_ = 0;
  std::chrono::nanoseconds recent_until_{};
};

} // namespace crema
