// Which acknowledged writes a read of one eventual or causal partition is sure to see, if it asks every member that it
// can (docs/internals/eventual.md, "Reading all owners").
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace crema::protocol {

/// From the best to the worst.
enum class write_coverage : uint8_t {
  quorums,  ///< Each write quorum of the bucket includes a member that was read.
  majority, ///< A write that only the unread members have may be missing. A majority of the members is up.
  partial,  ///< Any write may be missing.
};
/// As in the reply to KV.SCAN.
constexpr std::array<std::string_view, 3> write_coverage_words{"quorums", "majority", "partial"};

/// @param unread the members that may hold writes of the partition and were not read.
/// @param w the fewest members that acknowledge a write. @pre At least one owner was read.
constexpr write_coverage coverage_of(size_t unread, size_t w, size_t voters_up, size_t voters) {
  return unread < w               ? write_coverage::quorums
         : 2 * voters_up > voters ? write_coverage::majority
                                  : write_coverage::partial;
}

} // namespace crema::protocol
