// The visible content of a convergent key. Which items have expired is an input here, not a rule.
#pragma once

#include "apps/simulation/checkers/crdt_state.hpp"
#include "apps/simulation/checkers/model.hpp"

namespace crema::simulation {

/// The cells and live runs of the content.
std::vector<std::pair<crdt_state::item, crdt_state::cell>> items_of(const crdt_state& state);
/// The values of the expiry cells. 0 stands for PERSIST.
std::set<int64_t> written_deadlines(const crdt_state& state);

class crdt_view {
public:
  explicit crdt_view(const crdt_state& state, std::set<crdt_state::item> expired = {}, int64_t deadline = 0);
  const crdt_content& content() const { return content_; }
  /// True if the item has not expired, but newer content of another type hides it.
  bool has_other_type(const crdt_state::item& x) const {
    return !type_.empty() && x.first.first != type_ && !expired_.contains(x);
  }

private:
  std::set<crdt_state::item> expired_;
  std::string type_;
  crdt_content content_;
};

/// Tries the views in which each item ends at its copied deadline or at a written one. True if there are too many.
bool has_fitting_view(const crdt_state& state, const evidence& e, const operation& op,
                      const std::function<bool(const crdt_view&)>& fits);

} // namespace crema::simulation
