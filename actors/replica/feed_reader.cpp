#include "actors/replica/feed_reader.hpp"

#include "protocol/changes/leaderless_page.hpp"
#include "protocol/convergent/large/stored_key.hpp"

#include <map>

namespace crema {

namespace {

using protocol::dot_clock;
using protocol::feed_mark;

class stored_vnode final : public protocol::leaderless_source {
public:
  stored_vnode(held_vnode& at, group_commit& commit, convergent_keys& convergent, const answer_fn& answer,
               uint64_t now_ms)
      : at_(at), commit_(commit), convergent_(convergent), answer_(answer), now_ms_(now_ms) {}

  const dot_clock& clock() const override { return at_.node.clock(); }
  const dot_clock& trimmed() const override { return at_.trimmed; }
  const dot_clock& closed() const override { return at_.closed; }

  result<void> scan_log(const std::vector<protocol::dot_range>& ranges,
                        const std::function<bool(const dot&, std::string_view)>& visit) override {
    return to_result(commit_.store().scan_log(at_.node.id(), ranges, visit));
  }

  result<void> scan(const std::string& after,
                    const std::function<bool(std::string_view, std::string_view)>& visit) override {
    return to_result(commit_.store().scan_with_gaps(at_.node.id(), after, {}, visit).value());
  }

  result<std::string> read(const std::string& key) override {
    auto stored = commit_.store().get(at_.node.id(), key);
    CREMA_CHECK(to_result(stored.what));
    return std::move(stored.object).value_or("");
  }

  result<protocol::change> change_of(std::string key, std::string_view object) const override {
    auto rule = at_.node.rule();
    auto needs_clock = rule == conflict_rule::crdt && !object.empty() && !protocol::convergent::is_head(object);
    auto expanded = needs_clock ? at_.node.expanded(object, nullptr, convergent_.uses_periods()) : std::nullopt;
    auto state = protocol::change_of_object(std::move(key), rule, expanded ? *expanded : object, now_ms_);
    if (!state || (needs_clock && !expanded))
      return fail(errc::storage_failure, "a stored object does not decode");
    return std::move(*state);
  }

  result<std::optional<std::set<std::string>>> members_changed_by(const dot_clock& writes, std::string head) override {
    std::optional<std::set<std::string>> members;
    CREMA_CHECK(convergent_.open_record(at_, std::move(head), answer_,
                                        [&](const auto& key) { members = key.members_changed_by(writes); }));
    return members;
  }

private:
  held_vnode& at_;
  group_commit& commit_;
  convergent_keys& convergent_;
  const answer_fn& answer_;
  uint64_t now_ms_;
};

} // namespace

/// A dot that is not written yet may be given out again after a crash, so the mark leaves it out.
feed_mark feed_reader::mark_of(vnode_id id, uint64_t known) {
  const auto* at = vnodes_.get(id);
  if (at == nullptr)
    return {};
  auto is_source = at->role == protocol::vnode_role::owner && at->state == protocol::vnode_state::complete;
  feed_mark x{is_source ? feed_mark::kind::source : feed_mark::kind::hints, commit_.readable_clock(at->node),
              at->closed};
  if (x.clock->hash() == known)
    x.clock.reset();
  return x;
}

result<std::string> feed_reader::make_page(vnode_id id, std::string_view query, const answer_fn& answer) {
  CREMA_TRY(auto* at, vnodes_.complete_owner(id));
  auto wanted = protocol::page_query::decode(query);
  if (!wanted)
    return fail(errc::invalid_context, "the cursor does not decode");
  CREMA_CHECK(commit_.write_first(answer));
  stored_vnode source{*at, commit_, convergent_, answer, env_->wall_ms()};
  return protocol::read_leaderless_page(source, *wanted).transform([](const auto& page) { return page.encode(); });
}

void feed_reader::age_logs() {
  const auto& ring = vnodes_.ring();
  std::map<bucket_id, protocol::change_budget> budgets;
  for (const auto& b : ring.buckets)
    if (b.keeps_changes() && !b.has_primaries())
      budgets.try_emplace(b.id, b, ring.partitions());
  std::vector<held_vnode*> owned;
  for (auto& [id, at] : vnodes_.all()) {
    auto budget = budgets.find(id.bucket);
    if (budget != budgets.end() && at.role == protocol::vnode_role::owner) {
      budget->second.add(at.estimated_log_bytes());
      owned.push_back(&at);
    } else if (budget == budgets.end() && !at.closed.empty()) { // Older releases cannot read such a record.
      at.closed = {};
      vnodes_.save_record(at);
    }
  }
  for (auto* at : owned) {
    auto bytes = at->estimated_log_bytes();
    // A write ages only once all owners have it. Before that, a network partition may hide it from every consumer.
    auto stable = at->trimmed;
    stable.join(at->trim_later);
    stable.meet(at->node.clock());
    auto entries = protocol::count(stable.missing_from(at->trimmed));
    at->kept.on_time(env_->own_time(), budgets.at(at->id.bucket).limits_for(bytes), stable, at->trimmed,
                     bytes / std::max<uint64_t>(at->log_entries(), 1) * entries);
  }
}

} // namespace crema
