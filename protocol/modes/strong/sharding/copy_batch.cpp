#include "protocol/modes/strong/sharding/copy_batch.hpp"

#include "base/bytes.hpp"
#include "protocol/modes/strong/records.hpp"

namespace crema::protocol::strong {

log_message to_log_message(const copy_batch& x) {
  log_message m;
  m.what = log_message::kind::copy_batch;
  m.until = {x.term, x.number};
  m.keys = x.dropped_trees;
  m.keys.push_back(x.uses);
  m.states = x.records;
  return m;
}

copy_batch copy_batch_in(const log_message& m) {
  copy_batch x{m.until.index, m.until.term, m.keys, m.states};
  if (!x.dropped_trees.empty()) {
    x.uses = std::move(x.dropped_trees.back());
    x.dropped_trees.pop_back();
  }
  return x;
}

log_message to_log_message(const copy_answer& x) {
  log_message m;
  m.what = log_message::kind::copy_answer;
  m.after = {x.from.bucket, x.from.partition};
  m.until.index = x.number;
  if (x.counts)
    attach_counts(m, *x.counts);
  return m;
}

copy_answer copy_answer_in(const log_message& m) {
  return {{static_cast<bucket_id>(m.after.term), static_cast<partition_id>(m.after.index)},
          m.until.index,
          attached_counts(m)};
}

std::string tree_in_record(std::string_view record) {
  auto x = decode_lww(record);
  return x && x->head_type ? std::string{byte_reader{x->value}.bytes()} : "";
}

std::string tree_of_page(std::string_view name) {
  constexpr size_t number_bytes = 6;
  name.remove_prefix(page_prefix.size());
  return std::string{name.substr(0, name.size() - std::min(name.size(), number_bytes))};
}

/// No page number reaches the highest of its six bytes.
std::pair<std::string, std::string> bounds_of_tree(const std::string& tree) {
  return {full_page_name(tree), full_page_name(tree + '\x01')};
}

} // namespace crema::protocol::strong
