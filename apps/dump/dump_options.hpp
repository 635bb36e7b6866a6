// The command line of `crema dump`.
#pragma once

#include "apps/transfer/options.hpp"

namespace crema::cli {

struct dump_options : transfer_options {
  std::string match = "*";
  std::string output;
  std::string format = "json";
  std::string cursor; ///< The text of a dump_cursor.
  bool append = false;
  std::string group;
  bool reachable = false;
  bool follow = false, until_caught_up = false;
  std::string cursor_file;

  bool is_rdb() const { return format == "rdb" || format == "rdb-valkey"; }
  bool is_limited() const { return reachable || !group.empty(); }
};

} // namespace crema::cli
