// Sums up the deleted and expired keys that a page of a listing passes, so that the answer need not name them
// (docs/internals/eventual.md, "Listing keys").
#pragma once

#include "actors/node_env.hpp"
#include "actors/replica/held_vnode.hpp"
#include "messages/sync.hpp"
#include "protocol/data/past.hpp"
#include "protocol/sync/scrub.hpp"

namespace crema {

class hidden_keys {
public:
  static constexpr protocol::tunable<size_t> keys_max{16'384, 1, 5}, bytes_max{size_t{4} << 20, 100, 1000};

  hidden_keys(const node_env& env, const protocol::ring& ring, const held_vnode& at);

  /// @param held the object's content_hashes::held.
  void add(std::string_view key, std::string_view object, uint64_t held);
  /// True if the page has to end, even if it has no other key.
  bool page_is_full() const;
  void write_to(scrub_found& found);

private:
  void learn(std::string_view key, std::string_view object);
  void condense();

  const node_env& env_;
  const protocol::ring& ring_;
  const held_vnode& at_;
  bool has_sessions_;
  size_t count_ = 0, bytes_ = 0;
  protocol::range_hash hash_;
  timestamp latest_ = 0;
  protocol::past past_;
};

} // namespace crema
