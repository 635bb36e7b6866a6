// The ring manager's durable state: its part in the agreement, and whether it may vote on epoch 2.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "protocol/planted.hpp"

namespace crema {

namespace {

constexpr const char* record_name = "agreement";
constexpr const char* record_base_name = "agreement-base";
constexpr const char* sealed_name = "sealed"; // Persisted. Its value is the u64 id of the sealed directory.

storage::status sync_record(storage::store& store, std::string_view record, std::optional<std::string_view> new_base) {
  auto batch = store.make_batch();
  batch->put_meta(record_name, record);
  if (new_base)
    batch->put_meta(record_base_name, *new_base);
  auto written = store.write(*batch);
  return written.ok() ? store.sync() : written;
}

} // namespace

bool ring_manager_state::persist(const protocol::agreement_record& record) {
  if (protocol::planted(protocol::bug::vote_unsaved) && record.number == newest->epoch)
    return true;
  if (!ring().stores(protocol::stored_formats[protocol::stored_format::ring_patches]))
    return note_write(save_ring_record(*store, protocol::encode(record)));
  auto [patched, new_base] = patcher.patch(record);
  auto written = sync_record(*store, patched, new_base);
  if (!written.ok())
    patcher = {};
  return note_write(written);
}

bool ring_manager_state::note_write(const storage::status& written) {
  if (!std::exchange(store_fails, !written.ok()) && store_fails)
    env->log->critical("the store failed: {}", written.error);
  return written.ok();
}

bool load_sealed(const storage::store& store, uint64_t directory) {
  auto stored = store.get_meta(sealed_name).object.value_or("");
  protocol::byte_reader in{stored};
  return in.u64() == directory && in.finished();
}

void seal(ring_manager_state& st) {
  if (st.directories.sealed || st.agreed->number() > 1)
    return;
  std::string bytes;
  protocol::byte_writer{bytes}.u64(st.directories.own);
  auto batch = st.store->make_batch();
  batch->put_meta(sealed_name, bytes);
  if (!st.note_write(st.store->write(*batch)))
    return;
  st.directories.sealed = true;
  st.agreed->set_sealed(true);
}

storage::status save_ring_record(storage::store& store, const std::string& record) {
  return sync_record(store, record, std::nullopt);
}

ring_record_result load_ring_record(const storage::store& store) {
  auto stored = store.get_meta(record_name);
  if (!stored.what.ok())
    return {std::nullopt, stored.what.error};
  if (!stored.object)
    return {};
  auto record = protocol::decode_agreement_record(*stored.object);
  if (protocol::is_patched_record(*stored.object)) {
    auto base = store.get_meta(record_base_name);
    if (!base.what.ok())
      return {std::nullopt, base.what.error};
    record = protocol::expand_record(*stored.object, base.object.value_or(""));
  }
  if (!record || !protocol::decode_ring(record->value))
    return {std::nullopt, "the stored agreement on the ring does not decode"};
  return {std::move(record), {}};
}

} // namespace crema
