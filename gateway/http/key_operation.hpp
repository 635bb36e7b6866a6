// Operations on one key as HTTP asks for them, in a path with headers or as items of a batch. The route of the bucket
// carries them out; here its outcomes become problems.
#pragma once

#include "gateway/client/route.hpp"
#include "gateway/http/problem.hpp"

#include <nlohmann/json.hpp>

#include <optional>
#include <variant>

namespace crema::gateway::http {

/// The page that a read returns if the key holds a collection, and how far that read has come (collection_page.hpp).
struct page_query {
  std::string cursor; ///< Empty: the first page.
  uint64_t limit = 100;
  std::string type; ///< Empty until the first reply shows a collection.
  unsigned type_changes = 0;
};

struct key_operation : resp::key_operation {
  page_query page;
  bool reads_next = false; ///< update: the operation then becomes a get, as in GETEX.
};

struct key_result : resp::key_result {
  std::optional<problem> failed; ///< A missing key can have an `etag` all the same.
  /// Set for a collection, whose one value is empty and carries the expiry.
  std::optional<nlohmann::ordered_json> page = std::nullopt;
  size_t page_bytes = 0;
  std::optional<nlohmann::ordered_json> of_update = std::nullopt; ///< {"result": the reply of the command}
};

/// What the backend is to be asked, or why not.
std::variant<client_request, problem> request_for(const protocol::bucket& bucket, uint32_t partitions,
                                                  const key_operation& what);
key_result result_of(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what,
                     client_reply&& reply);

/// Adds the value to a JSON object, with its time to live and, if it is a sibling, the time of its write.
void put_value(nlohmann::ordered_json& object, const client_value& x, bool is_sibling, uint64_t now_ms);
/// The values as a JSON list.
nlohmann::ordered_json siblings_json(const std::vector<client_value>& values, uint64_t now_ms);

/// Do both name the same value? What follows in it is for If-Match alone.
bool same_value(std::string_view etag, std::string_view other);

} // namespace crema::gateway::http
