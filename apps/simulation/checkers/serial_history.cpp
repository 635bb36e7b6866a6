#include "apps/simulation/checkers/serial_history.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

constexpr const char* serializable_rule = "transactions are serializable";

class dependency_graph {
public:
  struct edge {
    size_t from, to;
    const char* reason;
    std::string_view key{};
  };

  explicit dependency_graph(size_t vertices) : edges_(vertices) {}

  void add(const edge& x) {
    if (x.from != x.to)
      edges_[x.from].push_back(x);
  }

  /// The edges of some cycle, in their order. Empty: there is none.
  std::vector<edge> find_cycle() const {
    std::vector<size_t> tried(edges_.size()); // By vertex: how many of its edges the search has followed.
    std::vector<bool> on_path(edges_.size());
    for (size_t root = 0; root < edges_.size(); ++root)
      for (std::vector<size_t> path{root}; !path.empty();) {
        auto at = path.back();
        on_path[at] = tried[at] < edges_[at].size();
        if (!on_path[at]) {
          path.pop_back();
          continue;
        }
        path.push_back(edges_[at][tried[at]++].to);
        if (on_path[path.back()])
          return shortest_cycle_through(path.back());
      }
    return {};
  }

private:
  /// @pre `start` is on a cycle.
  std::vector<edge> shortest_cycle_through(size_t start) const {
    std::vector<const edge*> reached_by(edges_.size());
    std::vector<size_t> queue{start};
    for (size_t i = 0; reached_by[start] == nullptr; ++i)
      for (const auto& x : edges_[queue[i]])
        if (reached_by[x.to] == nullptr) {
          reached_by[x.to] = &x;
          queue.push_back(x.to);
        }
    std::vector<edge> cycle{*reached_by[start]};
    while (cycle.back().from != start)
      cycle.push_back(*reached_by[cycle.back().from]);
    return {cycle.rbegin(), cycle.rend()};
  }

  std::vector<std::vector<edge>> edges_; // By their origin.
};

/// With n requests, the vertices below n are the requests, and those above are the moments of their answers. The chain
/// of these moments gives the order in real time with a linear number of edges.
class serial_check {
public:
  explicit serial_check(const serial_history& history)
      : requests_(history.requests), final_values_(history.final_values), orders_(final_values_),
        graph_(2 * requests_.size()) {}

  std::optional<violation> run() {
    for (size_t number = 0; number < requests_.size(); ++number)
      for (const auto& view : requests_[number].views)
        extend_order(number, view);
    for (const auto& [key, order] : orders_)
      add_writes(key, order);
    for (size_t number = 0; number < requests_.size() && !found_; ++number) {
      check_atomic(number);
      for (const auto& view : requests_[number].views)
        add_view(number, view);
      for (auto earlier : requests_[number].follows)
        if (requests_[earlier].answered) // A write with an unknown outcome may take effect later.
          graph_.add({earlier, number, "is followed in its pipeline"});
    }
    add_real_time();
    report_cycle();
    return found_;
  }

private:
  bool is_final(const std::string& key) const { return final_values_.contains(key); }
  std::string name_of(size_t number) const { return fmt::format("request {} ({})", number, requests_[number].text); }

  void report(const char* rule, size_t number, const std::string& what) {
    if (!found_)
      found_ = {rule, name_of(number) + " " + what, requests_[number].invoked};
  }

  bool appends_to(size_t number, const std::string& key) const {
    return number < requests_.size() &&
           std::count(requests_[number].appends.begin(), requests_[number].appends.end(), key) > 0;
  }

  void extend_order(size_t reader, const key_view& view) {
    auto& order = orders_[view.key];
    if (is_final(view.key))
      return;
    if (view.writers.size() > order.size())
      order = view.writers;
    if (view.length_max == order.size() && appends_to(reader, view.key))
      order.push_back(reader);
  }

  void add_writes(const std::string& key, const std::vector<size_t>& order) {
    for (size_t i = 0; i < order.size() && !found_; ++i)
      if (!appends_to(order[i], key))
        found_ = {"nothing invented", fmt::format("{} holds {}, which nobody has appended", key, order[i]), {}};
      else if (!written_[order[i]].insert(key).second)
        report("transactions run once", order[i], "is twice in " + key);
      else if (requests_[order[i]].refused)
        report("refusals are certain", order[i], "was refused, and is in " + key);
      else if (i > 0)
        graph_.add({order[i - 1], order[i], "is overwritten in ", key});
  }

  void check_atomic(size_t number) {
    const auto& written = written_[number];
    for (const auto& key : requests_[number].appends) {
      if (!is_final(key) || written.contains(key))
        continue;
      if (!written.empty())
        report("transactions are atomic", number, fmt::format("is in {}, and not in {}", *written.begin(), key));
      else if (requests_[number].answered)
        report("no acknowledged write lost", number, "is not in " + key);
    }
  }

  void add_view(size_t reader, const key_view& view) {
    const auto& order = orders_.at(view.key);
    if (view.length_min > order.size() && !is_final(view.key))
      return; // Nobody has read those elements.
    if (view.length_min > order.size() || !std::equal(view.writers.begin(), view.writers.end(), order.begin()))
      return report(serializable_rule, reader, fmt::format("has seen a value of {} that did not last", view.key));
    if (view.length_min > 0 && order[view.length_min - 1] == reader)
      return report("transactions run once", reader, "has found its own element in " + view.key);
    if (view.length_max < order.size() && order[view.length_max] != reader && appends_to(reader, view.key))
      return report(serializable_rule, reader,
                    fmt::format("has lost its place in {} to {}", view.key, name_of(order[view.length_max])));
    if (view.length_min > 0)
      graph_.add({order[view.length_min - 1], reader, "is seen in ", view.key});
    if (view.length_max < order.size())
      graph_.add({reader, order[view.length_max], "misses the change of ", view.key});
  }

  void add_real_time() {
    std::vector<std::pair<sim_time, size_t>> answers;
    auto count = requests_.size();
    for (size_t number = 0; number < count; ++number)
      if (auto at = requests_[number].answered)
        answers.emplace_back(*at, number);
    std::sort(answers.begin(), answers.end());
    for (size_t i = 0; i < answers.size(); ++i) {
      graph_.add({answers[i].second, count + i, "is followed in time"});
      if (i > 0)
        graph_.add({count + i - 1, count + i, ""});
    }
    for (size_t number = 0; number < count; ++number) {
      auto later = std::lower_bound(answers.begin(), answers.end(), std::pair{requests_[number].invoked, size_t{0}});
      if (later != answers.begin())
        graph_.add({count + static_cast<size_t>(later - answers.begin()) - 1, number, ""});
    }
  }

  void report_cycle() {
    std::string text;
    sim_time at{};
    for (const auto& x : graph_.find_cycle())
      if (x.from < requests_.size()) {
        text += fmt::format("{} {}{} by\n", name_of(x.from), x.reason, x.key);
        at = std::max(at, requests_[x.from].invoked);
      }
    if (!text.empty() && !found_)
      found_ = {serializable_rule, text + "the first of these", at};
  }

  const std::vector<serial_request>& requests_;
  const std::map<std::string, std::vector<size_t>>& final_values_;
  std::map<std::string, std::vector<size_t>> orders_; // The writers of each key.
  std::map<size_t, std::set<std::string>> written_;   // The keys that hold each request.
  dependency_graph graph_;
  std::optional<violation> found_;
};

} // namespace

std::optional<violation> serial_history::check() const { return serial_check{*this}.run(); }

std::optional<violation> serial_history::check_with_losses_from(sim_time from) const {
  serial_history known{requests, {}};
  auto forget_answers_from = [&known](sim_time time) {
    for (auto& x : known.requests)
      if (x.answered >= time) {
        x.answered.reset();
        x.views.clear();
      }
  };
  forget_answers_from(from);
  if (auto found = known.check())
    return found;
  forget_answers_from({});
  known.final_values = final_values;
  return known.check();
}

} // namespace crema::simulation
