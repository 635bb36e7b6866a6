// One request of a consumer of the change feed, over RESP or HTTP. It calls the node until there is something to tell,
// and keeps only the keys that the consumer wants and may read.
#pragma once

#include "gateway/context/environment.hpp"
#include "messages/client.hpp"
#include "protocol/changes/feed_call.hpp"

namespace crema::gateway::resp {

class change_poll {
public:
  /// The pause between two calls that find nothing. It is longer for a consumer that has been idle for a second.
  std::chrono::milliseconds pause() const { return std::chrono::milliseconds{pauses_ <= 25 ? 40 : 120}; }

  struct options {
    std::string_view cursor; ///< "0", "$", or from an earlier reply.
    std::string pattern = "*";
    uint64_t count = protocol::feed_query::usual_count;
    std::optional<uint64_t> block_ms{}; ///< 0: without a limit.
    bool reachable = false;
    bool unfiltered = false; ///< The call fails if the user may not read all keys that can fit the pattern.
    bool members = false;    ///< See protocol::change::members.
  };
  /// Fails with errc::behind if the cursor is too old. The texts have no error code, here and in `failed`.
  static result<change_poll> begin(const environment& env, const protocol::bucket& bucket, options wanted);

  protocol::feed_query next_query(const environment& env);
  enum class next : uint8_t { answer, call, pause };
  /// @param who with its present rights.
  next take(protocol::feed_result found, const environment& env, const acl::user& who, const protocol::bucket& bucket);

  /// The answer, once take() has asked for it.
  protocol::feed_result told;

private:
  uint64_t pauses_ = 0;
  std::string pattern_;
  uint64_t count_ = 0, until_us_ = 0;
  bool begins_now_ = false, is_unfiltered_ = false, names_members_ = false;
};

/// A reply whose `feed` is the result.
client_reply reply_of(protocol::feed_result&& found);

} // namespace crema::gateway::resp
