// Tells errors that mean damaged or missing files from all others. Only a refill or a restore cures damage, whereas a
// full disk, a lack of descriptors, wrong permissions, a lock or a newer format leave the data intact.
#pragma once

#include "base/containers.hpp"

#include <algorithm>
#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>

namespace crema::storage {

inline constexpr std::string_view damage_words = ": the database is damaged: ";
/// The endings of such errors. They tell the operator what to do.
inline constexpr const char* advice_in_use = " (see crema rebuild in docs/guide/troubleshooting.md)";
inline constexpr const char* advice_at_opening =
    ". It was neither repaired nor replaced. Restore the whole data directory of this node from a copy "
    "(docs/guide/backup.md, \"Data directories\"), or move it away (crema rebuild does): the node then starts empty, "
    "and every bucket with n > 1 gets its data back from the other owners. What exists on this node only (a cluster "
    "of one node, a bucket with n = 1, a write that no other owner has) is lost then.";

/// The error for damage to the database in directory `path`. `what` names the file, if it is known.
inline std::string damage_error(std::string_view path, std::string_view what) {
  return std::string{path}.append(damage_words).append(what);
}

/// True if this error of opening or using a store means damage. Callers may have put text around the error.
inline bool is_damage(std::string_view error) { return error.contains(damage_words); }

/// True if the error has the system's words for a bad sector or a damaged file system. A volume that times out gives
/// the same ones, so they are a verdict only if they come again.
inline bool is_media_error(std::string_view error) {
  auto codes = {EIO, EBADMSG, EUCLEAN}; // ext4 and XFS report their own checksums with the last two.
  return any_of(codes, [error](int code) { return error.contains(": " + std::generic_category().message(code)); });
}

/// For a node that repairs itself, where the advice would mislead.
inline std::string without_advice(const std::string& error) {
  return error.substr(0, std::min(error.find(advice_in_use), error.find(advice_at_opening)));
}

} // namespace crema::storage
