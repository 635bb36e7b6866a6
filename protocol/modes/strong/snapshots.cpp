#include "protocol/modes/strong/snapshots.hpp"

#include "base/whole_number.hpp"
#include "commands/table.hpp"
#include "protocol/data/object.hpp"

#include <algorithm>

namespace crema::protocol::strong {

std::string version_text(uint64_t reign, timestamp time) { return std::to_string(reign) + "-" + std::to_string(time); }

reply snapshots::run(const arguments& args, log_store& store, uint64_t reign, uint64_t now_ms) {
  if (args.size() == 2 && iequals(args[1], "open")) {
    if (open_.size() == open_max)
      open_.erase(open_.begin());
    return reply::bulk(open_.emplace_back(held{version_text(reign, ++opened_), store.take_snapshot(), now_ms}).id);
  }
  if (args.size() < 3)
    return commands::to_reply(commands::syntax_error());
  auto x = std::find_if(open_.begin(), open_.end(), [&args](const held& one) { return one.id == args[2]; });
  if (args.size() == 3 && iequals(args[1], "close")) {
    open_.erase(x, x == open_.end() ? x : x + 1);
    return reply::ok();
  }
  if (x == open_.end())
    return reply::error("NOSNAPSHOT the snapshot has ended: its primary has changed, or it was not used for a minute");
  x->idle_since.reset();
  if (auto count = args.size() == 5 && iequals(args[1], "list") ? to_integer(args[4]) : std::nullopt; count > 0)
    return list(*x, args[3], static_cast<size_t>(std::min<int64_t>(*count, 1000)));
  return iequals(args[1], "read") ? read(*x, args) : commands::to_reply(commands::syntax_error());
}

reply snapshots::list(const held& x, const std::string& after, size_t count) {
  constexpr size_t scanned_max = size_t{32} << 20; // Other requests wait meanwhile.
  std::vector<reply> keys, versions;
  std::string last;
  size_t seen = 0, bytes = 0, scanned = 0;
  auto more = false;
  x.scan(after.empty() ? after : after + '\0', [&](std::string_view key, std::string_view object) {
    more = seen++ == count || bytes > reply_bytes_max || scanned > scanned_max;
    if (more)
      return false;
    last = key;
    bytes += key.size();
    scanned += object.size();
    if (auto found = decode_lww(object); found && !expired(found->expires_at, x.taken_ms)) {
      keys.push_back(reply::bulk(last));
      versions.push_back(reply::bulk(version_text(found->id.replica, found->time)));
    }
    return true;
  });
  return reply::array(
      {more ? reply::bulk(last) : reply{}, reply::array(std::move(keys)), reply::array(std::move(versions))});
}

reply snapshots::read(const held& x, const arguments& args) {
  auto all = reply::array({});
  size_t bytes = 0;
  // Keys are asked for in their order, so one scan mostly finds the next one as well.
  for (auto wanted = args.begin() + 3; wanted != args.end() && bytes <= reply_bytes_max;) {
    auto first = wanted;
    x.scan(*first, [&](std::string_view key, std::string_view object) {
      auto found = key == *wanted ? decode_lww(object) : std::nullopt;
      if (!found || expired(found->expires_at, x.taken_ms))
        return false;
      bytes += all.items
                   .emplace_back(reply::array(
                       {reply::bulk(version_text(found->id.replica, found->time)),
                        reply::array({reply::bulk(std::string{found->value})}),
                        reply::array(
                            {reply::integer(found->expires_at == 0 ? -1 : static_cast<int64_t>(found->expires_at))})}))
                   .bytes();
      return ++wanted != args.end() && bytes <= reply_bytes_max;
    });
    if (wanted == first) {
      all.items.emplace_back();
      ++wanted;
    }
  }
  return all;
}

void snapshots::on_time(std::chrono::nanoseconds now) {
  for (auto& x : open_)
    x.idle_since = x.idle_since.value_or(now);
  open_.erase(std::remove_if(open_.begin(), open_.end(),
                             [now](const held& x) { return now - x.idle_since.value_or(now) > idle_max; }),
              open_.end());
}

} // namespace crema::protocol::strong
