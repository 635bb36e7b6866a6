// Decides for each bucket and partition whether its copies can move (docs/internals/sites.md, "Vacating").
//
// Invariant: a vnode gets other owners only if enough of its present owners are up to finish the move by rules R3, R5
// and V3. It keeps its number of copies, and with n_per_zone its number in each zone. No vnode depends on another.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/size_report.hpp"

#include <set>

namespace crema::protocol {

struct move_facts {
  std::set<node_id> absent{};      ///< No move begins that needs one of these.
  std::set<node_id> long_absent{}; ///< A move under way is given up if it needs one of these.
  /// The members that can take copies, and the bytes that each can take.
  std::map<node_id, uint64_t> room{};
  std::set<node_id> full{};                           ///< A move under way to one of these is given up.
  std::map<node_id, std::set<vnode_id>> incomplete{}; ///< The vnodes that their owners do not have whole.
  bool has_ordered_moves = false; ///< An operator's job is under way. Only moves of vacated members are given up.
};

struct vnode_moves {
  kept_rows kept;                       ///< The exceptions to the table.
  std::multiset<node_id> relieved;      ///< The vacated members, once for each copy that these moves take from them.
  std::map<node_id, std::string> stuck; ///< The vacated members that keep one, with the first reason.
  std::string first_exception{};        ///< The reason for the first of `kept`.
};

/// Each vnode follows `table` if it can. Otherwise other members replace its vacated owners, or it stays as it is.
/// @param x the present tables, with the members as they are to be. @pre it has no table of former owners.
vnode_moves choose_moves(const ring& x, const ring_table& table, move_facts facts, const bytes_by_vnode& bytes);

/// True if a vnode with these numbers stays in its group, and in the zones that it is promised, with `taker` in place
/// of `holder`.
bool may_replace(const ring& x, const quorums& numbers, const member& taker, const member& holder);
/// Whether `taker`, in place of `holder`, would be the row's only owner on its host, and its only one in its zone.
std::pair<bool, bool> stands_apart(const ring& x, const std::vector<node_id>& row, node_id holder, node_id taker);

} // namespace crema::protocol
