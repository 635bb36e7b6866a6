#include "apps/simulation/checkers/busy_partition.hpp"

#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "base/tunable.hpp"

#include <fmt/format.h>

namespace crema::simulation {

void check_beside_busy_partition(world& w, random_stream random) {
  using std::chrono::milliseconds;
  constexpr const char* rule = "a busy partition stops no other";
  constexpr size_t keys_of_two_slices = 22'000;
  const auto* bucket = find_bucket(w.cluster(), sharded_bucket);
  auto partition_of = [&](const std::string& key) { return bucket->partition_of(key, w.cluster().partitions); };
  const std::string busy = "{busy}";
  std::string other = "{0}";
  for (int tag = 1; partition_of(other) == partition_of(busy); ++tag)
    other = fmt::format("{{{}}}", tag);
  auto members = w.members();
  auto node = members[random.below(members.size())];
  auto send = [&](const std::string& home, const commands::arguments& command) {
    auto has_ended = std::make_shared<bool>(false);
    run_transaction(w, node, sharded_bucket, home, {command}, [&w, has_ended, name = command[0]](const auto& told) {
      *has_ended = true;
      w.trace(name + " ends beside the busy partition");
      if (!told)
        w.report({rule, name + " fails: " + told.error().text, w.now()});
    });
    return has_ended;
  };
  commands::arguments long_command{"DEL"};
  while (long_command.size() < keys_of_two_slices)
    long_command.push_back(busy + std::to_string(long_command.size()));

  protocol::simulated_limits = {0, false, milliseconds{2000}};
  send(busy, {"MSET", busy + "a", "1", other + "a", "1"});
  send(other, {"MSET", busy + "b", "1", other + "b", "1"});
  w.run_until(w.now() + std::chrono::microseconds{random.below(1000)});
  send(busy, long_command);
  w.run_until(w.now() + milliseconds{random.below(300)});
  send(other, {"DBSIZE"});
  w.run_until(w.now() + milliseconds{100});
  protocol::simulated_limits = {};
  auto is_written = send(other, {"MSET", other + "a", "2", other + "b", "2"});
  if (w.run_until([is_written] { return *is_written; }, milliseconds{1400}) && !*is_written)
    w.report({rule, "a write to another partition waits for the long request", w.now()});
  w.await_answers();
}

} // namespace crema::simulation
