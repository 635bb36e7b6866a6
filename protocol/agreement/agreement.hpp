// One node's part in agreeing on a sequence of values, while nodes crash or lose their disks and messages get lost.
// The node votes, proposes, finishes the attempts that other proposers abandoned, and spreads the newest value. Each
// value names the voters for the next. docs/internals/membership.md, "Agreement", has the rules and why they suffice.
//
//   propose ──▶ preparing ──▶ proposing ──▶ decided ──▶ spread by gossip
//                  ▲    outbid    │
//                  └── backoff ◀──┘
#pragma once

#include "base/types.hpp"
#include "protocol/agreement/agreed_register.hpp"
#include "protocol/agreement/agreement_message.hpp"
#include "protocol/agreement/agreement_record.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::protocol {

/// A voter is a node with its present disk. A node with a new disk has forgotten its promises, and is another voter.
struct voter {
  node_id node{};
  uint64_t directory = 0; ///< The id of its data directory. 0 in value 1, whose voters must be sealed instead.
};

/// A voter on number 2 is sealed, and may vote, once this many other voters have stored the id of its data directory.
/// Two directories of one node are never both sealed, unless a majority of the voters lost their disks.
constexpr size_t seals_needed(size_t voters) { return (voters + voters / 2) / 2; }

/// Interprets the values for the agreement. The results must be deterministic and equal on all nodes.
class agreed_values {
public:
  virtual ~agreed_values() = default;
  /// The voters on the number after `value`. Empty if the value is malformed.
  virtual std::vector<voter> voters_of(const std::string& value) const = 0;
  virtual bool valid_successor(const std::string& before, const std::string& after) const = 0;
};

/// The result of agreement::propose().
struct agreement_outcome {
  enum class result : uint8_t {
    chosen,      ///< `number` got the proposed value.
    other,       ///< `number` got another value.
    unknown,     ///< The value may have been chosen, or be chosen later.
    no_majority, ///< Too few voters answered, or can vote. The value was sent to no voter.
    invalid,     ///< The value is not a valid successor of the newest one.
    busy,        ///< Another attempt of this node is under way.
    disk_failed, ///< This node could not write its record. The value may still be chosen.
  };
  /// A voter that did not say yes, with its reply if it has sent one.
  struct missing_voter {
    node_id node{};
    std::optional<vote_reply> said;
  };
  result what = result::unknown;
  uint64_t number = 0;                ///< The number for which the value was proposed.
  std::vector<missing_voter> missing; ///< For unknown and no_majority. Empty if the last ballot was outbid.
};

/// The effects of an agreement, to be performed in the order of the calls. They must not call back into it.
class agreement_outbox {
public:
  virtual ~agreement_outbox() = default;
  /// Never to the node itself. May get lost, repeated or overtaken.
  virtual void send(node_id to, agreement_message m) = 0;
  /// Replaces the record and syncs it. @returns false on a failure, after which the disk may have either record.
  virtual bool persist(const agreement_record& record) = 0;
  /// Announces the newest value, which is on disk.
  virtual void decided(uint64_t number, const std::string& value) = 0;
  virtual void attempt_ended(uint64_t request, const agreement_outcome& outcome) = 0;
};

/// Invariants: no number ever gets two values (but see force()). No message depends on state that is not on disk.
class agreement {
public:
  struct options {
    std::chrono::milliseconds resend{500};      ///< The first wait before silent voters are asked again.
    std::chrono::milliseconds resend_max{4000}; ///< The wait doubles each time, up to this.
    std::chrono::milliseconds backoff{100};     ///< The shortest wait after a ballot was outbid.
    std::chrono::milliseconds timeout{15'000};  ///< An attempt ends after this.
    std::chrono::milliseconds finish{2000};     ///< A voter proposes its accepted value after once to twice this.
    std::chrono::milliseconds tell_again{1000}; ///< The shortest interval for resending a value to a peer.
  };
  using monotonic = std::chrono::nanoseconds; ///< Time since some fixed start of this process.

  /// @param own_directory a random id, not 0. It must change whenever the stored record may be lost or outdated.
  /// @param values outlives it.
  /// @param random gives 64 random bits.
  agreement(node_id self, uint64_t own_directory, const agreed_values& values, agreement_record state,
            std::function<uint64_t()> random, options opts);

  uint64_t number() const { return state_.number; }
  const std::string& value() const { return state_.value; }
  const std::vector<voter>& voters() const { return voters_; } ///< The voters on the next number.
  bool may_vote() const { return !why_not_voting(); }
  bool busy() const { return attempt_ && attempt_->request; }
  /// True if this node has accepted a value for the next number, which may have been chosen.
  bool half_done() const { return state_.cast.accepted.round > 0; }

  /// Tries to make `value` the successor of value(). Exactly one attempt_ended(request) follows while the process
  /// lives, now or later. The proposer need not be a voter.
  void propose(uint64_t request, std::string value, monotonic now, agreement_outbox& out);
  void on_message(node_id from, const agreement_message& m, monotonic now, agreement_outbox& out);
  /// To be called every 100 ms or so.
  void on_tick(monotonic now, agreement_outbox& out);
  /// Takes a peer's newest number from gossip. A peer that is behind gets the value, and one that is ahead is asked.
  void heard_number(node_id peer, uint64_t its_newest, monotonic now, agreement_outbox& out);
  /// Sets whether seals_needed() voters have stored this node's directory id. The caller has to remember that.
  void set_sealed(bool sealed) { sealed_ = sealed; }
  /// The number for force(). It depends on a draft, because the final value may contain its own number. Different
  /// drafts get different numbers. Two nodes with the same draft and the same number() get the same one.
  uint64_t forced_number(const std::string& draft) const;
  /// Decides `value` without a majority, on an operator's order. Its number is far ahead of any that a majority
  /// elsewhere can reach, so it replaces that majority's decisions. @param number from forced_number().
  /// @returns false if the number is out of range, the value names no voters, or the disk failed.
  bool force(uint64_t number, const std::string& value, agreement_outbox& out);

private:
  struct own_attempt {
    std::optional<uint64_t> request; // Nothing: the attempt finishes an abandoned proposal.
    uint64_t number = 0;
    std::string wanted;
    monotonic ends{};
    monotonic next{};  // When to resend, or to start a new ballot if none is running.
    monotonic pause{}; // The wait after the next resend.
    std::optional<register_attempt> running;
    std::map<node_id, vote_reply> said;      // The replies in the present phase.
    std::map<node_id, uint64_t> directories; // The directory of each voter's first yes, if the value names none.
    uint64_t outbid_by = 0;
    int tries = 0;
    bool offered = false; // `wanted` was proposed to a voter, so it may be chosen.
  };

  void start(std::optional<uint64_t> request, std::string value, monotonic now, agreement_outbox& out);
  void begin(monotonic now, agreement_outbox& out);
  void ask(monotonic now, agreement_outbox& out);
  void back_off(monotonic now);
  void give_up(agreement_outbox& out);
  void end(agreement_outcome::result what, agreement_outbox& out);
  bool hopeless() const;

  void on_asked(node_id from, const agreement_message& m, monotonic now, agreement_outbox& out);
  std::optional<vote_reply> why_not_voting() const;
  void on_answer(node_id from, const agreement_message& m, monotonic now, agreement_outbox& out);
  bool counts(node_id from, const agreement_message& m);
  void on_decided(const std::string& value, monotonic now, agreement_outbox& out);
  void handle(node_id from, const agreement_message& m, monotonic now, agreement_outbox& out);

  bool names_voters(const std::string& value) const;
  bool valid(const std::string& value) const;
  bool keep(agreement_record next, agreement_outbox& out);
  bool learn(uint64_t number, const std::string& value, agreement_outbox& out);
  void tell(node_id peer, monotonic now, agreement_outbox& out);
  void send(node_id to, agreement_message m, agreement_outbox& out);
  void hear_myself(monotonic now, agreement_outbox& out);
  const voter* find(node_id node) const;
  monotonic random_below(monotonic limit) { return monotonic(random_() % static_cast<uint64_t>(limit.count())); }

  node_id self_;
  uint64_t directory_;
  const agreed_values& values_;
  agreement_record state_; // As on disk.
  std::vector<voter> voters_;
  std::function<uint64_t()> random_;
  options options_;
  bool sealed_ = false;
  std::optional<own_attempt> attempt_;
  std::optional<monotonic> finish_at_;    // If half_done().
  std::map<node_id, monotonic> told_;     // When the newest value was last sent to each peer.
  std::deque<agreement_message> to_self_; // Empty between calls.
};

} // namespace crema::protocol
