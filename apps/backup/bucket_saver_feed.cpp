// How a bucket with a change feed is saved.
#include "apps/backup/bucket_saver.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "apps/transfer/feed_client.hpp"
#include "apps/transfer/import_marker.hpp"
#include "apps/transfer/staged_collection.hpp"
#include "base/whole_number.hpp"
#include "protocol/changes/feed_page.hpp"
#include "protocol/modes/strong/primary/record_version.hpp"
#include "protocol/modes/strong/records.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

using protocol::change;
using protocol::strong::is_page_name;

constexpr const char* unknown_version = "changed"; // No key has it, so a later comparison reads the key again.
constexpr const char* unreadable_records = "the reply to KV.SNAPSHOT cannot be read";

uint32_t number_of_partition(const open_snapshot& x) {
  return protocol::parse_whole<uint32_t>(x.partition).value_or(0);
}

std::string saved_name(const open_snapshot& from, const std::string& name) {
  return is_page_name(name) ? saved_page_name(number_of_partition(from), name) : name;
}

/// Within one partition.
bool is_saved_before(const std::string& a, const std::string& b) {
  return is_page_name(a) != is_page_name(b) ? is_page_name(a) : a < b;
}

/// Selects the keys whose heads refer to pages. @param name the name of the first record; the other names follow it.
std::vector<std::string> paged_keys_of(std::vector<std::string>::const_iterator name, const resp_reply& records) {
  std::vector<std::string> keys;
  for (const auto& item : records.elements) {
    auto stored = is_page_name(*name) ? std::nullopt : protocol::decode_lww(item.text);
    if (stored && stored->head_type && protocol::strong::needs_pages(*stored))
      keys.push_back(*name);
    ++name;
  }
  return keys;
}

/// A salvage can leave a head without some of its pages, which only a read of all elements shows.
/// @returns the keys that cannot be read, each with the reason.
result<std::map<std::string, std::string>> find_broken_keys(pipeline& nodes, snapshot_scan& scan,
                                                            const open_snapshot& from,
                                                            const std::vector<std::string>& keys) {
  std::map<std::string, std::string> broken;
  CREMA_CHECK(scan.read(from, keys, [&](size_t i, resp_reply& item) -> result<void> {
    if (item.is_error())
      broken[keys[i]] = without_code(item.text);
    if (!collection_export::applies_to(item))
      return {};
    collection_export parts{nodes, from, keys[i], item};
    auto part = parts.next();
    for (; part && !part->last; part = parts.next())
      CREMA_CHECK(scan.keep_open());
    if (!part && (has_snapshot_ended(part.error()) || is_cluster_lost(part.error())))
      return unexpected{part.error()};
    if (!part)
      broken[keys[i]] = part.error().text;
    return {};
  }));
  return broken;
}

/// Reads the present state of the named members, and of one more if none of them exists. The key may have another type
/// by now, or be gone.
result<member_patch> read_members(bucket_scan& scan, const std::string& key, const std::set<std::string>& names) {
  constexpr size_t names_per_request = 200;
  CREMA_TRY(auto head, scan.read(key, {command_words{"TYPE", key}, command_words{"PEXPIRETIME", key}}));
  CREMA_CHECK(check_transaction(head));
  if (head[1].integer == -2)
    return fail("the key is gone");
  member_patch patch{head[0].text, static_cast<uint64_t>(std::max<int64_t>(head[1].integer, 0))};
  for (auto some : names | std::views::chunk(names_per_request)) {
    command_words words{patch.type == "hash" ? "HMGET" : patch.type == "zset" ? "ZMSCORE" : "SMISMEMBER", key};
    words.append_range(some);
    CREMA_TRY(auto replies, scan.read(key, {words}));
    auto& states = replies.front().elements;
    if (states.size() + 2 != words.size())
      return fail(replies.front().text);
    for (size_t i = 0; i < states.size(); ++i) {
      auto exists = patch.type == "set" ? states[i].integer != 0 : states[i].what != resp_reply::kind::nil;
      patch.members[words[i + 2]] =
          !exists ? std::nullopt : std::optional{patch.type == "set" ? "" : std::move(states[i].text)};
    }
  }
  if (none_of(patch.members, [](const auto& x) { return x.second.has_value(); })) {
    CREMA_TRY(auto page, scan.read(key, {command_words{patch.type.substr(0, 1) + "scan", key, "0", "COUNT", "1"}}));
    const auto& fields = page.front().elements;
    if (fields.size() != 2 || fields[1].elements.size() < (patch.type == "set" ? 1U : 2U))
      return fail("no member was found");
    patch.members[fields[1].elements[0].text] = patch.type == "set" ? "" : fields[1].elements[1].text;
  }
  return patch;
}

} // namespace

bool bucket_saver::tells_of_repair(const failure& x) {
  return x.text.contains(protocol::in_words(protocol::feed_loss::repaired));
}

bool bucket_saver::save_records(const bucket_scan& survey, std::vector<std::string>& places) {
  bucket_ = survey.bucket().name;
  gaps_ = &survey.gaps();
  places.resize(order_.one_partition ? 1 : order_.partitions);
  snapshot_scan scan{nodes_, survey.bucket(), survey.skipped()};
  auto done = scan.open_all().and_then([&](const std::vector<open_snapshot>& all) -> result<void> {
    for (const auto& from : all)
      CREMA_CHECK(save_partition(scan, from, places.at(number_of_partition(from))));
    return {};
  });
  return end_snapshots(scan, done);
}

result<void> bucket_saver::save_partition(snapshot_scan& scan, const open_snapshot& from, std::string& place) {
  std::set<std::string, decltype(&is_saved_before)> names{is_saved_before};
  auto has_place = !place.empty();
  auto told = ask_for_snapshot(nodes_, from.partition, {"CHANGED", from.id, place});
  for (; told; told = ask_for_snapshot(nodes_, from.partition, {"CHANGED", from.id, place})) {
    if (told->elements.size() < 4)
      return crema::fail(unreadable_records);
    place = std::move(told->elements[0].text);
    for (auto& name : told->elements[2].elements)
      names.insert(std::move(name.text));
    if (told->elements[1].integer == 0)
      break;
    CREMA_CHECK(scan.keep_open());
  }
  if (!told && has_place && told.error().text.starts_with("TOOOLD") && !tells_of_repair(told.error())) {
    place.clear();
    return save_partition(scan, from, place);
  }
  if (!told)
    return unexpected{told.error()};
  keys_ += static_cast<uint64_t>(told->elements[3].integer);
  if (!has_place)
    return compare_records(scan, from);
  CREMA_CHECK(save_named(scan, from, {names.begin(), names.end()}, false));
  return checked(after_page_(names.size()));
}

/// A record that is gone is asked for like a changed one, which keeps the lines in their order.
result<void> bucket_saver::compare_records(snapshot_scan& scan, const open_snapshot& from) {
  auto partition = number_of_partition(from);
  while ((next_known_ = next_known_ ? std::move(next_known_) : known_.next()) &&
         order_.partition_of(next_known_->key) < partition)
    next_known_.reset();
  std::vector<std::string> differing;
  auto take_gone_before = [&](const std::string* saved) {
    for (; next_known_ && order_.partition_of(next_known_->key) == partition &&
           (saved == nullptr || order_.before(next_known_->key, *saved));
         next_known_ = known_.next())
      differing.push_back(partition_of_page(next_known_->key) ? page_name_in_partition(next_known_->key)
                                                              : next_known_->key);
  };
  for (std::optional<std::string> cursor{""}; cursor;) {
    CREMA_TRY(auto page, ask_for_snapshot(nodes_, from.partition, {"NAMES", from.id, *cursor}));
    auto& fields = page.elements;
    if (fields.size() != 3 || fields[1].elements.size() != fields[2].elements.size())
      return crema::fail(unreadable_records);
    cursor = fields[0].what == resp_reply::kind::nil ? std::nullopt : std::optional{std::move(fields[0].text)};
    for (size_t i = 0; i < fields[1].elements.size(); ++i) {
      auto& name = fields[1].elements[i].text;
      auto saved = saved_name(from, name);
      take_gone_before(&saved);
      auto is_known = next_known_ && next_known_->key == saved;
      if (!is_known || next_known_->version != fields[2].elements[i].text)
        differing.push_back(std::move(name));
      if (is_known)
        next_known_ = known_.next();
    }
    if (!cursor)
      take_gone_before(nullptr);
    CREMA_CHECK(checked(known_.error().empty() || fail(known_.error())));
    CREMA_CHECK(save_named(scan, from, std::exchange(differing, {}), true));
    auto listed = fields[1].elements.size();
    CREMA_CHECK(checked(after_page_(listed) && (nodes_.pace(listed) || lost_nodes())));
    CREMA_CHECK(scan.keep_open());
  }
  return {};
}

result<void> bucket_saver::save_named(snapshot_scan& scan, const open_snapshot& from,
                                      const std::vector<std::string>& names, bool checks_pages) {
  for (auto next = names.begin(); next != names.end();) {
    CREMA_CHECK(scan.keep_open());
    command_words words{"RECORDS", from.id};
    words.insert(words.end(), next, next + std::min<std::ptrdiff_t>(names.end() - next, nodes_.page_keys()));
    CREMA_TRY(auto told, ask_for_snapshot(nodes_, from.partition, words));
    if (told.elements.empty() || told.elements.size() > words.size() - 2)
      return crema::fail(unreadable_records);
    CREMA_TRY(auto broken, find_broken_keys(nodes_, scan, from,
                                            checks_pages ? paged_keys_of(next, told) : std::vector<std::string>{}));
    for (auto& item : told.elements) {
      const auto& name = *next++;
      auto version = protocol::strong::version_of_record(name, item.text);
      auto stored = is_page_name(name) ? std::nullopt : protocol::decode_lww(item.text);
      if (version.empty() && item.what != resp_reply::kind::nil)
        return crema::fail(unreadable_records);
      if (auto why = broken.find(name); why != broken.end()) {
        could_not_read({name, {}}, why->second);
        out_.write({name, {}, {}}); // An older head would not fit these pages either.
      } else if (version.empty()) {
        write_change({change::kind::gone, saved_name(from, name)}, {});
      } else if (stored && !stored->head_type) {
        write_change({change::kind::string, name, {}, 0, {{std::string{stored->value}, stored->expires_at}}}, version);
      } else if (stored && !protocol::strong::needs_pages(*stored)) {
        write_change(protocol::change_of_record(name, item.text), version);
      } else {
        changed_ += stored ? 1 : 0;
        out_.write({saved_name(from, name), std::move(version), {}, {}, std::move(item.text)});
      }
    }
    CREMA_CHECK(checked(after_page_(0)));
  }
  return {};
}

void bucket_saver::write_change(change&& x, std::string version) {
  auto is_gone = x.what == change::kind::gone;
  if (x.key == importer::marker_key)
    has_found_import_ = !is_gone;
  if (!order_.has_pages || !is_page_name(x.key))
    ++(is_gone ? gone_ : changed_);
  saved_key line{x.key, is_gone ? "" : std::move(version), {}};
  for (auto& value : x.values)
    line.values.push_back({std::move(value.bytes), value.expires_at});
  if (x.what == change::kind::collection)
    line.part = part_of(x);
  out_.write(line); // An error is seen by goes_on().
}

bool bucket_saver::save_patch(bucket_scan& scan, const change& x) {
  if (!x.members || !out_.bases())
    return false;
  scan.read_from(x.key, x.owner);
  auto patch = read_members(scan, x.key, *x.members); // The read of the whole key reports a failure that lasts.
  if (!patch || !out_.bases()->has(x.key, patch->type))
    return false;
  do // An error is seen by goes_on().
    out_.write({.key = x.key, .version = unknown_version, .values = {}, .patch = patch->take_some()});
  while (!patch->members.empty());
  ++changed_;
  return true;
}

/// The changes are sorted in memory. If they are too many for that, a comparison of all keys costs little more.
bool bucket_saver::save_changes(bucket_scan& scan, std::string& cursor, std::set<std::string>& unread) {
  constexpr size_t held_bytes_max = size_t{256} << 20, bytes_per_change = 256;
  using clock = std::chrono::steady_clock;
  bucket_ = scan.bucket().name;
  gaps_ = &scan.gaps();
  std::map<std::pair<partition_id, std::string>, change> changes;
  size_t held_bytes = 0;
  auto progress_at = clock::now();
  for (uint64_t begun_ms = 0, complete_ms = 0; begun_ms == 0 || complete_ms < begun_ms;) {
    auto batch = read_feed(nodes_, cursor, {"COUNT", feed_batch_keys, "REACHABLE", "MEMBERS"});
    if (held_bytes > held_bytes_max)
      batch = crema::fail(errc::behind, "most of its keys may have changed");
    if (!batch) {
      setback_ = is_cluster_lost(batch.error())   ? setback::none
                 : tells_of_repair(batch.error()) ? setback::data_repaired
                                                  : setback::cursor_too_old;
      return fail(batch.error().text);
    }
    cursor = std::move(batch->cursor);
    begun_ms = begun_ms != 0 ? begun_ms : batch->now_ms;
    complete_ms = batch->complete_ms;
    unread.merge(batch->unread);
    for (auto& x : batch->changes) {
      auto [place, is_new] = changes.try_emplace({order_.partition_of(x.key), x.key});
      auto& earlier = place->second;
      held_bytes += x.bytes() + (is_new ? bytes_per_change : 0) - (x.members && earlier.members ? 0 : earlier.bytes());
      if (x.members && earlier.members)
        earlier.members->merge(*x.members);
      if (x.members && !is_new)
        x.members = std::move(earlier.members);
      earlier = std::move(x);
    }
    if (!nodes_.pace(batch->changes.size()))
      return lost_nodes();
    if (batch->state != "waiting" || complete_ms >= begun_ms) {
      progress_at = clock::now();
    } else if (clock::now() - progress_at > nodes_.patience()) {
      setback_ = setback::cursor_too_old; // A comparison of all keys saves the partitions that can be read.
      nodes_.shorten_patience(patience_after_gap);
      return fail(batch->cause);
    } else {
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
  }
  for (auto& [place, x] : changes) {
    if (x.what != change::kind::large) {
      write_change(std::move(x), unknown_version);
    } else if (!save_patch(scan, x)) {
      page_ = {{x.key, unknown_version, true, true}};
      written_ = 0;
      scan.read_from(x.key, x.owner);
      auto is_read = read_changed(scan);
      setback_ = scan.has_lost_owner() ? setback::cursor_too_old : setback_;
      if (!is_read || scan.has_lost_owner())
        return fail("the owner of a large key cannot be read");
    }
    if (!goes_on() || !after_page_(1))
      return fail(out_.error());
  }
  return true;
}

} // namespace crema::cli
