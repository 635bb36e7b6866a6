#include "protocol/modes/strong/sharding/copy_feed.hpp"

#include "base/bytes.hpp"
#include "base/pause_point.hpp"
#include "commands/collections/head.hpp"
#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/records.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::strong {

namespace {

/// The number that the next page of a collection would get. 0 if the head is damaged.
uint64_t end_of_pages(std::string_view record) {
  auto head = commands::collection_head::decode(decode_lww(record).value().value);
  return head ? head->numbers.next : 0;
}

} // namespace

size_t copy_feed::shard_of(std::string_view key) const {
  return protocol::partition_of(key, static_cast<uint32_t>(backlogs_.size()));
}

/// All pages of a tree that was created since the last entry are in the present one.
bool copy_feed::is_new(const std::string& tree) const {
  byte_reader in{tree};
  return in.varint() == replica_.place.roles.term && in.varint() > known_trees_;
}

size_t copy_feed::on_entry(const log_entry& entry, page_round& pages) {
  size_t weight = 0;
  std::vector<std::pair<const key_state*, bool>> heads; // True if the key had no tree or another one.
  for (const auto& x : entry.states) {
    pause_point();
    if (is_page_name(x.key) || (x.object.empty() && planted(bug::removal_not_copied)))
      continue;
    if (!is_tracked(x.key)) {
      if (!x.object.empty() && replica_.store.read(x.key).empty())
        created_ahead_ = std::min(created_ahead_ + copy_backlog::weight_of(x.key, x.object.size()), 2 * lead_max());
      continue;
    }
    auto& to = backlogs_[shard_of(x.key)];
    weight += to.add_written(x.key, x.object.size());
    auto tree = tree_in_record(x.object);
    auto old = pages.may_have_pages(x.key) ? tree_in_record(replica_.store.read(x.key)) : "";
    if (!old.empty() && old != tree) {
      shards_of_trees_.erase(old);
      if (!planted(bug::renamed_tree_stays) && to.drop_tree(old))
        has_lost_move_ = true;
    }
    if (!tree.empty())
      heads.emplace_back(&x, old != tree);
  }
  for (auto [head, is_other_tree] : heads) { // After all drops, because a renamed collection keeps its tree.
    auto tree = tree_in_record(head->object);
    auto shard = shards_of_trees_[tree] = shard_of(head->key);
    if (is_other_tree && !is_new(tree))
      backlogs_[shard].add_moved_tree(tree, end_of_pages(head->object));
  }
  for (const auto& x : entry.states)
    if (auto found = is_page_name(x.key) ? shards_of_trees_.find(tree_of_page(x.key)) : shards_of_trees_.end();
        found != shards_of_trees_.end())
      weight += backlogs_[found->second].add_written(x.key, x.object.size());
  if (!pages.has_garbage())
    on_no_garbage();
  known_trees_ = replica_.tree_ids;
  return weight;
}

bool copy_feed::has_many_trees() const {
  constexpr tunable<size_t> trees_max{100'000, 2, 20};
  return shards_of_trees_.size() >= trees_max();
}

bool copy_feed::may_scan() const {
  constexpr tunable<size_t> scanned_weight_max{size_t{4} << 20, 1, 4000};
  size_t weight = 0;
  for (const auto& x : backlogs_)
    weight += x.scanned_weight();
  return !has_scanned_all_ && weight < scanned_weight_max() && !has_many_trees();
}

void copy_feed::scan(int64_t& credit, bool has_garbage) {
  size_t weight = 0;
  auto has_more = false;
  replica_.store.scan(std::string{scanned_to_}, [&](std::string_view key, std::string_view record) {
    scanned_to_ = key;
    weight += copy_backlog::weight_of(key, record.size());
    credit -= is_outrun() ? 0 : static_cast<int64_t>(key.size() + record.size());
    auto shard = shard_of(key);
    if (!record.empty())
      backlogs_[shard].add_scanned(scanned_to_, record.size());
    if (auto tree = tree_in_record(record); !tree.empty()) {
      backlogs_[shard].add_tree(tree, end_of_pages(record));
      if (has_garbage)
        shards_of_trees_[tree] = shard;
    }
    has_more = (credit <= 0 && !is_outrun()) || weight >= 2 * copy_backlog::batch_weight_max();
    return !has_more;
  });
  created_ahead_ -= std::min(created_ahead_, weight / 2);
  has_scanned_all_ = !has_more;
}

size_t copy_feed::memory_bytes() const {
  constexpr size_t tree_bytes = 96;
  auto bytes = shards_of_trees_.size() * tree_bytes;
  for (const auto& x : backlogs_)
    bytes += x.memory_bytes();
  return bytes;
}

} // namespace crema::protocol::strong
