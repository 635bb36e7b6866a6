#include "protocol/sync/key_pages.hpp"

#include "base/containers.hpp"

#include <cassert>

namespace crema::protocol {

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
    for (size_t i = 0; i < pages.size(); ++i) {
      auto has = at[i] < pages[i].entries.size() && pages[i].entries[at[i]].key == *next;
      contents.push_back(has ? pages[i].entries[at[i]++].content : 0);
    }
    if (any_of(contents, [&](uint64_t x) { return x != contents.front(); }))
      result.unsure.push_back(*next);
    else if (contents.front() != 0)
      result.there.push_back(*next);
  }
}

} // namespace crema::protocol
