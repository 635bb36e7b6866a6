// A collection in a dump of Redis commands. The last command tells `crema load` that the collection is complete:
//
//   DEL key, RPUSH key ..., RPUSH key ..., and then PERSIST key or PEXPIREAT key time
//
// A second DEL in place of the last command cancels the collection.
#pragma once

#include "apps/dump/record.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace crema::cli {

/// Appends the commands of one part in RESP.
void append_part(std::string& bytes, const std::string& key, collection_part&& part);

/// Gathers these commands into parts again.
class collection_commands {
public:
  /// A part, or what is wrong; nothing while the part is still growing.
  using output = std::optional<std::variant<record, std::string>>;

  /// True if take() accepts the command: it is a DEL, or it belongs to the collection that is open.
  bool accepts(const std::string& bucket, const std::vector<std::string_view>& words) const;
  output take(const std::string& bucket, const std::vector<std::string_view>& words);
  /// Forgets the open collection. @returns the error to report if there was one.
  std::optional<std::string> break_off();

private:
  output begin(const std::string& bucket, std::string_view key);
  output end(const std::vector<std::string_view>& words);
  output add(command_words command);

  std::optional<record> open_; ///< With the part that is growing.
  size_t part_weight_ = 0;
};

} // namespace crema::cli
