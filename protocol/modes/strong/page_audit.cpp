#include "protocol/modes/strong/page_audit.hpp"

#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/transactions/transaction_records.hpp"

#include <set>

namespace crema::protocol::strong {

namespace {

class page_walk {
public:
  explicit page_walk(const std::map<std::string, std::string>& records) : records_(records) {}

  page_audit run() {
    page_audit found;
    for (const auto& [name, record] : records_)
      found.counts += partition_counts::of_record(name, record);
    try {
      for (const auto& [name, record] : records_)
        if (auto x = decode_lww(record); x && x->head_type)
          walk_head(x->value, false);
      found.live_pages = seen_.size();
      if (records_.contains(full_page_name(garbage_list_name)))
        walk_head(enter(garbage_list_name), true);
      found.garbage_pages = seen_.size() - found.live_pages;
      seen_.insert(full_page_name(page_filter_name));
      for (const auto& [name, record] : records_)
        if (is_page_name(name) && !seen_.contains(name) && !is_transaction_record(name))
          throw commands::request_aborted{"a page is leaked: no key and no garbage leads to it"};
    } catch (commands::request_aborted& e) {
      found.fault = std::move(e.error);
    }
    return found;
  }

private:
  std::string_view enter(const std::string& name) {
    auto stored = records_.find(full_page_name(name));
    auto page = stored != records_.end() ? decode_page(stored->second) : std::nullopt;
    if (!page || !seen_.insert(stored->first).second)
      throw commands::request_aborted{page ? "a page is shared" : "a page is missing or damaged"};
    return page->body;
  }

  void walk_head(std::string_view bytes, bool holds_garbage) {
    auto head = commands::collection_head::decode(bytes);
    if (!head)
      throw commands::request_aborted{"a head is damaged"};
    for (const auto& root : head->roots)
      check_count(walk(head->numbers.tree_id, root.node, root.height, holds_garbage), root.count);
  }

  /// @returns the number of elements below the node.
  uint64_t walk(const std::string& tree_id, std::string_view node, int height, bool holds_garbage) {
    uint64_t count = 0;
    for (const auto& x : commands::cells_of(node)) {
      if (height > 0) {
        auto child = enter(commands::page_name(tree_id, x.child().page));
        check_count(walk(tree_id, child, height - 1, holds_garbage), x.child().count);
      } else if (holds_garbage) {
        auto subtrees = decode_garbage(x.value);
        walk(subtrees.tree_id, subtrees.node, subtrees.height, false);
      }
      count += height > 0 ? x.child().count : 1;
    }
    return count;
  }

  static void check_count(uint64_t found, uint64_t recorded) {
    if (found != recorded)
      throw commands::request_aborted{"a node records " + std::to_string(recorded) + " elements and has " +
                                      std::to_string(found)};
  }

  const std::map<std::string, std::string>& records_;
  std::set<std::string> seen_;
};

} // namespace

page_audit audit_pages(const std::map<std::string, std::string>& records) { return page_walk{records}.run(); }

} // namespace crema::protocol::strong
