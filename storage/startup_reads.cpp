#include "storage/startup_reads.hpp"

#include "storage/keys.hpp"

#include <limits>
#include <map>

namespace crema::storage {

namespace {

status load_saved_clocks(const database_reader& reader, std::map<vnode_id, protocol::dot_clock>& clocks) {
  bool malformed = false;
  vnode_id last;
  auto what = reader.scan_range(cf_meta, std::string{clock_prefix}, prefix_end(std::string{clock_prefix}), {},
                                [&](std::string_view key, std::string_view bytes) {
                                  auto vnode = parse_vnode_key(clock_prefix, key);
                                  auto clock = protocol::dot_clock::decode(bytes);
                                  malformed = !vnode || !clock;
                                  last = vnode.value_or(last);
                                  if (!malformed)
                                    clocks.emplace(*vnode, std::move(*clock));
                                  return !malformed;
                                });
  return malformed ? reader.damaged_entry("clock", last) : what;
}

/// Adds the logged dots. What a saved clock's base covers is jumped over, one seek per (vnode, replica id): after a
/// long run most of the log lies there.
status join_log(const database_reader& reader, std::map<vnode_id, protocol::dot_clock>& clocks) {
  auto it = reader.iterate(cf_log, std::nullopt);
  vnode_id vnode;
  protocol::dot_clock* clock = nullptr;
  protocol::dot_range run; // Dots in a row, not yet in the clock; none if `last` is 0.
  auto add_run = [&] {
    if (run.last != 0)
      clock->add(run);
    run = {};
  };
  for (it.seek(""); it.valid();) {
    auto entry = parse_log_key(it.key());
    if (!entry || entry->id.counter == 0)
      return reader.damaged_entry("log", vnode);
    const auto& d = entry->id;
    if (clock != nullptr && entry->vnode == vnode && run.last != 0 && d.replica == run.replica &&
        d.counter == run.last + 1) {
      run.last = d.counter;
      it.next();
      continue;
    }
    add_run();
    vnode = entry->vnode;
    clock = &clocks[vnode];
    auto base = clock->base(d.replica);
    if (d.counter <= base && base < std::numeric_limits<uint64_t>::max()) {
      it.seek(log_key(vnode, {d.replica, base + 1}));
      continue;
    }
    run = {d.replica, d.counter, d.counter};
    it.next();
  }
  add_run();
  return reader.outcome(vnode, it.outcome());
}

} // namespace

store::clocks_result stored_clocks(const database_reader& reader) {
  std::map<vnode_id, protocol::dot_clock> clocks;
  auto what = load_saved_clocks(reader, clocks);
  if (what.ok())
    what = join_log(reader, clocks);
  if (!what.ok())
    return {{}, what};
  return {{clocks.begin(), clocks.end()}, {}};
}

store::records_result stored_records(const database_reader& reader) {
  store::records_result result;
  bool malformed = false;
  result.what = reader.scan_range(cf_meta, std::string{record_prefix}, prefix_end(std::string{record_prefix}), {},
                                  [&](std::string_view key, std::string_view bytes) {
                                    auto vnode = parse_vnode_key(record_prefix, key);
                                    malformed = !vnode;
                                    if (vnode)
                                      result.records.emplace_back(*vnode, bytes);
                                    return vnode.has_value();
                                  });
  if (malformed)
    result.what = reader.damaged_entry("record", {});
  return result;
}

} // namespace crema::storage
