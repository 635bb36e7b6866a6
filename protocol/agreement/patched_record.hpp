// A large value usually differs little from its predecessor. Its record is then stored as patches against a base, which
// is an earlier value that is stored beside the record. These bytes are persisted:
//
//   record   u8 2 | u64 XXH3 of the base | an encoded agreement_record with patches in place of its two values
//   patch    (varint offset in the base | varint bytes to copy from there | bytes literal)...
#pragma once

#include "protocol/agreement/agreement_record.hpp"

namespace crema::protocol {

/// Invariant: expand_record() of a result and the last new base gives the original record.
class record_patcher {
public:
  /// Both parts must be written atomically. After a failed write the patcher must be replaced.
  struct patched {
    std::string record;
    std::optional<std::string_view> new_base; ///< Valid until the next call.
  };
  patched patch(const agreement_record& x);

private:
  std::optional<std::string> base_;
  uint64_t base_hash_ = 0;
};

bool is_patched_record(std::string_view stored);
/// @returns nothing if the bytes are malformed or belong to another base.
std::optional<agreement_record> expand_record(std::string_view stored, std::string_view base);

} // namespace crema::protocol
