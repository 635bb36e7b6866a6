#include "protocol/convergent/large/rows.hpp"

#include "base/pacing.hpp"

namespace crema::protocol::convergent {

namespace {

constexpr uint64_t row_units = 1500, scanned_row_units = 300;

struct id_list {
  uint64_t last = 0;
  std::set<uint64_t> garbage;

  id_list() = default;
  explicit id_list(row_store& store) {
    auto row = store.get(row_store::ids_row);
    byte_reader in{row};
    for (last = in.varint(); in.ok() && in.left() > 0;)
      garbage.insert(in.varint());
    if (!row.empty() && !in.ok())
      throw damaged_rows{};
  }
  void save(row_store& store) const {
    auto row = row_prefix(last);
    for (auto id : garbage)
      row += row_prefix(id);
    store.put(row_store::ids_row, row, {});
  }
};

bool is_row_of(std::string_view name, std::string_view prefix) { return name.starts_with(prefix); }

} // namespace

std::string row_prefix(uint64_t id) {
  std::string name;
  byte_writer{name}.varint(id);
  return name;
}

std::string row_name(uint64_t id, row_kind kind, std::string_view rest) {
  auto name = row_prefix(id);
  name += static_cast<char>(kind);
  name += rest;
  return name;
}

std::string row_name(uint64_t id, row_kind kind, uint64_t number) {
  auto name = row_name(id, kind);
  byte_writer{name}.be64(number);
  return name;
}

std::string encode_row(const encoded_slot& slot) {
  std::string row;
  if (slot.content_bytes() == 0)
    return row;
  byte_writer out{row};
  out.bytes(slot.live);
  out.bytes(slot.reset_runs);
  out.raw(slot.seen);
  return row;
}

encoded_slot decode_row(std::string_view name, std::string_view row) {
  byte_reader in{row};
  encoded_slot slot{slot_name::decode(name), in.bytes(), in.bytes(), in.rest()};
  if (!row.empty() && !in.ok())
    throw damaged_rows{};
  return slot;
}

slot_content content_of(const encoded_slot& slot) {
  slot_content content;
  if (!content.decode(slot))
    throw damaged_rows{};
  return content;
}

std::string row_changes::get(const std::string& name) const {
  auto changed = changes_.find(name);
  auto row = changed != changes_.end() ? changed->second.first : store_->get(name);
  pacing::charge(row_units + row.size() / 4);
  return row;
}

void scan_prefix(const row_scanner& scan, const std::string& prefix, std::string_view after,
                 const row_store::visitor& visit) {
  auto goes_on = true;
  auto scan_range = [&](std::string_view from, std::string_view until) {
    scan(prefix + std::string{from}, [&](std::string_view name, std::string_view row) {
      if (!is_row_of(name, prefix) || (!until.empty() && name.substr(prefix.size()) > until))
        return false;
      pacing::charge(row.empty() ? work_meter::step_units : scanned_row_units + row.size() / 4);
      return goes_on = row.empty() || visit(name.substr(prefix.size()), row);
    });
  };
  scan_range(after, {});
  if (goes_on && !after.empty())
    scan_range({}, after);
}

void row_changes::put(std::string name, std::string row, std::string patch) {
  pacing::charge(row_units + row.size() / 4);
  if (is_rebuilding_)
    store_->put_unused(name, row);
  else
    changes_[std::move(name)] = {std::move(row), std::move(patch)};
}

void row_changes::start_over() {
  changes_.clear();
  is_rebuilding_ = true;
}

uint64_t row_changes::new_id() {
  id_list ids{*store_};
  ids.garbage.insert(++ids.last);
  ids.save(*store_);
  return created_.emplace_back(ids.last);
}

void row_changes::commit() {
  if (std::exchange(is_rebuilding_, false) && !created_.empty())
    store_->flush();
  if (!created_.empty() || !discarded_.empty()) {
    id_list ids{*store_};
    for (auto id : std::exchange(created_, {}))
      ids.garbage.erase(id);
    for (auto id : std::exchange(discarded_, {}))
      ids.garbage.insert(id);
    ids.save(*store_);
  }
  for (const auto& [name, x] : std::exchange(changes_, {}))
    store_->put(name, x.first, x.second);
}

bool sweep_garbage(row_store& store, std::string& after, size_t rows_max) {
  id_list ids{store};
  if (ids.garbage.empty())
    return false;
  std::vector<std::string> names;
  while (!ids.garbage.empty() && rows_max > 0) {
    auto prefix = row_prefix(*ids.garbage.begin());
    store.scan(std::string{is_row_of(after, prefix) ? after : prefix},
               [&](std::string_view name, std::string_view row) {
                 if (!is_row_of(name, prefix))
                   return false;
                 after = name;
                 if (!row.empty())
                   names.push_back(after);
                 return --rows_max > 0;
               });
    if (rows_max > 0)
      ids.garbage.erase(ids.garbage.begin());
  }
  for (const auto& name : names)
    store.put_unused(name, {});
  ids.save(store);
  store.flush();
  return true;
}

void recover_ids(row_store& store, const std::set<uint64_t>& used) {
  id_list ids;
  ids.last = used.empty() ? 0 : *used.rbegin();
  for (uint64_t id = 0, after = 1; id != after;) { // Each scan skips to the first row of the next id.
    store.scan(row_prefix(after = id) + '\xff', [&id](std::string_view name, std::string_view row) {
      id = row.empty() ? id : byte_reader{name}.varint();
      return row.empty();
    });
    ids.last = std::max(ids.last, id);
    if (id != 0 && !used.contains(id))
      ids.garbage.insert(id);
  }
  ids.save(store);
}

} // namespace crema::protocol::convergent
