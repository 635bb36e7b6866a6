#include "protocol/modes/strong/checks/collection_check.hpp"

#include "base/printable.hpp"
#include "base/text.hpp"
#include "commands/collections/head.hpp"
#include "protocol/modes/strong/log/lost_records.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {
constexpr size_t broken_keys_named_max = 20;
} // namespace

void collection_check::step(size_t records_max) {
  for (; records_max > 0 && !is_done(); --records_max) {
    if (pending_.empty()) {
      next_key();
      continue;
    }
    auto next = std::move(pending_.back());
    pending_.pop_back();
    if (fits(std::move(next)))
      continue;
    pending_.clear();
    if (++broken_ <= broken_keys_named_max)
      named_.push_back('"' + crema::printable(key_) + '"');
  }
}

void collection_check::next_key() {
  auto is_found = false;
  std::optional<commands::collection_head> head;
  snapshot_(next_, [&](std::string_view key, std::string_view record) {
    is_found = true;
    key_ = key;
    if (auto x = decode_lww(record); x && x->head_type)
      head = commands::collection_head::decode(x->value);
    return false;
  });
  if (!is_found)
    snapshot_ = nullptr;
  next_ = key_ + '\0';
  if (!head || !head->has_pages())
    return;
  tree_id_ = head->numbers.tree_id;
  key_ranges records{point_of(page_tag, tree_id_), point_of(page_tag, commands::page_name(tree_id_, UINT64_MAX))};
  records.add_key(point_of_record(key_));
  if (!points_.common_with(records).empty())
    for (auto& root : head->roots)
      pending_.push_back({{}, std::move(root.node), root.height, root.count});
}

/// A missing page counts as an empty node. The elements of a list have no keys, so only their number is checked.
bool collection_check::fits(subtree x) {
  if (x.page.empty())
    last_element_.clear();
  else
    snapshot_(x.page, [&](std::string_view name, std::string_view record) {
      if (auto page = decode_page(record); name == x.page && page)
        x.node = page->body;
      return false;
    });
  try {
    uint64_t count = 0;
    auto siblings = static_cast<ptrdiff_t>(pending_.size());
    for (const auto& cell : commands::cells_of(x.node)) {
      count += x.height > 0 ? cell.child().count : 1;
      if (x.height > 0)
        pending_.push_back(
            {full_page_name(commands::page_name(tree_id_, cell.child().page)), {}, x.height - 1, cell.child().count});
      else if (!last_element_.empty() && cell.key <= last_element_)
        return false;
      else
        last_element_ = cell.key;
    }
    std::reverse(pending_.begin() + siblings, pending_.end());
    return count == x.count;
  } catch (const commands::request_aborted&) {
    return false;
  }
}

std::string collection_check::finding() const {
  if (broken_ == 0)
    return {};
  return "the pages of these collections do not fit together: " + joined(named_) +
         (broken_ > named_.size() ? " and " + std::to_string(broken_ - named_.size()) + " more" : "");
}

} // namespace crema::protocol::strong
