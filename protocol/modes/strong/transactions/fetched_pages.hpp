// The pages of other partitions that an attempt has fetched, by their routed names (tree_placement.hpp).
//
// A missing page is fetched with its nearest siblings. Each page that is used earns a few such guesses. So a scan takes
// about two round trips per inner node, and lookups in a huge tree fetch only a small multiple of what they need.
#pragma once

#include "commands/collections/head.hpp"

#include <map>
#include <set>

namespace crema::protocol::strong {

class fetched_pages {
public:
  void on_head(const commands::collection_head& head);
  /// True if on_head() has had the head of this page's tree.
  bool knows_tree_of(const std::string& name) const;
  void add(std::string name, std::string body);
  /// Null: the page has to be fetched.
  const std::string* use(const std::string& name);
  /// The missing page, and then those to fetch with it. Pages that are on their way are left out.
  std::vector<std::string> to_fetch(const std::string& name);
  /// Appends the next missing pages at both ends of the first few trees.
  void add_edges(std::vector<std::string>& names);
  /// A few pages of the tree that the next attempt may need: those that were used, or are at an end.
  std::vector<std::string> worth_fetching(const std::string& tree_id) const;
  size_t bytes() const { return bytes_; }
  /// Frees the pages. Their keys are still locked, so they can be fetched again.
  void clear();

private:
  struct page {
    std::string body;
    bool is_used = false;
  };
  struct siblings {
    std::string tree_id;
    uint8_t height;
    std::vector<uint64_t> numbers{};
  };

  void add_children(const commands::garbage& parent);

  std::map<std::string, page> pages_;
  std::set<std::string> trees_;
  std::set<std::string> asked_; // Since the last answer.
  std::vector<siblings> families_;
  std::map<std::string, std::pair<size_t, size_t>>
      places_; // The index of each known page's family, and that within it.
  size_t bytes_ = 0, guesses_ = 0;
};

} // namespace crema::protocol::strong
