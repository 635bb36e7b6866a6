#include "protocol/sync/key_pages.hpp"

#include "base/containers.hpp"

#include <cassert>
#include <set>

namespace crema::protocol {

void drop_covered_fallbacks(std::vector<owners_page>& pages) {
  std::vector<dot_clock> of_owners;
  for (const auto& page : pages)
    if (!page.is_fallback)
      of_owners.push_back(page.clock);
  std::erase_if(pages, [&](const owners_page& page) {
    return page.is_fallback && any_of(of_owners, [&](const dot_clock& x) { return x.covers(page.clock); });
  });
}

/// A replica that has all writes of the others holds the join of their states.
bool omitted_keys_may_differ(const std::vector<owners_page>& pages) {
  std::set<uint64_t> hashes;
  dot_clock all;
  for (const auto& page : pages) {
    all.join(page.clock);
    if (page.hidden_hash != 0)
      hashes.insert(page.hidden_hash);
  }
  return hashes.size() > 1 && none_of(pages, [&all](const owners_page& x) { return x.clock.covers(all); });
}

joined_page join_pages(const std::vector<owners_page>& pages) {
  assert(!pages.empty());
  joined_page result;
  result.end = true;
  for (const auto& page : pages) {
    if (page.end || (!result.end && result.until <= page.until))
      continue;
    result.end = false;
    result.until = page.until;
  }
  std::vector<size_t> at(pages.size());
  for (;;) {
    const std::string* next = nullptr;
    for (size_t i = 0; i < pages.size(); ++i)
      if (at[i] < pages[i].entries.size() && (next == nullptr || pages[i].entries[at[i]].key < *next))
        next = &pages[i].entries[at[i]].key;
    if (next == nullptr || (!result.end && *next > result.until))
      return result;
    std::vector<uint64_t> contents;
    auto is_hidden = false;
    for (size_t i = 0; i < pages.size(); ++i) {
      auto has = at[i] < pages[i].entries.size() && pages[i].entries[at[i]].key == *next;
      is_hidden = is_hidden || (has && pages[i].entries[at[i]].is_hidden);
      contents.push_back(has ? pages[i].entries[at[i]++].content : 0);
    }
    if (any_of(contents, [&](uint64_t x) { return x != contents.front(); }))
      result.unsure.push_back(*next);
    else if (contents.front() != 0 && !is_hidden)
      result.there.push_back(*next);
  }
}

} // namespace crema::protocol
