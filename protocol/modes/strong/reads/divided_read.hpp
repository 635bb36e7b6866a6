// A read-only request, divided into pieces that each need one partition:
//
//   MULTI; MGET a b; LLEN c; EXEC   ──▶   MGET a | MGET b | LLEN c
//
// The pieces and their replies stay encoded, because decoding them would cost more than the reads.
//
// Invariant: each command shows one moment. That is the same for all commands of a transaction, and in a pipeline it
// is not before that of an earlier command.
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
    bool is_newer = false;    ///< The reply may have been committed after its round began.

    void append_command_to(std::string& out) const;
  };

  /// @param encoded a request, which outlives the result.
  /// @returns nothing if it is large or watches keys, or if a command needs a primary or cannot be divided.
  static std::optional<divided_read> of(std::string_view encoded, uint32_t partitions);

  std::vector<piece>& pieces() { return pieces_; }
  /// The pieces from this one on need another round.
  std::vector<piece>::iterator first_open() { return pieces_.begin() + static_cast<std::ptrdiff_t>(settled_pieces_); }
  /// Keeps the replies that are final, after a round has answered all open pieces. @returns false if none is.
  bool settle();
  bool is_settled() const { return settled_pieces_ == pieces_.size(); }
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
  size_t settled_commands_ = 0, settled_pieces_ = 0;
  bool is_transaction_ = false, is_pipeline_ = false, no_touch_ = false;
};

} // namespace crema::protocol::strong
