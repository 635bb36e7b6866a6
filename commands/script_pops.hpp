// The elements that a script has popped. If pops are its only effect, pushing them back undoes the script, so its
// client's node can do that when the reply is not delivered. The record travels with the reply, and is in the log:
//
//   per pop:  bytes argument ... | 0 | bytes element or score ... | 0     (a 1 precedes each `bytes`)
#pragma once

#include "commands/table.hpp"

namespace crema::commands {

class script_pops {
public:
  /// Call it after each command that may write.
  void on_write(const data_command& command, const arguments& args, const reply& answer, work_meter& meter);
  void on_other_effect();
  /// Empty if nothing is to be pushed back. A script that returns no string or table discards elements on purpose.
  std::string take_record(const reply& returned);

private:
  std::string record_;
  bool only_pops_ = true;
};

/// The commands that undo the pops recorded in a reply of the kind `published`, in the order of the pops.
std::vector<arguments> put_backs_of_script(const reply& told);

} // namespace crema::commands
