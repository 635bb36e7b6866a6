#include "gateway/context/verdict.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"
#include "config/loose_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace crema::gateway {

namespace {

using config::field_in, config::list_in, config::number_in, config::text_in, config::texts_in;
using nlohmann::json;
using name_list = std::vector<std::string>;

/// "n1", "n1 and n2", "n1, n2, n3 and 4 more"
std::string some_names(name_list names, size_t shown_max = 3) {
  if (names.size() == 1)
    return names.front();
  auto last = names.size() > shown_max ? fmt::format("{} more", names.size() - shown_max) : names.back();
  names.resize(std::min(names.size() - 1, shown_max));
  return joined(names) + " and " + last;
}

std::string names_are(const name_list& names, size_t shown_max = 3) {
  return some_names(names, shown_max) + (names.size() == 1 ? " is" : " are");
}

std::string counted(uint64_t count, const char* noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

class verdict_writer {
public:
  explicit verdict_writer(const json& status)
      : status_(status), counters_(field_in(status, "counters")), members_(list_in(status, "members")) {}

  json write() {
    add_outage();
    add_absent_members();
    add_slow_members();
    for (const auto& m : members_)
      add_member(m);
    add_slow_links();
    add_incidents();
    add_limits();
    add_buckets();
    add_other_zones();
    add_backup();
    add_notes();
    std::stable_sort(found_.begin(), found_.end(), [](const auto& a, const auto& b) { return a.rank < b.rank; });
    constexpr std::array<const char*, 3> words{"failing", "warning", "note"};
    auto is_failing = !failing_.empty() || has(level::failing) || status_.contains("steps_aside");
    json all{{"level", is_failing            ? "failing"
                       : has(level::warning) ? "warning"
                                             : "ok"},
             {"summary", summary()},
             {"findings", json::array()}};
    for (const auto& x : found_) {
      all["findings"].push_back({{"level", words.at(static_cast<size_t>(x.rank))}, {"text", x.text}});
      if (x.age_ms)
        all["findings"].back()["age_ms"] = *x.age_ms;
    }
    return all;
  }

private:
  enum class level : uint8_t { failing, warning, note };
  struct finding {
    level rank;
    std::string brief, text; // `brief` is for the summary.
    std::optional<uint64_t> age_ms{};
  };

  bool has(level rank) const {
    return any_of(found_, [rank](const finding& x) { return x.rank == rank; });
  }
  void add(level rank, const std::string& brief, const std::string& detail = {}, std::optional<uint64_t> age_ms = {}) {
    found_.push_back({rank, brief, detail.empty() ? brief : brief + ": " + detail, age_ms});
  }
  /// A field of the status that is a sentence already.
  void add_field(level rank, const char* field, const char* brief) {
    if (auto text = text_in(status_, field); !text.empty())
      found_.push_back({rank, brief, text});
  }
  static std::optional<uint64_t> age_in(const json& x, const char* field) {
    return x.contains(field) ? std::optional{number_in(x, field)} : std::nullopt;
  }

  static bool is_relayed(const json& m) { return m.contains("via"); }

  /// Such a node may have missed the failovers that the others have made without it.
  bool is_unfit_itself() const {
    return any_of(members_, [this](const json& m) {
      return m.contains("unfit") && text_in(m, "name") == text_in(status_, "node");
    });
  }

  bool is_dialling() const {
    return any_of(members_, [](const json& m) { return m.contains("awaited"); });
  }

  void add_outage() {
    auto is_up = [](const json& m) { return text_in(m, "state") == "up"; };
    auto may_be_up = count_if(members_, [&](const json& m) { return is_up(m) || m.contains("awaited"); });
    if (status_.contains("cause") && is_dialling() && 2 * static_cast<size_t>(may_be_up) > members_.size())
      add(level::failing, "no majority yet", "this node is still dialling its peers");
    else if (status_.contains("cause"))
      add_field(level::failing, "cause", "no majority");
    else
      add_field(level::warning, "blocked", "a change is blocked");
    if (none_of(members_, [&](const json& m) {
          return (is_up(m) || is_relayed(m) || m.contains("awaited")) && field_in(m, "drained") != true;
        }))
      add(level::failing, "all members that are up are drained", "no client is served before `crema ctl undrain NODE`");
    if (none_of(members_, [this](const json& m) { return text_in(m, "name") == text_in(status_, "node"); }))
      add(level::failing, text_in(status_, "node") + " is no member of the cluster");
  }

  /// A whole zone is one cause, and so are members that are down for the same reason.
  void add_absent_members() {
    constexpr size_t named_max = 12;
    std::map<std::string, size_t> up_in_zone;
    for (const auto& m : members_)
      up_in_zone[text_in(m, "zone")] += text_in(m, "state") == "up" ? 1 : 0;
    std::map<std::pair<std::string, std::string>, std::vector<json>> groups; // By lost zone, or by reason.
    name_list awaited;
    for (const auto& m : members_) {
      if (text_in(m, "state") == "up" || m.contains("slow") || m.contains("avoids_this_node"))
        continue;
      auto zone = text_in(m, "zone");
      auto is_lost = !zone.empty() && up_in_zone[zone] == 0;
      if (m.contains("awaited"))
        awaited.push_back(text_in(m, "name"));
      else if (!is_relayed(m)) // add_member() names its link.
        groups[{is_lost ? zone : "", is_lost ? "" : text_in(m, "why")}].push_back(m);
      lacks_members_ = true;
    }
    if (!awaited.empty())
      add(level::warning, names_are(awaited) + " not linked yet");
    for (const auto& [key, group] : groups) {
      name_list names;
      for (const auto& m : group)
        names.push_back(text_in(m, "name"));
      const auto& latest = *std::ranges::min_element(group, {}, [](const json& m) { return number_in(m, "down_ms"); });
      auto is_zone = !key.first.empty() && names.size() > 1;
      found_.push_back({level::warning, (is_zone ? key.first + " is" : names_are(names)) + " down",
                        fmt::format("{} down: {}",
                                    is_zone ? fmt::format("zone {} ({}) is", key.first, some_names(names, named_max))
                                            : names_are(names, named_max),
                                    text_in(group.front(), "why")),
                        age_in(latest, "down_ms")});
    }
  }

  void add_slow_members() {
    constexpr size_t lines_max = 3;
    auto slow = members_;
    std::erase_if(slow, [](const json& m) { return !m.contains("slow"); });
    name_list names;
    for (const auto& m : slow) {
      names.push_back(text_in(m, "name"));
      if (slow.size() <= lines_max)
        add(level::warning, names.back() + " is slow", text_in(m, "slow"), age_in(m, "slow_ms"));
    }
    if (slow.size() > lines_max)
      add(level::warning, names_are(names) + " slow",
          fmt::format("so many point to this node or the network ({}: {})", names.front(),
                      text_in(slow.front(), "slow")));
  }

  void add_member(const json& m) {
    auto name = text_in(m, "name"), why = text_in(m, "why");
    lacks_members_ = lacks_members_ || m.contains("unfit") || m.contains("slow");
    if (m.contains("unfit"))
      add(level::warning, name + " is unfit", text_in(m, "unfit"), age_in(m, "unfit_ms"));
    else if (field_in(m, "disk_on_probation") == true)
      add(level::warning, "the disk of " + name + " was slow",
          fmt::format("its syncs took up to {} ms, and it is on probation until it has been quick for a while",
                      number_in(m, "slow_sync_ms")));
    else if (m.contains("slow_sync_ms"))
      add(level::warning, "the disk of " + name + " is slow",
          fmt::format("its syncs have taken up to {} ms", number_in(m, "slow_sync_ms")), age_in(m, "slow_disk_ms"));
    if (is_relayed(m) && (text_in(m, "state") == "up" || !(m.contains("slow") || m.contains("avoids_this_node"))))
      add(level::warning, "the link to " + name + " is broken", why, age_in(m, "down_ms"));
    if (field_in(m, "drained") == true)
      add(level::warning, name + " is drained", "it serves no clients until `crema ctl undrain " + name + "`");
    if (field_in(m, "at_maxclients") == true)
      add(level::failing, name + " has reached maxclients", "it refuses further clients");
    if (m.contains("unusable_tls_files"))
      add(level::warning, name + " cannot use its new TLS files",
          "it keeps the old ones, and would not start again. Its log has the cause");
    if (m.contains("unusable_secret_file"))
      add(level::warning, name + " cannot use its secret file", "it would not start again. Its log has the cause");
    if (auto left = age_in(m, "certificate_left_ms"))
      add(level::warning,
          fmt::format("the certificate of {} {}", name,
                      *left == 0 ? "has expired" : "expires in " + format_duration(*left)),
          "issue new ones with `crema tls add NODE --force`");
  }

  /// Links between two other members, which blame each other and are both well as this node sees them.
  void add_slow_links() {
    auto blames = [this](const std::string& name, const std::string& peer) {
      return name != text_in(status_, "node") && any_of(members_, [&](const json& m) {
               return text_in(m, "name") == name && !m.contains("slow") && contains(texts_in(m, "slow_peers"), peer);
             });
    };
    std::set<std::string> links;
    for (const auto& m : members_)
      for (const auto& peer : texts_in(m, "slow_peers"))
        if (auto name = text_in(m, "name"); name < peer && blames(name, peer) && blames(peer, name))
          links.insert(fmt::format("{} and {}", name, peer));
    if (!links.empty())
      add(level::warning,
          fmt::format("the link between {} is slow{}", *links.begin(),
                      links.size() > 1 ? fmt::format(", and {} more", links.size() - 1) : ""),
          "the status of either node has the cause");
  }

  void add_incidents() {
    for (const auto& x : list_in(status_, "incidents")) {
      auto name = text_in(x, "name");
      if (auto damage = text_in(x, "damage"); !damage.empty())
        add(level::warning, name + " is damaged", damage);
      if (auto count = number_in(x, "repairs_24h"); count > 0)
        add(level::warning, name + " has replaced damaged data",
            counted(count, "time") + " in 24 hours, so check its disk");
      if (auto count = number_in(x, "restarts_1h"); count > 1)
        add(level::warning, name + " keeps restarting",
            counted(count, "time") + " in an hour without an orderly stop, so read its log");
    }
    for (const auto& x : list_in(status_, "settings"))
      found_.push_back({level::warning, "the settings of " + text_in(x, "name") + " differ",
                        text_in(x, "name") + ": " + text_in(x, "warning") + "; its log has the values and the cure"});
    if (auto errors = number_in(counters_, "scrub_errors"), differences = number_in(counters_, "scrub_differences");
        errors + differences > 0)
      add(level::warning, "a disk or memory may be going bad",
          fmt::format("since this node started, scrubs have found {} between copies and {}",
                      counted(differences, "difference"), counted(errors, "error")));
    if (number_in(counters_, "status_unanswered") > 0)
      add(level::warning, "this status is incomplete", "a part of this node has not answered");
  }

  bool has_full_disk() const {
    return any_of(members_,
                  [](const json& m) { return text_in(m, "disk") == "full" || text_in(m, "disk") == "exhausted"; });
  }

  /// A finding of the level `failing` makes requests fail, although their buckets have a quorum.
  void add_limits() {
    auto is_full = has_full_disk();
    add_field(is_full ? level::failing : level::warning, "disks", is_full ? "a disk is full" : "a disk is nearly full");
    add_field(level::failing, "out_of_memory", "a memory budget is used up");
    add_field(number_in(counters_, "tombstone_level") > 1 ? level::failing : level::warning, "tombstones",
              "tombstones pile up");
    add_field(level::warning, "tls_conflict", "the members' TLS files do not match");
    add_field(level::warning, "secret_conflict", "the members' secret files do not match");
    add_field(level::failing, "slow_links", "the links are too slow");
    if (auto text = text_in(status_, "paused"); !text.empty())
      found_.push_back({level::warning, "a change is paused", text + "; `crema ctl resume` continues it"});
    if (auto busy = texts_in(status_, "busy_scripts"); !busy.empty())
      add(level::failing, "a script runs for too long",
          "writes to " + buckets_in_words(busy, SIZE_MAX) +
              " can get BUSY until it ends, or until SCRIPT KILL or FUNCTION KILL");
    if (status_.contains("clients_paused"))
      add(level::warning, "clients are paused",
          fmt::format("CLIENT PAUSE holds {} for another {}; CLIENT UNPAUSE ends it",
                      text_in(status_, "clients_paused"), format_duration(number_in(status_, "clients_paused_ms"))));
    constexpr uint64_t lag_max_ms = 30'000;
    auto zones = list_in(status_, "zones");
    for (const auto& x : zones)
      if (auto lag = number_in(x, "lag_ms");
          zones.size() > 1 && lag > lag_max_ms && number_in(x, "members_up") == number_in(x, "members"))
        add(level::warning, fmt::format("{} is {} behind", text_in(x, "name"), format_duration(lag)));
  }

  /// True if a member has only just been lost, and the others can serve the bucket without it. Requests wait for five
  /// seconds for that.
  bool is_failing_over(const json& strong) const {
    auto is_just_lost = [](const json& m) {
      constexpr uint64_t wait_ms = 5000;
      return age_in(m, "slow_ms").value_or(age_in(m, "down_ms").value_or(wait_ms)) < wait_ms;
    };
    return field_in(strong, "fails_over") == true && any_of(members_, is_just_lost);
  }

  /// What is wrong with a strong bucket, without the advice that another finding gives.
  std::string trouble_of(const json& strong) const {
    auto keys = [&strong](const char* field) {
      auto list = text_in(strong, field);
      auto count = number_in(strong, "partitions");
      return count == 1 || list == fmt::format("0-{}", count - 1) ? "all keys" : "the keys in partitions " + list;
    };
    name_list parts;
    if (!text_in(strong, "without_quorum").empty())
      parts.push_back((is_unfit_itself() ? "requests at this node fail for " : "no quorum, so requests fail for ") +
                      keys("without_quorum"));
    if (!text_in(strong, "read_only").empty())
      parts.push_back("too few owners are in sync, so writes fail for " + keys("read_only"));
    auto cure = text_in(strong, "waits_for");
    auto is_said = [&cure](const finding& x) {
      return x.text.contains(cure) || (x.brief == cure.substr(0, cure.find(' ')) + " is slow" && !cure.contains(';'));
    };
    if (!cure.empty() && !is_dialling() && none_of(found_, is_said))
      parts.push_back((parts.empty() && !text_in(strong, "not_in_sync").empty()
                           ? "some copies are missing, and wait for "
                           : "waiting for ") +
                      cure);
    return joined(parts, "; ");
  }

  static bool lacks_quorum_in(const json& bucket, const std::string& zone) {
    return contains(texts_in(bucket, "zones_without_quorum"), zone);
  }

  std::string own_zone() const {
    const auto* own =
        first_where(members_, [this](const json& m) { return text_in(m, "name") == text_in(status_, "node"); });
    return own != nullptr ? text_in(*own, "zone") : "";
  }

  /// The members of such a zone are up, and refuse the requests of their clients.
  void add_other_zones() {
    std::set<std::string> zones;
    for (const auto& m : members_)
      if (text_in(m, "state") == "up")
        zones.insert(text_in(m, "zone"));
    zones.erase(own_zone());
    for (const auto& zone : zones) {
      name_list names;
      for (const auto& b : list_in(status_, "buckets"))
        if (lacks_quorum_in(b, zone) && !lacks_quorum_in(b, own_zone()))
          names.push_back(text_in(b, "name"));
      if (!names.empty())
        add(level::failing, zone + " lacks a local quorum",
            "requests to its nodes fail in " + buckets_in_words(names, SIZE_MAX));
    }
  }

  /// Buckets in the same trouble share a line.
  void add_buckets() {
    std::map<std::string, name_list> by_trouble;
    name_list short_of_copies;
    auto strong = list_in(status_, "strong"), buckets = list_in(status_, "buckets");
    for (const auto& b : buckets) {
      auto name = text_in(b, "name");
      const auto* row = first_where(strong, [&name](const json& x) { return text_in(x, "bucket") == name; });
      if (row != nullptr && is_failing_over(*row)) {
        waiting_.push_back(name);
        continue;
      }
      auto lacks_quorum = row != nullptr && !(text_in(*row, "without_quorum") + text_in(*row, "read_only")).empty();
      auto trouble = row != nullptr ? trouble_of(*row) : "";
      auto is_unserved = b.contains("unserved") || lacks_quorum_in(b, own_zone());
      if (is_unserved && !lacks_quorum)
        trouble = fmt::format("too few owners can be used, so requests fail for some or all keys{}{}",
                              trouble.empty() ? "" : "; ", trouble);
      if (lacks_quorum || is_unserved)
        failing_.push_back(name);
      if (!trouble.empty())
        by_trouble[trouble].push_back(name);
      else if (number_in(b, "copies_live") < number_in(b, "copies_wanted"))
        short_of_copies.push_back(name);
    }
    fails_everywhere_ = failing_.size() == buckets.size();
    for (const auto& [trouble, names] : by_trouble)
      found_.push_back({level::warning, "", buckets_in_words(names, buckets.size()) + ": " + trouble});
    if (auto fills = copies_to_fill(); !failing_.empty() && !fills.empty())
      found_.push_back({level::warning, "", "incomplete copies do not count for a quorum" + fills});
    if (!short_of_copies.empty() && !lacks_members_ && !has_full_disk())
      add(level::warning, "some replicas are behind",
          "some copies of " + buckets_in_words(short_of_copies, buckets.size()) + " do not count yet" +
              copies_to_fill());
  }

  /// The counts are lower bounds, because this node sees incomplete copies only in the partitions that it owns.
  std::string copies_to_fill() const {
    std::string text;
    for (const auto& m : members_)
      if (auto count = number_in(m, "copies_to_fill"); count > 0)
        text += fmt::format("; {} has at least {} left to fill", text_in(m, "name"), count);
    return text;
  }

  static std::string buckets_in_words(const name_list& names, size_t all) {
    return names.size() == 1     ? "bucket " + names.front()
           : names.size() == all ? fmt::format("all {} buckets", all)
                                 : "buckets " + some_names(names);
  }

  void add_backup() {
    const auto& backup = field_in(status_, "backup");
    if (!backup.is_object())
      return;
    auto duration = [&backup](const char* name) { return format_duration(number_in(backup, name)); };
    auto outcome = text_in(backup, "outcome"), except = text_in(backup, "except");
    auto text = fmt::format("the last backup {}{}, {} ago", outcome == "failed" ? outcome : "was " + outcome,
                            except.empty() ? "" : " except for " + except, duration("outcome_age_ms"));
    if (outcome != "complete")
      text += backup.contains("age_ms") ? "; the last complete one is " + duration("age_ms") + " old"
                                        : "; none has been complete";
    if (field_in(backup, "late") == true)
      found_.push_back(
          {level::warning, "the backup is late",
           fmt::format("{}; the next one is late (expected within {}): check the job that runs `crema backup`", text,
                       duration("late_after_ms"))});
    else if (field_in(backup, "failed") == true)
      found_.push_back(
          {level::warning, "the last backup is not complete", text + ": see the output of `crema backup`"});
    else
      add(level::note, text);
  }

  void add_notes() {
    std::map<std::string, name_list> vacating;
    for (const auto& m : members_)
      if (m.contains("vacating"))
        vacating[text_in(m, "vacating")].push_back(text_in(m, "name"));
    for (const auto& [text, names] : vacating)
      add(level::note, (names.size() > 1 ? "each of " : "") + some_names(names) + " " + text);
    for (const char* field : {"uneven_load", "uneven_data", "zone_risks"})
      for (const auto& text : texts_in(status_, field))
        add(level::note, text);
    add_field(level::note, "placement", "");
    if (auto wait = text_in(field_in(status_, "stop_check"), "cluster");
        !lacks_members_ && wait.contains("catching up"))
      add(level::note, wait);
    if (auto count = number_in(counters_, "hint_writes"); count > 0)
      add(level::note, fmt::format("this node keeps {} to hand to their owners", counted(count, "write")));
    if (auto count = number_in(status_, "recent_failures"); count > 0)
      add(level::note, fmt::format("{} to this node failed in the last minute", counted(count, "request")));
  }

  /// A node does not know whether the partitions that it does not own have a sound replica.
  bool runs_with_lost_keys() const {
    return any_of(list_in(status_, "incidents"), [this](const json& x) {
      return !text_in(x, "damage").empty() && any_of(members_, [&x](const json& m) {
        return text_in(m, "name") == text_in(x, "name") && text_in(m, "state") == "up";
      });
    });
  }

  std::string summary() const {
    name_list causes;
    for (const auto& x : found_)
      if (x.rank != level::note && !x.brief.empty())
        causes.push_back(x.brief);
    auto effect =
        status_.contains("steps_aside") ? "this node sends its clients to the others"
        : !failing_.empty()
            ? (is_unfit_itself() ? "requests at this node fail in " : "requests fail in ") +
                  (fails_everywhere_ && failing_.size() > 1 ? "all buckets" : buckets_in_words(failing_, SIZE_MAX))
        : has(level::failing)                ? "some requests may be refused"
        : status_.contains("clients_paused") ? text_in(status_, "clients_paused") + " wait"
        : !waiting_.empty()                  ? "requests wait for a failover in " + buckets_in_words(waiting_, SIZE_MAX)
        : runs_with_lost_keys()              ? "only partitions with enough sound replicas serve"
                                             : "all buckets still serve";
    if (!causes.empty())
      return fmt::format("{}{}; {}", causes.front(),
                         causes.size() > 1 ? ", and " + counted(causes.size() - 1, "more problem") : "", effect);
    if (!failing_.empty() || has(level::warning))
      return failing_.empty() ? "a bucket waits for a replica; " + effect : effect;
    return (members_.size() == 1 ? "the node is" : fmt::format("all {} nodes are", members_.size())) +
           " up, and all buckets serve";
  }

  const json& status_;
  const json& counters_;
  std::vector<json> members_;
  std::vector<finding> found_;
  name_list failing_; // The buckets that lack a quorum for some keys.
  name_list waiting_; // The buckets whose requests only wait for a failover.
  bool lacks_members_ = false, fails_everywhere_ = false;
};

} // namespace

json verdict_of(const json& status) { return verdict_writer{status}.write(); }

std::string format_duration(uint64_t ms) {
  auto s = ms / 1000;
  if (s == 0)
    return fmt::format("{} ms", ms);
  if (s < 60)
    return fmt::format("{} s", s);
  if (s < 3600)
    return fmt::format("{} min {} s", s / 60, s % 60);
  if (s < 86400)
    return fmt::format("{} h {} min", s / 3600, s / 60 % 60);
  return fmt::format("{} d {} h", s / 86400, s / 3600 % 24);
}

} // namespace crema::gateway
