// A hash, set or sorted set as a list of members. Reads of convergent buckets return this form, and commands run on
// the trees that are built from it in memory. The encoding stays inside one process.
#pragma once

#include "commands/keyspace.hpp"

namespace crema::commands {

struct plain_member {
  std::string_view name;
  std::string_view value; ///< The value of a field, nothing in a set, or a score (sorted_set::score_in).
};

struct plain_collection {
  std::vector<plain_member> members{}; ///< Distinct. The fields of a hash are in insertion order.
  uint64_t omitted = 0;                ///< The number of further members, which were not read.

  uint64_t size() const { return members.size() + omitted; }
  std::string encode() const;
  /// The members point into `bytes`. @pre `bytes` is from encode().
  static plain_collection decode(std::string_view bytes);
  /// Replaces `key`. One placeholder stands for all omitted members.
  /// @param named the members that commands will ask for, sorted. The placeholder is none of them.
  void store(keyspace& keys, const std::string& key, value_type type, expiry_ms expires_at,
             const std::vector<std::string_view>& named = {}) const;
};

/// Holds no keys, and lets the keyspace on top of it create collections of any size.
class scratch_keys : public stored_keys {
public:
  scratch_keys() = default;
  explicit scratch_keys(work_meter& work) : meter_(&work) {}

  std::string new_tree_id() override;
  work_meter& meter() override { return meter_ != nullptr ? *meter_ : stored_keys::meter(); }

private:
  work_meter* meter_ = nullptr;
  uint64_t trees_ = 0;
};

} // namespace crema::commands
