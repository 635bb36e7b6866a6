#include "apps/backup/backup_run.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/transfer/cluster_settings.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "config/current_file.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

/// After so many backups of what has changed one is whole again: to restore it takes no longer, however many there are.
constexpr size_t chain_max = 200;

/// A node of an older release tells no id, and one that has joined later may not know the founding. Another member
/// does.
std::string id_in_cluster(const nlohmann::json& status, const char* field) {
  auto id = text_in(status, field);
  std::string unanswered;
  for (const auto& m : members_to_ask(status))
    if (auto told = id.empty() ? ask_at({m.where}, {"KV.STATUS"}, unanswered, std::chrono::seconds{2}) : std::nullopt)
      id = text_in(told->tree, field);
  return id;
}

/// @param told a bucket in a node's status.
saved_bucket empty_bucket_like(const nlohmann::json& told, const backup_point& point) {
  saved_bucket bucket;
  bucket.settings = config::configured_bucket(told);
  bucket.whole = true;
  if (auto partitions = number_in(told, "partitions"); partitions != point.partitions)
    bucket.partitions = partitions;
  return bucket;
}

} // namespace

int backup_run::run() {
  if (!look())
    return failed(why_);
  const auto* before = archive_.find(point_.number - 1);
  auto since = before != nullptr && !before->complete
                   ? fmt::format(", beyond what the interrupted backup {} has read", before->number)
                   : "";
  progress_ = std::make_unique<progress>(o_.quiet, nodes_.estimate_keys(nodes_.buckets()));
  for (size_t i = 0; i < point_.buckets.size(); ++i)
    if (!save_bucket(i))
      return stop();
  save_users();
  save_settings();
  point_.complete = true;
  if (!save_point())
    return stop();
  progress_->clear();
  auto code = failures_.tell();
  if (!o_.quiet)
    std::cout << fmt::format(
        "backup {} is complete: {} keys, of which {} are new or changed, and {} gone{}; {} written\n", point_.number,
        point_.keys(), changed_, gone_, since, protocol::bytes_in_words(point_.bytes()));
  return code;
}

bool backup_run::look() {
  if (!nodes_.open()) {
    why_ = nodes_.why();
    return false;
  }
  auto status = nodes_.ask_status();
  if (!status || !may_read_all()) {
    why_ = !why_.empty() ? why_ : nodes_.why();
    return false;
  }
  point_.number = archive_.next_number();
  point_.begun_ms = ms_since_1970();
  point_.cluster = text_in(*status, "cluster");
  point_.cluster_id = id_in_cluster(*status, "cluster_id");
  point_.founding_id = id_in_cluster(*status, "founding_id");
  point_.nodes = config::size_in(*status, "members");
  point_.partitions = number_in(*status, "partitions");
  const auto& saved = archive_.points();
  auto is_foreign = [this](const backup_point& x) {
    return x.cluster != point_.cluster || (!x.cluster_id.empty() && x.cluster_id != point_.cluster_id) ||
           (!x.founding_id.empty() && !point_.founding_id.empty() && x.founding_id != point_.founding_id);
  };
  if (auto other = std::find_if(saved.begin(), saved.end(), is_foreign); other != saved.end()) {
    auto show_ids = other->cluster == point_.cluster;
    auto in_words = [show_ids](const backup_point& x) {
      return !show_ids ? x.cluster
                       : x.cluster + (x.cluster_id.empty() ? " of an older release" : " with the id " + x.cluster_id) +
                             (x.founding_id.empty() ? "" : "-" + x.founding_id);
    };
    why_ = fmt::format("{} has backups of the cluster {}, and this is {} (allowed: a directory for each cluster)",
                       o_.directory, in_words(*other), in_words(point_));
    return false;
  }
  for (const auto& b : list_in(*status, "buckets"))
    choose_chain(empty_bucket_like(b, point_));
  return true;
}

/// Else each key would be a failure of its own.
bool backup_run::may_read_all() {
  auto tried = nodes_.ask({"KV.VERSION", "-"});
  if (!tried)
    why_ = nodes_.why();
  else if (tried->text.find("unknown command") != std::string::npos)
    why_ = "a node is of an older release, which has no KV.VERSION (allowed: after an upgrade of all nodes)";
  else if (tried->text.rfind("NOPERM", 0) != 0 && tried->is_error())
    why_ = without_code(tried->text);
  else if (tried->is_error())
    why_ = without_code(tried->text) + " (allowed: a user that may read everything, as docs/guide/backup.md shows)";
  return why_.empty();
}

/// What the backup before has need not be read again, if it is whole, and the bucket still the same.
void backup_run::choose_chain(saved_bucket bucket) {
  const auto* before = archive_.find(point_.number - 1);
  const auto* known = before != nullptr ? before->find_bucket(bucket.name()) : nullptr;
  bucket_chain chain;
  if (known != nullptr && known->kind() == bucket.kind() && known->partitions == bucket.partitions &&
      before->partitions == point_.partitions) {
    chain = archive_.chain_of(*before, bucket.name());
    auto damage = chain.empty() ? archive_.error() : damage_in(archive_.target(), chain, false);
    if (!damage.empty()) {
      std::cerr << fmt::format("{}: this backup gets all keys of bucket {} anew\n", damage, bucket.name());
      chain.clear();
    }
  }
  if (chain.size() >= chain_max)
    chain.clear();
  bucket.whole = chain.empty();
  chains_.push_back(std::move(chain));
  point_.buckets.push_back(std::move(bucket));
}

bool backup_run::save_bucket(size_t number) {
  constexpr int tries_max = 5;
  const auto& bucket = point_.buckets[number];
  auto by_snapshots = text_in(bucket.settings, "mode") == "strong";
  for (auto tries = 1;; ++tries) {
    auto setback = bucket_saver::setback::none;
    if (try_bucket(number, by_snapshots, setback))
      return true;
    if (setback == bucket_saver::setback::none || tries >= tries_max)
      return false;
    by_snapshots = setback != bucket_saver::setback::no_snapshots;
    progress_->clear();
    std::cerr << fmt::format("bucket {} is {}: {}\n", bucket.name(),
                             by_snapshots ? "read again" : "saved key by key, not as of one moment",
                             harmless(std::exchange(why_, {})));
    if (by_snapshots) // A damaged or failed primary needs a moment to be replaced.
      std::this_thread::sleep_for(std::chrono::milliseconds{400} * tries);
  }
}

bool backup_run::look_for_sharding(const std::string& name, std::optional<saved_bucket>& sharded) {
  auto status = nodes_.ask_status();
  if (!status) {
    why_ = nodes_.why();
    return false;
  }
  for (const auto& b : list_in(*status, "buckets"))
    if (text_in(b, "name") == name && text_in(b, "transactions") == "slot")
      sharded = empty_bucket_like(b, point_);
  return true;
}

bool backup_run::try_bucket(size_t number, bool by_snapshots, bucket_saver::setback& setback) {
  auto& bucket = point_.buckets[number];
  auto order = order_of(bucket, point_);
  merged_keys known{archive_.target(), chains_[number], false, order};
  if (!save_point()) // It makes the folder.
    return false;
  part_writer out{archive_.target(), folder_of(point_.number) + "/" + bucket.name()};
  auto end_part = [&] {
    auto good = out.finish();
    bucket.parts = out.parts();
    bucket.needs = out.needs();
    return good && save_point();
  };
  bucket_saver saver{nodes_, known, out, order, failures_, [&](uint64_t looked_at) {
                       looked_at_ += looked_at;
                       progress_->show(looked_at_, bytes_ + out.bytes(), looked_at_);
                       return !out.is_long() || end_part();
                     }};
  auto looked_at_before = looked_at_;
  auto whole = saver.save(bucket.name(), by_snapshots);
  auto is_set_back = saver.set_back_by() != bucket_saver::setback::none;
  // A sharding ends a snapshot. A scan goes on in another order, in which the saver would skip keys.
  std::optional<saved_bucket> sharded;
  if (order.one_partition && (is_set_back || !by_snapshots) && !look_for_sharding(bucket.name(), sharded))
    return false;
  if (is_set_back || sharded) {
    looked_at_ = looked_at_before;
    auto parts = std::exchange(bucket.parts, {});
    if (!save_point())
      return false;
    for (const auto& part : parts)
      for (const auto* file : {&part.keys, &part.values})
        if (auto removed = archive_.target().remove(file->name); !removed) {
          why_ = removed.error().text;
          return false;
        }
    setback = saver.set_back_by();
    why_ = saver.error();
    if (sharded) {
      bucket = std::move(*sharded);
      chains_[number].clear();
      setback = bucket_saver::setback::snapshot_ended;
      why_ = "it has been sharded";
    }
    return false;
  }
  bucket.keys = saver.keys();
  bucket.missing = saver.missing();
  auto ended = end_part(); // Also of one that was interrupted: nothing need be read twice.
  changed_ += ended ? saver.changed() : 0;
  gone_ += ended ? saver.gone() : 0;
  bytes_ += out.bytes();
  if (!whole || !ended)
    why_ = !saver.error().empty() ? saver.error() : !out.error().empty() ? out.error() : why_;
  return whole && ended;
}

bool backup_run::save_point() {
  point_.ended_ms = ms_since_1970();
  if (!archive_.save(point_))
    why_ = archive_.error();
  return why_.empty();
}

void backup_run::save_users() {
  auto told = nodes_.ask({"ACL", "LIST"});
  if (told && told->what == resp_reply::kind::array)
    for (auto& user : told->elements)
      point_.users.push_back(std::move(user.text));
  else
    point_.users_missing = told ? without_code(told->text) : nodes_.why();
  if (!point_.users_missing.empty()) {
    progress_->clear();
    std::cerr << "users and their rights are not in this backup: " << harmless(point_.users_missing) << "\n";
  }
}

void backup_run::save_settings() {
  for (const auto& note : save_cluster_settings(nodes_, point_.settings)) {
    progress_->clear();
    std::cerr << harmless(note) << "\n";
  }
}

int backup_run::stop() {
  progress_->clear();
  failures_.tell();
  failed(why_);
  if (point_.bytes() == 0)
    archive_.drop(point_.number);
  std::cerr << fmt::format("earlier backups are as they were, and {} keys need not be read again; to go on: crema "
                           "backup {}{}{}\n",
                           changed_, shell_word(o_.directory), same_options(o_),
                           o_.keep > 0 ? fmt::format(" --keep {}", o_.keep) : "");
  return exit_failure;
}

} // namespace crema::cli
