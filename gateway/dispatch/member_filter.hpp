// Chooses what an intersection or a difference reads of the keys of a crdt bucket. Its result lies within one key, the
// base: the smallest one, or the first. Much larger keys are asked only for the members of the base.
//
// The first round returns small keys whole, and the sizes of large ones. Further rounds read what is missing.
#pragma once

#include "gateway/dispatch/call.hpp"

namespace crema::gateway::resp {

class member_filter {
public:
  using values = std::vector<std::optional<client_value>>; ///< By position in the arguments.
  struct read {
    uint32_t part; ///< An index into `keys`.
    std::string selection;
  };

  /// @param keys their positions in the arguments. @returns null if the command reads its keys whole.
  static std::unique_ptr<member_filter> of(const call& c, const std::vector<uint32_t>& keys);
  static std::string first_selection();
  member_filter(const std::vector<uint32_t>& keys, bool is_difference);

  /// If it returns no reads, the command can run on `found`.
  std::vector<read> next_round(values& found);

private:
  struct source {
    uint32_t position;
    uint64_t members = 0;
    std::string named{}; // The selection of the last read, if that named members.
  };

  void pad(values& found, const std::vector<std::string_view>& names) const;

  std::vector<source> sources_;
  bool is_difference_;
  uint32_t rounds_ = 0;
};

} // namespace crema::gateway::resp
