#include "protocol/topology/user_change.hpp"

#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/topology/topology_epoch.hpp"

#include <utility>

namespace crema::protocol {

namespace {

/// Every epoch carries them, and each node keeps them in memory.
bool is_too_large(const std::map<std::string, std::string>& texts) {
  size_t bytes = 0;
  for (const auto& [name, text] : texts)
    bytes += name.size() + text.size();
  return bytes > size_t{1} << 20;
}

} // namespace

or_refused<ring> with_users(const ring& now, const std::vector<user_change>& changes) {
  auto next = now;
  for (const auto& x : changes) {
    if (x.is_setting && is_bucket_setting(x.name)) {
      if (!set_bucket_setting(next, x.name, x.after))
        return refused{"the selected bucket has been dropped"};
      continue;
    }
    auto& texts = x.is_setting ? next.settings : next.users;
    auto known = texts.find(x.name);
    if ((known == texts.end() ? "" : known->second) != x.before)
      return refused{(x.is_setting ? "'" : "user '") + x.name +
                         "' was changed by somebody else at the same time: look at it, and try again",
                     true};
    if (x.after.empty())
      texts.erase(x.name);
    else
      texts[x.name] = x.after;
  }
  if (is_too_large(next.users))
    return refused{"there are too many users: their rules take more than 1 MiB together"};
  if (is_too_large(next.settings))
    return refused{"the function libraries would take more than 1 MiB together: delete one, or use EVALSHA"};
  return as_next_epoch(now, std::move(next));
}

} // namespace crema::protocol
