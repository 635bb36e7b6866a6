// A request for a crdt bucket (docs/internals/convergent.md): it reads the slots that it names, runs on their join, and
// asks one owner for the dot of the resulting intent.
#include "actors/modes/eventual/eventual_operation.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/planted.hpp"

namespace crema {

namespace convergent = protocol::convergent;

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
    x.program = convergent::program::decode(request.value);
    if (!x.program)
      return fail(errc::storage_failure, "the request does not decode");
    x.selection = x.program->wanted();
  }
  if (request.what != kind::get && !request.read_only) {
    // Owners always differ under concurrent writers, and a repair would send the whole key.
    request.repair = protocol::read_repair::none;
    if (protocol::planted(protocol::bug::write_reads_one))
      request.read = {protocol::quorum_level::kind::one};
  }
  x.reads_whole =
      x.selection.empty() || request.repair.value_or(bucket->read_repair) == protocol::read_repair::foreground;
  return {};
}

/// A write needs the clock of each owner for its context, and an excerpt is hardly larger than a digest.
bool eventual_operation::needs_each_object() const {
  return convergent_ && (request.what != client_request::kind::get || !convergent_->reads_whole);
}

std::optional<convergent::write_plan> eventual_operation::plan_write(const std::string& object, uint64_t now_ms) const {
  if (convergent_->program)
    return convergent_->program->run(request.key, object, now_ms, now_ms << 20 ^ id);
  if (request.what == client_request::kind::remove)
    return convergent::plan_remove(object, now_ms);
  auto expires_at = request.ttl_ms != 0 ? protocol::expiry_after(now_ms, request.ttl_ms) : request.expires_at;
  return convergent::plan_put(object, now_ms, request.value, expires_at);
}

result<void> eventual_operation::on_convergent_read(const std::string& object) {
  auto& x = *convergent_;
  auto now_ms = context_.env->wall_ms();
  if (!x.reads_whole && !convergent::is_sufficient(object, now_ms)) {
    if (auto leading = convergent::leading_excerpt(get_->objects());
        leading && convergent::is_sufficient(*leading, now_ms))
      return on_convergent_read(std::string{*leading});
    ++counts_.whole_reads;
    x.reads_whole = read_next_ = true;
    return {};
  }
  context_.note_read(bucket->id, object.size());
  on_object(object);
  auto malformed = [] { return fail(errc::storage_failure, "a replica returned a malformed object"); };
  client_reply r;
  r.context = convergent::context_of(object).value_or(protocol::dot_clock{});
  if (request.what == client_request::kind::get) {
    auto shown = convergent::visible(object, now_ms, x.selection);
    if (!shown)
      return malformed();
    if (shown->exists)
      r.values.push_back({std::move(shown->value), shown->expires_at, shown->time, shown->omitted_bytes, shown->type});
    finish(std::move(r));
    return {};
  }
  auto has_resets = get_->answered() > 1 && convergent::upkeep_of(object).reset != 0;
  auto plan = plan_write(has_resets ? convergent::with_pending_resets(object, get_->objects()) : object, now_ms);
  if (!plan)
    return malformed();
  r.existed = existed_ = plan->existed;
  if (plan->intent.empty()) {
    if (x.program)
      r.values.push_back({std::move(plan->reply)});
    finish(std::move(r));
    return {};
  }
  reply_ = std::move(plan->reply);
  causal_context_ = std::move(r.context);
  x.adds_content = convergent::adds_content(plan->intent);
  x.intent = std::move(plan->intent);
  x.newest_read = protocol::newest_time(object);
  x.causes = convergent::causes_of(object).needed_before();
  write_next_ = true;
  return {};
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
  if (put_->replied())
    return put_->refused(owner, errc::behind, *this);
  if (x.lagging.empty())
    context_.remind(*this);
  x.lagging.insert(owner);
  context_.port.repair({{bucket->id, partition}, request.key, owner, x.dot_source, 0});
}

void eventual_operation::on_reminder() {
  if (!convergent_)
    return;
  if (protocol::planted(protocol::bug::increment_repeated) && put_ && !put_->has_dot())
    put_->refused(convergent_->dot_source, errc::incomplete, *this);
  for (auto owner : std::exchange(convergent_->lagging, {}))
    if (may_ask(owner) && context_.peers.reachable(owner))
      send_delta(owner);
}

} // namespace crema
