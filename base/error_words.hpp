// What went wrong, for people: cause and, where there is one, cure. to_string() has the names, for programs.
#pragma once

#include "base/result.hpp"
#include "base/types.hpp"

#include <string_view>
#include <utility>

namespace crema {

/// Parts of error texts by which the command line decides, because a reply has nothing but its text. The command line
/// also talks to nodes of older releases, so these words must not change.
namespace phrase {
constexpr const char* outcome_unknown = "outcome unknown";
constexpr const char* eventual_only = "is for eventual buckets";
constexpr const char* not_primary = "is not the primary";
constexpr const char* become_member = "to become a member";
constexpr const char* force_epoch = "force-epoch";
constexpr const char* members_change = "a change of members is under way";
constexpr const char* needs_rebalance = "a plan with `+ rebalance`";
} // namespace phrase

/// Marks the failure of a write that may have happened, and says so once in its text.
inline failure with_unknown_outcome(failure x) {
  if (!std::exchange(x.outcome_unknown, true))
    x.text.append("; ").append(phrase::outcome_unknown);
  return x;
}

constexpr std::string_view in_words(errc code) {
  switch (code) {
  case errc::ok:
    return "no error";
  case errc::timeout:
    return "no quorum of answers before the deadline";
  case errc::no_quorum:
    return "too few owners can be reached";
  case errc::busy:
    return "too many requests in flight, try again later";
  case errc::too_big:
    return "the key or value is longer than allowed";
  case errc::invalid_context:
    return "the context is damaged, or belongs to another key";
  case errc::too_many_siblings:
    return "too many siblings: read the key with KV.GET and write with its CONTEXT";
  case errc::storage_failure:
    return "the store failed: see the node's log";
  case errc::stale_epoch:
    return "the members or buckets have just changed, try again";
  case errc::not_owner:
    return "the node does not own this partition: try again";
  case errc::clock_skew:
    return "a time too far in the future: compare the clocks of the nodes";
  case errc::unknown_version:
    return "the nodes speak no common version of messages: upgrade the older one";
  case errc::shutting_down:
    return "the node is about to stop: ask another one";
  case errc::unknown_outcome:
    return "an owner was lost while it wrote; the write may have happened";
  case errc::incomplete:
    return "the node is still being filled";
  case errc::behind:
    return "the replica is too far behind to catch up and needs a full copy";
  case errc::late:
    return "the message came too late, nothing was done";
  case errc::removed:
    return "the sender has been removed from the cluster";
  case errc::bad_request:
    return "the request is invalid";
  case errc::unseen:
    return "no owner in reach has all that this session has seen";
  case errc::not_allowed:
    return "the user lacks a right";
  case errc::moved:
    return "the bucket has just been sharded; nothing was done";
  case errc::no_space:
    return "the disk is full, so commands that add data are refused: delete keys, or add disk space";
  }
  return "an error that this version does not know";
}

} // namespace crema
