// A read across partitions that takes no locks (docs/internals/transactions.md). A round sends all pieces of the
// request at once, in one part for each lane that it asks. If no round succeeds, the request goes on as a
// strong_operation, with locks.
//
// Invariant: the reply comes from one round, and shows the committed state at the start of that round. Only a pipeline
// keeps replies of earlier rounds (divided_read.hpp).
#pragma once

#include "actors/modes/strong/strong_operation.hpp"
#include "protocol/modes/strong/reads/divided_read.hpp"
#include "protocol/modes/strong/reads/round_part.hpp"

#include <forward_list>

namespace crema {

class round_operation final : public strong_operation {
public:
  round_operation(operation_context& context, request_state t, uint64_t client, strong_requests::permits& permits,
                  protocol::strong::hot_keys& hints, strong_requests::round_counts& counts)
      : strong_operation(context, std::move(t), client, permits, hints), counts_(counts) {}

  void start() override;
  void on_answer(node_id from, replica_answer answer) override;
  void on_arrived(node_id node) override { read_ ? void() : strong_operation::on_arrived(node); }
  void on_lost(node_id node) override { read_ ? next_round() : strong_operation::on_lost(node); }
  void on_ring() override { read_ ? next_round() : strong_operation::on_ring(); }
  void on_deadline() override;

  /// The renewal of a permit may arrive after the reply.
  bool done() const override;
  uint8_t round() const override { return static_cast<uint8_t>(strong_operation::round() + rounds_); }
  void explain(explanation::fields& summary) const override;
  bool is_outdated(const protocol::ring& ring) const override { return read_ || strong_operation::is_outdated(ring); }

private:
  using piece = protocol::strong::divided_read::piece;
  struct question {
    piece* asks; // Null: it only renews a permit.
    partition_id partition;
    node_id backup;
  };
  struct part {
    node_id node;
    size_t lane;
    std::string encoded{};
    std::vector<question> questions{}; // Empty once it is answered.
  };

  void next_round();
  void use_locks();
  bool takes_rounds(node_id node) const;
  node_id nearest_backup(const protocol::strong::partition_roles& roles) const;
  /// These two return false if no replica can be asked.
  bool place(piece& x);
  bool place_at_primary(protocol::strong::round_question what, piece* x);
  void add(node_id node, const protocol::strong::round_question& what, piece* x);
  /// @returns false if the round has failed.
  bool take_results(protocol::byte_reader& in, part& asked);

  strong_requests::round_counts& counts_;
  std::optional<protocol::strong::divided_read> read_; // Empty once the request uses locks.
  std::vector<part> parts_;
  std::forward_list<std::string> answers_; // The replies of the pieces point into these.
  size_t open_pieces_ = 0;
  lease_instant round_began_{};
  protocol::strong::expiry_bounds deadlines_;
  uint8_t rounds_ = 0;
  uint8_t settling_rounds_ = 0; // The rounds that have settled some commands of a pipeline.
};

} // namespace crema
