// crema-sim, the program behind `crema sim`.
#include "apps/commands.hpp"
#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/many.hpp"
#include "apps/simulation/measured_cluster.hpp"
#include "base/text.hpp"
#include "protocol/planted.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <fstream>

namespace {

using namespace crema;
using namespace crema::cli;
using namespace crema::simulation;

struct sim_options {
  uint64_t seed = 1;
  std::string seeds;
  size_t nodes = 5, clients = 8, jobs = 1, shrink_attempts = 60;
  uint64_t minutes = 10, operations = 0, fault_events = 0;
  std::string faults = "all", buckets = "all", trace, bug;
  std::vector<size_t> measure;
  unsigned round_trip_ms = 1;
  bool sites = false, overlaps = false, shrink = false, fail_fast = false, quiet = false;
};

std::vector<std::string> words_of(const std::string& list) {
  std::vector<std::string> result;
  for (auto word : split(list, ','))
    if (!word.empty())
      result.emplace_back(word);
  return result;
}

std::string check_words(const std::string& list, const std::vector<std::string>& known) {
  auto words = words_of(list);
  if (words.empty())
    return fmt::format("an empty list; there are {}", fmt::join(known, ", "));
  for (const auto& word : words) {
    if (!contains(known, word))
      return fmt::format("\"{}\" is none of {}", word, fmt::join(known, ", "));
    if ((word == "all" || word == "none") && words.size() > 1)
      return fmt::format("\"{}\" cannot be combined with other values", word);
  }
  return {};
}

/// CLI11 reads "-1" as the largest number there is.
std::string check_digits(const std::string& text) {
  auto digits = text.find_first_not_of("0123456789") == std::string::npos && !text.empty();
  return digits ? std::string{} : fmt::format("\"{}\" is not a non-negative integer", text);
}

std::vector<std::string> fault_words() {
  std::vector<std::string> words{"all", "none"};
  for (auto f : all_faults())
    words.emplace_back(to_string(f));
  return words;
}

std::vector<std::string> bucket_words() {
  auto words = bucket_names();
  words.emplace_back("all");
  return words;
}

/// "7..90" @returns false if it is none.
bool parse_range(const std::string& text, uint64_t& first, uint64_t& last) {
  auto dots = text.find("..");
  if (dots == std::string::npos)
    return false;
  auto from = text.substr(0, dots), to = text.substr(dots + 2);
  return check_digits(from).empty() && check_digits(to).empty() && CLI::detail::lexical_cast(from, first) &&
         CLI::detail::lexical_cast(to, last) && first <= last && last < UINT64_MAX / 2;
}

run_options run_of(const sim_options& o) {
  run_options r;
  r.seed = o.seed;
  r.nodes = o.nodes;
  r.clients = o.clients;
  r.duration = std::chrono::minutes{o.minutes};
  r.operations_max = o.operations;
  r.fault_events_max = o.fault_events;
  r.planted = o.bug;
  r.sites = o.sites;
  r.overlaps = o.overlaps;
  r.trace_file = o.trace;
  for (const auto& word : words_of(o.faults))
    if (word == "all")
      r.faults.insert(all_faults().begin(), all_faults().end());
    else if (auto kind = parse_fault(word))
      r.faults.insert(*kind);
  for (const auto& word : words_of(o.buckets))
    if (word != "all")
      r.buckets.push_back(word);
  return r;
}

int one_seed(const sim_options& o) {
  auto options = run_of(o);
  auto begin = std::chrono::steady_clock::now();
  auto result = run(options);
  auto took = std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
  fmt::print(
      "seed {}: {} client operations, {} quorum writes acknowledged, {} faults, {} messages, {} lost writes closed, {} "
      "simulated; trace {:016x}\n",
      options.seed, result.operations + result.commands, result.acknowledged, result.faults, result.messages,
      result.lost, show(result.simulated), result.trace_hash);
  std::fflush(stdout);
  if (!o.quiet)
    fmt::print(stderr, "{:.0f} simulated seconds and {:.0f} messages per second\n",
               std::chrono::duration<double>(result.simulated).count() / took,
               static_cast<double>(result.messages) / took);
  if (!result.failure)
    return exit_ok;
  fmt::print("{}", report_of(options, *result.failure));
  if (o.shrink)
    fmt::print("  smaller: {}\n", command_of(simulation::shrink(options, o.shrink_attempts)));
  return exit_failure;
}

int simulate(const sim_options& o) {
  if (!o.bug.empty() && !protocol::bugs_available)
    return misused("--bug needs a build with planted bugs (cmake --preset bugs; docs/internals/testing.md)");
  if (!o.bug.empty() && !protocol::plant(o.bug))
    return misused(fmt::format("there is no bug \"{}\"; there are {}", o.bug, fmt::join(protocol::bug_names(), ", ")));
  if (!o.trace.empty() && !std::ofstream{o.trace})
    return misused(fmt::format("cannot write the trace {}: {}", o.trace, std::strerror(errno)));
  if (!o.measure.empty()) {
    auto failure = print_scaling(o.measure, std::chrono::milliseconds{o.round_trip_ms}, o.seed);
    return failure ? failed(failure->checker + ": " + failure->what) : exit_ok;
  }
  if (o.seeds.empty())
    return one_seed(o);
  many_options many;
  many.run = run_of(o);
  parse_range(o.seeds, many.first, many.last);
  many.jobs = o.jobs;
  many.fail_fast = o.fail_fast;
  many.shrink_attempts = o.shrink ? o.shrink_attempts : 0;
  many.quiet = o.quiet;
  auto result = run_many(many);
  if (result.first_failed != 0)
    fmt::print("the first to fail was number {} of the range\n", result.first_failed);
  return result.failed == 0 ? exit_ok : exit_failure;
}

int parse_and_run(int argc, char** argv) {
  sim_options o;
  CLI::App app{"Simulate a cluster from a seed, in virtual time, with injected faults and checkers", "crema sim"};
  auto* seed = app.add_option("--seed", o.seed, "Random seed; it determines the whole run")
                   ->capture_default_str()
                   ->check(check_digits);
  auto* seeds = app.add_option("--seeds", o.seeds, "Many runs: FIRST..LAST")->excludes(seed);
  seeds->check([](const std::string& text) {
    uint64_t first = 0, last = 0;
    return parse_range(text, first, last) ? "" : "must be FIRST..LAST, as in 1..1000";
  });
  app.add_option("--nodes", o.nodes, "Size of the cluster")->capture_default_str()->check(CLI::Range(1, 32));
  app.add_option("--minutes", o.minutes, "Virtual time under load and faults")
      ->capture_default_str()
      ->check(CLI::Range(1, 100'000));
  app.add_option("--clients", o.clients, "How many clients at once")->capture_default_str()->check(CLI::Range(1, 1000));
  app.add_option("--faults", o.faults,
                 fmt::format("Faults to inject, separated by commas: {}", fmt::join(fault_words(), ", ")))
      ->capture_default_str()
      ->check([](const std::string& text) { return check_words(text, fault_words()); });
  app.add_option("--buckets", o.buckets,
                 fmt::format("Buckets to use, separated by commas: {}", fmt::join(bucket_words(), ", ")))
      ->capture_default_str()
      ->check([](const std::string& text) { return check_words(text, bucket_words()); });
  app.add_flag("--sites", o.sites,
               "Add zones, site cuts and long absences. Unless buckets are named, each seed draws two");
  app.add_option("--operations", o.operations, "End the load after this many operations (0: no limit)")
      ->check(check_digits);
  app.add_option("--fault-events", o.fault_events, "Maximum number of faults (0: no limit)")->check(check_digits);
  app.add_option("--trace", o.trace, "Write everything that happens into this file")->excludes(seeds);
  app.add_option("--jobs", o.jobs, "Worker processes for --seeds")->capture_default_str()->check(CLI::Range(1, 256));
  app.add_flag("--shrink", o.shrink, "Look for a smaller run that fails in the same way");
  app.add_option("--shrink-attempts", o.shrink_attempts, "Maximum number of runs for --shrink")
      ->capture_default_str()
      ->check(check_digits);
  app.add_flag("--fail-fast", o.fail_fast, "Stop at the first seed that fails");
  app.add_flag("--quiet", o.quiet, "No progress on standard error");
  app.add_option("--bug", o.bug, "Plant a known bug to test the checkers (needs a build with planted bugs)");
  app.add_flag("--overlaps", o.overlaps,
               "Overlap lasting faults and jobs, and check that the cluster serves. Each seed draws its own cluster")
      ->excludes("--nodes", "--minutes", "--clients", "--faults", "--buckets", "--sites", "--operations", "--shrink");
  auto* measure =
      app.add_option("--measure", o.measure,
                     "Print the costs of idling, failovers and a join for these cluster sizes, separated by commas")
          ->delimiter(',')
          ->check(CLI::Range(3, 300))
          ->excludes("--seeds", "--nodes", "--minutes", "--clients", "--faults", "--buckets", "--sites", "--trace",
                     "--shrink", "--overlaps");
  app.add_option("--round-trip-ms", o.round_trip_ms, "Distance between the nodes for --measure")
      ->capture_default_str()
      ->check(CLI::Range(1, 300))
      ->needs(measure);
  app.footer("Examples:\n"
             "  crema sim --seed 42\n"
             "  crema sim --seeds 1..1000 --jobs 2\n"
             "  crema sim --seed 42 --nodes 3 --minutes 2 --faults partition,crash --trace trace.txt\n"
             "  crema sim --measure 3,30,100\n"
             "A seed that fails is printed with the command that repeats it; exit code 1.");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? exit_ok : exit_usage; // Help is an "error" with code 0.
  }
  return simulate(o);
}

} // namespace

int main(int argc, char** argv) {
  try {
    return parse_and_run(argc, argv);
  } catch (const std::exception& error) {
    return failed(error.what());
  }
}
