// Finds the records that a request is going to need, so that they come from the disk at the same time. It is asked only
// after the request has met a cold record, and affects nothing but speed.
//
// It names the declared keys of each command. Where the head of a collection is in memory, it looks up each member that
// the command names, or tries a short command on a scratch keyspace, and so finds the next page on each path.
#pragma once

#include "protocol/modes/strong/replica_parts.hpp"
#include "protocol/modes/strong/request_budget.hpp"

namespace crema::protocol::strong {

class read_ahead {
public:
  /// Has the record if it is in memory. Otherwise it starts a load.
  using peek_fn = std::function<std::optional<std::string>(const std::string& name)>;
  /// The known reads of the request. The lists outlive this object, and may be null.
  struct needs {
    const std::vector<arguments>* commands = nullptr;
    const std::vector<std::string>*keys = nullptr, *pages = nullptr;
  };

  /// The budget offers this object to the store for as long as both exist.
  read_ahead(request_budget& budget, const partition_settings& settings, wall_time wall, needs what)
      : budget_(budget), outer_(std::exchange(budget.ahead, this)), settings_(settings), wall_(wall), needs_(what) {}
  ~read_ahead() { budget_.ahead = outer_; }
  read_ahead(const read_ahead&) = delete;
  read_ahead& operator=(const read_ahead&) = delete;

  /// Goes on where the last call has stopped, for about a millisecond and until `loads_max` records are on their way.
  /// @param cold the record that the request waits for now.
  void go_on(const std::string& cold, size_t loads_max, const peek_fn& peek);

private:
  class scout;
  /// Each returns false if the scout has to stop before the end.
  bool visit_records(scout& keys);
  bool visit_command(scout& keys, const arguments& args);
  bool visit_pages(scout& keys, const arguments& args, const std::string& key, commands::value_type type);

  request_budget& budget_;
  read_ahead* outer_;
  const partition_settings& settings_;
  wall_time wall_;
  needs needs_;
  size_t passes_ = 0, records_ = 0, commands_ = 0; // How many of each have been visited.
  size_t parts_ = 0;                               // The visited keys and members of the next command.
};

} // namespace crema::protocol::strong
