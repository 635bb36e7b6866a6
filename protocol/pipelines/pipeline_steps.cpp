#include "protocol/pipelines/pipeline_steps.hpp"

#include "base/tunable.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

using lined_iterator = lined_commands::iterator;

bool needs_primary(const lined_command& x) { return !x.follower_read; }

lined_iterator end_of_partition(lined_iterator first, lined_iterator end) {
  return std::find_if_not(first + 1, end,
                          [first](const lined_command& x) { return !first->crosses && x.is_within(first->partition); });
}

/// A transaction takes two commits in a row. It also locks and logs the keys that it only reads, and its prepared keys
/// hold up all their readers. So the more of the commands read, the more commits the steps may take.
bool is_cheaper_in_steps(lined_iterator first, lined_iterator end) {
  constexpr size_t commits_of_transaction = 2, reads_per_commit = 2;
  constexpr tunable<size_t> commits_max{8, 1, 4};
  size_t commits = 0;
  for (auto x = std::find_if(first, end, needs_primary); x != end;
       x = std::find_if(end_of_partition(x, end), end, needs_primary))
    commits += x->crosses ? commits_of_transaction : 1;
  auto reads = static_cast<size_t>(end - first - std::count_if(first, end, needs_primary));
  return commits <= std::min(commits_of_transaction + reads / reads_per_commit, commits_max());
}

} // namespace

lined_iterator end_of_first_step(lined_iterator first, lined_iterator end) {
  auto first_write = std::find_if(first, end, needs_primary);
  auto other_partition = end_of_partition(first, end);
  if (first_write >= other_partition)
    return first_write;
  auto last_write = std::find_if(std::make_reverse_iterator(end), std::make_reverse_iterator(first), needs_primary);
  return is_cheaper_in_steps(first, end) ? other_partition : std::max(other_partition, last_write.base());
}

} // namespace crema::protocol
