// A request for a crdt bucket (docs/internals/convergent.md): it reads the slots that it names, runs on their join, and
// asks one owner for the dot of the resulting intent.
#include "actors/modes/eventual/eventual_operation.hpp"
#include "actors/modes/eventual/plan_queue.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema {

namespace convergent = protocol::convergent;

namespace {

unexpected malformed_object() { return fail(errc::storage_failure, "a replica returned a malformed object"); }

std::optional<convergent::write_plan> plan_of(const client_request& request, const convergent::program* program,
                                              std::string_view selection, std::string_view read, uint64_t now_ms,
                                              uint64_t id) {
  if (program != nullptr)
    return program->run(request.key, read, now_ms, now_ms << 20 ^ id, selection);
  if (request.what == client_request::kind::remove)
    return convergent::plan_remove(read, now_ms);
  auto expires_at = request.ttl_ms != 0 ? protocol::expiry_after(now_ms, request.ttl_ms) : request.expires_at;
  return convergent::plan_put(read, now_ms, request.value, expires_at);
}

} // namespace

struct eventual_operation::planning {
  plan_queue::job job;
  std::optional<convergent::write_plan> plan;
  bool is_done = false;
};

result<void> eventual_operation::prepare_convergent() {
  using kind = client_request::kind;
  auto& x = *convergent_;
  if (!causal_context_.empty())
    return fail(errc::invalid_context, "a crdt bucket takes no context: each write replaces what it reads");
  if (request.what == kind::get) {
    x.selection = request.sizes_only ? convergent::select_metadata() : request.value;
  } else if (request.what == kind::put || request.what == kind::remove) {
    x.selection = convergent::select_for_replacing();
  } else {
    auto program = convergent::program::decode(request.value, request.ignores_limit);
    if (!program)
      return fail(errc::storage_failure, "the request does not decode");
    x.program = std::make_shared<const convergent::program>(std::move(*program));
    x.selection = x.program->wanted();
  }
  if (request.what != kind::get && !request.read_only) {
    // Owners always differ under concurrent writers, and a repair would send the whole key.
    request.repair = protocol::read_repair::none;
    if (protocol::planted(protocol::bug::write_reads_one))
      request.read = {protocol::quorum_level::kind::one};
  }
  if (!context_.peers.ring().uses_periods()) {
    x.selection = convergent::without_extensions(x.selection);
    x.reads_whole = request.repair.value_or(bucket->read_repair) == protocol::read_repair::foreground;
  }
  x.reads_whole = x.reads_whole || x.selection.empty();
  return {};
}

result<void> eventual_operation::use_convergent_read(const std::string& object, uint64_t now_ms) {
  auto& x = *convergent_;
  x.leader.reset();
  constexpr size_t whole_read_factor = 8; // Decoding members costs far more than copying a string.
  context_.note_read(bucket->id, object.size() * (x.reads_whole ? whole_read_factor : 1));
  on_object(object);
  causal_context_ = convergent::context_of(object).value_or(protocol::dot_clock{});
  if (request.what != client_request::kind::get) {
    x.newest_read = protocol::newest_time(object);
    x.causes = convergent::causes_of(object).needed_before();
    if (auto answers = get_->objects();
        answers.size() > 1 && std::any_of(answers.begin(), answers.end(), convergent::may_have_runs))
      return plan_write(convergent::with_pending_resets(object, answers), now_ms);
    return plan_write(object, now_ms);
  }
  auto shown = convergent::visible(object, now_ms, x.selection);
  if (!shown)
    return malformed_object();
  client_reply r;
  r.context = std::move(causal_context_);
  if (shown->exists)
    r.values.push_back({std::move(shown->value), shown->expires_at, shown->time, shown->omitted_bytes, shown->type,
                        shown->is_reply, shown->members, shown->content_hash});
  finish(std::move(r));
  return {};
}

/// A large write is queued. So are small ones, once their batch of answers has become large.
result<void> eventual_operation::plan_write(const std::string& object, uint64_t now_ms) {
  constexpr protocol::tunable<size_t> large_bytes{8192, 40, 100};
  constexpr size_t large_per_batch = 8, stored_per_request_byte = 8;
  auto& x = *convergent_;
  auto bytes = (x.program ? request.value.size() : 0) + object.size() / stored_per_request_byte;
  if (std::exchange(counts_.planned_at, context_.now) != context_.now)
    counts_.planned_bytes = 0;
  counts_.planned_bytes += bytes < large_bytes() ? bytes : 0;
  if (bytes < large_bytes() && counts_.planned_bytes < large_per_batch * large_bytes())
    return on_plan(plan_of(request, x.program.get(), x.selection, object, now_ms, id));
  if (!counts_.plans)
    counts_.plans = std::make_shared<plan_queue>([env = context_.env] { return env->own_time(); });
  x.queued = std::make_shared<planning>();
  x.queued->job = [out = x.queued.get(), asked = request, program = x.program, selection = x.selection, object, now_ms,
                   number = id] {
    out->plan = plan_of(asked, program.get(), selection, object, now_ms, number);
    out->is_done = true;
  };
  counts_.plans->add(std::shared_ptr<plan_queue::job>{x.queued, &x.queued->job});
  return await_plan();
}

result<void> eventual_operation::await_plan() {
  auto waiting = std::exchange(convergent_->queued, nullptr);
  if (!may_wait_for_disk())
    return too_busy_to_plan();
  if (!waiting->is_done)
    counts_.plans->advance(context_.now);
  if (waiting->is_done)
    return on_plan(std::move(waiting->plan));
  convergent_->queued = std::move(waiting);
  waits_for_disk_ = true; // The write gets as much time as for a slow disk.
  context_.remind(*this);
  return {};
}

unexpected eventual_operation::too_busy_to_plan() const {
  return fail(errc::busy, "no turn on " + context_.env->name + " before the deadline; nothing was written");
}

result<void> eventual_operation::on_plan(std::optional<convergent::write_plan> plan) {
  if (!plan)
    return malformed_object();
  auto& x = *convergent_;
  existed_ = plan->existed || (has_removed_part() && existed_);
  x.rest = std::move(plan->rest);
  x.is_step = (!plan->reads_next.empty() || x.rest) && !plan->intent.empty();
  if (!plan->reads_next.empty()) {
    x.selection = std::move(plan->reads_next);
    read_next_ = !x.is_step;
    if (read_next_)
      return {};
  }
  if (plan->intent.empty()) {
    client_reply r;
    r.context = std::move(causal_context_);
    r.existed = existed_;
    if (x.program)
      r.values.push_back({std::move(plan->reply)});
    finish(std::move(r));
    return {};
  }
  reply_ = std::move(plan->reply);
  if (x.is_step || has_removed_part())
    x.patient_until = context_.now + patience;
  x.adds_content = convergent::adds_content(plan->intent);
  x.intent = std::move(plan->intent);
  write_next_ = true;
  return {};
}

/// The next step waits for all owners that got this one, so that none of them falls behind.
void eventual_operation::go_on_after_step() {
  if (answered || !convergent_->is_step || !put_ || !put_->replied() || !put_->done())
    return;
  convergent_->is_step = false;
  if (convergent_->rest) {
    convergent_->program = std::exchange(convergent_->rest, nullptr);
    convergent_->selection = convergent_->program->wanted();
  }
  convergent_->sent_again.clear();
  convergent_->lagging.clear();
  put_.reset();
  at_ = stage::reading;
  read_next_ = true;
}

void eventual_operation::send_intent(node_id to, bool any_time) {
  auto& x = *convergent_;
  x.dot_source = to;
  if (protocol::planted(protocol::bug::increment_repeated))
    context_.remind(*this);
  replica_op op;
  op.what = replica_op::kind::put;
  op.key = request.key;
  op.data = x.intent;
  op.time = x.newest_read;
  op.any_time = any_time;
  op.remove = !x.adds_content;
  op.has_context = !x.causes.empty();
  if (op.has_context)
    op.context = x.causes.encode();
  send(to, std::move(op));
}

/// The dot source lacks a write that was read from another owner, and has written nothing. The request starts over.
void eventual_operation::on_dot_source_behind(node_id source) {
  constexpr uint32_t restarts_max = 24; // Fewer than round() tells apart.
  auto& x = *convergent_;
  if (answered || ++x.restarts > restarts_max)
    return put_->refused(source, errc::unseen, *this);
  if (x.restarts > 1) // The first time, the write is most likely on its way.
    for (size_t i = 0; i < owners_; ++i)
      if (nodes_[i] != source && context_.peers.reachable(nodes_[i]))
        context_.port.repair({{bucket->id, partition}, request.key, source, nodes_[i], 0});
  x.is_step = false;
  x.behind = source;
  put_.reset();
  at_ = stage::reading;
  read_next_ = true;
}

/// An owner lacks a cause of the delta. That is usually on its way, so the delta is repeated once. After that the owner
/// is left to anti-entropy, unless the quorum still waits.
void eventual_operation::on_owner_behind(node_id owner) {
  auto& x = *convergent_;
  if (!may_ask(owner))
    return;
  ++counts_.early_deltas;
  if (x.sent_again.insert(owner).second)
    return send_delta(owner);
  if (put_->replied() || put_->is_spare(owner))
    return put_->refused(owner, errc::behind, *this);
  if (x.lagging.empty())
    context_.remind(*this);
  x.lagging.insert(owner);
  context_.port.repair({{bucket->id, partition}, request.key, owner, x.dot_source, 0});
}

void eventual_operation::on_reminder() {
  review_held();
  if (held_by_ != 0)
    context_.remind(*this);
  if (!convergent_)
    return;
  if (convergent_->awaits_removal)
    return await_removal();
  if (convergent_->queued) {
    if (auto taken = await_plan(); !taken)
      context_.reply_failure(*this, std::move(taken.error()));
    return go_on();
  }
  if (protocol::planted(protocol::bug::increment_repeated) && put_ && !put_->has_dot())
    put_->refused(convergent_->dot_source, errc::incomplete, *this);
  for (auto owner : convergent_->lagging)
    if (may_ask(owner) && context_.peers.reachable(owner))
      send_delta(owner);
  convergent_->lagging.clear();
}

} // namespace crema
