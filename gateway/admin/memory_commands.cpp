// MEMORY: what the process uses, and what a key takes.
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/kv_commands.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/transactions.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sys/resource.h>

namespace crema::gateway::resp {

namespace {

uint64_t bytes_of_clients(const environment& env) {
  uint64_t sum = 0;
  for (const auto& x : env.clients.all())
    sum += x.activity.memory();
  return sum;
}

/// EXEC turns the description of the key into the reply.
result<void> queue_memory_usage(call& c) {
  if (!c.client.via().is_atomic())
    return needs_strong_bucket("MEMORY USAGE in a transaction");
  if (auto checked = commands::check_memory_samples(c.args); !checked)
    return queue_locally(c, checked.error().text);
  return send_to_primary(c, {protocol::strong::internal::name::describe, c.args[2]}, {});
}

result<void> memory_usage(call& c) {
  if (c.client.multi.open)
    return queue_memory_usage(c);
  CREMA_CHECK(commands::check_memory_samples(c.args));
  return read_key(c, c.args[2], read_extent::metadata,
                  [key_bytes = c.args[2].size()](writer& out, const key_result& found) {
                    auto bytes = key_bytes;
                    for (const auto& x : found.values)
                      bytes += x.length();
                    out.integer(static_cast<int64_t>(bytes));
                  });
}

void memory_stats(call& c) {
  auto now = resident_bytes();
  const std::pair<std::string_view, uint64_t> rows[] = {{"peak.allocated", std::max(now, resident_bytes_max())},
                                                        {"total.allocated", now},
                                                        {"clients.normal", bytes_of_clients(c.env)}};
  c.reply.map(std::size(rows));
  for (const auto& [name, bytes] : rows) {
    c.reply.bulk(name);
    c.reply.integer(static_cast<int64_t>(bytes));
  }
}

void memory_doctor(call& c) {
  constexpr uint64_t mib = uint64_t{1} << 20;
  c.reply.verbatim(fmt::format(
      "This node uses {} MiB, and never used more than {}. Its clients take {} KiB of that. Data "
      "is on disk: memory has caches and what was written last.\n",
      resident_bytes() / mib, std::max(resident_bytes(), resident_bytes_max()) / mib, bytes_of_clients(c.env) >> 10));
}

} // namespace

uint64_t resident_bytes_max() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<uint64_t>(usage.ru_maxrss) * 1024;
}

void add_memory_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("server", "", {
    {"memory", -2, for_operators | container, {}, {}, "4.0.0", "Inspect memory use"},
    {"memory|doctor", 2, for_operators, {}, memory_doctor, "4.0.0", "Summarize memory use", tip::report_by_shard},
    {"memory|help", 2, any_time | for_operators, {}, run_help, "4.0.0", "List the subcommands"},
    {"memory|stats", 2, for_operators, {}, memory_stats, "4.0.0", "Get figures on memory use", tip::report_by_shard},
    {"memory|usage", -3, readonly | queues_itself, key(2, read_only), memory_usage, "4.0.0",
     "Get the size of a key and its value in bytes"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
