// The part of a read round that one lane of one node answers. On the wire since message version 31.
//
//   part    varint number | u8 no touch | questions, each followed by its command, or by varint 0 for none
//   answer  varint number | one result for each question
#pragma once

#include "base/types.hpp"
#include "protocol/modes/strong/expiry/expiry_bounds.hpp"
#include "protocol/modes/strong/log/log_runs.hpp"

#include <chrono>

namespace crema::protocol::strong {

struct round_question {
  partition_id partition = 0;
  position known{};          ///< This entry was committed before the round began.
  bool is_permitted = false; ///< The receiver had a read permit when the round began.
  node_id backup{};          ///< A primary is asked to permit reads at this node.

  void write(byte_writer& out) const;
  static round_question read(byte_reader& in);
};

struct round_result {
  std::string_view reply{}; ///< Encoded. Empty if the question had no command.
  /// Set if the reply shows entries after the known one: the time for which they have been committed.
  std::optional<std::chrono::nanoseconds> age{};
  std::optional<position> committed{};     ///< Set by a primary.
  std::chrono::milliseconds permit_time{}; ///< With `committed`. 0: the backup may not read.
  expiry_bounds deadlines{};

  /// True if the reply was committed when the round began. @param elapsed the time since then, at the coordinator.
  bool predates(std::chrono::nanoseconds elapsed) const;
  void write(byte_writer& out) const;
  static round_result read(byte_reader& in);
};

} // namespace crema::protocol::strong
