// A sequence of agreed values: each number (an epoch) gets exactly one value, by one instance of single-decree Paxos
// (Lamport, "Paxos Made Simple", 2001, section 2.2). Each value names the voters, or acceptors, for the next number.
// The invariants, and who may vote, are in docs/internals/membership.md, "Agreement".
#pragma once

#include "base/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace crema::protocol {

/// Orders the attempts to decide a number. No two attempts have the same ballot.
struct ballot {
  uint64_t round = 0;    ///< 0: none.
  replica_id source = 0; ///< The id of the proposer's data directory.
  friend bool operator==(const ballot& a, const ballot& b) { return a.round == b.round && a.source == b.source; }
  friend bool operator<(const ballot& a, const ballot& b) {
    return std::tie(a.round, a.source) < std::tie(b.round, b.source);
  }
};

/// The state that a voter must have on disk before it answers.
struct vote {
  uint64_t number = 0; ///< The number under vote: the one after the newest value that the voter knows.
  ballot promised;     ///< The voter refuses lower ballots.
  ballot accepted;     ///< The ballot of `value`. Round 0: nothing is accepted yet.
  std::string value;   ///< The accepted value.
};

/// On the wire: append only.
enum class vote_reply : uint8_t {
  yes,
  outbid,  ///< The voter has promised a higher ballot, which is in `promised`.
  decided, ///< The number is already decided, and the voter will send its newest value.
  unknown, ///< The voter does not know the previous value yet.
  // These come from `agreement`, not from register_voter. An attempt goes on without this voter.
  not_voter,  ///< The previous value does not name the node, or names another data directory of it.
  not_sealed, ///< Too few voters have confirmed its data directory, so it may have forgotten a promise.
  invalid,    ///< The value is not a valid successor of the previous one.
};

struct vote_answer {
  vote_reply what = vote_reply::unknown;
  ballot promised;
  ballot accepted;   ///< The highest ballot that the voter has accepted.
  std::string value; ///< The value of that ballot, in a promise only.
};

/// The acceptor for one number. The caller must persist a changed `state()` before it answers.
class register_voter {
public:
  explicit register_voter(vote state) : state_(std::move(state)) {}

  vote_answer on_prepare(uint64_t number, ballot attempt);
  vote_answer on_propose(uint64_t number, ballot attempt, const std::string& value);
  const vote& state() const { return state_; }

private:
  std::optional<vote_answer> refusal(uint64_t number, ballot attempt) const;

  vote state_;
};

/// The proposer's side of one ballot for one number.
class register_attempt {
public:
  /// @param voters as the value before `number` names them; distinct, not empty.
  /// @param id larger than any ballot that `id.source` ever used for this number, also before a restart.
  /// @param wanted the value to propose, unless a promise reports an accepted value.
  register_attempt(uint64_t number, ballot id, std::vector<node_id> voters, std::string wanted);

  enum class phase : uint8_t {
    preparing, ///< Ask all voters to promise.
    proposing, ///< Ask all voters to accept value().
    decided,   ///< value() is the value of the number, for ever.
    lost,      ///< The number is decided, or a higher ballot exists: retry above outbid_by() after a random delay.
  };
  phase on_promise(node_id from, const vote_answer& answer);
  phase on_accepted(node_id from, const vote_answer& answer);

  phase state() const { return phase_; }
  uint64_t number() const { return number_; }
  ballot id() const { return id_; }
  const std::string& value() const { return value_; }
  uint64_t outbid_by() const { return outbid_by_; } ///< The highest competing round. 0: none is known.
  /// The voters that have not said yes in this phase, and are to be asked again.
  std::vector<node_id> silent() const;

private:
  bool is_majority(const std::set<node_id>& some) const { return some.size() > voters_.size() / 2; }
  bool counts(node_id from, const vote_answer& answer);

  uint64_t number_;
  ballot id_;
  std::vector<node_id> voters_;
  std::string value_;
  ballot value_of_; // The ballot in which a voter had accepted value_. Round 0: it is the wanted value.
  phase phase_ = phase::preparing;
  std::set<node_id> promised_, accepted_;
  uint64_t outbid_by_ = 0;
};

} // namespace crema::protocol
