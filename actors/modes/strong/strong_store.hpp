// The place of a strong partition in the shard's store (protocol/modes/strong/log/log_store.hpp). Its log is kept where
// that of an eventual vnode would be, with the term of a primary in place of a replica id.
#pragma once

#include "actors/replica/partition_rules.hpp"
#include "protocol/modes/strong/eviction/shared_uses.hpp"
#include "protocol/modes/strong/log/log_store.hpp"
#include "protocol/modes/strong/primary/read_ahead.hpp"
#include "storage/pending_loads.hpp"

namespace crema {

class strong_store final : public protocol::strong::log_store {
public:
  /// The choices of a read whose record is not in memory. With the last two, a thread of the store loads the record.
  enum class if_cold : uint8_t {
    wait,    ///< Blocks the shard.
    give_up, ///< Throws not_loaded.
    pause,   ///< Ends the slices of the calling sliced_thread until the record is loaded. A scan waits instead.
  };
  struct not_loaded {
    storage::pending_loads loads; ///< The record, and others that the request is going to need.
  };
  struct read_rule {
    if_cold choice = if_cold::wait;
    protocol::strong::read_ahead* ahead = nullptr; ///< Knows the further reads of the request.
    storage::pending_loads* cold_loads = nullptr;  ///< A read() that gives up puts its loads here, and returns nothing.
  };

  strong_store(shard_context context, vnode_id id) : context_(context), id_(id), writer_(context.self()) {}

  std::string read(const std::string& key) override;
  std::optional<std::string> read_if_loaded(const std::string& name) override;
  void scan(const std::string& after,
            const std::function<bool(std::string_view key, std::string_view object)>& visit) override;
  void scan_span(const key_span& keys, size_t expected_keys, const span_visitor& visit) override;
  bool scan_if_loaded(const std::function<bool(std::string_view, std::string_view)>& visit) override;
  void probe(const std::string& after, scan_series& series,
             const std::function<bool(std::string_view, std::string_view)>& visit) override;
  void scan_pages(const std::string& after,
                  const std::function<bool(std::string_view name, std::string_view object)>& visit) override;
  void scan_log(const std::vector<protocol::dot_range>& ranges,
                const std::function<bool(protocol::strong::position at, std::string_view record)>& visit) override;
  snapshot take_snapshot() override;
  void put(const protocol::strong::key_state& x) override;
  void log(protocol::strong::position at, const std::string& record) override;
  void remove_log(uint64_t term, uint64_t first, uint64_t last) override;
  void add_due(uint64_t due_ms, const std::string& key) override;
  void remove_due(uint64_t due_ms, const std::string& key) override;
  void scan_due(const due_key& first,
                const std::function<bool(uint64_t due_ms, const std::string& key)>& visit) override;
  bool try_scan_due(const due_key& first, const std::function<bool(uint64_t, const std::string&)>& visit) override;
  bool try_load(const std::vector<std::string_view>& keys) override;
  void purge() override;
  void clear() override;
  void save(const std::string& state) override;
  void trust() override { writer_ = context_.self(); }
  void set_lost(const key_ranges& points) override { lost_ = points; }
  /// Writes the due entries of all keys again, after damage.
  void restore_due_entries();
  /// Saved records keep the replica id from before a crash of the machine, so that the next start doubts the copy too.
  void keep_writer(replica_id before_crash) { writer_ = before_crash; }
  /// Applies to the next read() or scan() alone, because a request can be interrupted only at some of its reads.
  void on_next_read(const read_rule& rule) { next_read_ = rule; }
  void set_primary(bool is_primary) { is_primary_ = is_primary; }
  /// Stores the use table for the next start.
  void save_uses(protocol::strong::shared_uses& uses);
  /// The stored table stays, for a start after a crash.
  void load_uses(protocol::strong::shared_uses& uses);
  /// The partition leaves this node.
  void drop();
  /// What could not be read looks like nothing. So nobody may be told anything more; the node stops at its next flush.
  bool has_failed() const { return failed_; }
  /// True if it has put something into the shard's batch since that was last written. Reads do not see it.
  bool has_unwritten() const { return last_batch_ == context_.batch_number() && context_.batch().operations() > 0; }

private:
  storage::store::key_ref locate(std::string_view name) const;
  void load_ahead(protocol::strong::read_ahead& ahead, const std::string& cold, storage::pending_loads& loads);
  bool try_scan(const std::string& after, storage::scan_options how,
                const std::function<bool(std::string_view, std::string_view)>& visit);
  void scan_keys(const std::string& after, scan_series* series,
                 const std::function<bool(std::string_view, std::string_view)>& visit);
  std::string name_of_uses(size_t piece) const;
  void erase_uses();
  storage::write_batch& batch();
  void check(const storage::status& what);

  shard_context context_;
  vnode_id id_;
  replica_id writer_;
  key_ranges lost_;
  std::map<std::string, std::shared_future<void>> loading_; // For read_if_loaded().
  size_t use_pieces_ = 0;                                   // The number of stored pieces of the use table.
  read_rule next_read_;
  std::optional<uint64_t> last_batch_; // The number of the last batch that it has added to.
  bool failed_ = false, reads_pages_ = false, is_primary_ = false;
};

} // namespace crema
