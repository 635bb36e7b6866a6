#include "protocol/modes/strong/transactions/recent_records.hpp"

#include "protocol/modes/strong/transactions/tree_placement.hpp"

namespace crema::protocol::strong {

recent_records::record recent_records::record::of(const std::optional<entry>& holds, std::vector<std::string> pages) {
  constexpr size_t value_bytes_max = 4096;
  auto is_whole = holds && holds->omitted_bytes == 0 && holds->value.size() <= value_bytes_max &&
                  !head_with_tree(holds) && !deadlines_of(*holds).has_fields;
  return {is_whole ? holds : std::nullopt, std::move(pages)};
}

size_t recent_records::bytes_of(const std::string& key, const record& x) {
  constexpr size_t overhead_bytes = 160, bytes_per_page = 64;
  return overhead_bytes + key.size() + (x.holds ? x.holds->value.size() : 0) + x.pages.size() * bytes_per_page;
}

const recent_records::record* recent_records::find(const std::string& key) const {
  const auto* found = find_value(younger_, key);
  return found != nullptr ? found : find_value(older_, key);
}

recent_records::record recent_records::take(const std::string& key) {
  auto found = younger_.extract(key);
  if (found)
    younger_bytes_ -= bytes_of(key, found.mapped());
  else
    found = older_.extract(key);
  return found ? std::move(found.mapped()) : record{};
}

void recent_records::add(records&& committed) {
  for (auto& [key, x] : committed) {
    take(key);
    if (!x.holds && x.pages.empty())
      continue;
    if (younger_bytes_ >= generation_bytes()) {
      older_ = std::exchange(younger_, {});
      younger_bytes_ = 0;
    }
    younger_bytes_ += bytes_of(key, x);
    younger_.emplace(std::move(key), std::move(x));
  }
}

} // namespace crema::protocol::strong
