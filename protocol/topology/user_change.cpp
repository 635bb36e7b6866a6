#include "protocol/topology/user_change.hpp"

#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/topology/topology_epoch.hpp"

#include <utility>

namespace crema::protocol {

namespace {

/// Every epoch carries the users and the settings, and each node keeps them in memory.
constexpr size_t texts_bytes_max = size_t{1} << 20;

template <class Texts>
size_t bytes_of_texts(const Texts& texts) {
  size_t bytes = 0;
  for (const auto& [name, text] : texts)
    bytes += name.size() + text.size();
  return bytes;
}

/// Stored formats do not count, because requests wait until theirs is enabled.
size_t bytes_set_by_clients(const ring_settings& settings) {
  auto bytes = bytes_of_texts(settings);
  for (const auto& row : stored_formats)
    if (auto text = settings.text_of(row.setting); !text.empty())
      bytes -= std::string_view{row.setting}.size() + text.size();
  return bytes;
}

} // namespace

or_refused<ring> with_users(const ring& now, const std::vector<user_change>& changes) {
  auto next = now;
  settings_draft draft{now.settings};
  for (const auto& x : changes) {
    if (x.is_setting && is_bucket_setting(x.name)) {
      if (!set_bucket_setting(next, x.name, x.after))
        return refused{"the selected bucket has been dropped"};
      continue;
    }
    auto user = next.users.find(x.name);
    auto rules = user != next.users.end() ? user->second : std::string_view{};
    if (!x.is_blind && (x.is_setting ? draft.text_of(x.name) : rules) != x.before)
      return refused{(x.is_setting ? "'" : "user '") + x.name +
                         "' was changed by somebody else at the same time: look at it, and try again",
                     true};
    if (x.is_setting)
      draft.changes[x.name] = x.after;
    else if (x.after.empty())
      next.users.erase(x.name);
    else
      next.users[x.name] = x.after;
  }
  next.settings = now.settings.with(draft.changes);
  if (bytes_of_texts(next.users) > texts_bytes_max)
    return refused{"there are too many users: their rules take more than 1 MiB together"};
  if (bytes_set_by_clients(next.settings) > texts_bytes_max)
    return refused{"the function libraries would take more than 1 MiB together: delete one, or use EVALSHA"};
  return as_next_epoch(now, std::move(next));
}

} // namespace crema::protocol
