// The part of a shard that gives a vnode to the refill of another node (refill.hpp), in pages.
#pragma once

#include "actors/replica/catch_up_pages.hpp"

namespace crema {

class refill_source {
public:
  refill_source(env_ptr env, group_commit& commit, shard_clock& clock, vnode_table& vnodes, convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), clock_(clock), vnodes_(vnodes), convergent_(convergent) {}

  result<fill_page> make_page(const fill_request& request, const answer_fn& answer);

private:
  result<void> replace_heads(held_vnode& at, fill_page& page, const answer_fn& answer);

  env_ptr env_;
  group_commit& commit_;
  shard_clock& clock_;
  vnode_table& vnodes_;
  convergent_keys& convergent_;
};

} // namespace crema
