// Turns a head and its pages, as a backup has them, into the lines that a restore writes.
#pragma once

#include "apps/backup/saved_key.hpp"
#include "apps/transfer/temporary_file.hpp"
#include "commands/keyspace.hpp"

#include <unordered_map>

namespace crema::cli {

/// The key under which a backup has a page. @param name as the partition has it, with the prefix.
std::string saved_page_name(uint32_t partition, std::string_view name);
/// The reverse.
std::string page_name_in_partition(std::string_view saved_name);
/// Nothing: the key names no page.
std::optional<uint32_t> partition_of_page(std::string_view saved_name);

/// The pages of one partition, in a temporary file.
class page_spool {
public:
  /// The first page of another partition drops those before it.
  result<void> add(const saved_key& page);
  /// The body. @param name without the prefix.
  result<std::string> read(const std::string& name) const;

private:
  temporary_file file_;
  std::optional<uint32_t> partition_;
  std::unordered_map<std::string, std::pair<uint64_t, size_t>> places_; // The offset and size of each body.
};

class paged_key final : commands::stored_keys {
public:
  /// @param pages outlive this object.
  paged_key(saved_key head, const page_spool& pages) : head_(std::move(head)), pages_(pages) {}

  /// A string, or the next part of a collection. @pre The last line has not ended the key.
  result<saved_key> next();

private:
  std::optional<commands::entry> read(const std::string& key) override;
  std::string read_page(const std::string& name) override;

  saved_key head_;
  const page_spool& pages_;
  uint64_t parts_ = 0, cursor_ = 0;
};

} // namespace crema::cli
