// crema ctl bucket: buckets come, change and go while the cluster runs.
#include "apps/commands.hpp"
#include "apps/ctl/shard_command.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/ctl/topology_table.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "base/text.hpp"
#include "config/bucket_settings.hpp"
#include "config/topology_changes.hpp"
#include "protocol/topology/setting_table.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <iostream>
#include <thread>
#include <unistd.h>

namespace crema::cli {

namespace {

std::string numbers_of(const nlohmann::json& x) {
  return harmless(fmt::format("{} {} {}", text_in(x, "n"), text_in(x, "r"), text_in(x, "w")));
}

/// With the next numbers, while they are being changed.
std::string changing_numbers_of(const nlohmann::json& bucket) {
  return numbers_of(bucket) + (field_in(bucket, "next").is_object() ? " -> " + numbers_of(bucket["next"]) : "");
}

/// Of a bucket with primaries only the number of copies says something.
std::string text_if(bool quorums, const nlohmann::json& bucket, const char* field) {
  return quorums ? text_in(bucket, field) : "-";
}

/// Scripts read the columns by position, so a new column goes last.
std::string format_buckets(const nlohmann::json& topology) {
  constexpr auto row = "{:<20} {:>4}  {:<8} {:<10} {:<9} {:<10} {:<7} {:<11}  {}\n";
  size_t width = 0;
  for (const auto& b : list_in(topology, "buckets"))
    width = std::max(width, changing_numbers_of(b).size());
  auto padded = [width](const std::string& numbers) { return fmt::format("{:<{}}", numbers, width); };
  auto text = fmt::format(row, "bucket", "db", "mode", padded("n r w"), "conflict", "durability", "quorum",
                          "read repair", "kind");
  for (const auto& b : list_in(topology, "buckets")) {
    auto quorums = b.find("transactions") == b.end();
    text += fmt::format(row, harmless(text_in(b, "name")), number_in(b, "db"), text_in(b, "mode"),
                        padded(quorums ? changing_numbers_of(b) : harmless(text_in(b, "n"))),
                        text_if(quorums, b, "conflict"), text_in(b, "durability"), text_if(quorums, b, "quorum"),
                        text_if(quorums, b, "read_repair"),
                        text_in(b, "transactions") == "bucket" ? "one-partition" : "sharded");
  }
  for (const auto& b : list_in(topology, "buckets")) {
    if (auto copies = number_in(config::quorums_to_be(b), "n_per_zone"); copies > 0)
      text += fmt::format("{}: n_per_zone {}\n", harmless(text_in(b, "name")), copies);
    if (b.contains("pr") || b.contains("pw"))
      text += fmt::format("{}: pr {}, pw {}\n", harmless(text_in(b, "name")), number_in(b, "pr"), number_in(b, "pw"));
    if (auto seconds = number_in(b, "keep_changes_s"); seconds != 0)
      text += fmt::format("{}: keep_changes_s {}\n", harmless(text_in(b, "name")), seconds);
    if (auto zone = text_in(b, "primary_zone"); !zone.empty())
      text += fmt::format("{}: primary_zone {}\n", harmless(text_in(b, "name")), harmless(zone));
    if (auto bytes = number_in(b, "maxmemory"); bytes > 0)
      text += harmless(fmt::format("{}: maxmemory {}, {}", text_in(b, "name"), protocol::bytes_in_words(bytes),
                                   text_in(b, "maxmemory_policy"))) +
              "\n";
  }
  return text;
}

bool confirmed(const ctl_options& options, const std::string& name) {
  if (options.yes || options.json)
    return options.yes;
  if (isatty(STDIN_FILENO) == 0)
    return false;
  std::cout << fmt::format("Drop bucket {0} and all its data permanently? Type {0} to confirm: ", name) << std::flush;
  std::string typed;
  std::getline(std::cin, typed);
  return typed == name;
}

/// Plans the change and does it at once.
int change(const ctl_options& options) {
  if (options.changes.empty())
    return misused("the name of the bucket is missing (crema ctl bucket --help)");
  const auto& name = options.changes.front();
  if (options.order == "drop" && !confirmed(options, name))
    return misused(fmt::format("nothing was dropped: not confirmed (crema ctl bucket drop {} --yes)", name));
  std::vector<std::string> words{options.order + "-bucket"};
  words.insert(words.end(), options.changes.begin(), options.changes.end());
  auto changes = changes_in_words(words);
  if (!changes)
    return exit_usage;
  auto done = change_at_once(options, *changes);
  if (!done)
    return exit_failure;
  if (options.json) {
    std::cout << dump({{"epoch", done->epoch}, {"plan", done->plan}, {"not_known_to", done->unaware}});
    return exit_ok;
  }
  for (const auto& warning : texts_in(done->plan, "warnings"))
    std::cout << harmless(warning) << "\n";
  std::cout << fmt::format("epoch {}: agreed", done->epoch);
  auto names = harmless(joined(done->unaware));
  std::cout << (done->unaware.empty() ? ", and known to all members\n" : "; not known yet to " + names + "\n");
  if (!texts_in(done->plan, "changes").empty())
    std::cout << "`crema ctl jobs --watch` shows how far it is\n";
  return exit_ok;
}

int bucket(const ctl_options& options) {
  if (options.order == "shard")
    return shard_bucket(options);
  if (options.wait)
    return misused("--wait applies only to shard (`crema ctl jobs --watch` follows any job)");
  if (options.order != "list")
    return change(options);
  auto told = topology_order_at(options, {"SHOW"});
  if (!told)
    return exit_failure;
  std::cout << (options.json ? dump(told->tree["buckets"]) : format_buckets(told->tree));
  return exit_ok;
}

} // namespace

std::vector<std::string> wait_until_known(const std::vector<address>& nodes, uint64_t epoch) {
  constexpr std::chrono::milliseconds between{50};
  constexpr std::chrono::seconds patience{5};
  auto end = std::chrono::steady_clock::now() + patience;
  for (std::string why;;) {
    std::vector<std::string> unaware;
    if (auto told = ask_at(nodes, {"KV.TOPOLOGY", "SHOW"}, why)) {
      for (const auto& m : list_in(told->tree, "members"))
        if (number_in(m, "epoch") < epoch && text_in(m, "state") != "vacated")
          unaware.push_back(text_in(m, "name"));
      if (unaware.empty() && number_in(told->tree, "epoch") >= epoch)
        return {};
      auto status = unaware.empty() ? std::nullopt : ask_at({told->from}, {"KV.STATUS"}, why);
      auto down = status ? members_down(status->tree) : std::vector<std::string>{};
      if (!down.empty() && all_of(unaware, [&down](const std::string& x) { return contains(down, x); }))
        return unaware;
    }
    if (std::chrono::steady_clock::now() > end)
      return unaware;
    std::this_thread::sleep_for(between);
  }
}

std::optional<agreed_change> change_at_once(const ctl_options& options, const std::string& changes) {
  auto planned = topology_order_at(options, {"PLAN", changes});
  if (!planned)
    return std::nullopt;
  auto same_node = options; // Another one may have a plan of somebody else.
  same_node.where = {planned->from};
  auto agreed = commit_at(same_node, text_in(planned->tree, "id"),
                          [&] { return planned = topology_order_at(same_node, {"PLAN", changes}); });
  if (!agreed || !planned)
    return std::nullopt;
  auto epoch = number_in(agreed->tree, "epoch");
  return agreed_change{std::move(planned->tree), epoch, wait_until_known(options.where, epoch)};
}

void add_bucket_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options) {
  auto* command = add("bucket", "Create, set, shard, drop or list buckets, while the cluster runs", bucket);
  command->add_option("ORDER", options->order, "What to do")
      ->required()
      ->check(CLI::IsMember({"create", "set", "shard", "drop", "list"}));
  command->add_option("NAME", options->changes, "Name or db of the bucket, then its settings: FIELD=VALUE ...");
  command->add_flag("--yes", options->yes, "Drop or shard without asking for confirmation");
  command->add_flag("--wait", options->wait, "With shard: show the progress until the job has ended");
  command->footer(
      "Fields, as in the configuration file: " +
      joined(protocol::setting_names(protocol::scope::basic, {"n", "r", "w", "pr", "pw"})) +
      ". create also takes db, conflict\nand mode (eventual, causal or strong). Strong buckets take " +
      joined(protocol::setting_names(protocol::scope::every, {"n", "min_in_sync"})) + ", transactions,\n" +
      config::optional_settings_in_words() +
      ".\n"
      "keep_changes_s=SECONDS turns on the change feed of any bucket, and keep_changes_bytes limits it.\n"
      "set keeps omitted fields. create defaults to n=3 (at most the number of nodes), r and w a majority of n\n(1 in "
      "a causal bucket), and the lowest free db. Default values of r and w follow n. Changing n adds or\nremoves "
      "replicas in a background job (crema ctl jobs); the bucket stays available.\n"
      "n=group keeps a copy on every node of a partition's replica group, in a causal or strong bucket.\n"
      "n_per_zone=K in place of n keeps K copies in each zone, and allows r=local and w=local.\n"
      "shard spreads a strong bucket in one partition over all nodes, while it serves. It cannot be undone.\n"
      "It takes partitions=NUMBER, a power of two up to the cluster's partitions (default: 32, or one for each node).\n"
      "With --wait, the exit code is 0 when the bucket is sharded, and 1 if the job was cancelled or has failed.\n"
      "Examples:\n"
      "  crema ctl bucket create carts conflict=siblings\n"
      "  crema ctl bucket create feed mode=causal\n"
      "  crema ctl bucket create shop mode=strong transactions=bucket\n"
      "  crema ctl bucket create cache mode=strong maxmemory=10gb maxmemory_policy=allkeys-lru\n"
      "  crema ctl bucket set carts n=5 w=4 r=2\n"
      "  crema ctl bucket shard 0 --yes --wait\n"
      "  crema ctl bucket shard 0 partitions=128\n"
      "  crema ctl bucket drop carts");
}

} // namespace crema::cli
