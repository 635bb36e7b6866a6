#include "apps/simulation/world/watched_store.hpp"

#include "apps/simulation/checkers/refill_watch.hpp"
#include "protocol/agreement/patched_record.hpp"
#include "protocol/changes/repair_mark.hpp"
#include "protocol/convergent/object.hpp"

namespace crema::simulation {

namespace {

using storage::status;

class watched_batch final : public storage::write_batch {
public:
  struct name {
    dot id;
    vnode_id vnode;
    std::string key, delta;
  };
  watched_batch(std::unique_ptr<storage::write_batch> i, replica_id self) : inner(std::move(i)), self_(self) {}

  void merge(vnode_id vnode, std::string_view key, std::string_view operand) override {
    merged_ = {{}, vnode, std::string{key}, std::string{operand}};
    note_object(vnode, key, operand);
    inner->merge(vnode, key, operand);
  }
  void merge_known(vnode_id vnode, std::string_view key, std::string_view operand, std::string_view object) override {
    merged_ = {{}, vnode, std::string{key}, std::string{operand}};
    note_object(vnode, key, object);
    inner->merge_known(vnode, key, operand, object);
  }
  /// A vnode that names a write merges its delta and logs its dot, in this order; pages and copies do not.
  void log(vnode_id vnode, const dot& d, std::string_view key) override {
    if (key.empty() && !protocol::is_repair_id(d.replica))
      closed.emplace_back(d, vnode_at(vnode));
    if (d.replica == self_ && merged_.vnode == vnode && merged_.key == key)
      names.push_back({d, vnode_at(vnode), merged_.key, merged_.delta});
    merged_ = {};
    inner->log(vnode, d, key);
  }
  void add_due(vnode_id vnode, timestamp due, std::string_view key) override { inner->add_due(vnode, due, key); }
  void trim_log(vnode_id vnode, const protocol::dot_range& dots) override { inner->trim_log(vnode, dots); }
  void replace(vnode_id vnode, std::string_view key, std::string_view object) override {
    note_object(vnode, key, object);
    inner->replace(vnode, key, object);
  }
  void erase(vnode_id vnode, std::string_view key) override { inner->erase(vnode, key); }
  void remove_due(vnode_id vnode, timestamp due, std::string_view key) override { inner->remove_due(vnode, due, key); }
  void drop_vnode(vnode_id vnode) override {
    dropped.push_back(vnode);
    inner->drop_vnode(vnode);
  }
  void drop_objects(vnode_id vnode) override { inner->drop_objects(vnode); }
  void save_record(vnode_id vnode, std::string_view record) override { inner->save_record(vnode, record); }
  void save_clock(vnode_id vnode, const protocol::dot_clock& clock) override {
    saves_clock = true;
    inner->save_clock(vnode, clock);
  }
  void put_meta(std::string_view key, std::string_view value) override {
    if (key == "agreement")
      agreement = std::string{value};
    inner->put_meta(key, value);
  }
  size_t operations() const override { return inner->operations(); }
  size_t bytes() const override { return inner->bytes(); }
  void clear() override {
    inner->clear();
    names.clear();
    closed.clear();
    dropped.clear();
    saves_clock = false;
    removals.clear();
    agreement.reset();
  }

  std::unique_ptr<storage::write_batch> inner;
  std::vector<name> names;
  std::vector<vnode_id> dropped;
  bool saves_clock = false;
  std::vector<std::pair<dot, vnode_id>> closed;
  std::vector<std::tuple<vnode_id, std::string, protocol::dot_clock>> removals; // Of whole convergent keys.
  std::optional<std::string> agreement;                                         // The record of it.

private:
  void note_object(vnode_id vnode, std::string_view key, std::string_view object) {
    if (protocol::convergent::is_object(object))
      if (auto seen = protocol::convergent::context_of(object); seen && !seen->empty())
        removals.emplace_back(vnode, key, std::move(*seen));
  }

  replica_id self_;
  name merged_;
};

class watched_store final : public storage::store {
public:
  watched_store(std::unique_ptr<storage::store> inner, replica_id self, std::shared_ptr<store_watcher> watcher)
      : inner_(std::move(inner)), self_(self), watcher_(std::move(watcher)) {}

  std::unique_ptr<storage::write_batch> make_batch() const override {
    return std::make_unique<watched_batch>(inner_->make_batch(), self_);
  }
  status write(storage::write_batch& batch) override {
    if (!watcher_->alive())
      return {"the process is dead"};
    if (!watcher_->has_room())
      watcher_->block_for_room();
    auto& mine = dynamic_cast<watched_batch&>(batch);
    std::optional<refill_watch> refills;
    if (mine.saves_clock && !mine.dropped.empty()) // The last batch of a refill does both.
      refills.emplace(*inner_);
    auto written = inner_->write(*mine.inner);
    if (!written.ok())
      return written;
    if (refills)
      for (const auto& [vnode, d] : refills->lost_writes(*inner_))
        watcher_->lost_in_refill(d, vnode);
    for (auto place : mine.dropped)
      watcher_->scans().erase(place);
    for (const auto& n : mine.names)
      watcher_->named(n.id, n.vnode, n.key, n.delta);
    for (const auto& [d, vnode] : mine.closed)
      watcher_->closed(d, vnode);
    for (const auto& [vnode, key, seen] : mine.removals)
      for (const auto& [place, clock] : inner_->load_clocks().clocks)
        if (place == vnode && !clock.covers(seen))
          watcher_->removed_ahead(key);
    if (mine.agreement)
      watcher_->agreed(expanded(*mine.agreement));
    return written;
  }
  std::optional<status> try_write(storage::write_batch& batch) override {
    return watcher_->has_room() ? std::optional{write(batch)} : std::nullopt;
  }
  void write_later(std::shared_ptr<storage::write_batch> batch, std::function<void(status)> done) override {
    watcher_->write_later([this, batch = std::move(batch), done = std::move(done)] { done(write(*batch)); });
  }
  status sync() override {
    if (watcher_->alive())
      watcher_->block_in_sync();
    return end_sync();
  }
  void sync_later(const std::function<void(status)>& done) override {
    watcher_->sync_later([this, done] { done(end_sync()); });
  }
  void request_sync() override {
    watcher_->sync_later([inner = inner_] { inner->request_sync(); });
  }
  uint64_t written() const override { return inner_->written(); }
  status health() const override { return inner_->health(); }
  uint64_t synced() const override { return inner_->synced(); }
  read_result get(vnode_id vnode, std::string_view key) const override { return inner_->get(vnode, key); }
  /// Some reads are cold, so that requests are given up and repeated. At most one is between two writes, because a
  /// request that is given up many times would run in slices of real time.
  std::optional<read_result> try_get(vnode_id vnode, std::string_view key) const override {
    constexpr uint64_t cold_every = 8;
    if (++reads_ % cold_every == 0 && std::exchange(cold_at_, written()) != written())
      return std::nullopt;
    return get(vnode, key);
  }
  std::vector<read_result> get_many(const std::vector<key_ref>& keys) const override { return inner_->get_many(keys); }
  status scan(vnode_id vnode, std::string_view after,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    auto bad = watcher_->scans().find(vnode);
    if (bad == watcher_->scans().end())
      return inner_->scan(vnode, after, visit);
    auto has_failed = false;
    auto scanned = inner_->scan(vnode, after, [&, how = bad->second](std::string_view key, std::string_view object) {
      if (!how.is_damaged(key))
        return visit(key, object);
      has_failed = how.what == bad_scan::kind::fails;
      return how.what == bad_scan::kind::skips;
    });
    return has_failed ? status{"memory: cannot scan: injected fault"} : scanned;
  }
  /// Like reads of single keys, the range reads of clients meet no bad scans, and some of them are cold.
  std::optional<status> scan_span(vnode_id vnode, const key_span& keys, bool may_wait,
                                  const span_visitor& visit) const override {
    return may_wait || try_get(vnode, keys.low) ? inner_->scan_span(vnode, keys, true, visit) : std::nullopt;
  }
  status scan_log(vnode_id vnode, const std::vector<protocol::dot_range>& ranges,
                  const std::function<bool(const dot&, std::string_view)>& visit) const override {
    return inner_->scan_log(vnode, ranges, visit);
  }
  status scan_due_entries_from(vnode_id vnode, const due_entry& first, timestamp until,
                               const std::function<bool(timestamp, std::string_view)>& visit) const override {
    return inner_->scan_due_entries_from(vnode, first, until, visit);
  }
  clocks_result load_clocks() const override { return inner_->load_clocks(); }
  records_result load_records() const override { return inner_->load_records(); }
  read_result get_meta(std::string_view name) const override { return inner_->get_meta(name); }

private:
  std::string expanded(const std::string& record) const {
    auto whole = protocol::expand_record(record, inner_->get_meta("agreement-base").object.value_or(""));
    return whole ? encode(*whole) : record;
  }

  status end_sync() {
    if (!watcher_->alive())
      return {"the process is dead"};
    auto synced = inner_->sync();
    if (synced.ok())
      watcher_->synced();
    return synced;
  }

  std::shared_ptr<storage::store> inner_;
  replica_id self_;
  std::shared_ptr<store_watcher> watcher_;
  mutable uint64_t reads_ = 0;
  mutable uint64_t cold_at_ = 0; // The value of written() at the last cold read.
};

} // namespace

std::shared_ptr<storage::store> watch_store(std::unique_ptr<storage::store> inner, replica_id self,
                                            std::shared_ptr<store_watcher> watcher) {
  return std::make_shared<watched_store>(std::move(inner), self, std::move(watcher));
}

} // namespace crema::simulation
