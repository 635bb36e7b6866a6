// Where members are reached now. The ring says where they were when they became members, and a file where somebody
// believes them; each node knows its own address, and announces it.
//
// Invariant: of each member the entry with the largest stamp wins, everywhere. Only the member itself gives stamps, a
// larger one at each of its starts; so what it announced last wins, whoever hears of it in which order.
#pragma once

#include "protocol/ring/ring.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace crema::protocol {

struct address {
  std::string host;
  uint16_t peer_port = 0, resp_port = 0;
  friend bool operator==(const address& a, const address& b) {
    return std::tie(a.host, a.peer_port, a.resp_port) == std::tie(b.host, b.peer_port, b.resp_port);
  }
  friend bool operator<(const address& a, const address& b) {
    return std::tie(a.host, a.peer_port, a.resp_port) < std::tie(b.host, b.peer_port, b.resp_port);
  }
};

/// What a member says of itself; passed on by others.
struct announced_address {
  node_id node{};
  address where;
  uint64_t stamp = 0;
};

class address_book {
public:
  /// A start of node `self`: it listens at `own`, and its file says this of members, by name.
  ///
  /// A cluster that has moved, or is a copy of one, has a file with new addresses for all. Then what was remembered is
  /// forgotten: the original may live there, and must not be dialled.
  void begin(const ring& now, node_id self, const address& own, const std::map<std::string, address>& filed);

  /// @returns whether this is news, to be kept and passed on. What is wrong of `self` is answered with a larger stamp.
  bool learn(const announced_address& x);

  /// Where a member of `now` may be, the likeliest first. Empty: nobody knows.
  std::vector<address> places_of(const ring& now, const member& m) const;
  /// The ring with the addresses of today. Who cannot be found has host "".
  ring with_addresses(ring x) const;
  /// What follows on `now`, with the addresses of today of those who are members already.
  ring with_addresses(const ring& now, ring next) const;
  /// All that members have announced.
  std::vector<announced_address> announced() const;

  std::string encode() const;
  /// @returns nothing if the bytes are malformed.
  static std::optional<address_book> decode(std::string_view bytes);

private:
  node_id self_{};
  uint64_t distrusted_ = 0; ///< Rings up to this epoch have addresses from before the cluster moved as a whole.
  std::map<node_id, announced_address> entries_;
  std::map<node_id, address> filed_; ///< As of the last start.
  std::set<node_id> news_;           ///< Of whom the file says something else than at the start before.
};

} // namespace crema::protocol
