#include "apps/simulation/checkers/lasting_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace crema::simulation::lasting {

namespace {

using standing = node_facts::standing;

template <class Items, class Predicate>
size_t count_of(const Items& items, Predicate holds) {
  return static_cast<size_t>(count_if(items, holds));
}

bool is_counted(const node_facts& x) {
  return x.is != standing::outside && x.is != standing::removed && !x.is_replaced;
}

/// "The outage of a site moves nothing": a zone of several nodes has lost most of those that it still relies on.
bool has_outage(const std::vector<node_facts>& nodes, const std::string& zone) {
  auto is_member = [](const node_facts& x) { return x.is != standing::outside; };
  auto members = count_of(nodes, [&](const auto& x) { return is_member(x) && x.zone == zone; });
  auto counted = count_of(nodes, [&](const auto& x) { return is_counted(x) && x.zone == zone; });
  auto able = count_of(nodes, [&](const auto& x) { return is_counted(x) && x.zone == zone && x.is_able; });
  return members > 1 && members < count_of(nodes, is_member) && 2 * able < counted;
}

/// Computes the reads, writes and copies that one replica set can provide for its partition.
class set_outlook {
public:
  set_outlook(const situation& s, const partition_facts& partition, const replica_set& set)
      : s_(s), partition_(partition), set_(set) {}

  partition_promise promise() const {
    auto catches_up = has_all_writes();
    auto serves = [&](size_t n) {
      return is_able(n) && (is_strong() ? catches_up : !is_harmed(n) || (catches_up && has_room(n)));
    };
    auto readers = count_of(set_.nodes, serves);
    auto writers = count_of(set_.nodes, [&](size_t n) { return serves(n) && has_room(n); });
    auto added = catches_up && can_move(readers) ? places_for_absent() : 0;
    return {readers >= set_.r, writers + added >= set_.w, catches_up, catches_up ? writers + added : 0};
  }

private:
  bool is_strong() const { return partition_.has_primary; }
  bool is_able(size_t n) const { return s_.nodes[n].is_able; }
  bool has_room(size_t n) const { return s_.nodes[n].has_room; }
  bool is_harmed(size_t n) const { return partition_.harmed.contains(n); }
  size_t absent() const {
    return count_of(set_.nodes, [this](size_t n) { return !is_able(n); });
  }

  /// True if the able owners can be sure that together they hold every acknowledged write that still exists.
  bool has_all_writes() const {
    auto is_sound = [this](size_t n) { return is_able(n) && !is_harmed(n); };
    auto sound = count_of(set_.nodes, is_sound);
    if (!is_strong())
      return absent() == 0 || sound + set_.w > set_.nodes.size();
    return sound == set_.nodes.size() ||
           count_of(set_.nodes, [&](size_t n) { return is_sound(n) && !partition_.behind.contains(n); }) > 0;
  }

  /// An absent owner may still serve clients, and their quorums must meet the owners that move on without it.
  bool can_move(size_t readers) const {
    return s_.job != situation::job_kind::of_operator &&
           (is_strong() || readers + std::min(set_.r, set_.w) > set_.nodes.size());
  }

  /// The number of absent owners whose copies other nodes can take.
  size_t places_for_absent() const {
    constexpr size_t voters_min = 3;
    if (count_of(s_.nodes, [](const auto& x) { return is_counted(x) && x.is_able; }) < voters_min)
      return 0;
    auto area_of = [this](size_t n) { return partition_.is_per_zone ? s_.nodes[n].zone : ""; };
    std::map<std::string, size_t> free;
    for (size_t n = 0; n < s_.nodes.size(); ++n)
      if (is_counted(s_.nodes[n]) && s_.nodes[n].is != standing::leaving && is_able(n) && has_room(n) &&
          std::count(set_.nodes.begin(), set_.nodes.end(), n) == 0)
        ++free[area_of(n)];
    size_t places = 0;
    for (auto n : set_.nodes)
      if (!is_able(n) && !has_outage(s_.nodes, s_.nodes[n].zone) && free[area_of(n)] > 0) {
        --free[area_of(n)];
        ++places;
      }
    return places;
  }

  const situation& s_;
  const partition_facts& partition_;
  const replica_set& set_;
};

/// A partition that moves needs both of its sets of owners.
partition_promise promise_of(const situation& s, const partition_facts& partition) {
  partition_promise all{true, true, true, SIZE_MAX};
  for (const auto& set : partition.sets) {
    auto one = set_outlook{s, partition, set}.promise();
    all = {all.reads && one.reads, all.writes && one.writes, all.catches_up && one.catches_up,
           std::min(all.copies, one.copies)};
  }
  return all;
}

/// A job needs the nodes that join or leave, and the owners of the partitions that move, except removed ones.
bool has_nodes_for_job(const situation& s) {
  auto is_ready = [](const node_facts& x) { return x.is_able && x.has_room; };
  auto is_missed = [&](const auto& x) {
    return (x.is == standing::joining || x.is == standing::leaving) && !is_ready(x);
  };
  auto can_move = [&](partition_facts partition) {
    if (partition.sets.size() < 2)
      return true;
    for (auto& set : partition.sets) {
      auto is_removed = [&s](size_t n) { return s.nodes[n].is == standing::removed; };
      std::erase_if(set.nodes, is_removed);
      if (count_of(set.nodes, [&](size_t n) { return !is_ready(s.nodes[n]); }) > 0)
        return false;
    }
    return promise_of(s, partition).catches_up;
  };
  return count_of(s.nodes, is_missed) == 0 && all_of(s.partitions, can_move);
}

} // namespace

bool has_majority(const std::vector<node_facts>& nodes) {
  auto can_vote = [](const node_facts& x) { return is_counted(x) && x.is_able && !x.has_new_disk; };
  auto has_it_without = [&](standing left_out) {
    return 2 * count_of(nodes, [&](const auto& x) { return x.is != left_out && can_vote(x); }) >
           count_of(nodes, [&](const auto& x) { return x.is != left_out && is_counted(x); });
  };
  return has_it_without(standing::joining) && has_it_without(standing::leaving); // Before a job, and after it.
}

promises promises_in(const situation& s) {
  promises due{std::vector<partition_promise>(s.partitions.size()), false};
  if (!has_majority(s.nodes))
    return due;
  for (size_t i = 0; i < s.partitions.size(); ++i)
    due.partitions[i] = promise_of(s, s.partitions[i]);
  due.job_ends = s.job != situation::job_kind::none && has_nodes_for_job(s);
  return due;
}

std::string broken_promise(const situation& s, const promises& due, const std::vector<partition_outcome>& seen,
                           bool job_has_ended) {
  for (size_t i = 0; i < s.partitions.size(); ++i) {
    if (due.partitions[i].reads && !seen[i].read_error.empty())
      return fmt::format("{} is not read: {}", s.partitions[i].name, seen[i].read_error);
    if (due.partitions[i].writes && !seen[i].write_error.empty())
      return fmt::format("{} is not written: {}", s.partitions[i].name, seen[i].write_error);
  }
  if (due.job_ends && !job_has_ended)
    return "the job does not end, although the nodes that it needs run";
  for (size_t i = 0; i < s.partitions.size(); ++i)
    if (seen[i].copies < due.partitions[i].copies)
      return fmt::format("{} has {} live copies, and could have {}", s.partitions[i].name, seen[i].copies,
                         due.partitions[i].copies);
  return {};
}

} // namespace crema::simulation::lasting
