// The stored state of an agreement: the newest value, and the node's vote on the next one.
#pragma once

#include "protocol/agreement/agreed_register.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

/// A longer value is refused everywhere.
constexpr size_t agreed_value_bytes_max = size_t{4} << 20;
/// The limit of numbers and rounds. Larger ones are refused, so increments cannot overflow.
constexpr uint64_t agreement_number_max = uint64_t{1} << 62;

struct agreement_record {
  /// The record of number 1, whose value comes from the configuration file.
  static agreement_record first(std::string value) { return {1, std::move(value), {2, {}, {}, {}}, 0}; }

  uint64_t number = 0;
  std::string value;
  vote cast;          ///< The vote on `number` + 1.
  uint64_t round = 0; ///< This node's last round for `number` + 1, so that it uses no ballot twice.
};

/// Canonical: equal records have equal bytes.
std::string encode(const agreement_record& x);
/// @returns nothing if the bytes are malformed.
std::optional<agreement_record> decode_agreement_record(std::string_view bytes);

} // namespace crema::protocol
