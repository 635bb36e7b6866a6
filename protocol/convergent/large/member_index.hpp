// The visible members of a large key with their merged values, in the counted trees of a strong bucket's collection.
// The ordinary handlers run on it, so ranks, ranges and cursors cost what they do there.
#pragma once

#include "base/pacing.hpp"
#include "commands/collections/collection.hpp"
#include "protocol/convergent/large/journal.hpp"

namespace crema::protocol::convergent {

class member_index final : private commands::stored_keys {
public:
  member_index(row_changes& rows, uint64_t index_id, slot_kind kind);

  /// @param visible the slot's visible items. Without any, the member is removed.
  void put(std::string_view member, const slot_content& visible);
  /// As put() for a member of an empty index. It takes effect in save(), which fills each tree in its own order.
  void collect(std::string_view member, const slot_content& visible);
  void save();

  /// The first members in an order that all replicas share, without the excluded ones.
  slot_names first_members(size_t count, const slot_names& excluded);
  struct query {
    std::string_view request;
    uint64_t now_ms = 0, seed = 0;
    expiry_ms expires_at = 0;
  };
  /// Runs commands without storing their changes. Adds the members that they trim to `trimmed`.
  /// @returns summary::replies, or nothing if the request is malformed.
  std::optional<std::string> answer(const query& asked, slot_names& trimmed);

private:
  std::optional<commands::entry> read(const std::string& key) override;
  std::string read_page(const std::string& name) override;
  std::string new_tree_id() override;
  work_meter& meter() override { return meter_; }

  commands::tree tree_at(size_t i) { return {pages_, head_.numbers, head_.roots.at(i)}; }
  std::string stored_value(const slot_content& visible);
  void save_page(const std::string& name, const commands::page_change& x);

  row_changes& rows_;
  slot_kind kind_;
  paced_meter meter_;
  commands::page_overlay pages_{*this, false};
  commands::collection_head head_;
  std::array<std::vector<commands::tree::element>, 2> collected_;
  expiry_ms expires_at_ = 0; // Of the running query.
  uint64_t scratch_trees_ = 0;
  bool has_changed_ = false;
};

} // namespace crema::protocol::convergent
