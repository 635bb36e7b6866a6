#include "protocol/link/cluster_time.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace crema::protocol {

namespace {

bool agree(int64_t a, int64_t b) { return std::abs(a - b) <= cluster_time::close; }

/// Of two the later one: a machine that stood still is behind.
int64_t middle_of(std::vector<int64_t> times) {
  std::sort(times.begin(), times.end());
  return times[times.size() / 2];
}

/// What more than half of the members say, if they agree.
std::optional<int64_t> most_of(std::vector<int64_t> clocks, size_t members) {
  std::sort(clocks.begin(), clocks.end());
  auto half = members / 2;
  for (size_t first = 0; first + half < clocks.size(); ++first)
    if (agree(clocks[first], clocks[first + half]))
      return clocks[first + half / 2];
  return std::nullopt;
}

/// True if one majority of the members puts the time at or after some moment, and one at most `confirming` later.
bool is_bounded(std::vector<int64_t> clocks, size_t members) {
  std::sort(clocks.begin(), clocks.end());
  auto most = members / 2 + 1;
  return clocks.size() >= most && clocks[most - 1] - clocks[clocks.size() - most] <= cluster_time::confirming;
}

} // namespace

void cluster_time::set_others(const std::vector<node_id>& others, const std::vector<node_id>& vacated) {
  std::map<node_id, member> kept;
  for (auto id : others) {
    kept[id] = others_[id];
    kept[id].is_vacated = std::ranges::contains(vacated, id);
  }
  others_ = std::move(kept);
}

void cluster_time::heard(node_id from, const told_time& theirs, uint64_t round_trip, uint64_t steady) {
  auto other = others_.find(from);
  if (other == others_.end())
    return;
  other->second.tells = theirs.wall != 0;
  if (!other->second.tells || round_trip > static_cast<uint64_t>(close))
    return;
  auto ahead = [&](uint64_t time) { return static_cast<int64_t>(time + round_trip / 2 - steady); };
  auto agreed = theirs.agreed != 0 ? std::optional{ahead(theirs.agreed)} : std::nullopt;
  other->second.told = clocks{ahead(theirs.wall), agreed, steady};
}

int64_t cluster_time::look(uint64_t wall, uint64_t steady) {
  std::vector<int64_t> clocks{static_cast<int64_t>(wall - steady)}; // The own one first.
  std::vector<int64_t> times;                                       // That others go by.
  size_t members = 1, voters = 1;
  for (const auto& [id, x] : others_) {
    members += x.tells ? 1 : 0;
    voters += x.tells && !x.is_vacated ? 1 : 0;
    if (!x.tells || !x.told || steady - x.told->heard_at >= believed_after)
      continue;
    clocks.push_back(x.told->wall);
    if (x.told->agreed)
      times.push_back(*x.told->agreed);
  }
  if (planted(bug::own_clock_trusted)) {
    agreed_ = true;
    return ahead_ = clocks.front();
  }
  if (agreed_)
    go_on(clocks.front(), most_of(clocks, members), std::move(times), steady);
  else
    begin(clocks, members, voters, std::move(times));
  return ahead_;
}

/// A node that has just started takes the time of those that have one. Where all clocks differ, everybody takes the
/// middle one. A majority of the members that are not vacated is enough unless a clock contradicts it.
void cluster_time::begin(const std::vector<int64_t>& clocks, size_t members, size_t voters,
                         std::vector<int64_t> times) {
  auto [earliest, latest] = std::ranges::minmax(clocks);
  auto counted = latest - earliest <= confirming ? voters : members;
  auto most = most_of(clocks, counted);
  agreed_ = most || !times.empty();
  bounded_ = is_bounded(clocks, counted);
  disputed_ = !is_confirmed() && clocks.size() < members && latest - earliest > static_cast<int64_t>(believed_after);
  ahead_ = !times.empty() ? middle_of(std::move(times)) : most ? *most : disputed_ ? earliest : middle_of(clocks);
  if (agree(clocks.front(), ahead_))
    ahead_ = clocks.front();
}

void cluster_time::go_on(int64_t own, std::optional<int64_t> most, std::vector<int64_t> times, uint64_t steady) {
  if (!most || !most_ || !agree(*most, *most_))
    most_since_ = steady;
  most_ = most;
  if (most && (agree(*most, ahead_) || steady - most_since_ >= believed_after)) {
    ahead_ = agree(own, *most) ? own : *most;
    return;
  }
  // The steady clock stands still with a virtual machine. Then the others know better.
  times.push_back(ahead_);
  if (auto time = middle_of(std::move(times)); !agree(time, ahead_))
    ahead_ = time;
}

} // namespace crema::protocol
