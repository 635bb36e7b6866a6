#include "config/founding.hpp"

#include "config/bucket_settings.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace crema::config {

using protocol::word_of;

namespace {

const bucket_config* find_named(const std::vector<bucket_config>& all, const std::string& name) {
  return first_where(all, [&](const auto& b) { return b.name == name; });
}

/// Sharding gives a bucket a new id, but does not change where it came from.
bool created_at_run_time(const protocol::bucket& bucket) {
  return bucket.predecessor.value_or(bucket.id) >= protocol::ring::first_of_run_time;
}

void put_in_one_partition(bucket_config& bucket) {
  bucket.in_one_partition = true;
  bucket.ordered_pipelines = false;
}

std::string group_in(const protocol::ring& ring, node_id node) {
  const auto* group = ring.group_of(node);
  return group != nullptr ? group->name : "";
}

/// The file against the ring, field by field.
class file_against_ring {
public:
  file_against_ring(const cluster_config& file, const protocol::ring& ring) : file_(file), ring_(ring) {}

  void node(size_t index) {
    const auto& node = file_.nodes[index];
    auto path = "nodes[" + std::to_string(index) + "]";
    const auto* member = ring_.find(node.name);
    if (member == nullptr)
      return add(path, node.name + " is no member of the cluster",
                 "start it with --join, then crema ctl plan join " + node.name + "; or take it out of the file");
    auto differs = [&](const char* field, const std::string& here, const std::string& there) {
      if (here != there)
        add(path + "." + field, "\"" + here + "\" does not count: the cluster has \"" + there + "\"", apply());
    };
    differs("zone", node.zone, member->zone);
    differs("weight", std::to_string(node.weight), std::to_string(member->weight));
    differs("group", node.group, group_in(ring_, member->id));
  }

  void bucket(size_t index) {
    const auto& bucket = file_.buckets[index];
    auto path = "buckets[" + std::to_string(index) + "]";
    const auto* known = find_named(ring_.buckets, bucket.name);
    if (known == nullptr && file_.buckets.size() == 1 && bucket.name == "default")
      return; // A file without buckets.
    if (known == nullptr)
      return add(path, "the cluster has no bucket " + bucket.name,
                 "crema ctl bucket create " + bucket.name + " db=" + std::to_string(bucket.db) +
                     (protocol::is_oldest(bucket.mode) ? "" : std::string{" mode="} + word_of(bucket.mode)) +
                     (bucket.has_primaries() ? std::string{" transactions="} + transactions_of(bucket)
                                             : std::string{" conflict="} + word_of(bucket.conflict)) +
                     "; or take it out of the file");
    auto created_with = [&](const char* field, const std::string& here, const std::string& there) {
      if (here != there)
        add(std::string{path}.append(".").append(field), here + " does not count: the bucket was created with " + there,
            "the original value, or a bucket with another name");
    };
    created_with("mode", quoted(word_of(bucket.mode)), quoted(word_of(known->mode)));
    created_with("conflict", quoted(word_of(bucket.conflict)), quoted(word_of(known->conflict)));
    if (bucket.is_sharded() && known->in_one_partition)
      add(path + ".transactions", "\"slot\" does not count: the bucket was created with \"bucket\"",
          "crema ctl bucket shard " + bucket.name + " changes the cluster; or the original value");
    else if (!known->predecessor) // Files from before and after the sharding are both right.
      created_with("transactions", quoted(transactions_of(bucket)), quoted(transactions_of(*known)));
    created_with("db", std::to_string(bucket.db), std::to_string(known->db));
    auto here = settings_of(bucket), there = settings_of(*known, here), unsaid = settings_of(by_default());
    there["min_in_sync"] = known->min_in_sync_of(known->n);
    for (const auto& [field, value] : here.items())
      if (value != there[field] && value != unsaid[field])
        add(std::string{path}.append(".").append(field),
            json_text(value) + " does not count: the cluster has " +
                (text_in(there, field.c_str()).empty() ? "none" : json_text(there[field])),
            apply());
  }

  std::vector<problem> take() { return std::move(problems_); }

private:
  bucket_config by_default() const {
    bucket_config result;
    result.n = static_cast<uint32_t>(std::min<size_t>(3, file_.nodes.size()));
    result.r = result.w = result.n / 2 + 1;
    return result;
  }
  std::string apply() const { return "crema ctl apply " + file_.file + " changes the cluster; or correct the file"; }
  void add(std::string path, std::string what, std::string cure) {
    problems_.push_back({std::move(path), std::move(what), std::move(cure)});
  }

  const cluster_config& file_;
  const protocol::ring& ring_;
  std::vector<problem> problems_;
};

} // namespace

std::vector<bucket_config> founding_buckets(const std::vector<bucket_config>& file,
                                            const std::vector<bucket_config>& recorded, bool alone) {
  std::vector<bucket_config> result;
  std::set<uint16_t> dbs;
  uint32_t most = 0;
  for (const auto& was : recorded) {
    auto bucket = was;
    const auto* now = find_named(file, was.name);
    if (now != nullptr) {
      bucket = *now;
      if (std::exchange(bucket.n, was.n) != was.n) { // The file's numbers belong to its own n.
        bucket.r = bucket.w = protocol::usual_quorum(was.mode, was.n);
        bucket.zones = {};
        bucket.min_in_sync = std::min(bucket.min_in_sync, was.n);
        bucket.fit_owner_quorums();
      }
      bucket.id = was.id;
      bucket.db = was.db;
      bucket.mode = was.mode;
      bucket.conflict = was.conflict;
    }
    dbs.insert(was.db);
    most = std::max(most, was.n);
    result.push_back(std::move(bucket));
  }
  for (const auto& b : file)
    if (alone && find_named(recorded, b.name) == nullptr && b.n <= most && dbs.insert(b.db).second)
      result.push_back(b);
  return result;
}

std::vector<bucket_config> before_sharding(std::vector<bucket_config> filed, const protocol::ring& ring) {
  for (auto& b : filed)
    if (const auto* known = find_named(ring.buckets, b.name);
        known != nullptr && b.has_primaries() && !created_at_run_time(*known) &&
        (known->predecessor || (ring.sharding && ring.sharding->source == known->id)))
      put_in_one_partition(b);
  return filed;
}

std::vector<std::vector<bucket_config>> buckets_once_filed(const std::vector<bucket_config>& file,
                                                           const std::vector<bucket_config>& recorded,
                                                           const protocol::ring& ring) {
  std::vector<bucket_config> fewer, more;
  for (const auto& b : recorded)
    if (const auto* known = find_named(ring.buckets, b.name); known == nullptr || !created_at_run_time(*known))
      fewer.push_back(b);
  more = fewer;
  for (const auto& b : ring.buckets)
    if (created_at_run_time(b)) {
      more.push_back(b);
      if (b.predecessor)
        put_in_one_partition(more.back());
    }
  return {file, std::move(fewer), std::move(more)};
}

std::vector<problem> differences(const cluster_config& file, const std::string& self, const protocol::ring& ring) {
  file_against_ring all{file, ring};
  for (size_t i = 0; i < file.nodes.size(); ++i)
    if (ring.find(self) != nullptr || file.nodes[i].name != self)
      all.node(i);
  for (size_t i = 0; i < file.buckets.size(); ++i)
    all.bucket(i);
  return all.take();
}

} // namespace crema::config
