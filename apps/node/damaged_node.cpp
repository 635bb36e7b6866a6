#include "apps/node/damaged_node.hpp"

#include "apps/node/inquiry.hpp"
#include "apps/node/restart.hpp"
#include "apps/node/start_checks.hpp"

#include "protocol/health/self_repair.hpp"
#include "storage/damage.hpp"
#include "storage/damaged_files.hpp"

#include <fmt/format.h>

#include <future>
#include <thread>

namespace crema {

namespace {

using repair_kind = protocol::repair_decision::kind;

constexpr std::chrono::seconds inquiry_interval{1};
/// A volume may fail reads for so long without any harm to its data.
constexpr std::chrono::seconds read_errors_pass_within{20};
constexpr const char* damage_guide = "docs/guide/troubleshooting.md, \"A damaged database\"";

void restart_node(spdlog::logger& log) {
  log.flush();
  log.critical("{}", start_program_again().error().text);
}

std::vector<peer_reply> ask_all_peers(inquiry& asking, const std::vector<config::address>& peers,
                                      const std::string& damage) {
  std::vector<std::future<peer_reply>> pending;
  pending.reserve(peers.size());
  for (const auto& peer : peers)
    pending.push_back(std::async(std::launch::async, [&asking, &damage, peer] { return asking.ask(peer, damage); }));
  std::vector<peer_reply> replies;
  replies.reserve(peers.size());
  for (auto& reply : pending)
    replies.push_back(reply.get());
  return replies;
}

class damaged_node {
public:
  damaged_node(const process& self, const config::cluster_config& config, const config::node_config& me,
               history_keeper& history, std::string damage)
      : self_(self), config_(config), me_(me), history_(history), damage_(std::move(damage)), peers_(history.peers()) {}

  /// @returns false if a signal has come first.
  result<bool> repair(const storage::descriptor& lock) {
    constexpr auto why = "waiting for the repair of its damaged data";
    gateway::http::waiting_server probes{why, self_.tls_for_clients(), self_.log};
    if (auto failure = probes.start(me_.http_host, me_.http_port))
      return fail("HTTP: " + *failure);
    if (!peers_.empty() || storage::is_media_error(damage_))
      self_.manager.ready(why);
    inquiry asking{config_, me_};
    do {
      CREMA_TRY(auto files, storage::measure_damaged_files(me_.data_dir));
      if (files.has_database && !files.has_copy && reads_again())
        return clear_suspicion().transform([] { return true; });
      auto decision = decide(asking, files);
      if (peers_.empty() && !has_patience())
        return fail(fmt::format("no other node has its data. Restore {} from a copy, or set storage.on_damage to "
                                "\"salvage\" to read what is intact, or start empty with `crema rebuild --force` ({})",
                                me_.data_dir, damage_guide));
      if (decision.what == repair_kind::copy && copy_sound_data(files))
        return history_.note_repair(false, false).transform([] { return true; });
      if (decision.what > repair_kind::copy)
        return give_up_files(decision.what, files, lock).transform([] { return true; });
      if (decision.what == repair_kind::wait && std::exchange(obstacle_, decision.obstacle) != decision.obstacle)
        self_.log->error("this node stays out because {} ({})", obstacle_, damage_guide);
    } while (!is_stopped_ && wait_for_signal(self_.signals, inquiry_interval) == 0);
    return false;
  }

  /// @returns false if a signal has come first.
  result<bool> salvage() {
    constexpr auto why = "copying the sound part of its damaged data";
    gateway::http::waiting_server probes{why, self_.tls_for_clients(), self_.log};
    if (auto failure = probes.start(me_.http_host, me_.http_port))
      return fail("HTTP: " + *failure);
    self_.manager.ready(why);
    CREMA_TRY(auto files, storage::measure_damaged_files(me_.data_dir));
    while (files.has_database && !files.has_copy) {
      if (reads_again())
        return true;
      if (!has_patience())
        break;
      if (wait_for_signal(self_.signals, inquiry_interval) != 0)
        return false;
    }
    if (!own_facts(files).may_have_own_records || copy_sound_data(files) || is_stopped_)
      return !is_stopped_;
    // A member of a cluster would forget what it has promised to the others, and those can refill it.
    if (peers_.empty() && curable_failure_.empty()) {
      self_.log->warn("this node tries again, and gives up the writes after the first flaw of its write-ahead log");
      if (copy_sound_data(files, true) || is_stopped_)
        return !is_stopped_;
    }
    CREMA_TRY(files, storage::measure_damaged_files(me_.data_dir));
    if (files.has_copy) // The old database may have holes by now.
      return fail("the copy of its sound data is unfinished: remove the cause, and start it again");
    return true;
  }

private:
  /// True if the damage was an error of a read, and all files can be read now.
  bool reads_again() {
    if (!storage::is_media_error(damage_))
      return false;
    if (files_)
      storage::read_again(*files_);
    else if (auto all = storage::read_database_files(me_.data_dir))
      files_ = std::move(*all);
    return files_ && files_->unreadable.empty();
  }

  bool has_patience() const {
    return storage::is_media_error(damage_) && std::chrono::steady_clock::now() < began_ + read_errors_pass_within;
  }

  /// A copy would take an outage of the volume for the loss of everything that it cannot read.
  bool has_failed_volume() const {
    return storage::is_media_error(damage_) && (!files_ || files_->shows_failed_volume());
  }

  result<void> clear_suspicion() const {
    self_.log->warn("all files can be read again, so the error was the volume's and no data is damaged");
    std::this_thread::sleep_for(inquiry_interval); // The error may come back at each start.
    return storage::forget_damage(me_.data_dir);
  }

  /// After a failure the node goes on like one whose own records are damaged.
  bool copy_sound_data(const storage::damaged_files& files, bool gives_up_end_of_log = false) {
    self_.log->warn("this node repairs itself: it copies the sound part of its database, {} MB",
                    files.database_bytes >> 20);
    storage::copy_terms terms;
    terms.options.memtable_bytes = size_t{config_.storage.memtable_mb} << 20;
    terms.options.gives_up_end_of_log = gives_up_end_of_log;
    terms.room = has_room(files) ? std::nullopt : std::optional{files.free_bytes};
    terms.goes_on = [this] { return !(is_stopped_ = is_stopped_ || wait_for_signal(self_.signals, {}) != 0); };
    auto damaged = storage::replace_with_sound_copy(me_.data_dir, storage::current_boot_id(), terms);
    if (damaged) {
      self_.log->warn("the damage has touched {} vnodes, which get what they lack from other replicas", *damaged);
    } else {
      constexpr uint64_t more_room = 16 << 20;
      auto failure = "its sound data cannot be copied: " + storage::without_advice(damaged.error().text);
      self_.log->error("{}", failure);
      auto is_final = storage::is_damage(damaged.error().text);
      copies_above_ = is_final ? UINT64_MAX : files.free_bytes + more_room;
      curable_failure_ = is_final ? "" : failure;
    }
    return damaged.has_value();
  }

  protocol::repair_decision decide(inquiry& asking, const storage::damaged_files& files) {
    auto facts = own_facts(files);
    auto report = obstacle_.empty() ? damage_ : damage_ + ". The node stays out because " + obstacle_;
    auto replies = ask_all_peers(asking, peers_, report);
    peers_ = history_.peers();
    std::string refusal;
    for (auto& reply : replies) {
      if (reply.what == peer_reply::kind::refusal || reply.what == peer_reply::kind::other_secret)
        refusal = fmt::format("{} refuses it: {}", config::to_string(reply.from), reply.why);
      if (!reply.ring)
        continue;
      learn_peers(*reply.ring);
      facts.answers[reply.member] = {std::move(*reply.ring), protocol::decode_member_copies(reply.copies)};
    }
    if (has_patience() && files.has_database && !files.has_copy)
      return {repair_kind::wait, "its volume fails reads, which may pass"};
    if (config_.storage.on_damage == config::on_damage::wait)
      return {repair_kind::wait, "storage.on_damage is \"wait\": stop it, and run `crema rebuild`"};
    auto decision = protocol::decide_repair(facts);
    if (decision.what == repair_kind::wait && facts.answers.empty() && !refusal.empty())
      decision.obstacle = refusal;
    if (decision.what == repair_kind::wait && !curable_failure_.empty())
      decision.obstacle = curable_failure_ + ". It cannot start empty either, because " + decision.obstacle;
    return decision;
  }

  protocol::repair_facts own_facts(const storage::damaged_files& files) const {
    protocol::repair_facts facts;
    facts.self = me_.name;
    facts.origin = history_.origin();
    facts.recent_repairs = is_resumed(files) ? 0 : history_.recent().repairs;
    facts.may_have_own_records =
        files.free_bytes >= copies_above_ && (files.has_copy || (files.has_database && !has_failed_volume()));
    if (!files.has_database)
      return facts;
    facts.has_room = has_room(files);
    facts.kept_databases = files.kept_databases;
    return facts;
  }

  bool has_room(const storage::damaged_files& files) const {
    return files.free_bytes >= files.database_bytes + reserve_on(config_, files.disk_bytes);
  }

  bool is_resumed(const storage::damaged_files& files) const { return history_.rejoins() && !files.has_database; }

  /// Members may have joined or moved since this node last ran.
  void learn_peers(const protocol::ring& ring) {
    for (const auto& m : ring.members)
      if (config::address x{m.host, m.peer_port};
          m.name != me_.name && !m.host.empty() && std::count(peers_.begin(), peers_.end(), x) == 0)
        peers_.push_back(std::move(x));
  }

  /// The record of the damage leaves with the last file, so the next start finishes an interrupted call.
  result<void> give_up_files(repair_kind how, const storage::damaged_files& files, const storage::descriptor& lock) {
    const auto& directory = me_.data_dir;
    CREMA_CHECK(storage::vacate_damaged_folder(directory));
    if (how == repair_kind::discard)
      CREMA_CHECK(storage::delete_database(directory));
    CREMA_CHECK(history_.note_repair(is_resumed(files), true));
    if (auto moved = storage::set_aside(directory, lock); !moved.ok())
      return fail(moved.error);
    if (how == repair_kind::keep_redundant && files.has_database)
      CREMA_CHECK(storage::mark_redundant(directory));
    self_.log->warn("this node repairs itself: it starts empty, and copies its data from the other members. {}",
                    how == repair_kind::discard
                        ? "The damaged database was deleted, because the disk has no room for two"
                        : fmt::format("The old files are in {}/damaged{}", directory,
                                      how == repair_kind::keep ? ", with any write that no other node had" : ""));
    return {};
  }

  const process& self_;
  const config::cluster_config& config_;
  const config::node_config& me_;
  history_keeper& history_;
  const std::string damage_;
  std::vector<config::address> peers_;
  std::string obstacle_; // As last logged.
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::optional<storage::read_files> files_; // Only after an error of a read.
  uint64_t copies_above_ = 0;                // The free bytes from which a copy that has failed is tried again.
  std::string curable_failure_;              // The error of the last copy, if more space may cure it.
  bool is_stopped_ = false;
};

} // namespace

std::string damage_summary(const std::string& error) {
  return storage::without_advice(error).substr(0, protocol::incidents::damage_bytes_max / 2);
}

void record_damage(const process& self, storage::data_directory& directory, const std::string& error, bool restarts) {
  if (!storage::is_damage(error))
    return;
  if (auto noted = directory.note_damage(damage_summary(error)); !noted.ok())
    self.log->critical("the damage cannot be recorded: {}", noted.error);
  else if (restarts)
    restart_node(*self.log);
}

int repair_node(const process& self, const config::cluster_config& config, const config::node_config& me,
                history_keeper& history, const std::string& damage) {
  storage::descriptor lock;
  if (auto locked = storage::lock_data_directory(me.data_dir, recorded_identity_of(config, me.name), lock);
      !locked.ok()) {
    self.log->critical("{}", locked.error);
    return node_misconfigured;
  }
  self.log->critical("this node serves nothing, because it has recorded damage: {}", damage);
  auto is_repaired = damaged_node{self, config, me, history, damage}.repair(lock);
  if (!is_repaired)
    self.log->critical("this node cannot repair itself: {}", is_repaired.error().text);
  else if (!*is_repaired)
    return node_ok;
  else
    restart_node(*self.log);
  return node_failed;
}

std::optional<int> salvage_node(const process& self, const config::cluster_config& config,
                                const config::node_config& me, history_keeper& history) {
  storage::descriptor lock;
  if (auto locked = storage::lock_data_directory(me.data_dir, recorded_identity_of(config, me.name), lock);
      !locked.ok()) {
    self.log->critical("{}", locked.error);
    return node_misconfigured;
  }
  self.log->warn("storage.on_damage is \"salvage\", so this node starts despite its damage: {}", self.salvaged_damage);
  auto starts = damaged_node{self, config, me, history, self.salvaged_damage}.salvage();
  if (starts)
    return *starts ? std::nullopt : std::optional<int>{node_ok};
  self.log->critical("this node cannot salvage its data: {}", starts.error().text);
  return node_failed;
}

std::string describe_losses(const protocol::ring& ring, const std::vector<vnode_id>& damaged,
                            protocol::disk_level disk) {
  constexpr size_t named_max = 3;
  if (damaged.empty())
    return {};
  std::vector<std::string> names;
  for (size_t i = 0; i < std::min(damaged.size(), named_max); ++i) {
    const auto* bucket = ring.find_bucket(damaged[i].bucket);
    names.push_back(
        fmt::format("partition {} of bucket {}", damaged[i].partition, bucket != nullptr ? bucket->name : "?"));
  }
  if (damaged.size() > named_max)
    names.push_back(fmt::format("{} more", damaged.size() - named_max));
  // A disk that is only low may lack room too: it is exhausted during each copy, which is then deleted.
  const auto* advice = disk == protocol::disk_level::ample
                           ? "If none has them, `crema ctl events` may tell why: restore its directory, or salvage its "
                             "data, which can lose acknowledged writes of these partitions"
                           : "That needs room for a copy of each partition, and its disk is short of space: add some";
  return fmt::format("it has lost keys of {}, and waits for another replica to bring them back. {} ({})",
                     fmt::join(names, ", "), advice, damage_guide);
}

join_end find_cluster_again(const process& self, const config::cluster_config& config, const config::node_config& me,
                            const history_keeper& history, running_cluster& found) {
  inquiry asking{config, me};
  auto signal = self.poll_until(inquiry_interval, [&] {
    for (auto& reply : ask_all_peers(asking, history.peers(), ""))
      if (reply.ring && reply.ring->find(me.name) != nullptr && (!found.ring || found.ring->epoch < reply.ring->epoch))
        found = {reply.from, std::move(reply.shape), std::move(reply.ring)};
    if (!found.ring)
      self.log->warn("a repair has emptied this node, and no node answers that knows it as a member: trying again");
    return found.ring.has_value();
  });
  return signal == 0 ? join_end::done : join_end::stopped;
}

} // namespace crema
