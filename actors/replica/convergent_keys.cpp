#include "actors/replica/convergent_keys.hpp"

#include "commands/collections/pages.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "storage/keys.hpp"
#include "storage/stored_rows.hpp"

namespace crema {

class convergent_keys::batch_rows final : public protocol::convergent::row_store {
public:
  batch_rows(group_commit& commit, std::shared_future<void>& load, held_vnode& at, const answer_fn& answer)
      : commit_(commit), load_(load), at_(at), answer_(answer), place_(storage::place_of_pages(at.node.id())) {}

  std::string get(std::string_view name) override {
    auto row = commit_.objects().try_latest(place_, name);
    if (!row) {
      load_ = commit_.objects().begin_load(place_, name);
      key_turns::end_quick_try();
      row = commit_.objects().latest(place_, name);
    }
    if (!row->what.ok())
      throw storage::rows_failed{std::move(row->what.error)};
    return std::move(row->object).value_or("");
  }
  void scan(std::string_view after, const visitor& visit) override {
    flush();
    std::string reached{after};
    auto goes_on = true;
    auto visit_warm = [&](std::string_view name, std::string_view row) { return goes_on = visit(reached = name, row); };
    auto scanned = commit_.store().scan_with_gaps(place_, after, {false}, visit_warm);
    if (scanned && !scanned->ok())
      throw storage::rows_failed{std::move(scanned->error)};
    if (scanned || !goes_on)
      return;
    key_turns::end_quick_try();
    storage::scan_rows(commit_.store(), at_.node.id(), reached, visit);
  }
  void put(std::string_view name, std::string_view row, std::string_view patch) override {
    at_.may_have_garbage |= name == ids_row;
    commit_.batch().update(place_, name, {row, patch, patch.empty()});
  }
  void put_unused(std::string_view name, std::string_view row) override {
    row.empty() ? commit_.batch().erase(place_, name) : commit_.batch().replace(place_, name, row);
    if (commit_.batch().operations() >= unused_rows_max || commit_.batch().bytes() > group_commit::batch_bytes_max())
      flush();
  }
  void flush() override {
    if (auto written = commit_.write_first(answer_); !written)
      throw storage::rows_failed{std::move(written.error().text)};
  }

  static constexpr size_t unused_rows_max = 2048;

private:
  group_commit& commit_;
  std::shared_future<void>& load_;
  held_vnode& at_;
  const answer_fn& answer_;
  vnode_id place_;
};

result<void> convergent_keys::with_rows(held_vnode& at, const answer_fn& answer,
                                        const std::function<void(protocol::convergent::row_store&)>& use) {
  try {
    batch_rows rows{commit_, row_load_, at, answer};
    use(rows);
    return {};
  } catch (storage::rows_failed& x) {
    return fail(errc::storage_failure, std::move(x.error));
  } catch (const protocol::convergent::damaged_rows&) {
    return fail(errc::storage_failure, "the rows of a large key do not decode");
  } catch (commands::request_aborted& x) { // From a damaged page.
    return fail(errc::storage_failure, std::move(x.error));
  }
}

void convergent_keys::queue(const long_request& x, std::function<bool(const answer_fn&)> serve,
                            const answer_fn& answer) {
  auto refuse = [this, x](const answer_fn& to) {
    replica_answer a;
    a.request = x.id;
    a.status = errc::busy;
    a.data = env_->name + " is busy with large keys";
    to(x.source, std::move(a));
  };
  if (turns_.is_full(x.vnode.bucket))
    return refuse(answer);
  if (uses_periods() && commit_.may_wait()) { // A coordinator of release 0.4 does not expect this answer.
    replica_answer a;
    a.request = x.id;
    a.what = replica_answer::kind::progress;
    answer(x.source, std::move(a));
  }
  constexpr std::chrono::seconds write_wait_max{
      5}; // Far less than the time after which a missing write counts as lost.
  auto until = env_->own_time() + (x.is_write ? write_wait_max : env_->config.read_timeout / 2);
  auto work = [this, refuse, until, run = std::move(serve)](const answer_fn& later) {
    if (env_->own_time() > until || !run(later))
      refuse(later);
  };
  turns_.add({x.vnode, std::move(work), {}, x.bytes, x.is_write}, answer);
}

result<std::string> convergent_keys::record_of(const held_vnode& at, std::string_view key) {
  auto stored = commit_.objects().latest(at.node.id(), key);
  CREMA_CHECK(to_result(stored.what));
  return std::move(stored.object).value_or("");
}

result<void> convergent_keys::open_record(held_vnode& at, std::string record, const answer_fn& answer,
                                          const use_fn& use) {
  return with_rows(at, answer, [&](auto& rows) {
    protocol::convergent::stored_key key{std::move(record), {&rows, env_->wall_ms(), uses_periods()}};
    use(key);
  });
}

result<void> convergent_keys::open(held_vnode& at, std::string_view key, const answer_fn& answer, const use_fn& use) {
  CREMA_TRY(auto record, record_of(at, key));
  return open_record(at, std::move(record), answer, use);
}

result<std::string> convergent_keys::stored_object(const held_vnode& at, std::string_view key) {
  auto stored = commit_.store().get(at.node.id(), key);
  if (stored.object && protocol::convergent::is_head(*stored.object))
    stored = storage::whole_object(commit_.store(), at.node.id(), *stored.object);
  CREMA_CHECK(to_result(stored.what));
  return std::move(stored.object).value_or("");
}

result<void> convergent_keys::adopt(held_vnode& at, std::string_view key, std::string_view object,
                                    const answer_fn& answer) {
  noting_sink sink{commit_.batch(), at};
  auto is_taken = true;
  if (at.node.rule() == conflict_rule::crdt)
    CREMA_CHECK(open(at, key, answer, [&](auto& x) { is_taken = at.node.adopt_convergent(key, object, x, sink); }));
  else if (object.empty())
    commit_.batch().erase(at.node.id(), key);
  else
    is_taken = at.node.adopt(key, object, sink);
  if (!is_taken)
    return fail(errc::storage_failure, "an object of the page does not decode");
  return {};
}

bool convergent_keys::sweep(const answer_fn& answer) {
  constexpr protocol::tunable<size_t> rows_max{batch_rows::unused_rows_max, 2, 20};
  for (auto& entry : vnodes_.all()) {
    auto& at = entry.second;
    if (at.node.rule() != conflict_rule::crdt || !at.may_have_garbage || turns_.holds(at.id))
      continue;
    auto swept = with_rows(at, answer, [&](auto& rows) {
      at.may_have_garbage = protocol::convergent::sweep_garbage(rows, at.swept_until, rows_max());
    });
    if (!swept) {
      at.may_have_garbage = false;
      env_->log->error("bucket {} partition {}: the rows of removed keys stay: {}", at.id.bucket, at.id.partition,
                       swept.error().text);
    }
    if (at.may_have_garbage)
      return true;
  }
  return false;
}

} // namespace crema
