#include "actors/modes/strong/strong_store.hpp"

#include "commands/scripting/sliced_thread.hpp"
#include "protocol/data/vnode_record.hpp"
#include "storage/losses.hpp"
#include "storage/record_places.hpp"

namespace crema {

using protocol::strong::is_page_name;
using protocol::strong::position;

namespace {

auto with_owned_key(const std::function<bool(uint64_t, const std::string&)>& visit) {
  return [&visit](timestamp due, std::string_view key) { return visit(due, std::string{key}); };
}

} // namespace

storage::write_batch& strong_store::batch() {
  last_batch_ = context_.batch_number();
  return context_.batch();
}

void strong_store::check(const storage::status& what) {
  if (what.ok())
    return;
  failed_ = true;
  context_.fail(what.error);
}

storage::store::key_ref strong_store::locate(std::string_view name) const { return storage::locate_record(id_, name); }

std::string strong_store::read(const std::string& key) {
  auto [place, name] = locate(key);
  auto& objects = context_.objects();
  reads_pages_ = reads_pages_ || place != id_;
  auto [choice, ahead, cold_loads] = std::exchange(next_read_, {});
  std::shared_future<void> loading;
  auto found = choice == if_cold::wait ? objects.get(place, name)
                                       : objects.try_get(place, name, choice == if_cold::give_up ? &loading : nullptr);
  if (!found) {
    constexpr size_t pages_ahead = 64; // A long request is likely to need the next pages of its tree as well.
    if (choice == if_cold::pause)
      loading = context_.store().preload(place, std::string{name}, place != id_ ? pages_ahead : 1);
    storage::pending_loads loads;
    loads.add(loading);
    if (ahead != nullptr)
      load_ahead(*ahead, key, loads);
    if (cold_loads != nullptr) {
      *cold_loads = std::move(loads);
      return {};
    }
    if (choice == if_cold::give_up)
      throw not_loaded{std::move(loads)};
    sliced_thread::wait_for(loading);
    found = objects.get(place, name);
  }
  check(found->what);
  return std::move(found->object).value_or("");
}

/// The queue of loads stays short, because the reads of other requests have to wait in it.
void strong_store::load_ahead(protocol::strong::read_ahead& ahead, const std::string& cold,
                              storage::pending_loads& loads) {
  constexpr protocol::tunable<size_t> waiting_max{256, 1, 4};
  auto room = waiting_max() - std::min(waiting_max(), context_.store().waiting_preloads());
  ahead.go_on(cold, room, [&](const std::string& wanted) -> std::optional<std::string> {
    auto [place, name] = locate(wanted);
    auto found = context_.objects().peek(place, name); // The request's own read reports any error.
    if (!found.loading.valid())
      return std::move(found.object);
    loads.add(std::move(found.loading));
    return std::nullopt;
  });
}

/// A record whose load has ended is read in any case, because it may be too large for the caches.
std::optional<std::string> strong_store::read_if_loaded(const std::string& name) {
  constexpr size_t loads_max = 16, neighbours = 256;
  auto has_ended = [](const auto& x) { return x.second.wait_for(std::chrono::seconds{}) == std::future_status::ready; };
  if (auto load = loading_.find(name); load != loading_.end()) {
    if (!has_ended(*load))
      return std::nullopt;
    loading_.erase(load);
    return read(name);
  }
  auto [place, key] = locate(name);
  if (auto found = context_.store().try_get(place, key)) {
    check(found->what);
    return std::move(found->object).value_or("");
  }
  if (loading_.size() == loads_max) {
    auto ended = std::find_if(loading_.begin(), loading_.end(), has_ended);
    if (ended == loading_.end())
      return std::nullopt;
    loading_.erase(ended);
  }
  loading_.emplace(name, context_.store().preload(place, std::string{key}, neighbours));
  return std::nullopt;
}

void strong_store::scan_pages(const std::string& after,
                              const std::function<bool(std::string_view, std::string_view)>& visit) {
  auto visit_page = [&visit](auto name, auto record) { return visit(protocol::strong::full_page_name(name), record); };
  check(context_.store().scan_with_gaps(storage::place_of_pages(id_), locate(after).key, {}, visit_page).value());
}

void strong_store::scan(const std::string& after,
                        const std::function<bool(std::string_view, std::string_view)>& visit) {
  scan_keys(after, nullptr, visit);
}

/// A scan that has got past some keys loads more than those, because hidden keys may follow.
void strong_store::scan_span(const key_span& keys, size_t expected_keys, const span_visitor& visit) {
  size_t visited = 0;
  auto count_and_visit = [&](std::string_view key, std::string_view object) {
    ++visited;
    return visit(key, object);
  };
  auto may_wait = std::exchange(next_read_, {}).choice != if_cold::give_up;
  if (auto scanned = context_.store().scan_span(id_, keys, may_wait, std::ref(count_and_visit)))
    return check(*scanned);
  storage::pending_loads loads;
  loads.add(context_.store().preload_span(id_, keys, expected_keys + 2 * visited + 1));
  throw not_loaded{std::move(loads)};
}

bool strong_store::scan_if_loaded(const std::function<bool(std::string_view, std::string_view)>& visit) {
  return try_scan({}, {false}, visit);
}

/// Returns false if the scan has stopped because `how` forbids it to wait for the disk.
bool strong_store::try_scan(const std::string& after, storage::scan_options how,
                            const std::function<bool(std::string_view, std::string_view)>& visit) {
  auto scanned = context_.store().scan_with_gaps(id_, after, how, visit);
  if (scanned)
    check(*scanned);
  return scanned.has_value();
}

void strong_store::probe(const std::string& after, scan_series& series,
                         const std::function<bool(std::string_view, std::string_view)>& visit) {
  scan_keys(after, &series, visit);
}

void strong_store::scan_keys(const std::string& after, scan_series* series,
                             const std::function<bool(std::string_view, std::string_view)>& visit) {
  constexpr size_t preloaded_keys = 1024; // More than one page of SCAN.
  if (std::exchange(next_read_, {}).choice != if_cold::give_up)
    return check(context_.store().scan_with_gaps(id_, after, {true, series}, visit).value());
  auto reached = after;
  auto visit_and_note = [&](auto key, auto object) {
    reached = key;
    return visit(key, object);
  };
  if (try_scan(after, {false, series}, visit_and_note))
    return;
  storage::pending_loads loads;
  loads.add(context_.store().preload(id_, reached, preloaded_keys));
  throw not_loaded{std::move(loads)};
}

void strong_store::scan_log(const std::vector<protocol::dot_range>& ranges,
                            const std::function<bool(position, std::string_view)>& visit) {
  check(context_.store().scan_log(id_, ranges, [&visit](const dot& at, std::string_view record) {
    return visit({at.replica, at.counter}, record);
  }));
}

/// Nothing is written while a request runs, so the two snapshots show the same moment.
strong_store::snapshot strong_store::take_snapshot() {
  std::shared_ptr<storage::snapshot> keys = context_.store().take_snapshot(id_),
                                     pages = context_.store().take_snapshot(storage::place_of_pages(id_));
  return [this, keys, pages](const std::string& first, const auto& visit) {
    if (!is_page_name(first))
      return check(keys->scan_from(first, visit));
    check(pages->scan_from(locate(first).key, [&visit](auto name, auto record) {
      return visit(protocol::strong::full_page_name(name), record);
    }));
  };
}

/// On a replica that reads pages, one that is written whole enters the cache, because its tree is likely to need it
/// again soon. So does a small value on the primary. Other records are stored without touching the cache.
void strong_store::put(const protocol::strong::key_state& x) {
  constexpr size_t cached_bytes_max = 4 << 10;
  auto [place, name] = locate(x.key);
  auto& effects = batch();
  if (x.object.empty())
    effects.erase(place, name);
  else if (protocol::is_patch(x.object))
    effects.merge(place, name, x.object);
  else if (place != id_ ? reads_pages_ : is_primary_ && x.object.size() <= cached_bytes_max)
    context_.objects().replace_and_keep(place, name, x.object);
  else
    effects.replace(place, name, x.object);
}

void strong_store::log(position at, const std::string& record) { batch().log(id_, {at.term, at.index}, record); }

void strong_store::remove_log(uint64_t term, uint64_t first, uint64_t last) {
  batch().trim_log(id_, {term, first, last});
}

void strong_store::add_due(uint64_t due_ms, const std::string& key) { batch().add_due(id_, due_ms, key); }

void strong_store::remove_due(uint64_t due_ms, const std::string& key) { batch().remove_due(id_, due_ms, key); }

void strong_store::scan_due(const due_key& first, const std::function<bool(uint64_t, const std::string&)>& visit) {
  check(context_.store().scan_due_entries_from(id_, {first.first, first.second}, UINT64_MAX, with_owned_key(visit)));
}

bool strong_store::try_scan_due(const due_key& first, const std::function<bool(uint64_t, const std::string&)>& visit) {
  if (!context_.on_lane())
    return log_store::try_scan_due(first, visit);
  auto scanned =
      context_.store().try_scan_due_entries_from(id_, {first.first, first.second}, UINT64_MAX, with_owned_key(visit));
  scanned ? check(*scanned) : context_.leave_lane();
  return scanned.has_value();
}

bool strong_store::try_load(const std::vector<std::string_view>& keys) {
  std::vector<storage::store::key_ref> located;
  located.reserve(keys.size());
  for (auto key : keys)
    located.push_back(locate(key));
  return context_.read_ahead(located);
}

void strong_store::purge() {
  batch().drop_objects(id_);
  batch().drop_objects(storage::place_of_pages(id_));
}

void strong_store::clear() {
  batch().drop_vnode(id_);
  batch().drop_vnode(storage::place_of_pages(id_));
}

void strong_store::save(const std::string& state) {
  protocol::vnode_record record;
  record.state = protocol::vnode_state::complete;
  record.self = writer_;
  record.copied = state;
  record.losses.records = lost_;
  batch().save_record(id_, protocol::encode(record));
}

void strong_store::restore_due_entries() {
  check(storage::restore_due_entries(context_.store(), id_, [](std::string_view record) {
    auto object = protocol::decode_lww(record);
    auto due_at = object ? protocol::strong::deadlines_of(*object).due_at : 0;
    return due_at != 0 ? std::set<timestamp>{due_at} : std::set<timestamp>{};
  }));
}

std::string strong_store::name_of_uses(size_t piece) const {
  return "uses/" + std::to_string(id_.bucket) + "/" + std::to_string(id_.partition) + "/" + std::to_string(piece);
}

void strong_store::erase_uses() {
  while (use_pieces_ > 0)
    batch().put_meta(name_of_uses(--use_pieces_), {});
}

void strong_store::save_uses(protocol::strong::shared_uses& uses) {
  constexpr protocol::tunable<size_t> piece_rows{8192, 1, 20};
  erase_uses();
  for (size_t row = 0; row < uses.table().rows(); row += piece_rows())
    if (auto entries = uses.encode_rows(row, piece_rows()); !entries.empty())
      batch().put_meta(name_of_uses(use_pieces_++), entries);
}

void strong_store::load_uses(protocol::strong::shared_uses& uses) {
  for (;; ++use_pieces_) {
    auto stored = context_.store().get_meta(name_of_uses(use_pieces_));
    check(stored.what);
    if (!stored.object || stored.object->empty())
      return;
    uses.merge_rows(*stored.object);
  }
}

void strong_store::drop() {
  protocol::vnode_record record;
  record.role = protocol::vnode_role::none;
  record.self = context_.self();
  erase_uses();
  clear();
  batch().save_record(id_, protocol::encode(record));
}

} // namespace crema
