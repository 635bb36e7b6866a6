#include "apps/backup/backup_run.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "apps/transfer/cluster_settings.hpp"
#include "apps/transfer/feed_client.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "config/current_file.hpp"
#include "config/json_reader.hpp"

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

void backup_run::run(const std::vector<address>& known_nodes) {
  nodes_.remember(known_nodes);
  auto has_begun = look();
  summary_.nodes = nodes_.addresses();
  if (!has_begun) {
    point_ = {};
    return summary_.errors.add(why_);
  }
  if (const auto* before = archive_.find(point_.number - 1); before != nullptr && !before->complete && !o_.full)
    summary_.continues = before->number;
  save_users(); // Now, because a later failure may lead to a node that does not know the newest ones.
  save_settings();
  std::vector<bucket_facts> chosen;
  chosen.reserve(point_.buckets.size());
  for (const auto& b : point_.buckets)
    chosen.push_back(*nodes_.find_bucket(b.name()));
  progress_ = std::make_unique<progress>(o_.quiet, o_.follow ? 0 : nodes_.estimate_keys(chosen));
  if (!save_buckets())
    return stop();
  point_.complete = !interrupted();
  if (!point_.complete || !save_point())
    return stop();
  progress_->clear();
}

/// An interrupted backup may end within a collection, so a bucket can build on it only if it is read to its end.
bool backup_run::save_buckets() {
  for (size_t i = 0; i < point_.buckets.size(); ++i) {
    if (!save_bucket(i))
      return false;
    if (const auto& bucket = point_.buckets[i]; summary_.continues != 0 && bucket.is_partial() && !bucket.whole)
      return build_on_last_complete() && save_buckets();
  }
  return true;
}

bool backup_run::build_on_last_complete() {
  const auto* base = archive_.newest_complete();
  point_.builds_on = base != nullptr ? base->number : 0;
  summary_.continues = summary_.changed = summary_.gone = looked_at_ = bytes_ = 0;
  chains_.clear();
  for (const auto& b : std::exchange(point_.buckets, {}))
    choose_chain({b.settings, true, 0, 0, {}, b.partitions}, base);
  if (save_point() && !archive_.remove_unused(point_))
    why_ = archive_.error();
  return why_.empty();
}

bool backup_run::look() {
  point_.begun_ms = ms_since_1970();
  auto status = nodes_.open() ? current_status(nodes_) : std::nullopt;
  if (!status || !may_read_all()) {
    why_ = !why_.empty() ? why_ : nodes_.why();
    return false;
  }
  // The wrong number keeps it from waiting for a primary.
  const auto* strong = first_where(nodes_.buckets(), [](const bucket_facts& b) { return b.strong; });
  auto tried = strong != nullptr && nodes_.select(strong->name) ? nodes_.ask({"KV.SNAPSHOT", "-", "-"}) : std::nullopt;
  may_use_snapshots_ = tried && !is_not_allowed({errc::bad_request, tried->text});
  point_.tier = o_.follow ? 1 : 0;
  point_.number = archive_.next_number();
  point_.cluster = text_in(*status, "cluster");
  point_.cluster_id = id_in_cluster(*status, "cluster_id");
  point_.founding_id = id_in_cluster(*status, "founding_id");
  point_.nodes = config::size_in(*status, "members");
  point_.partitions = number_in(*status, "partitions");
  if (auto why = why_outdated(*status); !why.empty())
    point_.gaps.push_back(std::move(why));
  return is_own_directory() && choose_buckets(*status);
}

bool backup_run::is_own_directory() {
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
  return true;
}

bool backup_run::choose_buckets(const nlohmann::json& status) {
  for (const auto& name : o_.buckets)
    if (nodes_.find_bucket(name) == nullptr) {
      why_ = fmt::format("there is no bucket {} (there are: {})", config::quoted(name), nodes_.bucket_names());
      return false;
    }
  for (const auto& b : list_in(status, "buckets")) {
    auto name = text_in(b, "name");
    estimated_keys_[name] = number_in(b, "keys");
    if (o_.buckets.empty() ||
        any_of(o_.buckets, [&](const auto& given) { return nodes_.find_bucket(given)->name == name; }))
      choose_chain(empty_bucket_like(b, point_), archive_.find(point_.number - 1));
    else
      point_.left_out.push_back(std::move(name));
  }
  return true;
}

/// Else each key would be a failure of its own. The wrong option keeps the command from waiting for a replica.
bool backup_run::may_read_all() {
  const auto* chosen = o_.buckets.empty() ? nullptr : nodes_.find_bucket(o_.buckets.front());
  auto is_selected = chosen == nullptr || nodes_.select(chosen->name);
  auto tried = is_selected ? nodes_.ask({"KV.VERSION", "-", "?"}) : std::nullopt;
  if (!tried)
    why_ = nodes_.why();
  else if (tried->text.contains("unknown command"))
    why_ = "a node is of an older release, which has no KV.VERSION (allowed: after an upgrade of all nodes)";
  else if (tried->text.starts_with("NOPERM"))
    why_ = without_code(tried->text) + " (allowed: a user that may read everything, as docs/guide/backup.md shows)";
  return why_.empty();
}

/// A run can build on the previous backup if all its files are intact, and the bucket is still the same.
void backup_run::choose_chain(saved_bucket bucket, const backup_point* before) {
  const auto* known = before != nullptr ? before->find_bucket(bucket.name()) : nullptr;
  bucket_chain chain;
  bucket.has_pages = saves_pages(bucket);
  if (!o_.full && known != nullptr && known->has_pages == bucket.has_pages && known->kind() == bucket.kind() &&
      known->partitions == bucket.partitions && before->partitions == point_.partitions) {
    chain = archive_.chain_of(*before, bucket.name());
    if (chain.size() >= chain_max) {
      chain.clear();
    } else if (auto damages = check_.of(*before, bucket.name()); !damages.empty()) {
      if (!interrupted())
        std::cerr << fmt::format("{}: this backup gets all keys of bucket {} anew\n", damages.front(), bucket.name());
      chain.clear();
    }
  }
  bucket.whole = chain.empty();
  const auto* base = bucket.whole ? nullptr : known;
  if (base != nullptr && number_in(bucket.settings, "keep_changes_s") != 0) {
    bucket.feed = base->feed; // They hold until this run has read the bucket to its end.
    bucket.bases = base->bases;
  }
  bucket.in_import = base != nullptr && base->in_import;
  chains_.push_back(std::move(chain));
  point_.buckets.push_back(std::move(bucket));
}

bool backup_run::saves_pages(const saved_bucket& bucket) const {
  return may_use_snapshots_ && text_in(bucket.settings, "mode") == "strong" &&
         number_in(bucket.settings, "keep_changes_s") != 0;
}

bool backup_run::save_bucket(size_t number) {
  auto& bucket = point_.buckets[number];
  method how{text_in(bucket.settings, "mode") == "strong", {}};
  if (o_.follow && how.by_snapshots && stays_empty(number))
    return true;
  auto last = try_bucket(number, how);
  // In a rolling restart, each node gives up its primaries and gets them back, and both end the snapshots.
  auto tries_max =
      snapshot_tries_max + (order_of(bucket, point_).one_partition ? 0 : 2 * static_cast<int>(point_.nodes));
  for (auto tries = 1; last == outcome::try_again && tries < tries_max; ++tries) {
    progress_->clear();
    std::cerr << fmt::format("bucket {} is {}: {}\n", bucket.name(),
                             how.by_snapshots    ? "read again"
                             : how.drift.empty() ? "compared in full"
                                                 : "saved key by key, not as of one moment",
                             harmless(std::exchange(why_, {})));
    if (how.by_snapshots)
      std::this_thread::sleep_for(snapshot_pause * std::min(tries, snapshot_tries_max));
    last = try_bucket(number, how);
  }
  if (last == outcome::stopped || interrupted())
    return false;
  if (last != outcome::saved) {
    nodes_.shorten_patience(patience_after_gap);
    if (!nodes_.move_on() || !nodes_.ask_status())
      return false;
    bucket.covered.add_gap(std::exchange(why_, {}));
  }
  if (!bucket.is_partial() && !bucket.is_estimated)
    return true;
  bucket.is_estimated = o_.follow; // A count reads the names of all saved keys.
  bucket.keys = estimated_keys_[bucket.name()];
  return o_.follow || count_keys(number);
}

/// The unused dbs of `crema serve` have no feed, and snapshots of their partitions would be most of a point's work.
bool backup_run::stays_empty(size_t number) {
  const auto& bucket = point_.buckets[number];
  const auto& chain = chains_[number];
  if (bucket.whole || bucket.has_pages || summary_.continues != 0 || chain.back()->keys > 0 ||
      chain.back()->is_partial() || estimated_keys_[bucket.name()] > 0 || !nodes_.select(bucket.name()))
    return false;
  auto told = nodes_.ask_all({{"DBSIZE"}}, false);
  return told && told->front().what == resp_reply::kind::integer && told->front().integer == 0;
}

bool backup_run::count_keys(size_t number) {
  auto& bucket = point_.buckets[number];
  auto chain = chains_[number];
  chain.push_back(&bucket);
  auto counted = count_saved_keys(archive_.target(), chain, order_of(bucket, point_));
  bucket.keys = counted.value_or(0);
  why_ = counted ? "" : counted.error().text;
  return why_.empty();
}

bool backup_run::can_read_some(const std::string& name, method& how) {
  auto found = survey_partitions(nodes_, *nodes_.find_bucket(name));
  if (!found) {
    why_ = found.error().text;
    return false;
  }
  const auto& survey = how.survey.emplace(std::move(*found));
  if (survey.gaps().size() == (survey.bucket().one_partition ? 1 : survey.bucket().partitions))
    why_ = survey.gaps().begin()->second;
  return why_.empty();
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
  if (sharded && !nodes_.learn_partitions())
    why_ = nodes_.why();
  return why_.empty();
}

backup_run::outcome backup_run::try_bucket(size_t number, method& how) {
  auto& bucket = point_.buckets[number];
  auto order = order_of(bucket, point_);
  merged_keys known{archive_.target(), chains_[number], merged_keys::content::names, order};
  if (!std::exchange(has_folder_, true) && !save_point()) // It makes the folder.
    return outcome::stopped;
  if (!nodes_.select(bucket.name())) {
    why_ = nodes_.why();
    return outcome::unreadable;
  }
  if (how.by_snapshots && !how.survey && !wait_until_served(nodes_, bucket.name()) &&
      !can_read_some(bucket.name(), how))
    return outcome::unreadable;
  auto takes_patches =
      text_in(bucket.settings, "conflict") == "crdt" && number_in(bucket.settings, "keep_changes_s") != 0;
  part_writer out{archive_.target(), folder_of(point_.number) + "/" + bucket.name(), bucket.whole,
                  takes_patches ? std::optional{bucket.bases} : std::nullopt};
  auto is_writable = true;
  auto end_part = [&] {
    is_writable = is_writable && out.finish();
    bucket.parts = out.parts();
    bucket.needs = out.needs();
    bucket.bases = is_writable ? out.bases().value_or(patch_bases{}) : patch_bases{};
    return is_writable = is_writable && (bucket.parts.empty() || save_point());
  };
  bucket_saver saver{nodes_, known, out, order, summary_.errors, [&](uint64_t looked_at) {
                       looked_at_ += looked_at;
                       progress_->show(looked_at_, bytes_ + out.bytes(), looked_at_);
                       return !out.is_long() || end_part();
                     }};
  auto looked_at_before = looked_at_;
  bucket_scan scan{nodes_, *nodes_.find_bucket(bucket.name())};
  auto feed = bucket.feed;
  coverage covered;
  auto follows_cursor = !how.by_snapshots && !feed.empty();
  auto whole = read_bucket(number, how, saver, scan, feed, covered);
  auto setback = saver.set_back_by();
  auto is_set_back = setback != bucket_saver::setback::none;
  auto is_unreadable = !whole && is_writable && out.error().empty() && known.error().empty() && !interrupted();
  // A sharding ends a snapshot. A scan goes on in another order, in which the saver would skip keys.
  std::optional<saved_bucket> sharded;
  if (order.one_partition && (is_set_back || !how.by_snapshots) && !look_for_sharding(bucket.name(), sharded))
    return outcome::stopped;
  auto may_have_lost_some =
      is_unreadable && how.by_snapshots && !order.one_partition && !how.survey && !std::exchange(how.has_failed, true);
  if (is_set_back || sharded || may_have_lost_some) {
    looked_at_ = looked_at_before;
    if (!discard_parts(bucket))
      return outcome::stopped;
    why_ = sharded ? "it has been sharded" : saver.error();
    how.by_snapshots = sharded || (how.by_snapshots && setback != bucket_saver::setback::no_snapshots);
    how.drift = how.by_snapshots || follows_cursor ? "" : why_;
    if (follows_cursor)
      bucket.feed.clear();
    // The older backups may have the damaged values, under the versions of the repaired ones.
    auto is_repaired = setback == bucket_saver::setback::data_repaired;
    if (sharded || is_repaired || (bucket.has_pages && !how.by_snapshots)) {
      bucket = sharded ? std::move(*sharded) : saved_bucket{bucket.settings, true, 0, 0, {}, bucket.partitions};
      bucket.has_pages = how.by_snapshots && saves_pages(bucket);
      chains_[number].clear();
    }
    if (may_have_lost_some && !is_set_back) // The next try looks at once for the partitions that are left.
      nodes_.shorten_patience(patience_after_gap);
    return outcome::try_again;
  }
  if (is_unreadable && bucket.has_pages) { // Some heads would not fit their pages, so the bucket stays as it was.
    if (!discard_parts(bucket))
      return outcome::stopped;
    why_ = saver.error();
    return outcome::unreadable;
  }
  bucket.keys = saver.keys();
  bucket.is_estimated = follows_cursor;
  bucket.missing = saver.missing();
  bucket.in_import = saver.has_found_import().value_or(bucket.in_import);
  bucket.covered = std::move(covered);
  bucket.covered.drift = how.drift;
  bytes_ += out.bytes();
  if (!end_part()) { // Also of a try that was interrupted: nothing need be read twice.
    why_ = !out.error().empty() ? out.error() : why_;
    return outcome::stopped;
  }
  if (whole && bucket.missing == 0)
    bucket.feed = std::move(feed);
  bucket.feed_ms = whole && bucket.missing == 0 ? saver.feed_ms() : 0;
  summary_.changed += saver.changed();
  summary_.gone += saver.gone();
  why_ = saver.error();
  return whole ? outcome::saved : is_unreadable ? outcome::unreadable : outcome::stopped;
}

bool backup_run::read_bucket(size_t number, const method& how, bucket_saver& saver, bucket_scan& scan,
                             std::vector<std::string>& feed, coverage& covered) {
  const auto& bucket = point_.buckets[number];
  if (how.by_snapshots) {
    const auto& source = how.survey ? *how.survey : scan;
    covered = source.covered();
    return bucket.has_pages ? saver.save_records(source, feed) : saver.save_snapshots(source);
  }
  if (!feed.empty()) {
    auto whole = saver.save_changes(scan, feed.front(), covered.unread);
    if (covered.unread.size() >= scan.bucket().least_w)
      covered.lacking = covered.unread;
    return whole;
  }
  // The cursor from before the scan serves the next run, if the scan has read all members that the cursor stands for.
  auto before =
      scan.bucket().has_feed() && !scan.bucket().strong ? read_feed(nodes_, "$", {"COUNT", "0"}) : fail("no feed");
  auto whole = saver.save_key_by_key(scan);
  if (whole)
    scan.check_bucket_is_same();
  covered = scan.covered();
  if (before && covered.gap.empty() &&
      all_of(covered.unread, [&](const auto& x) { return before->unread.contains(x); }))
    feed = {before->cursor};
  return whole;
}

bool backup_run::discard_parts(saved_bucket& bucket) {
  auto parts = std::exchange(bucket.parts, {});
  if (!parts.empty())
    bucket.bases = {};
  if (!save_point())
    return false;
  for (const auto& part : parts)
    for (const auto* file : {&part.keys, &part.values})
      if (auto removed = archive_.target().remove(file->name); !removed) {
        why_ = removed.error().text;
        return false;
      }
  return true;
}

bool backup_run::save_point() {
  point_.ended_ms = ms_since_1970();
  if (!archive_.save(point_))
    why_ = archive_.error();
  return why_.empty();
}

void backup_run::save_users() {
  auto told = nodes_.ask({"ACL", "LIST"});
  if (!told || told->what != resp_reply::kind::array) {
    point_.users_missing = told ? without_code(told->text) : nodes_.why();
    return note_unread(fail("users and their rights are not in this backup: " + point_.users_missing).error());
  }
  for (auto& user : told->elements)
    point_.users.push_back(std::move(user.text));
}

void backup_run::save_settings() {
  for (const auto& x : save_cluster_settings(nodes_, point_.settings))
    note_unread(x);
}

void backup_run::note_unread(const failure& x) { (is_not_allowed(x) ? point_.refused : point_.gaps).push_back(x.text); }

void backup_run::stop() {
  progress_->clear();
  point_.complete = false;
  summary_.errors.add(interrupted() ? "interrupted" : why_);
  if (point_.bytes() == 0 && !archive_.drop(point_.number))
    summary_.errors.add(archive_.error());
}

} // namespace crema::cli
