// MEMORY: what the process uses, and what a key takes.
#include "gateway/resp/commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <sys/resource.h>
#include <unistd.h>

namespace crema::gateway::resp {

uint64_t resident_bytes() {
  std::ifstream statm("/proc/self/statm");
  uint64_t total = 0, resident = 0;
  statm >> total >> resident;
  return resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

uint64_t resident_bytes_max() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<uint64_t>(usage.ru_maxrss) * 1024;
}

namespace {

uint64_t bytes_of_clients(const environment& env) {
  uint64_t sum = 0;
  for (const auto& x : env.clients.all())
    sum += x.activity.memory();
  return sum;
}

} // namespace

void memory_usage(call& c) {
  int64_t samples = 0; // Of what has elements.
  if (c.args.size() > 3 && (c.args.size() != 5 || !same_word(c.args[3], "samples")))
    return syntax_error(c);
  if (c.args.size() == 5 && !parse_integer(c, c.args[4], samples))
    return;
  if (c.self.bucket().has_primaries())
    return ask_primary_for_size(c, std::string(c.args[2]));
  if (!check_key(c, c.args[2]))
    return;
  client_request request;
  request.what = client_request::kind::get;
  request.bucket = c.self.bucket().id;
  request.key = c.args[2];
  request.sizes_only = true;
  c.self.ask(std::move(request), shape::memory);
}

void memory_stats(call& c) {
  auto now = resident_bytes();
  const std::pair<std::string_view, uint64_t> rows[] = {{"peak.allocated", std::max(now, resident_bytes_max())},
                                                        {"total.allocated", now},
                                                        {"clients.normal", bytes_of_clients(c.self.env())}};
  c.reply.map(std::size(rows));
  for (const auto& [name, bytes] : rows) {
    c.reply.bulk(name);
    c.reply.integer(static_cast<int64_t>(bytes));
  }
}

void memory_doctor(call& c) {
  constexpr uint64_t mib = uint64_t{1} << 20;
  c.reply.verbatim(
      fmt::format("This node uses {} MiB, and never used more than {}. Its clients take {} KiB of that. Data "
                  "is on disk: memory has caches and what was written last.\n",
                  resident_bytes() / mib, std::max(resident_bytes(), resident_bytes_max()) / mib,
                  bytes_of_clients(c.self.env()) >> 10));
}

} // namespace crema::gateway::resp
