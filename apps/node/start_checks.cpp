#include "apps/node/start_checks.hpp"

#include "actors/interfaces.hpp"
#include "actors/node/node_setup.hpp"
#include "apps/node/join.hpp"
#include "apps/node/node_hooks.hpp"
#include "config/founding.hpp"
#include "config/host_check.hpp"
#include "config/peer_secret.hpp"
#include "config/tls/credentials.hpp"
#include "protocol/link/disk_level.hpp"
#include "storage/identity_file.hpp"
#include "storage/meta_copy.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include <unistd.h>

namespace crema {

storage::identity identity_of(const config::cluster_config& config, const std::string& node) {
  storage::identity id;
  id.cluster = config.cluster;
  id.node = node;
  id.partitions = config.partitions;
  for (const auto& n : config.nodes)
    id.members.push_back(fmt::format("{} {} {}{}{}", n.name, n.zone.empty() ? "-" : n.zone, n.weight,
                                     n.group.empty() ? "" : " ", n.group));
  std::sort(id.members.begin(), id.members.end());
  for (const auto& b : config.buckets)
    id.buckets.push_back({b.name, b.db, protocol::word_of(b.conflict), b.n, protocol::word_of(b.mode)});
  std::sort(id.buckets.begin(), id.buckets.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return id;
}

storage::identity recorded_identity_of(const config::cluster_config& config, const std::string& node) {
  auto id = identity_of(config, node);
  if (auto found = storage::read_identity(config.find_node(node)->data_dir).record)
    id.partitions = found->who.partitions;
  return id;
}

void take_recorded(config::cluster_config& config, const std::string& data_dir) {
  auto found = storage::read_identity(data_dir).record;
  if (!found) // Or it cannot be read: check_host says why.
    return;
  std::vector<config::bucket_config> recorded;
  for (const auto& b : found->who.buckets) {
    config::bucket_config bucket;
    bucket.name = b.name;
    bucket.id = bucket.db = b.id;
    bucket.n = b.n;
    bucket.r = bucket.w = protocol::usual_quorum(bucket.mode, b.n); // That of an eventual bucket.
    bucket.mode = protocol::mode_named(b.mode).value_or(bucket.mode);
    for (auto rule : {conflict_rule::lww, conflict_rule::siblings, conflict_rule::crdt})
      if (b.conflict == protocol::word_of(rule))
        bucket.conflict = rule;
    recorded.push_back(std::move(bucket));
  }
  auto alone = found->who.members.size() == 1 && !found->members_agreed;
  config.buckets = config::founding_buckets(config.buckets, recorded, alone);
}

namespace {

/// The data of a node whose data_dir is relative may be where its file is, and not in the working directory of today.
/// @returns where, if nothing is here and it is there.
std::string data_beside_file(const config::cluster_config& config, const config::node_config& node) {
  std::error_code error;
  auto there = std::filesystem::absolute(config.file, error).parent_path() / node.data_dir;
  if (error || std::filesystem::path{node.data_dir}.is_absolute() || std::filesystem::exists(node.data_dir, error))
    return {};
  auto found = storage::read_identity(there.string()).record;
  return found && found->who.cluster == config.cluster && found->who.node == node.name ? there.string() : "";
}

/// The logger creates the directories that are missing.
bool can_write(std::filesystem::path file) {
  std::error_code error;
  file = std::filesystem::absolute(file, error);
  auto exists = std::filesystem::exists(file, error);
  while (!std::filesystem::exists(file, error) && file.has_relative_path())
    file = file.parent_path();
  return std::filesystem::is_directory(file, error) != exists && ::access(file.c_str(), W_OK) == 0;
}

std::string objection_of(node_hooks& hooks, const protocol::ring& ring) {
  auto places = hooks.on_start(ring);
  return places ? "" : places.error().text;
}

/// Takes the steps of a start on a copy in memory. @returns why the start would end, or nothing.
std::string check_stored_ring(const config::cluster_config& config, const config::node_config& me, node_hooks* hooks) {
  auto identity = storage::read_identity(me.data_dir).record;
  if (!identity)
    return hooks != nullptr ? objection_of(*hooks, claim_ring(config)) : "";
  if (!identity->damage.empty() && config.storage.on_damage != config::on_damage::salvage)
    return "the node serves nothing until it is repaired, because it has recorded damage: " + identity->damage;
  auto copy = storage::copy_of_meta(me.data_dir);
  if (!copy.opened)
    return copy.what.error;
  auto& store = *copy.opened;
  auto is_copy = identity->copied || identity->replica == 0 || storage::is_a_copy(me.data_dir, *identity);
  auto own = own_directory(store, UINT64_MAX, is_copy);
  if (!own.error.empty())
    return own.error;
  if (auto agreed = load_ring_record(store); !agreed.record && kept_shape(me.data_dir).shape)
    return agreed.error; // The node is still joining.
  auto ring = load_or_claim_ring(store, config);
  if (!ring.ring)
    return ring.error;
  if (has_left(store, *ring.ring, me.name, own.id))
    return former_member_text(config, me, *ring.ring);
  return hooks != nullptr ? objection_of(*hooks, *ring.ring) : "";
}

} // namespace

std::vector<config::problem> check_host(const config::cluster_config& config, const std::string& node_name) {
  const auto& node = *config.find_node(node_name);
  auto path = config::node_path(config, node_name);
  auto problems = config::check_ports(node, path);
  auto directory_ok = storage::check_data_directory(node.data_dir, identity_of(config, node_name));
  if (!directory_ok.ok())
    problems.push_back(
        {path + ".data_dir", directory_ok.error, "a directory of this node of this cluster, or a new one"});
  if (auto there = data_beside_file(config, node); !there.empty())
    problems.push_back({path + ".data_dir",
                        fmt::format("\"{}\" is relative to the working directory, where it does not exist; the data of "
                                    "{} is in {}",
                                    node.data_dir, node.name, there),
                        "to start it in the directory of the file, or an absolute path"});
  problems.append_range(check_named_files(config, node_name));
  return problems;
}

std::vector<config::problem> check_named_files(const config::cluster_config& config, const std::string& node_name) {
  auto problems = tls::credentials::open(config, node_name).problems;
  for (auto& p : config::peer_secret::open(config).problems)
    problems.push_back(std::move(p));
  if (config.logging.file && !can_write(*config.logging.file))
    problems.push_back({"logging.file", *config.logging.file + " cannot be written", "a writable file, or null"});
  return problems;
}

namespace {

/// Also puts into `file` what the data directory overrules.
std::vector<config::problem> check_as_recorded(config::cluster_config& file, const std::string& node_name) {
  auto data_dir = file.find_node(node_name)->data_dir;
  auto shape = kept_shape(data_dir);
  if (shape.shape)
    shape.error = take_shape(file, *shape.shape, data_dir + "/joined.json");
  take_recorded(file, data_dir);
  auto problems = check_host(file, node_name);
  if (problems.empty() && !shape.error.empty())
    problems.push_back({config::node_path(file, node_name) + ".data_dir", shape.error,
                        "a readable directory of a node of this cluster"});
  return problems;
}

} // namespace

std::vector<config::problem> check_start(config::cluster_config file, const std::string& node_name) {
  return check_as_recorded(file, node_name);
}

std::vector<config::problem> check_start_and_data(config::cluster_config file, const std::string& node_name,
                                                  node_hooks* hooks) {
  auto problems = check_as_recorded(file, node_name);
  if (auto why = problems.empty() ? check_stored_ring(file, *file.find_node(node_name), hooks) : ""; !why.empty())
    problems.push_back({config::node_path(file, node_name) + ".data_dir", why, "the data of a member, or no data"});
  return problems;
}

uint64_t reserve_on(const config::cluster_config& config, uint64_t disk_bytes) {
  return config.storage.reserve_mb != 0
             ? uint64_t{config.storage.reserve_mb} << 20
             : protocol::default_reserve(disk_bytes, uint64_t{config.storage.memtable_mb} << 20);
}

std::string former_member_text(const config::cluster_config& config, const config::node_config& me,
                               const protocol::ring& stored) {
  const auto* named = stored.find(me.name);
  auto is_unaware = named != nullptr && named->expelled == 0 && stored.find_removed(me.name) == nullptr;
  return fmt::format("{} is no member of cluster {} any more, {} epoch {}: to let it in again, give it an empty "
                     "data_dir (now {}) and start it with --join{}",
                     me.name, config.cluster, is_unaware ? "because it was removed after" : "as of", stored.epoch,
                     me.data_dir,
                     is_unaware ? ". To read its data first, make it a cluster of its own (crema detach --help)" : "");
}

} // namespace crema
