#include "protocol/modes/strong/transactions/fetched_pages.hpp"

#include <utility>

namespace crema::protocol::strong {

void fetched_pages::on_head(const commands::collection_head& head) {
  trees_.insert(head.numbers.tree_id);
  for (const auto& root : head.as_garbage())
    add_children(root);
}

/// The name of a page begins with the id of its tree, and no id is the beginning of another.
bool fetched_pages::knows_tree_of(const std::string& name) const {
  auto next = trees_.upper_bound(name);
  return next != trees_.begin() && name.starts_with(*std::prev(next));
}

void fetched_pages::add_children(const commands::garbage& parent) {
  siblings family{parent.tree_id, static_cast<uint8_t>(parent.height - 1)};
  try {
    for (const auto& link : commands::cells_of(parent.node))
      family.numbers.push_back(link.child().page);
  } catch (const commands::request_aborted&) {
    return; // A command that needs the damaged node reports it.
  }
  for (size_t i = 0; i < family.numbers.size(); ++i)
    places_[commands::page_name(parent.tree_id, family.numbers[i])] = {families_.size(), i};
  families_.push_back(std::move(family));
}

void fetched_pages::add(std::string name, std::string body) {
  asked_.clear();
  bytes_ += body.size();
  pages_.emplace(std::move(name), page{std::move(body)});
}

const std::string* fetched_pages::use(const std::string& name) {
  constexpr tunable<size_t> guesses_per_use{6, 0, 2};
  auto found = pages_.find(name);
  if (found == pages_.end())
    return nullptr;
  auto& x = found->second;
  if (std::exchange(x.is_used, true))
    return &x.body;
  guesses_ += guesses_per_use();
  if (auto place = places_.find(name); place != places_.end())
    if (const auto& family = families_[place->second.first]; family.height > 0)
      add_children({family.tree_id, family.height, x.body});
  return &x.body;
}

std::vector<std::string> fetched_pages::to_fetch(const std::string& name) {
  if (!asked_.insert(name).second)
    return {};
  std::vector<std::string> names{name};
  auto place = places_.find(name);
  if (place == places_.end())
    return names;
  const auto& family = families_[place->second.first];
  auto index = place->second.second, count = family.numbers.size();
  auto wants_edges = asked_.size() == 1 && (index == 0 || index + 1 == count);
  ++guesses_; // An edit often needs a neighbour.
  for (size_t distance = 1; distance < count && guesses_ > 0; ++distance)
    for (auto i : {index + distance, index - distance}) { // An index before the first wraps around.
      if (i >= count || guesses_ == 0)
        continue;
      if (auto sibling = commands::page_name(family.tree_id, family.numbers[i]);
          !pages_.contains(sibling) && asked_.insert(sibling).second) {
        names.push_back(std::move(sibling));
        --guesses_;
      }
    }
  if (wants_edges)
    add_edges(names);
  return names;
}

/// A script that works at one end of a queue usually does so in its other collections too, and each missing page would
/// cost it another run. So the ends are fetched together, one level per round trip.
void fetched_pages::add_edges(std::vector<std::string>& names) {
  constexpr size_t few_bytes = size_t{1} << 20;
  constexpr tunable<size_t> edge_families_max{32, 0, 4};
  for (size_t i = 0; bytes_ < few_bytes && i < std::min(families_.size(), edge_families_max()); ++i) {
    auto other = families_[i]; // A copy, because use() adds families.
    if (other.numbers.empty())
      continue;
    for (auto number : {other.numbers.front(), other.numbers.back()}) {
      auto edge = commands::page_name(other.tree_id, number);
      if (!pages_.contains(edge) && asked_.insert(edge).second)
        names.push_back(std::move(edge));
      else if (other.height > 0)
        use(edge);
    }
  }
}

std::vector<std::string> fetched_pages::worth_fetching(const std::string& tree_id) const {
  constexpr size_t names_max = 8;
  auto is_at_edge = [this](const std::string& name) {
    const auto* place = find_value(places_, name);
    return place != nullptr && (place->second == 0 || place->second + 1 == families_[place->first].numbers.size());
  };
  std::vector<std::string> names;
  for (auto x = pages_.lower_bound(tree_id); x != pages_.end() && x->first.starts_with(tree_id); ++x) {
    if (x->second.is_used || is_at_edge(x->first))
      names.push_back(x->first);
    if (names.size() > names_max) // The tree was scanned.
      return {};
  }
  return names;
}

void fetched_pages::clear() {
  pages_.clear();
  bytes_ = 0;
}

} // namespace crema::protocol::strong
