// The question for sizes, which is asked only for a status or a plan (actors/ring_manager/size_survey.hpp). Since
// version 28.
#pragma once

#include "messages/versioned.hpp"
#include "protocol/sizes/size_report.hpp"

namespace crema {

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, vnode_id& x) {
  return f(caf::meta::type_name("crema::vnode_id"), x.bucket, x.partition);
}

namespace protocol {

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, vnode_size& x) {
  return f(caf::meta::type_name("crema::vnode_size"), x.vnode.bucket, x.vnode.partition, x.keys, x.bytes);
}

} // namespace protocol

/// Ring manager -> the ring managers of peers, and its own node's replicas and coordinators. -> sizes_reply
struct sizes_request {
  uint16_t version = message_version_newest;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, sizes_request& x) {
    return inspect_versioned(f, "crema::sizes_request", x.version);
  }
};

struct sizes_reply {
  uint16_t version = message_version_newest;
  protocol::size_report report;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, sizes_reply& x) {
    return inspect_versioned(f, "crema::sizes_reply", x.version, x.report.vnodes, x.report.requests_per_second,
                             since(first_with_confirmed_copies, x.version, x.report.complete),
                             since(first_with_confirmed_copies, x.version, x.report.epoch_voted));
  }
};

} // namespace crema
