// A request for a strong bucket: the primary of its partition carries it out. If that one is lost, or another one is
// named, the next is asked. The request has a name, so it happens once.
//
// A request that needs its outcome does not end at its deadline if it may have run. It sends inquiries until a primary
// can tell (protocol/modes/strong/blocking/awaited_notes.hpp), and is sent again if it has not run.
//
// The primary reports progress on a long request, and on those that wait behind it. The operation then probes while its
// client is connected, and each answer moves its deadline. If a primary falls silent during a long request, the request
// may be the cause, so the next primary is only asked whether it has taken effect. While the request is being
// committed, the operation waits for up to a minute beyond its deadline, but sends no copy, because the reply may be
// forgotten by then.
//
// When a sharding job has retired the bucket, the request moves to the successor, but only if no copy of it has run.
//
// The primary may let this node look at the partition by itself for a while
// (protocol/modes/strong/primary/committed_reads.hpp).
#pragma once

#include "actors/modes/strong/strong_requests.hpp"

#include <atomic>
#include <string>

namespace crema {

class strong_operation : public operation {
public:
  /// @param client names this coordinator, of this process.
  strong_operation(operation_context& context, request_state t, uint64_t client, strong_requests::permits& permits,
                   protocol::strong::hot_keys& hints)
      : operation(context, std::move(t)), permits_(permits), hints_(hints), client_(client), number_(id),
        deadline_(began + primary_timeout(context.env->config)) {}
  ~strong_operation() override;

  void start() override;
  void on_answer(node_id from, replica_answer answer) override;
  void on_arrived(node_id /*node*/) override { ask_primary(); }
  void on_lost(node_id node) override;
  void on_ring() override { ask_primary(); }
  void hedge(bool soon) override;
  bool on_sending() override;
  void on_deadline() override;

  bool writing() const override { return true; }
  bool done() const override { return true; }
  uint8_t round() const override { return round_; }
  void explain(explanation::fields& summary) const override;
  std::string_view waits_for() const override { return waits_for_; }
  bool has_primary() const override { return true; }
  bool is_outdated(const protocol::ring& ring) const override;
  /// A retired bucket is not dropped while it has the reply to a pop that is still awaited.
  bool outlives_bucket() const override { return !may_have_run() || request.read_only || request.needs_outcome; }

protected:
  void finish(std::string encoded, uint64_t hot_key = 0);
  void give_up(const std::string& why);

  strong_requests::permits& permits_;

private:
  void follow_hint();
  partition_id partition_of(const std::string& key) const;
  bool is_common_home_writable() const;
  bool leave_common_home();
  bool is_retired() const { return bucket->stage == protocol::bucket_stage::retired; }
  bool read_here();
  void ask_primary();
  bool may_have_run() const { return may_have_run_ || unanswered_; }
  bool would_wait_in_vain() const;
  bool needs_partition_in_lasting_outage() const;
  /// For a request that has been refused or cannot be sent.
  void wait_or_give_up();
  bool would_be_left_open(const protocol::strong::partition_roles& known) const;
  bool may_yet_be_refused() const;
  bool has_silenced_primary(const protocol::strong::partition_roles& known) const;
  void on_progress(const replica_answer& answer);
  void probe();
  bool has_client_left();
  void inquire();
  void abandon(const char* why);
  void on_inquiry_answer(std::string encoded);
  std::string cause_of_delay() const;
  void try_again_later();
  const protocol::strong::partition_roles* roles() const;

  protocol::strong::hot_keys& hints_;
  uint64_t client_;
  uint64_t number_;
  uint64_t script_ = 0; // As from writing_script_of(), if the request may follow hints.
  protocol::monotonic deadline_;
  protocol::monotonic commits_until_{}; // The answer is awaited until then, even after the deadline.
  lease_instant asked_at_{};            // When the primary was last asked.
  uint8_t round_ = 0;
  uint64_t asked_ = 0;        // How often the primary was asked.
  bool waits_ = false;        // For a primary that can be asked.
  bool reads_here_ = false;   // Here: the primary is asked next, if this owner cannot tell.
  bool unanswered_ = false;   // A primary has the request.
  bool may_have_run_ = false; // An earlier copy was not refused as not run.
  bool inquires_ = false;
  bool probes_ = false;                         // A probe is due at the next hedge.
  std::optional<node_id> long_at_;              // The primary that runs the request in slices, and has not answered it.
  const char* not_sent_again_ = nullptr;        // If set, the reason why only the outcome is asked for.
  std::shared_ptr<std::atomic<bool>> has_left_; // The client has hung up. Null before the first check.
  uint8_t lost_primaries_ = 0;                  // Primaries that were lost while the request was in flight.
  std::string refusal_, waits_for_;
};

} // namespace crema
