#include "apps/serve/other_cluster.hpp"

#include "apps/node/restart.hpp"
#include "apps/serve/cluster_age.hpp"
#include "apps/serve/join_places.hpp"
#include "base/text.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/vnode_record.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace crema::cli::serving {

namespace {

/// True if clients have stored users, buckets or functions.
bool has_definitions(const protocol::ring& ring, const serve_options& options) {
  auto is_of_client = [&options](const auto& x) {
    return x.first != "default" && !options.redis.users.stored.contains(x.first);
  };
  auto is_library = [](const auto& x) { return x.first.starts_with(protocol::setting::library_prefix); };
  return std::any_of(ring.users.begin(), ring.users.end(), is_of_client) ||
         ring.buckets.size() > protocol::count_of_dbs(ring.settings) ||
         std::any_of(ring.settings.begin(), ring.settings.end(), is_library);
}

/// Also true if the store cannot be read.
bool has_keys(const storage::store& store) {
  auto stored = store.load_records();
  return !stored.what.ok() || std::any_of(stored.records.begin(), stored.records.end(), [&store](const auto& x) {
    auto record = protocol::decode_vnode_record(x.second);
    auto is_empty = true;
    auto visit = [&is_empty](std::string_view /*key*/, std::string_view object) {
      auto value = protocol::decode_lww(object);
      return is_empty = value && value->tombstone;
    };
    return !record || !store.scan(record->place_of(x.first), {}, visit).ok() || !is_empty;
  });
}

} // namespace

std::string other_cluster::advice() const {
  return fmt::format(
      "this node is a member of another cluster too, and keeps the data that it has in {0}. That cluster "
      "serves other data meanwhile. If it is outdated, as after a trial, stop its nodes now, empty their --dir, and "
      "delete {1}. "
      "To keep both clusters, remove this node from that one, and delete the same file. To rejoin "
      "that cluster, move {0} away and start again. To save the data first, start with another --port and run `crema "
      "dump`",
      data_dir_in(directory_.path()), file());
}

result<void> other_cluster::check_start(bool is_new) {
  std::error_code error;
  if (!options_.check_only)
    std::filesystem::remove_all(discarded_dir(), error);
  if (error)
    return fail(discarded_dir() + " cannot be removed: " + error.message());
  auto text = storage::read_file(file());
  if (!text.what.ok())
    return fail(text.what.error);
  if (!text.bytes)
    return {};
  std::vector<config::address> members;
  if (!config::read_addresses(text.bytes->substr(0, text.bytes->find('\n')), members).empty())
    return fail(advice());
  const auto& me = config_.nodes.front();
  if (!is_new)
    return members.front() == config::address{me.host, me.peer_port} ? fail(advice()) : result<void>{};
  directory_.record.members.assign(members.begin() + 1, members.end());
  directory_.record.joins = true;
  directory_.record.contact.clear();
  CREMA_CHECK(directory_.save());
  if (!options_.check_only && !std::filesystem::remove(file(), error) && error)
    return fail(file() + " cannot be removed: " + error.message());
  return {};
}

result<void> other_cluster::note(const protocol::ring& other) const {
  const auto& me = config_.nodes.front();
  auto text = config::to_string({me.host, me.peer_port});
  auto name = name_in(other, options_, me);
  for (const auto& m : other.members)
    if (m.name != name && !m.host.empty())
      text += "," + config::to_string({m.host, m.peer_port});
  if (auto written = storage::write_file_atomically(file(), text + "\n"); !written.ok())
    return fail(written.error);
  return {};
}

result<void> other_cluster::check_calls(const node_hooks::node_view& node, spdlog::logger& log) {
  constexpr std::chrono::seconds pause{3}, call_counts_for{15};
  auto now = std::chrono::steady_clock::now();
  for (auto x = asked_until_.begin(); x != asked_until_.end();)
    x = x->second <= now ? asked_until_.erase(x) : std::next(x);
  std::set<peer_call> calls;
  for (const auto& call : node.calls)
    if (asked_until_.emplace(call, now + pause).second)
      calls.insert(call);
  if (calls.empty())
    return {};
  auto own = *node.ring;
  own.origin = node.origin;
  for (const auto& reply : ask_places(options_, config_, places_of_callers(options_, calls))) {
    if (reply.ring && supersedes(own, *reply.ring)) {
      superseded_caller_ = reply.member;
      if (std::exchange(superseded_until_, now + call_counts_for) <= now)
        log.warn("{} belongs to an older cluster that counts on this node, and serves other data. If that is left from "
                 "a trial, stop its nodes now and empty their --dir. To return to it, stop this node and give it an "
                 "empty --dir",
                 reply.member);
      continue;
    }
    if (!reply.ring || !protocol::must_yield(own, *reply.ring, name_in(*reply.ring, options_, config_.nodes.front()),
                                             reply.member, node.is_up))
      continue;
    auto why =
        fmt::format("{} shows that this node is a member of cluster {}, so it stops serving cluster {}", reply.member,
                    protocol::cluster_id_of(reply.ring->origin), protocol::cluster_id_of(own.origin));
    if (auto noted = note(*reply.ring); !noted)
      return fail(why + ". " + noted.error().text);
    is_found_ = true;
    holds_data_ = has_definitions(own, options_);
    return fail(why);
  }
  return {};
}

std::string other_cluster::difference() const {
  if (std::chrono::steady_clock::now() >= superseded_until_)
    return {};
  return "its members (" + superseded_caller_ + " calls from an older cluster, which serves other data)";
}

void other_cluster::weigh_data(const storage::store& store, spdlog::logger& log) {
  holds_data_ = holds_data_ || has_keys(store);
  if (holds_data_)
    log.critical("{}", advice());
  else
    log.warn("this node holds no data, and rejoins its cluster");
}

result<void> other_cluster::rejoin_if_empty() const {
  if (holds_data_)
    return {};
  std::error_code error;
  if (std::filesystem::rename(data_dir_in(directory_.path()), discarded_dir(), error); error)
    return fail(data_dir_in(directory_.path()) + " cannot be moved: " + error.message());
  return start_program_again(); // The stop of a node ends its process within seconds (watch_stop).
}

} // namespace crema::cli::serving
