// The data over HTTP: single keys, many of them in one request, and listings.
#pragma once

#include "gateway/context/causal_session.hpp"
#include "gateway/context/environment.hpp"
#include "gateway/http/exchange.hpp"
#include "gateway/http/key_operation.hpp"
#include "gateway/http/node_calls.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace crema::gateway::http {

class data_service {
public:
  data_service(resp::environment& env, node_calls& node) : env_(env), node_(node) {}

  /// GET /buckets
  void tell_buckets(const exchange_ptr& to, const acl::user& who) const;
  /// GET, PUT, POST, DELETE /buckets/{bucket}/keys/{key}
  void one_key(const exchange_ptr& to, const acl::user_ptr& who);
  /// POST /buckets/{bucket}/keys
  void many_keys(const exchange_ptr& to, const acl::user_ptr& who);
  /// GET /buckets/{bucket}/keys
  void list_keys(const exchange_ptr& to, const acl::user_ptr& who);
  /// GET /buckets/{bucket}/range
  void read_range(const exchange_ptr& to, const acl::user_ptr& who);
  /// GET /buckets/{bucket}/changes
  void read_changes(const exchange_ptr& to, const acl::user_ptr& who);
  // GET /buckets/{bucket}/replicas, /largest and /busiest (key_insights.cpp)
  void tell_replicas(const exchange_ptr& to, const acl::user_ptr& who);
  void find_largest(const exchange_ptr& to, const acl::user_ptr& who);
  void tell_busiest(const exchange_ptr& to, const acl::user& who) const;

private:
  /// What the client has seen in causal buckets, by the header that it sends.
  struct told_session {
    resp::causal_session seen;
    bool told = false;
  };
  std::variant<std::shared_ptr<told_session>, problem> session_of(const request& asked) const;
  /// Empty: the client need not know.
  std::string token(told_session& session, const protocol::bucket& bucket) const;
  void tell_session(response& r, told_session& session, const protocol::bucket& bucket) const;
  /// Null: there is none, and that is answered.
  const protocol::bucket* bucket_of(const exchange_ptr& to) const;
  /// As may_begin(), and refuses what CLIENT PAUSE holds back.
  std::optional<problem> may_begin_now(const acl::user& who, const protocol::bucket& bucket,
                                       const key_operation& what) const;
  response to_response(const request& asked, const protocol::bucket& bucket, bool reads, key_result&& result) const;
  /// Counts a request, and keeps it for KV.TRACE if it failed or took long.
  /// @param began_us by the steady clock.
  void count_request(const protocol::bucket& bucket, const std::string& user, const key_operation& what,
                     uint64_t began_us, const client_reply& reply) const;

  struct single;
  struct many; // many_keys.cpp
  struct listing;
  struct changes;
  struct size_search;

  resp::environment& env_;
  node_calls& node_;
};

} // namespace crema::gateway::http
