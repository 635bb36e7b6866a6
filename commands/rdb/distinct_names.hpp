// Finds duplicates among the members of a collection, in bounded memory: names beyond the first 16 MiB are not checked.
#pragma once

#include "base/work_meter.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::commands::rdb {

class distinct_names {
public:
  void add(std::string_view name) {
    if (bytes_.size() + name.size() + names_.size() * sizeof(place) > bytes_max)
      return;
    names_.push_back({std::hash<std::string_view>{}(name), static_cast<uint32_t>(bytes_.size()),
                      static_cast<uint32_t>(name.size())});
    bytes_ += name;
  }

  /// Forgets the names. @returns true if they were distinct.
  bool finish(work_meter& meter) {
    auto text = [this](const place& x) { return std::string_view{bytes_}.substr(x.offset, x.size); };
    auto less = [&](const place& a, const place& b) {
      meter.charge(10 + (a.hash == b.hash ? a.size / 8 : 0));
      return a.hash != b.hash ? a.hash < b.hash : text(a) < text(b);
    };
    std::sort(names_.begin(), names_.end(), less);
    auto are_distinct = std::adjacent_find(names_.begin(), names_.end(), std::not_fn(less)) == names_.end();
    names_.clear();
    bytes_.clear();
    return are_distinct;
  }

private:
  static constexpr size_t bytes_max = size_t{16} << 20;
  struct place {
    size_t hash;
    uint32_t offset, size;
  };

  std::vector<place> names_;
  std::string bytes_;
};

} // namespace crema::commands::rdb
