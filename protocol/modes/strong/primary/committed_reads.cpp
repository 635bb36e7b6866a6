#include "protocol/modes/strong/primary/committed_reads.hpp"

#include "protocol/data/object.hpp"
#include "protocol/modes/strong/eviction/request_uses.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/primary/range_read.hpp"
#include "protocol/modes/strong/primary/read_ahead.hpp"

namespace crema::protocol::strong {

namespace {

/// Keys as they were after the last committed entry, as long as nobody asks for one that has changed since.
class committed_keys final : public stored_keys {
public:
  committed_keys(replica_parts& replica, position committed, wall_time wall, uint64_t margin_ms, request_budget& budget,
                 committed_versions* versions)
      : settings_(replica.settings), store_(replica.store), prepared_(replica.copy.transactions()), budget_(budget),
        removals_(replica.copy.removals()), versions_(versions), committed_(committed),
        newest_(replica.copy.last_purge()), wall_(wall), margin_ms_(margin_ms) {}

  std::optional<entry> read(const std::string& key) override {
    if (!settings_.is_whole_bucket() && !settings_.has_key(key)) {
      sure_ = false;
      return std::nullopt;
    }
    sure_ = sure_ && (!prepared_.is_prepared(key) || planted(bug::prepared_key_served));
    budget_.before_checked_read();
    auto object = store_.read(key);
    auto x = decode_lww(object);
    auto changed = x ? position{x->id.replica, x->id.counter} : removals_.last_of(key);
    if (const auto* older = committed_ < changed && versions_ != nullptr ? versions_->find(key, committed_) : nullptr) {
      object = older->object;
      x = decode_lww(object);
      changed = older->at;
    }
    if (!x || type_of(*x) == commands::value_type::hash)
      deadlines_.passed = wall_.ms + margin_ms_ - 1;
    if (!x) {
      if (!planted(bug::round_ignores_removal))
        note(changed);
      return std::nullopt;
    }
    auto changes_at = planted(bug::backup_ignores_field_deadlines) ? x->expires_at : deadlines_of(*x).changes_at;
    sure_ = sure_ && !is_near(changes_at);
    deadlines_.merge({0, changes_at});
    note(changed);
    return entry_of(*x);
  }

  /// A removed key leaves no stamp, so the last removal of any key counts as a change of the range.
  reply read_range(std::string_view encoded_query, keyspace& keys) {
    range_read page{encoded_query, settings_, wall_.ms};
    sure_ = sure_ && (!prepared_.is_prepared(page.query().keys) || planted(bug::range_ignores_prepared));
    note(removals_.last());
    budget_.before_read();
    store_.scan_span(page.query().keys, page.query().limit, [&](std::string_view key, std::string_view object) {
      auto x = decode_lww(object);
      if (!sure() || !page.add_stored(key, x))
        return false;
      if (x) {
        sure_ = sure_ && !is_near(deadlines_of(*x).changes_at);
        note({x->id.replica, x->id.counter});
      }
      return true;
    });
    if (!sure())
      throw commands::request_aborted{};
    return page.finish(keys, [](const std::string& /*key*/, expiry_ms /*ends_at*/) { return false; });
  }

  /// A log entry may be written between two reads, so a page can be newer than its head, or gone.
  std::string read_page(const std::string& name) override {
    budget_.before_read();
    auto record = store_.read(full_page_name(name));
    auto page = decode_page(record);
    if (!page || !sure() || committed_ < position{page->stamp.replica, page->stamp.counter})
      throw commands::request_aborted{};
    note({page->stamp.replica, page->stamp.counter});
    record.erase(0, record.size() - page->body.size());
    return record;
  }
  work_meter& meter() override { return budget_; }
  bool sure() const { return (sure_ && newest_ <= committed_) || planted(bug::reads_uncommitted); }
  position newest() const { return newest_; }
  expiry_bounds deadlines() const { return deadlines_; }

private:
  void note(position changed) { newest_ = std::max(newest_, changed); }
  /// The primary's clock decides whether it has expired, and a PERSIST that came in time may still be on its way.
  bool is_near(expiry_ms x) const { return x != 0 && (!wall_.confirmed || x < wall_.ms + margin_ms_); }

  const partition_settings& settings_;
  log_store& store_;
  const transaction_records& prepared_;
  request_budget& budget_;
  const recent_removals& removals_;
  committed_versions* versions_;
  position committed_, newest_;
  wall_time wall_;
  uint64_t margin_ms_;
  expiry_bounds deadlines_;
  bool sure_ = true;
};

} // namespace

std::optional<reply> read_at(replica_parts& replica, const request& x, position committed, wall_time wall,
                             request_budget& budget, committed_versions* versions) {
  auto found = read_stamped(replica, x, committed, wall, wall_time::clocks_apart_ms, budget, versions);
  return found ? std::optional{std::move(found->told)} : std::nullopt;
}

std::optional<stamped_reply> read_stamped(replica_parts& replica, const request& x, position committed, wall_time wall,
                                          uint64_t margin_ms, request_budget& budget, committed_versions* versions) {
  if (replica.copy.has_flush_mark() || committed < replica.copy.last_purge())
    return std::nullopt;
  read_ahead ahead{budget, replica.settings, wall, {&x.commands}};
  committed_keys stored{replica, committed, wall, margin_ms, budget, versions};
  request_uses uses{replica, x, wall.ms};
  auto options = replica.next_options();
  options.uses = &uses;
  keyspace keys{stored, wall.ms, options};
  commands::reply_items replies{keys.meter()};
  try {
    replies.reserve(x.commands.size());
    for (const auto& args : x.commands)
      replies.add(internal::is_span(args) ? stored.read_range(args[1], keys) : commands::run(args, keys));
  } catch (const commands::request_aborted&) {
    return std::nullopt;
  }
  if (!stored.sure() || replies.size() == 0 || budget.lacks_record())
    return std::nullopt;
  uses.record();
  auto all = replies.take();
  return stamped_reply{std::move(x.transaction ? all : all.items.front()),
                       planted(bug::round_reads_newer_key) ? position{} : stored.newest(), stored.deadlines()};
}

} // namespace crema::protocol::strong
