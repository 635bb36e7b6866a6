// <db>/BALLAST holds disk space that the node releases when another program has filled the disk. The space is allocated
// beyond the end of an empty file, so the file adds nothing to a copy of the directory.
#pragma once

#include <cstdint>
#include <string>
#include <system_error>

namespace crema::storage {

uint64_t ballast_bytes(const std::string& database);
/// Makes the ballast at least this large. After an error it may hold a part of that.
std::error_code grow_ballast(const std::string& database, uint64_t bytes);
/// @returns whether there was one.
bool release_ballast(const std::string& database);

} // namespace crema::storage
