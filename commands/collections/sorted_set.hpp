// A sorted set has two trees:
//
//   elements  member (members.hpp)                      -> u64 the bits of the score
//   index     be64 the score in sortable form | member  -> empty, or one byte if the score is -0
#pragma once

#include "commands/collections/members.hpp"
#include "commands/numbers.hpp"

namespace crema::commands {

struct scored_member {
  std::string member;
  double score = 0;

  friend bool operator<(const scored_member& a, const scored_member& b) {
    return a.score != b.score ? a.score < b.score : a.member < b.member;
  }
};

class sorted_set : public collection {
public:
  explicit sorted_set(collection x) : collection(std::move(x)) {}
  static result<sorted_set> open(keyspace& keys, const std::string& key);
  /// Replaces the key by a sorted set of these distinct members, or removes it if there are none.
  /// @returns their number.
  static reply store(keyspace& keys, const std::string& key, std::vector<scored_member> members,
                     std::string_view event);
  /// The score within a value of elements().
  static double score_in(std::string_view stored);
  static std::string stored_score(double score);
  static tree::element index_element(std::string_view member, double score);

  std::optional<double> score_of(std::string_view member);
  /// @param old the member's present score.
  void put(std::string_view member, std::optional<double> old, double score);
  bool erase(std::string_view member);
  void erase(rank_range ranks);

  /// The number of members that sort before (score, member).
  uint64_t rank_of(double score, std::string_view member);
  /// The number of members whose score is below `score`, or at most `score` if `or_equal`.
  uint64_t count_below(double score, bool or_equal);
  using visitor = std::function<void(std::string_view member, double score)>;
  void visit(rank_range ranks, const visitor& f, bool backwards = false);
  std::vector<scored_member> members_in(rank_range ranks, bool backwards = false);
  /// The reply of ZRANGE.
  reply reply_for(rank_range ranks, bool backwards, bool with_scores);
};

} // namespace crema::commands
