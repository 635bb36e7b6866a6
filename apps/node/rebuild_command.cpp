// crema rebuild
#include "actors/interfaces.hpp"
#include "apps/commands.hpp"
#include "apps/node/run_node.hpp"
#include "apps/serve/serve_directory.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "storage/damaged_files.hpp"
#include "storage/identity_file.hpp"
#include "storage/meta_copy.hpp"
#include "storage/sound_copy.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <memory>

namespace crema::cli {

namespace {

struct rebuild_options {
  std::string config;
  std::string node;
  std::string dir;
  bool force = false;
};

/// Buckets of which this node may have the only copy.
std::string only_copies(const std::vector<protocol::bucket>& buckets) {
  std::string result;
  for (const auto& b : buckets)
    if (b.n == 1)
      result += (result.empty() ? "" : ", ") + b.name;
  return result;
}

int refuse_loss(const std::string& node, const std::string& buckets) {
  return failed(fmt::format(
      "{} has the only replica of its data in: {} (n = 1). A rebuild loses that data; pass --force to accept this",
      node, buckets));
}

int tell_set_aside(const std::string& node, const std::string& data_dir) {
  std::cout << fmt::format(
      "{0}: its data is in {1}/damaged now. Start the node: it copies its data from the other replicas, and then "
      "serves reads.\n`crema ctl status` shows the progress. Remove {1}/damaged afterwards.\n",
      node, data_dir);
  auto needed = storage::bytes_in(data_dir + "/damaged/db");
  if (auto files = storage::measure_damaged_files(data_dir); !files)
    std::cout << "Warning: the free space is not known: " << files.error().text << "\n";
  else if (files->free_bytes < needed)
    std::cout << fmt::format("Warning: the copy needs about {} MB, and the disk has {} MB free. Move {}/damaged to "
                             "another disk before you start the node.\n",
                             (needed >> 20) + 1, files->free_bytes >> 20, data_dir);
  return exit_ok;
}

/// Nothing if the database is too damaged to tell.
std::optional<std::string> only_copies_stored(const std::string& data_dir) {
  auto copy = storage::copy_of_meta(data_dir);
  auto agreed = copy.opened ? load_ring_record(*copy.opened).record : std::nullopt;
  auto ring = agreed ? protocol::decode_ring(agreed->value) : std::nullopt;
  return ring ? std::optional{only_copies(ring->buckets)} : std::nullopt;
}

int rebuild_served(const rebuild_options& options) {
  auto directory =
      serving::serve_directory::open_existing(options.dir.empty() ? serving::default_directory() : options.dir);
  if (!directory)
    return failed(directory.error().text);
  auto data_dir = serving::data_dir_in(directory->path());
  auto who = storage::read_identity(data_dir).record.value_or(storage::identity_record{}).who;
  auto others = directory->record.members.size();
  if (auto lost = others == 0 ? "all buckets" : only_copies_stored(data_dir).value_or("");
      !lost.empty() && !options.force)
    return refuse_loss(who.node, lost);
  if (auto moved = storage::set_aside(data_dir, who); !moved.ok())
    return failed(moved.error);
  auto code = tell_set_aside(who.node, data_dir);
  if (others == 1)
    std::cout << "A cluster of two also needs `crema ctl force-epoch new-disks` once both nodes run.\n";
  return code;
}

int rebuild(const rebuild_options& options) {
  if (options.config.empty())
    return rebuild_served(options);
  auto config = load_or_complain(options.config);
  if (!config || !has_node_or_complain(*config, options.node))
    return exit_usage;
  const auto* me = config->find_node(options.node);
  if (auto lost = only_copies_stored(me->data_dir).value_or(only_copies(config->buckets));
      !lost.empty() && !options.force)
    return refuse_loss(me->name, lost);
  if (auto error = set_aside(*config, me->name); !error.empty())
    return failed(error);
  return tell_set_aside(me->name, me->data_dir);
}

} // namespace

void add_rebuild_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<rebuild_options>();
  auto* command = app.add_subcommand(
      "rebuild", "Set a stopped node's damaged data aside, so that it is copied from other replicas");
  auto* dir =
      command->add_option("--dir", options->dir, "The --dir of crema serve (default: CREMA_DIR, or ./crema-serve)");
  auto* file =
      command->add_option("--config", options->config, "For crema node: the cluster's JSON file")->excludes(dir);
  file->needs(command->add_option("--node", options->node, "Which node of the file")->needs(file));
  command->add_flag("--force", options->force, "Proceed even if some data has no other replica");
  command->footer("Run it on the node's host. The data is moved to DATA_DIR/damaged, not deleted. Unreplicated writes "
                  "are not\nrecovered: if the node still runs, use `crema ctl sync-point` before you stop it.\n"
                  "Examples:\n  crema rebuild --dir /var/lib/crema/serve\n  crema rebuild --config "
                  "config/three-nodes.json --node n2");
  command->callback([options, &chosen] { chosen = [options] { return rebuild(*options); }; });
}

} // namespace crema::cli
