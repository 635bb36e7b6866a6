// Lists the files of a database directory.
#pragma once

#include <algorithm>
#include <filesystem>
#include <string>
#include <vector>

namespace crema::storage::testing {

/// The files whose names contain `kind`, sorted by name.
inline std::vector<std::filesystem::path> files_of(const std::string& database, const std::string& kind) {
  std::vector<std::filesystem::path> found;
  for (const auto& entry : std::filesystem::directory_iterator{database})
    if (entry.path().filename().string().contains(kind))
      found.push_back(entry.path());
  std::sort(found.begin(), found.end());
  return found;
}

} // namespace crema::storage::testing
