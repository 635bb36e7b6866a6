// What a plan means: what is copied from where, whether less would do, and what is to be thought of. Part of
// topology_plan.hpp.
#pragma once

#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_plan.hpp"

#include <cstddef>
#include <vector>

namespace crema::protocol {

/// A new owner copies from an owner that is not gone; sources are chosen so that all give about as much.
/// @param made copies_to_make(from, ..., places).
/// @param members with their states.
std::vector<transfer> transfers(const ring_table& from, const std::vector<partition_copy>& made,
                                const std::vector<bucket_places>& places, const std::vector<member>& members,
                                const bytes_by_vnode& bytes);

/// Partitions of which nobody has a copy of some bucket any more.
uint32_t lost_partitions(const ring_table& owners, const std::vector<bucket_places>& places,
                         const std::vector<member>& members);

/// By how much nodes fall short of their shares, or exceed them, with what they had, and buckets of their copies: so
/// much must move, whatever one does.
/// @param had what counts as had already, by partition.
/// @param places of the buckets that get more copies.
size_t moves_at_least(const ring_table& had, const std::vector<bucket_places>& places, const topology_draft& draft);

/// Counts the partitions that `now` uses.
std::vector<node_share> shares(const ring& now, const ring_table& before, const ring_table& after,
                               const std::vector<member>& members);

/// Of what an operator should think before committing to `next`. None of it is an error.
std::vector<std::string> warnings(const ring& now, const topology_draft& draft, const ring_table& next);
/// The warnings about new names, about changes of buckets, and about the loss of a zone.
/// @param after the ring to be.
std::vector<std::string> bucket_warnings(const ring& now, const ring& after);

} // namespace crema::protocol
