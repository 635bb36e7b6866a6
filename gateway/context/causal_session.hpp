// What one client has seen in buckets with sessions (docs/internals/causal.md). Several of its reads may be under way
// at once: if the answer to one shows that another one, which the client gets to see later, may have missed something,
// that one is asked again.
#pragma once

#include "gateway/context/environment.hpp"
#include "messages/client.hpp"
#include "protocol/modes/causal/session.hpp"

#include <boost/container/deque.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

class causal_session {
public:
  /// A request of a command, as in request_port.
  struct place {
    uint64_t sequence = 0;
    uint32_t part = 0;
  };
  struct read_again {
    place at;
    client_request request;
  };

  /// Forgets the writes that all owners have, unless compare() still has to look at them.
  void settle(const environment& env);
  /// Tells the request what the session has seen.
  /// @param alone nothing else is under way whose answer could contradict its own.
  void prepare(client_request& request, place at, uint32_t partitions, bool alone);
  /// @returns what is to be asked again, perhaps the same: then this answer is void.
  std::vector<read_again> take(place at, const client_reply& reply);
  /// All reads of this command on several keys are answered. @returns those that are to be asked again, since another
  /// one has shown something new; nothing: that has happened `rounds_max` times.
  /// @param reads_max the next call goes on behind so many reads.
  std::optional<std::vector<read_again>> compare(uint64_t sequence, size_t reads_max = SIZE_MAX);
  /// True if compare() has to be called again, even if it has returned no reads.
  bool is_comparing() const { return round_.is_open; }
  /// Frees `count` reads of a finished command, if more than that are left. @returns whether it has.
  bool forget_some(uint64_t sequence, size_t count);
  static constexpr uint32_t rounds_max = 64;
  /// What the client is told then.
  static client_reply restless_keys();
  /// What was asked before this command has been given to the client.
  void given_before(uint64_t sequence);

  protocol::causal::session& seen() { return seen_; }
  bool has_reads() const { return !reads_.empty(); }

private:
  struct read {
    place at;
    vnode_id where;
    client_request request;
    protocol::dot_clock wanted; ///< Who answers knows that.
    bool answered = false;
    bool missed = false;              ///< Something that an earlier command has seen since it was asked.
    protocol::read_mark mark;         ///< Of its last answer.
    protocol::seen_meanwhile earlier; ///< By earlier commands, since it was asked.
  };
  /// A vector would move a million reads in one piece when it grows.
  using read_list =
      boost::container::deque<read, void, boost::container::deque_options_t<boost::container::block_size<16>>>;
  /// One pass of compare() over the reads of a command.
  struct comparison {
    protocol::seen_meanwhile seen;
    uint32_t next_part = 0;
    bool has_repeats = false, is_open = false;
  };
  read_again again(read& x);
  read_list::iterator first_from(place at);
  bool lacks_something(const read& x) const;
  std::vector<vnode_id> learn(const client_reply& reply, read* own);
  std::string past_for(uint64_t sequence, bool alone);

  protocol::causal::session seen_;
  read_list reads_;                   // Whose answers may turn out to be wrong, in their order.
  protocol::seen_meanwhile in_round_; // By the first command of them, since compare().
  comparison round_;
  uint32_t rounds_ = 0;
  std::pair<uint64_t, std::string> shared_past_; // The last command that wrote several keys, and the past of them all.
};

/// Adds the session's dependencies to a listing's query. @param prefix all listed keys begin with it.
void tell_seen(key_query& query, causal_session& session, const environment& env, std::string_view prefix = {});

std::string token_of(causal_session& session, environment& env);

struct resumed_session {
  std::optional<protocol::causal::session> session;
  std::string why;   ///< There is none, in words.
  bool lost = false; ///< Since the cluster may lack what it has seen.
};
/// Joins the sessions of all tokens. One bad token refuses them all.
resumed_session resume_session(const environment& env, const std::vector<std::string_view>& tokens);

} // namespace crema::gateway::resp
