// The pops of one connection whose replies have not reached its client yet. If the connection ends, their elements are
// pushed back.
#pragma once

#include "commands/arguments.hpp"
#include "messages/client.hpp"

#include <chrono>
#include <map>
#include <vector>

namespace crema::gateway::resp {

class unsent_pops {
public:
  /// A connection that the node ends waits this long for its client to take more of the reply to a script.
  static constexpr std::chrono::seconds script_patience{30};

  struct pop {
    vnode_id where;
    /// A transaction has one for each of its commands, which is empty unless the command is a pop. A script's
    /// reply has the record of its pops.
    std::vector<commands::arguments> commands;
    bool is_transaction = false;
    std::shared_ptr<void> hold; ///< From options::hold_for_pops.
    bool has_script = false;    ///< A push-back may be unable to undo it.
  };

  /// Commands are named by their sequence numbers.
  void expect(uint64_t sequence, pop what) { all_[sequence].what = std::move(what); }
  /// Only the first reply of a command counts. Does nothing for a command that is not expected.
  void on_reply(uint64_t sequence, const client_reply& reply);
  /// True if this command has a script, and has not been answered yet.
  bool awaits_script(uint64_t sequence) const;
  /// The reply is in the output of the connection, and ends at this offset of it.
  void on_output(uint64_t sequence, uint64_t end);
  /// The client has received the output up to this offset.
  void on_sent(uint64_t offset);

  bool empty() const { return all_.empty(); }
  bool has_reply_before(uint64_t offset) const { return !empty() && all_.begin()->second.end <= offset; }
  bool awaits_reply() const;
  bool has_script() const;
  size_t reply_bytes() const;
  /// The commands that undo all pops, the last pop first. A large pop takes several.
  std::vector<std::pair<vnode_id, commands::arguments>> take_put_backs();

private:
  struct unsent {
    pop what;
    std::optional<std::string> reply; // Encoded; empty if it has nothing to push back.
    uint64_t end = UINT64_MAX;
  };
  std::map<uint64_t, unsent> all_;
};

} // namespace crema::gateway::resp
