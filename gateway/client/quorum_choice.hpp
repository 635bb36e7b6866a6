// The quorums that a client has chosen for a command, a connection (KV.QUORUM), or an HTTP request.
#pragma once

#include "protocol/ring/bucket.hpp"

#include <string_view>

namespace crema::gateway::resp {

struct quorum_choice {
  protocol::quorum_level read, write, read_owners, write_owners;

  struct option {
    std::string_view name;
    protocol::quorum_level quorum_choice::* level;
    bool is_for_writes, counts_owners;

    std::optional<protocol::quorum_level> parse(std::string_view text) const {
      return counts_owners ? protocol::quorum_level::parse_for_owners(text) : protocol::quorum_level::parse(text);
    }
  };
  static constexpr option options[] = {{"r", &quorum_choice::read, false, false},
                                       {"w", &quorum_choice::write, true, false},
                                       {"pr", &quorum_choice::read_owners, false, true},
                                       {"pw", &quorum_choice::write_owners, true, true}};

  /// Null if there is no such option, or if it is W or PW and the command does not write.
  static const option* option_named(std::string_view name, bool writes) {
    for (const auto& x : options)
      if (name == x.name && (writes || !x.is_for_writes))
        return &x;
    return nullptr;
  }

  /// Sets the levels that the request does not have yet. A connection can select a bucket without n_per_zone after it
  /// has chosen `local`, which then means `quorum`.
  template <class Request>
  void apply_to(Request& request, const protocol::bucket& bucket) const {
    auto fill = [&bucket](protocol::quorum_level& target, protocol::quorum_level chosen) {
      if (chosen.is_local() && bucket.zones.n_per_zone == 0)
        chosen.level = protocol::quorum_level::kind::quorum;
      if (target.is_default())
        target = chosen;
    };
    fill(request.read, read);
    fill(request.write, write);
    fill(request.read_owners, read_owners);
    fill(request.write_owners, write_owners);
  }
};

} // namespace crema::gateway::resp
