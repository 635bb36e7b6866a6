#include "apps/simulation/checkers/one_order.hpp"

#include "apps/simulation/checkers/history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace crema::simulation {

namespace {

constexpr const char* checker = "one order explains everything";

using name_fn = std::function<std::string(size_t)>;

/// What must come before what: steps, the states that keys were in, and moments in time.
class order_graph {
public:
  explicit order_graph(const std::vector<ordered_step>& steps) : steps_(steps), next_(steps.size()) {}

  void put_before(size_t a, size_t b) { next_[a].push_back(b); }
  size_t add() {
    next_.emplace_back();
    return next_.size() - 1;
  }

  void add_time() {
    std::vector<std::tuple<sim_time, bool, size_t>> events; // Who asks and who is answered at one moment may overlap.
    for (size_t i = 0; i < steps_.size(); ++i) {
      events.emplace_back(steps_[i].invoked, false, i);
      if (steps_[i].answered)
        events.emplace_back(*steps_[i].answered, true, i);
    }
    std::sort(events.begin(), events.end());
    auto now = add();
    for (const auto& [at, answered, step] : events) {
      if (!answered) {
        put_before(now, step);
        continue;
      }
      auto later = add();
      put_before(now, later);
      put_before(step, later);
      now = later;
    }
  }

  /// Steps each of which must come before the next one, and the last one before the first. Empty: there are none.
  std::vector<size_t> circle() const {
    std::vector<size_t> waits(next_.size());
    for (const auto& all : next_)
      for (auto x : all)
        ++waits[x];
    std::vector<size_t> free;
    for (size_t x = 0; x < waits.size(); ++x)
      if (waits[x] == 0)
        free.push_back(x);
    size_t placed = 0;
    for (; !free.empty(); ++placed) {
      auto x = free.back();
      free.pop_back();
      for (auto y : next_[x])
        if (--waits[y] == 0)
          free.push_back(y);
    }
    return placed == next_.size() ? std::vector<size_t>{} : circle_among(waits);
  }

private:
  /// Each of those that still wait is waited for by another one of them or waits for one: going back from any of them
  /// ends in a circle.
  std::vector<size_t> circle_among(const std::vector<size_t>& waits) const {
    std::vector<size_t> came_from(next_.size(), next_.size());
    for (size_t x = 0; x < next_.size(); ++x)
      for (auto y : next_[x])
        if (waits[x] > 0 && waits[y] > 0)
          came_from[y] = x;
    auto at = static_cast<size_t>(std::find_if(waits.begin(), waits.end(), [](size_t count) { return count > 0; }) -
                                  waits.begin());
    for (std::set<size_t> met; met.insert(at).second;)
      at = came_from[at];
    std::vector<size_t> found;
    auto x = at;
    do {
      if (x < steps_.size())
        found.push_back(x);
      x = came_from[x];
    } while (x != at);
    std::reverse(found.begin(), found.end());
    return found;
  }

  const std::vector<ordered_step>& steps_;
  std::vector<std::vector<size_t>> next_; // First the steps.
};

/// All changes of one key, in their order.
struct key_history {
  bool is_list = false;
  std::string longest; // All that was ever in the list.
  uint64_t changes = 0;
  std::map<std::string, uint64_t> elements; // Which change appended it.
  std::map<uint64_t, size_t> made_by;       // Which step made which change.
};

class order_check {
public:
  order_check(const std::vector<ordered_step>& steps, const name_fn& name_of_node, std::vector<violation>& out)
      : steps_(steps), name_of_node_(name_of_node), out_(out), graph_(steps) {}

  void run() {
    auto before = out_.size();
    for (const auto& x : steps_)
      for (const auto& k : x.keys)
        learn(x, k);
    for (auto& [key, history] : keys_)
      learn_elements(key, history);
    for (size_t i = 0; i < steps_.size(); ++i)
      for (const auto& k : steps_[i].keys)
        place(i, k);
    for (const auto& [key, history] : keys_)
      check_makers(key, history);
    for (const auto& x : steps_)
      check_whole(x);
    if (out_.size() != before)
      return;
    connect();
    if (auto circle = graph_.circle(); !circle.empty()) {
      constexpr size_t shown_max = 6;
      std::string text;
      for (size_t i = 0; i < std::min(circle.size(), shown_max); ++i)
        text += (i == 0 ? "" : "; before: ") + describe(steps_[circle[i]], name_of_node_);
      report(text + (circle.size() > shown_max ? "; ..." : "") + "; before the first", steps_[circle.front()]);
    }
  }

private:
  void learn(const ordered_step& x, const touched_key& k) {
    auto& history = keys_[k.key];
    if (!k.before)
      return;
    history.changes = std::max(history.changes, *k.before + (k.changed ? 1 : 0));
    if (!k.list)
      return;
    history.is_list = true;
    auto list = *k.list + (k.changed ? x.element + "," : "");
    auto shorter = std::min(list.size(), history.longest.size());
    if (list.compare(0, shorter, history.longest, 0, shorter) != 0)
      report(fmt::format("{} held \"{}\" for one, and \"{}\" for another", k.key, list, history.longest), x);
    if (list.size() > history.longest.size())
      history.longest = std::move(list);
  }

  void learn_elements(const std::string& key, key_history& history) {
    uint64_t change = 0;
    for (std::string_view rest = history.longest; !rest.empty(); ++change) {
      auto end = rest.find(',');
      if (!history.elements.emplace(rest.substr(0, end), change).second)
        out_.push_back({checker, fmt::format("{} has {} twice", key, rest.substr(0, end)), {}});
      rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
    }
  }

  /// Which change was this? That of a step without an answer is known if somebody saw its element.
  void place(size_t step, const touched_key& k) {
    auto& history = keys_[k.key];
    auto change = k.before;
    if (!change)
      if (auto found = history.elements.find(steps_[step].element); found != history.elements.end())
        change = found->second;
    if (!change)
      return;
    places_[{step, k.key}] = *change;
    if (!k.changed)
      return;
    if (auto [other, first] = history.made_by.emplace(*change, step); !first)
      report(fmt::format("{}, and another one made the same change: {}", describe(steps_[step], name_of_node_),
                         describe(steps_[other->second], name_of_node_)),
             steps_[step]);
  }

  void check_makers(const std::string& key, const key_history& history) {
    for (const auto& [element, change] : history.elements)
      if (!history.made_by.contains(change))
        out_.push_back({checker, fmt::format("{} has {}, which nobody appended", key, element), {}});
    uint64_t unknown = 0;
    for (const auto& x : steps_)
      for (const auto& k : x.keys)
        unknown += k.key == key && k.changed && !k.before ? 1 : 0;
    if (!history.is_list && history.changes > history.made_by.size() + unknown)
      out_.push_back({checker,
                      fmt::format("{} was counted {} times, by {} requests and perhaps {} more", key, history.changes,
                                  history.made_by.size(), unknown),
                      {}});
  }

  /// A transaction has changed all of its lists, or none.
  void check_whole(const ordered_step& x) {
    size_t changed = 0, there = 0;
    for (const auto& k : x.keys)
      if (k.changed && keys_[k.key].is_list) {
        ++changed;
        there += keys_[k.key].elements.count(x.element);
      }
    if (there > 0 && there < changed && x.read_later)
      report("half of a transaction: " + describe(x, name_of_node_), x);
  }

  /// Between two changes of a key come all who saw what was there then.
  void connect() {
    struct state {
      size_t begins, ends;
    };
    std::map<std::string, std::vector<state>> states;
    for (const auto& [key, history] : keys_)
      for (uint64_t i = 0; i <= history.changes; ++i) {
        auto& all = states[key];
        all.push_back({graph_.add(), graph_.add()});
        graph_.put_before(all[i].begins, all[i].ends);
        if (i > 0)
          graph_.put_before(all[i - 1].ends, all[i].begins);
      }
    for (const auto& [at, change] : places_) {
      const auto& of_key = states[at.second];
      const auto& changed = keys_[at.second].made_by;
      auto made = changed.find(change);
      auto is_change = made != changed.end() && made->second == at.first;
      graph_.put_before(is_change ? of_key[change].ends : of_key[change].begins, at.first);
      graph_.put_before(at.first, is_change ? of_key[change + 1].begins : of_key[change].ends);
    }
    graph_.add_time();
  }

  void report(const std::string& what, const ordered_step& x) { out_.push_back({checker, what, x.invoked}); }

  const std::vector<ordered_step>& steps_;
  const name_fn& name_of_node_;
  std::vector<violation>& out_;
  std::map<std::string, key_history> keys_;
  std::map<std::pair<size_t, std::string>, uint64_t> places_; // Of a step among the changes of a key.
  order_graph graph_;
};

} // namespace

uint64_t length_of(std::string_view list) { return static_cast<uint64_t>(std::count(list.begin(), list.end(), ',')); }

std::string describe(const ordered_step& x, const name_fn& name_of_node) {
  std::string what;
  for (const auto& k : x.keys)
    what += fmt::format("{}{} {}{}", what.empty() ? "" : ", ", k.changed ? "changed" : "read", k.key,
                        k.before ? fmt::format(" after {} changes", *k.before) : "");
  return fmt::format("client {} {}{} through {} from {} to {}", x.client, what.empty() ? "changed nothing" : what,
                     x.element.empty() ? "" : " (" + x.element + ")", name_of_node(x.node), show(x.invoked),
                     x.answered ? show(*x.answered) : "ever (" + x.error + ")");
}

void check_one_order(const std::vector<ordered_step>& steps, const name_fn& name_of_node, std::vector<violation>& out) {
  order_check{steps, name_of_node, out}.run();
  for (const auto& x : steps)
    if (x.must_succeed && !x.answered)
      out.push_back({"serves again after faults", describe(x, name_of_node) + ": " + x.error, x.invoked});
}

} // namespace crema::simulation
