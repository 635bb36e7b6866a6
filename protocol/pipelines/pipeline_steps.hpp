// Divides ordered commands on several partitions into steps, which run one after the other. A step of reads needs no
// locks, and neither does a step within one partition. Only many writes are worth a transaction across partitions:
//
//   GET a, GET b, SET c, GET d, GET e   ──▶   GET a, GET b | SET c | GET d, GET e
//   GET a, SET b, SET c, SET d, GET e   ──▶   GET a | SET b, SET c, SET d | GET e
#pragma once

#include "protocol/pipelines/lined_command.hpp"

namespace crema::protocol {

/// @pre first != end. @returns the end of the first step, which is not empty.
lined_commands::iterator end_of_first_step(lined_commands::iterator first, lined_commands::iterator end);

} // namespace crema::protocol
