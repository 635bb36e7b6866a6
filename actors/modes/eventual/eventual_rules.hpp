// The replicas of eventual buckets: a write gets its dot from one owner and goes to the others as a delta
// (docs/internals/eventual.md, "Dots").
#pragma once

#include "actors/modes/eventual/convergent_writes.hpp"
#include "actors/replica/partition_rules.hpp"
#include "protocol/data/past.hpp"

#include <optional>
#include <string>
#include <vector>

namespace crema {

class eventual_rules final : public partition_rules {
public:
  explicit eventual_rules(shard_context context) : context_(context) {}

  void handle(size_t source, replica_op& op, held_vnode* at, const answer_fn& answer) override;
  bool reads_first(const replica_op& op) const override;
  bool may_take_long(const replica_op& op) const override;
  /// Adds the timestamp of any newer stored value to the acknowledgement of a write
  /// (docs/internals/eventual.md, "Later writes win").
  void on_written() override;
  void count(std::map<std::string, uint64_t>& counters) const override;

private:
  /// A write that may have lost to the stored value. on_written() compares the two.
  struct comparison {
    size_t write; // Index into the shard's writes.
    vnode_id vnode;
    std::string key;
    dot id;
  };

  void put(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer);
  void amend(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer);
  void apply(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer);
  result<void> check_siblings(const replica_op& op, const held_vnode& at, protocol::dot_clock& context,
                              const answer_fn& answer);
  bool removes_value(const replica_op& op, const held_vnode& at) const;
  bool lacks_room_for(const replica_op& op, const held_vnode& at) const;
  void answer_when_durable(size_t source, replica_answer a, const protocol::bucket& bucket);

  shard_context context_;
  convergent_writes convergent_{context_};
  std::vector<comparison> comparisons_;
  uint64_t last_link_ = 0; // The link number of the last pipelined put that got a dot here.
  protocol::past chain_;   // The dependencies of the next put in that pipeline.
  uint64_t given_ = 0, applied_ = 0, kept_aside_ = 0, known_ = 0, compared_ = 0;
};

} // namespace crema
