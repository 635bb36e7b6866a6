#include "protocol/modes/strong/primary/snapshots.hpp"

#include "base/whole_number.hpp"
#include "commands/collections/paged_string.hpp"
#include "commands/export.hpp"
#include "commands/table.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/log/logged_names.hpp"
#include "protocol/modes/strong/primary/snapshot_records.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

class snapshot_keys final : public stored_keys {
public:
  explicit snapshot_keys(const log_store::snapshot& scan) : scan_(scan) {}

  std::optional<entry> read(const std::string& key) override {
    auto object = record_in(scan_, key);
    auto x = decode_lww(object);
    return x ? std::optional{entry_of(*x)} : std::nullopt;
  }

  std::string read_page(const std::string& name) override {
    auto record = record_in(scan_, full_page_name(name));
    auto page = decode_page(record);
    if (!page)
      commands::abort_as_damaged();
    return std::string{page->body};
  }

private:
  const log_store::snapshot& scan_;
};

reply values_in(const log_store::snapshot& scan, const lww_view& x) {
  if (type_of(x) != commands::value_type::string)
    return reply::status(std::string{type_name(type_of(x))});
  auto found = entry_of(x);
  snapshot_keys stored{scan};
  keyspace keys{stored, 0};
  return reply::array_of(reply::bulk(found.paged ? read_string(keys, &found, 0, SIZE_MAX) : std::move(found.value)));
}

} // namespace

std::string version_text(uint64_t term, timestamp time) { return std::to_string(term) + "-" + std::to_string(time); }

reply snapshots::run(const arguments& args, log_store& store, const log_copy& copy, uint64_t term, uint64_t now_ms) {
  if (auto lists = args.size() == 3 && args[2] == "listing"; (lists || args.size() == 2) && iequals(args[1], "open")) {
    auto is_alike = [lists](const held& one) { return one.is_for_listing == lists; };
    if (static_cast<size_t>(count_if(open_, is_alike)) == (lists ? listings_max : open_max))
      open_.erase(std::find_if(open_.begin(), open_.end(), is_alike));
    return reply::bulk(open_
                           .emplace_back(held{version_text(term, ++opened_), store.take_snapshot(), now_ms, lists,
                                              copy.stored_counts(), copy.last()})
                           .id);
  }
  if (args.size() < 3)
    return commands::to_reply(commands::syntax_error());
  auto fetches = iequals(args[1], "fetch");
  if (fetches && args[2] == "*")
    return read({{}, store.take_snapshot(), now_ms}, args, true);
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
  if (auto cursor = args.size() == 5 && iequals(args[1], "export") ? to_integer(args[4]) : std::nullopt; cursor >= 0)
    return export_key(*x, args[3], static_cast<uint64_t>(*cursor));
  if (args.size() == 4 && iequals(args[1], "names"))
    return list_records(x->scan, x->counts, args[3], has_shortfall_);
  if (args.size() == 4 && iequals(args[1], "changed")) {
    if (!args[3].empty() && unmarked_upto_ && x->at <= *unmarked_upto_)
      return reply::error(std::string{"TOOOLD "} + in_words(feed_loss::repaired));
    return list_changed(copy, x->at, x->counts.value_or(partition_counts{}).keys, args[3]);
  }
  if (iequals(args[1], "records"))
    return read_records(x->scan, {args.begin() + 3, args.end()});
  return fetches || iequals(args[1], "read") ? read(*x, args, fetches) : commands::to_reply(commands::syntax_error());
}

reply snapshots::list(held& x, const std::string& after, size_t count) {
  constexpr size_t scanned_max = size_t{32} << 20; // Other requests wait meanwhile.
  constexpr size_t cursors_max = 8;
  std::vector<reply> keys, versions;
  std::string last;
  size_t seen = 0, stored = 0, bytes = 0, scanned = 0;
  auto more = false;
  x.scan(after.empty() ? after : after + '\0', [&](std::string_view key, std::string_view object) {
    more = seen++ == count || bytes > reply_bytes_max || scanned > scanned_max;
    if (more)
      return false;
    last = key;
    bytes += key.size();
    scanned += object.empty() ? gap_units : object.size();
    auto found = decode_lww(object);
    stored += found ? 1 : 0;
    if (found && !expired(deadlines_of(*found).ends_at, x.taken_ms)) {
      keys.push_back(reply::bulk(last));
      versions.push_back(reply::bulk(version_text(found->id.replica, found->time)));
    }
    return true;
  });
  if (after.empty() || x.keys_upto.contains(after)) {
    auto before = x.keys_upto[after];
    partition_counts listed{before + stored};
    if (!more && x.counts && listed.is_short_of({x.counts->keys})) {
      has_shortfall_ = true;
      return reply::error("NOSNAPSHOT the primary's replica may be damaged: it lists " + std::to_string(listed.keys) +
                          " of the " + std::to_string(x.counts->keys) + " keys that its log counts");
    }
    if (!after.empty()) // A late copy of the first request must not end the count.
      x.keys_upto = {{after, before}};
    if (more && x.keys_upto.size() < cursors_max)
      x.keys_upto[last] = listed.keys;
  }
  return reply::array(
      {more ? reply::bulk(last) : reply{}, reply::array(std::move(keys)), reply::array(std::move(versions))});
}

std::optional<listed_page> snapshots::list_range(const std::string& id, const listed_range& range, page_limits most,
                                                 std::string_view type, work_meter& meter) {
  constexpr size_t scanned_max = size_t{4} << 20; // A scan cannot pause.
  auto x = std::find_if(open_.begin(), open_.end(), [&id](const held& one) { return one.id == id; });
  if (x == open_.end())
    return std::nullopt;
  x->idle_since.reset();
  listed_page page;
  std::string last;
  size_t bytes = 0, scanned = 0, gaps = 0;
  x->scan(range.after.empty() ? "" : range.after + '\0', [&](std::string_view key, std::string_view object) {
    if (range.ends_before(key))
      return false;
    if (page.examined >= most.keys || bytes > most.key_bytes || scanned > scanned_max) {
      page.ended = last;
      return false;
    }
    last = key;
    ++(object.empty() ? gaps : page.examined);
    bytes += key.size();
    scanned += object.empty() ? gap_units : key.size() + object.size();
    if (auto found = decode_lww(object); found && !expired(deadlines_of(*found).ends_at, x->taken_ms) &&
                                         (type.empty() || type == type_name(type_of(*found))))
      page.keys.push_back(last);
    return true;
  });
  meter.charge(page.examined * commands::stored_read_units + scanned);
  page.examined += gaps / gaps_per_key;
  return page;
}

reply snapshots::read(const held& x, const arguments& args, bool with_parts) {
  auto all = reply::array({});
  size_t bytes = 0;
  // Keys are asked for in their order, so one scan mostly finds the next one as well.
  for (auto wanted = args.begin() + 3; wanted != args.end() && bytes <= reply_bytes_max;) {
    auto first = wanted;
    x.scan(*first, [&](std::string_view key, std::string_view object) {
      auto found = key == *wanted ? decode_lww(object) : std::nullopt;
      if (!found || expired(deadlines_of(*found).ends_at, x.taken_ms))
        return false;
      bytes += all.items
                   .emplace_back(reply::array(
                       {reply::bulk(version_text(found->id.replica, found->time)), values_in(x.scan, *found),
                        reply::array(
                            {reply::integer(found->expires_at == 0 ? -1 : static_cast<int64_t>(found->expires_at))})}))
                   .bytes();
      constexpr size_t export_weight = 4; // Small elements cost more time per byte than strings.
      if (with_parts && type_of(*found) != commands::value_type::string)
        bytes += export_weight * all.items.back().items.emplace_back(export_key(x, *wanted, 0)).bytes();
      return ++wanted != args.end() && bytes <= reply_bytes_max;
    });
    if (wanted == first) {
      all.items.emplace_back();
      ++wanted;
    }
  }
  return all;
}

reply snapshots::export_key(const held& x, const std::string& key, uint64_t cursor) {
  snapshot_keys stored{x.scan};
  keyspace keys{stored, x.taken_ms};
  const auto* found = keys.find(key);
  if (found == nullptr || found->type == commands::value_type::string)
    return reply::error("ERR the snapshot has no collection with this key");
  return export_collection(keys, key, cursor);
}

void snapshots::on_time(lease_instant now) {
  for (auto& x : open_)
    x.idle_since = x.idle_since.value_or(now);
  std::erase_if(open_, [now](const held& x) {
    return now - x.idle_since.value_or(now) > (x.is_for_listing ? listing_idle_max : idle_max);
  });
}

} // namespace crema::protocol::strong
