#include "actors/modes/strong/strong_store.hpp"

#include "protocol/data/vnode_record.hpp"
#include "storage/cached_store.hpp"

namespace crema {

using protocol::strong::position;

storage::write_batch& strong_store::batch() {
  unwritten_ = true;
  return room_.batch();
}

void strong_store::check(const storage::status& what) {
  if (what.ok())
    return;
  failed_ = true;
  room_.fail(what.error);
}

std::string strong_store::read(const std::string& key) {
  auto found = room_.objects().get(id_, key);
  check(found.what);
  return std::move(found.object).value_or("");
}

void strong_store::scan(const std::string& after,
                        const std::function<bool(std::string_view, std::string_view)>& visit) {
  check(room_.store().scan(id_, after, visit));
}

void strong_store::scan_log(const std::vector<protocol::dot_range>& ranges,
                            const std::function<bool(position, std::string_view)>& visit) {
  check(room_.store().scan_log(id_, ranges, [&visit](const dot& at, std::string_view record) {
    return visit({at.replica, at.counter}, record);
  }));
}

strong_store::snapshot strong_store::take_snapshot() {
  return [this, held = std::shared_ptr<storage::snapshot>{room_.store().take_snapshot(id_)}](
             const std::string& first, const auto& visit) { check(held->scan_from(first, visit)); };
}

void strong_store::put(const protocol::strong::key_state& x) {
  if (x.object.empty())
    batch().erase(id_, x.key);
  else
    batch().replace(id_, x.key, x.object);
}

void strong_store::log(position at, const std::string& record) { batch().log(id_, {at.reign, at.index}, record); }

void strong_store::remove_log(uint64_t reign, uint64_t first, uint64_t last) {
  batch().trim_log(id_, {reign, first, last});
}

void strong_store::bury(uint64_t due_ms, const std::string& key) { batch().bury(id_, due_ms, key); }

void strong_store::unbury(uint64_t due_ms, const std::string& key) { batch().unbury(id_, due_ms, key); }

void strong_store::scan_due(uint64_t now_ms, const std::function<bool(uint64_t, const std::string&)>& visit) {
  check(room_.store().scan_graves(
      id_, now_ms, [&visit](timestamp due, std::string_view key) { return visit(due, std::string{key}); }));
}

void strong_store::clear() { batch().drop_vnode(id_); }

void strong_store::save(const std::string& state) {
  protocol::vnode_record record;
  record.state = protocol::vnode_state::complete;
  record.self = writer_;
  record.copied = state;
  batch().save_record(id_, protocol::encode(record));
}

void strong_store::drop() {
  protocol::vnode_record record;
  record.role = protocol::vnode_role::none;
  record.self = room_.self();
  batch().drop_vnode(id_);
  batch().save_record(id_, protocol::encode(record));
}

} // namespace crema
