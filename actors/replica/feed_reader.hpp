// The part of a shard's leaderless vnodes in the change feed: their marks, their pages, and how long their logs stay.
#pragma once

#include "actors/replica/convergent_keys.hpp"
#include "protocol/changes/feed_page.hpp"

namespace crema {

class feed_reader {
public:
  feed_reader(env_ptr env, group_commit& commit, vnode_table& vnodes, convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), vnodes_(vnodes), convergent_(convergent) {}

  /// @param known the hash of the clock that the cursor has.
  protocol::feed_mark mark_of(vnode_id id, uint64_t known);
  /// @param query an encoded protocol::page_query. @returns the encoded page.
  result<std::string> make_page(vnode_id id, std::string_view query, const answer_fn& answer);
  /// Advances held_vnode::kept. Called once per report.
  void age_logs();

private:
  env_ptr env_;
  group_commit& commit_;
  vnode_table& vnodes_;
  convergent_keys& convergent_;
};

} // namespace crema
