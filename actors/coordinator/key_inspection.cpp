#include "actors/coordinator/key_inspection.hpp"

#include "base/text.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <utility>

namespace crema {

namespace {

using nlohmann::json;
using protocol::dot_clock;

/// Compares what the replicas of one key hold (docs/reference/kv-commands.md, "KV.REPLICAS").
class replica_survey : public std::enable_shared_from_this<replica_survey> {
public:
  replica_survey(listing_port& port, const protocol::bucket& bucket, inspection_query query)
      : port_(port), bucket_(bucket), query_(std::move(query)),
        partition_(bucket.partition_of(query_.what.key, port.nodes().ring().partitions())) {}

  void start() {
    bucket_.has_primaries() ? choose_primary_and_backups() : choose_owners_and_fallbacks();
    awaited_ = members_.size() + 1;
    for (size_t i = 0; i < members_.size(); ++i)
      port_.ask_to_inspect(members_[i].node, {message_version_newest, 0, bucket_.id, partition_, query_.what.key},
                           [self = shared_from_this(), i](result<inspect_reply> told) {
                             self->members_[i].take(std::move(told));
                             self->count_answer();
                           });
    count_answer();
  }

private:
  struct member {
    node_id node{};
    std::string role;
    bool is_owner = true;
    json row = json::object(); // Without "holds" if the member has not told it.
    replica_id replica = 0;
    dot_clock clock{}, writes{};

    bool has_told() const { return row.contains("holds"); }
    bool is_complete() const { return has_told() && row["state"] == "complete"; }
    void take(result<inspect_reply> told) {
      if (!told)
        row["state"] = told.error().text;
      else if (auto tree = parse_json(told->json); tree.is_object())
        row = std::move(tree);
      else
        row["state"] = "has no copy";
      if (told) {
        replica = told->replica;
        clock = dot_clock::decode(told->clock).value_or(dot_clock{});
        writes = dot_clock::decode(told->writes).value_or(dot_clock{});
      }
    }
  };

  void add(node_id node, const char* role, bool is_owner = true) {
    if (none_of(members_, [node](const member& x) { return x.node == node; }))
      members_.push_back({node, role, is_owner});
  }

  void choose_primary_and_backups() {
    const auto& ring = port_.nodes().ring();
    vnode_id id{bucket_.id, partition_};
    if (auto roles = ring.roles.find(id); roles != ring.roles.end()) {
      add(roles->second.primary, "primary");
      for (auto node : roles->second.in_sync)
        add(node, "backup");
    }
    for (auto node : protocol::owners_to_be(ring, id))
      add(node, "out of sync");
  }

  void choose_owners_and_fallbacks() {
    const auto& ring = port_.nodes().ring();
    for (auto node : ring.owners_of(partition_, bucket_))
      add(node, "owner");
    for (auto node : port_.nodes().preference_list(partition_, bucket_))
      if (members_.size() < request_peers::nodes_max)
        add(node, "fallback", false);
  }

  /// A dot is shown with the name of the member that has issued it, if that member has answered.
  std::string issuer_of(replica_id replica) const {
    const auto* issuer = first_where(members_, [replica](const member& x) { return x.replica == replica; });
    return issuer != nullptr ? port_.name_of(issuer->node) : fmt::format("{:016x}", replica).substr(0, 6);
  }

  /// "n1:12 n2:3 n2:7-9"
  std::string clock_in_words(const dot_clock& clock) const {
    constexpr size_t ranges_max = 8;
    auto ranges = clock.ranges();
    std::stable_sort(ranges.begin(), ranges.end(),
                     [this](const auto& a, const auto& b) { return issuer_of(a.replica) < issuer_of(b.replica); });
    auto is_cut = ranges.size() > ranges_max;
    ranges.resize(std::min(ranges.size(), ranges_max));
    auto text = joined(ranges, " ", [this](const protocol::dot_range& x) {
      return issuer_of(x.replica) + ":" + (x.first == 1 ? "" : std::to_string(x.first) + "-") + std::to_string(x.last);
    });
    return is_cut ? text + " and more" : text;
  }

  void name_dots(member& x) const {
    std::vector<std::string> versions;
    for (auto& value : x.row["values"]) {
      auto replica = config::number_in(value, "replica"), counter = config::number_in(value, "counter");
      value.erase("replica");
      value.erase("counter");
      if (replica != 0)
        value["version"] =
            versions.emplace_back(bucket_.has_primaries() ? fmt::format("{}.{}", replica, counter)
                                                          : fmt::format("{}:{}", issuer_of(replica), counter));
    }
    auto is_convergent = versions.empty() && !x.row["values"].empty();
    x.row["version"] = is_convergent ? "#" + config::text_in(x.row, "digest").substr(0, 6) : joined(versions, " ");
    if (!bucket_.has_primaries())
      x.row["clock"] = clock_in_words(x.clock);
  }

  bool is_behind(const member& x) const {
    if (bucket_.has_primaries())
      return members_.front().has_told() && x.row["digest"] != members_.front().row["digest"];
    return any_of(members_, [&x](const member& other) { return other.has_told() && lacks(x, other); });
  }

  /// A convergent key and a removed sibling do not name their writes, so the whole clock stands for those.
  static bool lacks(const member& x, const member& other) {
    if (!other.writes.empty())
      return !x.clock.covers(other.writes);
    return config::text_in(x.row, "digest") != config::text_in(other.row, "digest") && !x.clock.covers(other.clock);
  }

  /// A few replicas that are cut off cannot tell whether they are current, and neither can any while W owners are
  /// silent or incomplete.
  bool can_confirm() const {
    auto complete = count_if(members_, [](const member& x) { return x.is_owner && x.is_complete(); });
    auto others = count_if(members_, [](const member& x) { return x.is_owner && !x.is_complete(); });
    if (complete <= others)
      return false;
    return bucket_.has_primaries()
               ? members_.front().is_complete()
               : std::cmp_less(others, bucket_.least_write_quorum(static_cast<size_t>(complete + others)));
  }

  json row_of(const member& x) const {
    auto row = x.row;
    row.erase("digest");
    row["node"] = port_.name_of(x.node);
    row.emplace("role", x.is_owner || row["state"] == "holds hints" ? x.role : "next owner");
    if (x.is_owner && x.has_told() && (is_behind(x) || can_confirm()))
      row["behind"] = is_behind(x);
    for (const auto& owner : members_)
      if (!x.is_owner && owner.is_owner && lacks(owner, x))
        row["hint_for"].push_back(port_.name_of(owner.node));
    return row;
  }

  void count_answer() {
    if (--awaited_ > 0)
      return;
    json all{{"bucket", bucket_.name},
             {"mode", protocol::word_of(bucket_.mode)},
             {"slot", protocol::slot_of(query_.what.key)},
             {"partition", partition_},
             {"preference_list", json::array()},
             {"fallbacks", json::array()},
             {"replicas", json::array()}};
    std::set<std::string> digests;
    auto is_complete = true, is_one_behind = false;
    for (auto& x : members_)
      if (x.has_told())
        name_dots(x);
    for (const auto& x : members_) {
      if (x.is_owner || bucket_.sloppy)
        all[x.is_owner ? "preference_list" : "fallbacks"].push_back(port_.name_of(x.node));
      if (x.is_owner && x.has_told())
        digests.insert(config::text_in(x.row, "digest"));
      is_complete = is_complete && (!x.is_owner || x.has_told());
      if (x.is_owner || (x.has_told() && x.row["holds"] != "nothing"))
        all["replicas"].push_back(row_of(x));
      is_one_behind = is_one_behind || (x.is_owner && x.has_told() && is_behind(x));
    }
    all["agreement"] = digests.size() > 1 || is_one_behind ? "differ"
                       : is_complete && !digests.empty()   ? "agree"
                                                           : "unknown";
    query_.answer(inspection_result{json_text(all)});
  }

  listing_port& port_;
  protocol::bucket bucket_;
  inspection_query query_;
  partition_id partition_;
  std::vector<member> members_;
  size_t awaited_ = 0;
};

/// Asks one owner after the other. @param owners the next one is the last.
void find_largest_keys(listing_port& port, std::vector<node_id> owners, const inspection_query& query) {
  auto node = owners.back();
  owners.pop_back();
  port.ask_to_inspect(
      node, {message_version_newest, 0, query.what.bucket, query.what.largest_in.value_or(0), query.what.key, true},
      [&port, owners, query, node](result<inspect_reply> told) {
        if (told && !told->json.empty())
          query.answer(inspection_result{told->json, told->keys, told->after});
        else if (!owners.empty())
          find_largest_keys(port, owners, query);
        else
          query.answer(fail(errc::no_quorum, port.name_of(node) + ": " + (told ? "has no copy" : told.error().text)));
      });
}

} // namespace

void inspect_keys(listing_port& port, inspection_query query) {
  const auto& ring = port.nodes().ring();
  const auto* bucket = ring.find_bucket(query.what.bucket);
  auto partition = query.what.largest_in;
  if (bucket == nullptr || partition.value_or(0) >= ring.partitions())
    return query.answer(fail(errc::no_quorum, "this node does not know the bucket at present"));
  if (!partition)
    return std::make_shared<replica_survey>(port, *bucket, std::move(query))->start();
  auto owners = port.nodes().owners_of(*partition, *bucket);
  if (auto roles = ring.roles.find({bucket->id, *partition}); roles != ring.roles.end())
    owners.assign(roles->second.in_sync.begin(), roles->second.in_sync.end());
  if (owners.empty())
    return query.answer(fail(errc::no_quorum, "a partition has no owner"));
  find_largest_keys(port, {owners.rbegin(), owners.rend()}, query);
}

} // namespace crema
