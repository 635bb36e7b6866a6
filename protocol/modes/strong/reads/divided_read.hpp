// A read-only request, divided into pieces that each need one partition:
//
//   MULTI; MGET a b; LLEN c; EXEC   ──▶   MGET a | MGET b | LLEN c
//
// The pieces and their replies stay encoded, because decoding them would cost more than the reads.
#pragma once

#include "base/types.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

class divided_read {
public:
  struct piece {
    partition_id partition = 0;
    std::string_view command; ///< As by append_command(). If there is a `key`, only the command's name.
    std::string_view key{};
    std::string_view reply{}; ///< The caller sets it, and keeps its bytes.

    void append_command_to(std::string& out) const;
  };

  /// @param encoded a request, which outlives the result.
  /// @returns nothing if it is large or watches keys, or if a command needs a primary or cannot be divided.
  static std::optional<divided_read> of(std::string_view encoded, uint32_t partitions);

  std::vector<piece>& pieces() { return pieces_; }
  bool no_touch() const { return no_touch_; }
  /// The encoded reply to the request. Nothing: the replies of the pieces are too large, or do not fit together.
  std::optional<std::string> join_replies() const;

private:
  struct source {
    size_t pieces = 1;
    std::optional<reply::kind> joined_as{}; // Arrays are concatenated, and integers added. Nothing: it is one piece.
  };
  bool add(const std::vector<std::string_view>& args, std::string_view encoded, uint32_t partitions);

  std::vector<piece> pieces_;
  std::vector<source> commands_;
  bool is_transaction_ = false, no_touch_ = false;
};

} // namespace crema::protocol::strong
