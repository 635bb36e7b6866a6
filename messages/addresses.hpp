// Node <-> node: where members are reached now (protocol/ring/address_book.hpp). Since version 14.
#pragma once

#include "base/types.hpp"
#include "messages/versioned.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema {

constexpr uint16_t first_with_addresses = 14;

/// protocol::announced_address.
struct address_note {
  node_id node{};
  std::string host;
  uint16_t peer_port = 0, resp_port = 0;
  uint64_t stamp = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, address_note& x) {
    return f(caf::meta::type_name("crema::address_note"), x.node, x.host, x.peer_port, x.resp_port, x.stamp);
  }
};

/// Root -> peer's ring manager, which passes it on to its root: all that it knows at a new link, and what is news.
struct address_notes {
  uint16_t version = message_version_newest;
  std::vector<address_note> notes;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, address_notes& x) {
    return inspect_versioned(f, "crema::address_notes", x.version, x.notes);
  }
};

} // namespace crema
