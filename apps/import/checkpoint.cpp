#include "apps/import/checkpoint.hpp"

#include <nlohmann/json.hpp>

namespace crema::cli::importer {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(stream_progress, slots, position, ahead, selected_db, replication_id, has_snapshot)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(checkpoint, source, run, serial, streams, dbs, libraries, failure, is_finishing,
                                   holds_expiry, earliest_expiry, hold_ms, has_field_deadlines)

std::string checkpoint::encode() const {
  return nlohmann::json(*this).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::optional<checkpoint> checkpoint::decode(const std::string& text) {
  try {
    auto tree = nlohmann::json::parse(text);
    tree.emplace("has_field_deadlines", false); // Earlier releases do not write it.
    return tree.get<checkpoint>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

} // namespace crema::cli::importer
