// Turns the object of a key in a leaderless bucket into what a range read shows of it.
#pragma once

#include "protocol/range/range_page.hpp"

namespace crema::protocol {

class range_item_reader {
public:
  /// The result refers to the arguments, and is valid until the next call. Null: the key has no live value.
  /// @param object expanded and well-formed, or empty. A convergent one must be sufficient at this time.
  const range_item* read(std::string_view key, std::string_view object, conflict_rule rule, uint64_t now_ms,
                         bool with_context);

private:
  void read_siblings(std::string_view object, uint64_t now_ms, bool with_context);
  void read_convergent(std::string_view object, uint64_t now_ms, bool with_context);

  range_item item_;
  std::string context_, computed_value_;
};

} // namespace crema::protocol
