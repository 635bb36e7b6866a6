// One page of a range read in a strong partition, for internal::span().
#pragma once

#include "protocol/modes/strong/records.hpp"
#include "protocol/modes/strong/replica_parts.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/range/range_query.hpp"

namespace crema::protocol::strong {

class execution;

/// Collects the keys of a page during one scan, in which the request must not pause, and builds the reply afterwards.
class range_read {
public:
  /// Throws commands::request_aborted if the query is malformed, or belongs to another partition.
  range_read(std::string_view encoded_query, const partition_settings& partition, uint64_t now_ms);

  const range_query& query() const { return query_; }
  /// These two return false if the page ends before this key. @param stored nothing for a gap.
  bool add_stored(std::string_view key, const std::optional<lww_view>& stored);
  bool add_changed(std::string_view key, const std::optional<entry>& holds);

  using expiry_check = std::function<bool(const std::string& key, expiry_ms ends_at)>;
  /// An encoded range_page. @param has_expired is asked for each key that has a deadline.
  reply finish(keyspace& keys, const expiry_check& has_expired);

private:
  struct found_key {
    std::string key;
    entry holds;
    expiry_ms ends_at;
  };
  bool admit(std::string_view key, size_t bytes, expiry_ms ends_at);

  range_query query_;
  uint64_t now_ms_;
  page_limiter limiter_{query_.limit};
  std::vector<found_key> found_;
};

/// Reads the page at a primary, with the changes that are not committed yet. Removes the expired keys that it meets.
reply read_range(execution& run, std::string_view encoded_query, keyspace& keys);

} // namespace crema::protocol::strong
