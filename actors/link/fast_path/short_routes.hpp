// A cache of what CAF's broker knows behind three locks and four tables: which link leads to an actor of another node,
// and who has sent a frame. A node may have two links, and the broker may change between them. So the cache is emptied
// whenever the broker has run or read a frame, and when a link leaves.
#pragma once

#include "protocol/link/basp_gate.hpp"

#include <boost/unordered/unordered_flat_map.hpp>
#include <caf/actor_control_block.hpp>
#include <caf/io/fwd.hpp>

#include <cstdint>
#include <utility>

namespace crema {

class wide_scribe;

/// An actor of another node has also ended, as far as this handle goes, when the link to it was lost.
bool has_ended(caf::actor_control_block& actor);

/// For the thread of its loop only. Nothing is found while the broker has messages to handle: a batch would overtake
/// them.
class short_routes {
public:
  struct ends {
    caf::strong_actor_ptr sender, receiver;
  };

  void enter(wide_scribe& link);
  void leave(const wide_scribe& link);
  void forget();
  void has_run(const caf::resumable* actor);

  /// @returns null for an actor of this node, or of a link that was lost: the next link is not for it.
  wide_scribe* link_to(caf::actor_control_block& receiver);
  /// Of a frame that has come over `link`. No receiver: the broker has to deal with it.
  ends ends_of(wide_scribe& link, protocol::basp_gate::actors between);

private:
  struct outward {
    caf::weak_actor_ptr receiver; // So that no other actor gets its address.
    wide_scribe* link = nullptr;
  };
  struct inward {
    caf::strong_actor_ptr sender;
    caf::weak_actor_ptr receiver; // Of its last frame.
  };

  wide_scribe* look_up(caf::actor_control_block& receiver) const;
  bool is_open(caf::actor_control_block& there) const;

  caf::io::basp_broker* broker_ = nullptr;                 // Of all links; valid while there is one.
  boost::unordered_flat_map<int64_t, wide_scribe*> links_; // By the id of their handle.
  boost::unordered_flat_map<const caf::actor_control_block*, outward> outward_;
  boost::unordered_flat_map<std::pair<const wide_scribe*, caf::actor_id>, inward> inward_;
};

} // namespace crema
