// An item of the change feed: the present state of a key, or a flush (docs/internals/changes.md).
#pragma once

#include "base/tunable.hpp"
#include "commands/arguments.hpp"
#include "commands/keyspace.hpp"
#include "protocol/data/object.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema::protocol {

struct change {
  /// On the wire.
  enum class kind : uint8_t {
    string = 0,
    collection = 1,
    large = 2, ///< The key is only named, and the consumer reads it.
    gone = 3,
    flush = 4, ///< All keys are gone. Those that remain follow again.
  };
  struct value {
    std::string bytes;
    expiry_ms expires_at = 0;
  };
  /// A key whose values are larger is only named.
  static constexpr tunable<size_t> value_bytes_max{size_t{64} << 10, 20, 2000};

  kind what = kind::gone;
  std::string key{};
  commands::value_type type = commands::value_type::string;
  expiry_ms expires_at = 0;                    ///< collection.
  std::vector<value> values{};                 ///< string: the siblings, newest first.
  std::vector<commands::arguments> commands{}; ///< collection: as from commands::export_collection().
  std::string owner{};                         ///< large, in a leaderless bucket: a member that has this state.
  /// large, in a crdt bucket: only these members and the expiry have changed since the key was last given.
  std::optional<std::set<std::string>> members{};

  size_t bytes() const;
};

/// The state of a key in a strong bucket. @param record empty if there is none.
change change_of_record(std::string key, std::string_view record);
/// The state of a key in a leaderless bucket. Expired values are included, except in a crdt bucket.
/// @param object as from vnode::expanded(), or the head of a large key. @returns nothing if it is malformed.
std::optional<change> change_of_object(std::string key, conflict_rule rule, std::string_view object, uint64_t now_ms);
/// The command that builds an encoded commands::plain_collection, without the key.
commands::arguments command_for_members(commands::value_type type, std::string_view encoded);

} // namespace crema::protocol
