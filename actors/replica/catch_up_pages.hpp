// Catch-up: pages of the writes that a peer lacks, and pages of those that this shard lacked.
#pragma once

#include "actors/replica/convergent_keys.hpp"
#include "actors/replica/shard_clock.hpp"
#include "messages/sync.hpp"
#include "protocol/sync/missing_keys.hpp"

#include <list>

namespace crema {

class catch_up_pages {
public:
  /// The number of catch-ups whose progress is remembered between two pages.
  static constexpr protocol::tunable<size_t> ahead_max{64, 1, 2};
  /// An owner that lacks more dots than this is caught up as a whole, not key by key.
  static constexpr protocol::tunable<uint64_t> repair_dots_max{1000, 1, 8, protocol::limit_kind::overload};

  catch_up_pages(env_ptr env, group_commit& commit, shard_clock& clock, vnode_table& vnodes,
                 convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), clock_(clock), vnodes_(vnodes), convergent_(convergent) {}

  /// @param asker any number that distinguishes the peer from others.
  result<page_message> make_page(const page_request& request, const answer_fn& answer, uintptr_t asker = 0);
  result<page_applied> apply_page(const page_message& page, const answer_fn& answer);

  /// Adds to `keys` what the log has of the writes that a peer with this clock lacks.
  result<void> look_up(const held_vnode& at, const protocol::dot_clock& theirs, const std::string& only_key,
                       protocol::missing_keys& keys) const;
  /// The state of a key for a peer that has the clock `theirs`, and lacks these `dots` of the key. It is empty for the
  /// empty key, which stands for no key.
  result<std::string> expanded_state(held_vnode& at, const std::string& key, const std::vector<dot>& dots,
                                     const protocol::dot_clock& theirs, const answer_fn& answer) const;
  void forget_ahead(vnode_id vnode);
  void forget_abandoned();
  void count(std::map<std::string, uint64_t>& counters) const {
    counters.insert({{"pages_given", pages_}, {"dots_caught_up", dots_caught_up_}});
  }
  /// Applies one key of a page. @returns the number of dots that were new.
  result<size_t> apply_key(held_vnode& at, const protocol::key_page& page, const answer_fn& answer);

private:
  struct looked_ahead {
    vnode_id vnode;
    uintptr_t asker;
    protocol::missing_keys keys;
    uint64_t used; // In which report.
  };
  protocol::missing_keys take_ahead(vnode_id vnode, uintptr_t asker, const protocol::dot_clock& theirs);

  env_ptr env_;
  group_commit& commit_;
  shard_clock& clock_;
  vnode_table& vnodes_;
  convergent_keys& convergent_;
  std::list<looked_ahead> ahead_; // The most recently used one is last.
  uint64_t pages_ = 0, dots_caught_up_ = 0;
};

} // namespace crema
