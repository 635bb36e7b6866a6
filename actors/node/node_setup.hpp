// From a checked configuration and an open store to what the actors are given: members, ring, fingerprint.
#pragma once

#include "actors/node_env.hpp"
#include "config/first_ring.hpp"
#include "storage/store.hpp"

#include <memory>
#include <string>

namespace crema {

using config::claim_ring;

/// The persisted ring, or, in a new store, claim_ring(), persisted now. A later version of crema may deal partitions
/// out differently; what is on disk stays where it is.
struct ring_result {
  protocol::ring_ptr ring; ///< Null on error.
  std::string error;
  bool misconfigured = false; ///< The error is the configuration's, not the store's.
  uint64_t origin = 0;        ///< protocol::ring::origin, also in epoch 1. On disk: files change.
};
/// @param new_origin of a cluster that is founded now; 0: derived from `config`, so that all its founders agree.
ring_result load_or_claim_ring(storage::store& store, const config::cluster_config& config, uint64_t new_origin = 0);

/// Puts the ring that a new node was told of into its store: it begins with that, and forgets an earlier removal.
/// @returns an error, or nothing.
std::string adopt_ring(storage::store& store, const protocol::ring& ring);

/// Makes what the store of a copied node says of its cluster that of another one, called as in `config`: with addresses
/// from there, and an origin that all copies come to alike. May be repeated.
/// @returns an error, or nothing.
std::string make_own_cluster(storage::store& store, const config::cluster_config& config,
                             const std::string& old_cluster);

/// Has this node, of the given data directory, left for good? If its ring says that it was removed, but it was never
/// told that enough others know (note_left), it may be the only one that does: it has to start again, to tell them.
/// @param directory not 0.
bool has_left(const storage::store& store, const protocol::ring& ring, const std::string& name, uint64_t directory);
/// Records that a member has refused this node as removed. The stored ring may be older, and still name it. On disk
/// when it returns.
storage::status note_left(storage::store& store);

/// Fills an env for node `name` of `config`, a member or one that was removed. The caller adds time, log and
/// incarnation.
/// @param origin ring_result::origin; 0: that of a cluster that `config` founds.
std::shared_ptr<node_env> make_env(config::cluster_config config, const std::string& name, protocol::ring_ptr ring,
                                   uint64_t origin = 0, shared_handle shared = {});

/// What a node says in its hello that was started with these buckets.
uint64_t fingerprint_with(const node_env& env, const std::vector<config::bucket_config>& buckets);

} // namespace crema
