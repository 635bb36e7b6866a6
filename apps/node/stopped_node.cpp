// Changes to the data directory of a node that does not run: `crema detach` and `crema rebuild`.
#include "actors/node/node_setup.hpp"
#include "apps/node/event_keeper.hpp"
#include "apps/node/join.hpp"
#include "apps/node/run_node.hpp"
#include "apps/node/start_checks.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

namespace crema {

std::string detach_copy(const config::cluster_config& file, const std::string& node_name) {
  auto config = file;
  const auto& data_dir = config.find_node(node_name)->data_dir;
  auto found = storage::read_identity(data_dir);
  if (!found.record)
    return found.what.ok() ? data_dir + ": there is no data of a node in it" : found.what.error;
  auto old_cluster = found.record->who.cluster;
  if (old_cluster == config.cluster)
    return fmt::format("{}: is of a cluster \"{}\" already, and by that name nodes of the original would take it for "
                       "their own: give the copy another name in {}",
                       data_dir, old_cluster, config.file);
  config.partitions = found.record->who.partitions;
  take_recorded(config, data_dir);
  auto identity = identity_of(config, node_name);
  identity.cluster = old_cluster;
  auto directory = storage::open_data_directory(data_dir, identity, storage::current_boot_id());
  if (!directory.opened)
    return directory.what.error;
  auto store = directory.opened->open_store({});
  if (!store.opened)
    return store.what.error;
  if (auto failed = make_own_cluster(*store.opened, config, old_cluster); !failed.empty())
    return failed;
  store.opened.reset();
  if (auto forgotten = forget_backups(data_dir); !forgotten)
    return forgotten.error().text;
  auto shape = kept_shape(data_dir);
  if (shape.error.empty() && shape.shape) { // It joined the original while that ran.
    auto parsed = config::parse_shape(*shape.shape, data_dir + "/joined.json");
    if (!parsed.config)
      return config::to_string(data_dir + "/joined.json", parsed.problems.front());
    parsed.config->cluster = config.cluster;
    shape.error = keep_shape(data_dir, config::shape_of(*parsed.config));
  }
  return shape.error.empty() ? directory.opened->become(config.cluster).error : shape.error;
}

std::string set_aside(const config::cluster_config& config, const std::string& node_name) {
  return storage::set_aside(config.find_node(node_name)->data_dir, recorded_identity_of(config, node_name)).error;
}

} // namespace crema
