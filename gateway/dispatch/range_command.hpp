// KV.RANGE, and the parts of a range read that RESP and HTTP share.
#pragma once

#include "gateway/dispatch/call.hpp"
#include "protocol/range/range_page.hpp"
#include "protocol/range/range_query.hpp"

namespace crema::gateway::resp {

result<void> run_kv_range(call& c);

/// Fails while a member runs a release without range reads.
result<void> check_range_support(const environment& env);
client_request range_request(const protocol::bucket& bucket, std::string_view prefix,
                             const protocol::range_query& query);
/// The page refers to the reply. A failure has the error of a primary. @pre The request has succeeded.
result<protocol::range_page> range_page_in(const client_reply& reply, bool is_from_primary);

} // namespace crema::gateway::resp
