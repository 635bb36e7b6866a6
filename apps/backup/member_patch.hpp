// A backup saves a change of a large crdt collection as a *patch*: the new state of the members that the change feed
// has named. A patch applies to the collection as the older backups have it, which is its *base*.
//
// Invariant: a patch is written only for a key that patch_bases lists with the same type, so it always has a base.
// Invariant: the patches that one backup has of a key include a member that exists, so their result is never empty.
#pragma once

#include "apps/transfer/collection_part.hpp"

#include <optional>

namespace crema::cli {

struct member_patch {
  std::string type;        ///< "hash", "set" or "zset".
  uint64_t expires_at = 0; ///< The expiry time of the whole key; 0: none.
  /// The value of a field, the score of a member, or an empty text in a set. Nothing: the member does not exist.
  std::map<std::string, std::optional<std::string>> members{};

  /// Moves about a transaction's weight of members into a patch of their own.
  member_patch take_some();
  /// Removes the members that this patch has from the commands of a part of its base.
  void remove_from(collection_part& base) const;
  /// The command that adds the members which exist. Empty: there are none.
  command_words command() const;
};

/// Adds the fields "type", "expires_at" and "members": [["milk", "2"], ["a removed one"]].
void put_patch(nlohmann::ordered_json& line, const member_patch& x);
std::optional<member_patch> patch_in(const nlohmann::json& line);

/// The largest collections that a chain of backups has in full. The feed cannot tell that: an owner may have shown a
/// key as expired, before a renewal has brought it back.
class patch_bases {
public:
  static constexpr size_t count_max = 1000;

  bool has(std::string_view key, std::string_view type) const { return bytes.contains(id_of(key, type)); }
  void add(std::string_view key, std::string_view type, uint64_t size);
  void remove(std::string_view key);

  std::map<std::string, uint64_t> bytes; ///< The sizes, by a hash of type and key. Backups store this.

private:
  static std::string id_of(std::string_view key, std::string_view type);
};

} // namespace crema::cli
