#include "apps/simulation/checkers/collection_history.hpp"

#include "apps/simulation/checkers/collection_model.hpp"

#include <fmt/format.h>

#include <set>

namespace crema::simulation {

namespace {

/// Runs the steps of one journal in the model. Expiry makes several states possible, and replies rule them out.
class journal_replay {
public:
  void add(const collection_step& x) {
    const auto& journal = x.order.keys.front();
    if (journal.changed)
      by_name_[x.order.element] = &x;
    if (journal.list && journal.list->size() > longest_.size())
      longest_ = *journal.list;
    if (journal.before && journal.changed)
      changes_[*journal.before] = &x;
    else if (journal.before)
      reads_.emplace(*journal.before, &x);
  }

  /// @returns the first step that the model does not explain, or null. The replay ends at the first unknown change.
  const collection_step* run() {
    if (const auto* misplaced = read_journal())
      return misplaced;
    for (uint64_t position = 0;; ++position) {
      let_keys_expire();
      for (auto [read, end] = reads_.equal_range(position); read != end; ++read)
        if (states_after(*read->second).empty())
          return read->second;
      auto change = changes_.find(position);
      if (change == changes_.end())
        return nullptr;
      states_ = states_after(*change->second);
      if (states_.empty())
        return change->second;
    }
  }

  const std::string& mismatch() const { return mismatch_; }

private:
  const collection_step* read_journal() {
    uint64_t position = 0;
    for (size_t at = 0, end = 0; (end = longest_.find(',', at)) != std::string::npos; at = end + 1, ++position) {
      auto name = longest_.substr(at, end - at);
      const auto* named = by_name_[name];
      const auto* placed = named != nullptr ? changes_.emplace(position, named).first->second : nullptr;
      if (placed != named) {
        mismatch_ = fmt::format("the journal has {} in its place", name);
        return placed;
      }
    }
    return nullptr;
  }

  void let_keys_expire() {
    for (std::vector<modeled_keys> open{states_.begin(), states_.end()}; !open.empty();) {
      auto state = std::move(open.back());
      open.pop_back();
      for (const auto& [key, value] : state) {
        if (!value.expires)
          continue;
        auto without = state;
        without.erase(key);
        if (states_.insert(without).second)
          open.push_back(std::move(without));
      }
    }
  }

  std::set<modeled_keys> states_after(const collection_step& x) {
    std::set<modeled_keys> next;
    for (auto state : states_)
      if (explains(state, x))
        next.insert(std::move(state));
    return next;
  }

  bool explains(modeled_keys& state, const collection_step& x) {
    for (size_t i = 0; i < x.commands.size(); ++i)
      if (auto expected = run_in_model(state, x.commands[i]); !x.replies.empty() && x.replies[i] != expected) {
        mismatch_ = fmt::format("{} returned \"{}\", and in the model \"{}\"", fmt::join(x.commands[i], " "),
                                x.replies[i], expected);
        return false;
      }
    return true;
  }

  std::string longest_;
  std::map<std::string, const collection_step*> by_name_;
  std::map<uint64_t, const collection_step*> changes_;
  std::multimap<uint64_t, const collection_step*> reads_;
  std::set<modeled_keys> states_{modeled_keys{}};
  std::string mismatch_;
};

} // namespace

void check_collections(const std::vector<collection_step>& steps,
                       const std::function<std::string(size_t)>& name_of_node, std::vector<violation>& out) {
  std::vector<ordered_step> orders;
  std::map<std::string, journal_replay> journals;
  for (const auto& x : steps) {
    orders.push_back(x.order);
    journals[x.order.keys.front().key].add(x);
  }
  auto found_before = out.size();
  check_one_order(orders, name_of_node, out);
  if (out.size() > found_before)
    return;
  for (auto& [key, replay] : journals)
    if (const auto* x = replay.run())
      out.push_back({"collections follow the model", describe(x->order, name_of_node) + ": " + replay.mismatch(),
                     x->order.invoked});
}

} // namespace crema::simulation
