#include "protocol/ring/table_sections.hpp"

#include <algorithm>

namespace crema::protocol {

uint32_t end_of_section(const ring& x, size_t row) {
  auto end = x.partitions();
  for (const auto* all : {&x.buckets, &x.hidden})
    for (const auto& b : *all)
      if (b.shards > row)
        end = std::min(end, b.shards);
  return end;
}

ring_table deal_sections(const ring& x, const ring_table& table,
                         const std::function<ring_table(const ring_table& section)>& deal) {
  ring_table dealt;
  while (dealt.size() < table.size()) {
    auto first = table.begin() + static_cast<std::ptrdiff_t>(dealt.size());
    for (auto& row : deal({first, table.begin() + end_of_section(x, dealt.size())}))
      dealt.push_back(std::move(row));
  }
  return dealt;
}

ring_table rows_of_shards(const ring& x, ring_table table) {
  uint32_t count = 0;
  for (const auto& b : x.buckets)
    count = std::max(count, b.in_one_partition ? 0 : b.partition_count(x.partitions()));
  table.resize(count);
  return table;
}

} // namespace crema::protocol
