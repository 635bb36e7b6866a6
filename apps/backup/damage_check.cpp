#include "apps/backup/damage_check.hpp"

#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"

#include <algorithm>
#include <set>

namespace crema::cli {

std::vector<std::string> damage_check::of(const backup_point& point, const std::string& bucket) {
  std::set<std::string> wrong;
  std::vector<const file_facts*> files;
  uint64_t bytes = 0;
  for (const auto& b : point.buckets) {
    if (!bucket.empty() && !b.is_called(bucket))
      continue;
    auto chain = archive_.chain_of(point, b.name());
    if (chain.empty())
      wrong.insert(archive_.error());
    for (const auto* saved : chain)
      for (const auto& part : saved->parts)
        for (const auto* file : {&part.keys, &part.values})
          if (known_.count(file->name) == 0) {
            files.push_back(file);
            bytes += file->bytes;
          } else if (const auto& why = known_[file->name]; !why.empty()) {
            wrong.insert(file->name + " " + why);
          }
  }
  progress shown{quiet_, bytes, "files checked"};
  uint64_t done = 0, count = 0;
  for (const auto* file : files) {
    if (interrupted())
      return {"interrupted"};
    const auto& why = known_[file->name] = damage_of(archive_.target(), *file);
    if (!why.empty())
      wrong.insert(file->name + " " + why);
    done += file->bytes;
    shown.show(++count, done, done);
  }
  return {wrong.begin(), wrong.end()};
}

const backup_point* damage_check::whole_before(const backup_point& point, const std::string& bucket) {
  const auto& all = archive_.points();
  auto found = std::find_if(all.rbegin(), all.rend(), [&](const auto& x) {
    return x.complete && x.number < point.number && (bucket.empty() || x.find_bucket(bucket) != nullptr) &&
           of(x, bucket).empty();
  });
  return found != all.rend() ? &*found : nullptr;
}

} // namespace crema::cli
