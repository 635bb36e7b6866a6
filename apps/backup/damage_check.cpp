#include "apps/backup/damage_check.hpp"

#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"
#include "base/text.hpp"

#include <algorithm>

namespace crema::cli {

damage_check::needs damage_check::needs_of(const backup_point& point, const std::string& bucket) {
  needs x;
  for (const auto& b : point.buckets) {
    if (!bucket.empty() && !b.is_called(bucket))
      continue;
    auto chain = archive_.chain_of(point, b.name());
    if (chain.empty())
      x.wrong.insert(archive_.error());
    for (const auto* saved : chain)
      for (const auto& part : saved->parts)
        for (const auto* file : {&part.keys, &part.values})
          if (!known_.contains(file->name)) {
            x.unread.push_back(file);
            x.unread_bytes += file->bytes;
          } else if (const auto& why = known_[file->name]; !why.empty()) {
            x.wrong.insert(file->name + " " + why);
          }
  }
  return x;
}

std::vector<std::string> damage_check::read(needs x) {
  progress shown{quiet_, x.unread_bytes, "files checked"};
  uint64_t done = 0, count = 0;
  for (const auto* file : x.unread) {
    if (interrupted())
      return {"interrupted"};
    const auto& why = known_[file->name] = damage_of(archive_.target(), *file);
    if (!why.empty())
      x.wrong.insert(file->name + " " + why);
    done += file->bytes;
    shown.show(++count, done, done);
  }
  read_bytes_ += done;
  return {x.wrong.begin(), x.wrong.end()};
}

std::vector<std::string> damage_check::of(const backup_point& point, const std::string& bucket) {
  return read(needs_of(point, bucket));
}

std::optional<std::vector<std::string>> damage_check::if_cheap(const backup_point& point) {
  auto x = needs_of(point, "");
  if (known_.size() + x.unread.size() > cheap_files_max || read_bytes_ + x.unread_bytes > cheap_bytes_max)
    return std::nullopt;
  return read(std::move(x));
}

const backup_point* damage_check::whole_before(const backup_point& point, const std::string& bucket) {
  const auto& all = archive_.points();
  auto found = std::find_if(all.rbegin(), all.rend(), [&](const auto& x) {
    return x.complete && x.number < point.number && (bucket.empty() || x.find_bucket(bucket) != nullptr) &&
           of(x, bucket).empty();
  });
  return found != all.rend() ? &*found : nullptr;
}

std::string soundness_of(const backup_point& x) {
  auto state = state_of(x);
  return (state == "complete" ? "is whole" : "has intact files, and is " + state) +
         (x.left_out.empty() ? "" : "; --bucket has left out " + joined(x.left_out));
}

} // namespace crema::cli
