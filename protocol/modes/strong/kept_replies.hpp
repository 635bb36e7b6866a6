// The replies of a primary to requests that changed something, for whoever asks again. A client counts its requests,
// so nearly each one that comes is known to be new by its number alone.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/log_message.hpp"

#include <boost/container/flat_map.hpp>

#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace crema::protocol::strong {

class kept_replies {
public:
  struct kept {
    uint64_t number = 0;
    position at; ///< The entry that has it.
    std::chrono::nanoseconds since{};
    std::string reply; ///< Empty: only that entry has it.
  };

  /// Null: the request is a new one. Valid until the next change.
  const kept* find(uint64_t client, uint64_t number) const;
  /// @pre neither `at` nor `now` is before that of an earlier call.
  void add(given_reply x, position at, std::chrono::nanoseconds now);
  /// Forgets replies that were added up to then; one that was overtaken goes with those before it.
  void forget(std::chrono::nanoseconds upto);
  /// The log has the entries up to this one: their large replies take no memory from now on.
  void leave_to_log(position written);
  /// Entries after this one have replies that may be asked for again; nothing: none has.
  std::optional<position> needed_after() const;

private:
  struct of_client {
    uint64_t highest = 0;
    std::deque<kept> replies; // By their numbers.
  };
  static constexpr tunable<size_t> small_bytes_max{1024, 1, 40};
  struct large {
    uint64_t client, number;
    position at;
  };
  std::vector<large> large_; // In the order of the log.
  boost::container::flat_map<uint64_t, of_client> clients_;
  position forgotten_;
};

} // namespace crema::protocol::strong
