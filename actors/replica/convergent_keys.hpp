// A shard's access to the keys of crdt buckets, small and large (protocol/convergent/large/stored_key.hpp).
#pragma once

#include "actors/replica/key_turns.hpp"
#include "actors/replica/vnode_table.hpp"

namespace crema {

namespace protocol::convergent {
class row_store;
}

class convergent_keys {
public:
  using use_fn = std::function<void(protocol::convergent::stored_key& key)>;

  convergent_keys(env_ptr env, group_commit& commit, vnode_table& vnodes)
      : env_(std::move(env)), commit_(commit), vnodes_(vnodes), turns_(commit, env_->own_time) {}

  /// True once all members know periods and large keys.
  bool uses_periods() const { return vnodes_.ring().uses_periods(); }
  key_turns& turns() { return turns_; }
  const key_turns& turns() const { return turns_; }

  struct long_request {
    size_t source = 0;
    uint64_t id = 0;
    vnode_id vnode{};
    size_t bytes = 0;
    bool is_write = false;
  };
  /// Makes a job of a request, and tells its coordinator to wait longer. Refuses the request if the queue is full, if
  /// its turn comes too late, or if `serve` returns false because the vnode is gone.
  void queue(const long_request& x, std::function<bool(const answer_fn&)> serve, const answer_fn& answer);

  /// The key's record, with the writes in the batch. Empty: there is none.
  result<std::string> record_of(const held_vnode& at, std::string_view key);
  /// Calls `use` with the key of this record. It may write the batch. Fails if the store does, or if rows are damaged.
  result<void> open_record(held_vnode& at, std::string record, const answer_fn& answer, const use_fn& use);
  result<void> open(held_vnode& at, std::string_view key, const answer_fn& answer, const use_fn& use);
  /// Calls `use` with the rows of the vnode, and fails like open_record().
  result<void> with_rows(held_vnode& at, const answer_fn& answer,
                         const std::function<void(protocol::convergent::row_store&)>& use);

  /// A cold row makes key_turns::try_quickly() give up. Returns the load of the last such row, if there was one.
  std::shared_future<void> take_row_load() { return std::exchange(row_load_, {}); }

  // These two also serve other buckets.
  /// The whole object as it is in the store, without the batch and the cache. Empty: there is none.
  result<std::string> stored_object(const held_vnode& at, std::string_view key);
  /// Replaces the key by a peer's object or part. An empty one erases it.
  result<void> adopt(held_vnode& at, std::string_view key, std::string_view object, const answer_fn& answer);

  /// Erases some rows of keys that were removed or rebuilt. @returns true if it is to be called again.
  bool sweep(const answer_fn& answer);

private:
  class batch_rows;

  env_ptr env_;
  group_commit& commit_;
  vnode_table& vnodes_;
  std::shared_future<void> row_load_;
  key_turns turns_;
};

} // namespace crema
