#include "actors/modes/eventual/plain_rule.hpp"

#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/data/outline.hpp"
#include "protocol/data/sibling_bounds.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema {

plain_rule::plain_rule(const operation_part& part) : operation_part(part), has_context_(request().context.has_value()) {
  if (request().context)
    replaced_ = std::move(*request().context);
}

void plain_rule::take_object(const std::string& object) {
  if (request().reads_values())
    context().note_read(op_.bucket->id, object.size());
  op_.session().on_object(object);
}

result<next_step> plain_rule::after_read(const std::string& object) {
  take_object(object);
  client_reply r;
  if (!read_values(object, r)) {
    op_.replicas.set_refusal("a replica returned a malformed object");
    op_.read.reply_failed(errc::storage_failure, {op_.read.quorum().required(), op_.read.quorum().answered()});
    return next_step::wait;
  }
  if (request().what == client_request::kind::get) {
    op_.finish(std::move(r));
    return next_step::wait;
  }
  existed_ = existed_ || !r.values.empty();
  if (request().keeps_expiry && !r.values.empty())
    request().expires_at = r.values.front().expires_at;
  if (op_.bucket->conflict == conflict_rule::siblings && !std::exchange(has_context_, true)) {
    if (!adds_data() && !existed_ && op_.read.fails_without_owner())
      return next_step::wait;
    replaced_.join(r.context);
  }
  return next_step::begin_write;
}

/// Adds the values that have not expired to `r`, newest first. @returns false if the object is malformed.
bool plain_rule::read_values(const std::string& object, client_reply& r) const {
  if (object.empty())
    return true;
  auto well_formed = true;
  auto now_ms = protocol::planted(protocol::bug::expired_revived) ? 0 : context().env->wall_ms();
  auto add = [&](std::string_view value, protocol::expiry_ms expires_at, timestamp time) {
    if (request().reads_values())
      return void(r.values.push_back({std::string{value}, expires_at, time}));
    auto size = protocol::size_in_outline(value);
    well_formed = well_formed && size;
    r.values.push_back({{}, expires_at, time, size.value_or(0)});
  };
  if (op_.bucket->conflict == conflict_rule::lww) {
    auto x = protocol::decode_lww(object);
    if (x && !x->tombstone && !protocol::expired(x->expires_at, now_ms))
      add(x->value, x->expires_at, x->time);
    return x && well_formed;
  }
  auto x = protocol::view_siblings(object);
  if (!x)
    return false;
  protocol::keep_live_siblings(*x, now_ms);
  for (const auto& s : x->siblings)
    add(s.value, s.expires_at, s.time);
  r.context = std::move(x->seen);
  return well_formed;
}

bool plain_rule::adds_data() const { return request().what == client_request::kind::put; }

void plain_rule::also_replace(const protocol::dot_clock& writes) {
  replaced_.join(writes);
  existed_ = existed_ || !writes.empty();
}

void plain_rule::prepare_put(node_id /*to*/, replica_op& op) {
  op.remove = request().what == client_request::kind::remove;
  op.has_context = has_context_ && !protocol::planted(protocol::bug::context_dropped);
  op.ignores_limit = request().ignores_limit;
  if (has_context_)
    op.context = replaced_.encode();
  op.data = request().value; // A copy, because another dot source may have to be asked.
  op.expires_at = request().expires_at;
  if (op.expires_at != 0)
    op.ttl_ms = protocol::time_left(op.expires_at, context().env->wall_ms());
}

/// A write that took its context from a read has met newer siblings of concurrent writers, and reads again.
std::optional<result<next_step>> plain_rule::on_write_answer(node_id /*from*/, replica_answer& answer) {
  auto is_full = answer.status == errc::too_many_siblings || answer.status == errc::too_big;
  if (!is_full || !request().read_first || request().context || op_.write.has_dot() || op_.answered ||
      op_.bucket->conflict != conflict_rule::siblings || ++rereads_ > rereads_max)
    return std::nullopt;
  has_context_ = false;
  return next_step::read_again;
}

void plain_rule::after_write(dot given) { op_.finish(acknowledgement(given)); }

client_reply plain_rule::acknowledgement(dot given) {
  client_reply r;
  r.written = given;
  r.existed = existed_;
  if (op_.bucket->conflict != conflict_rule::lww) {
    r.context = std::move(replaced_);
    if (r.context.count_gaps() > protocol::context_gaps_closed()) // The dot source may have closed them.
      if (auto delta = protocol::view_siblings(op_.write.delta()))
        r.context.join(delta->seen);
    if (r.context.count_gaps() > protocol::context_gaps_max)
      r.context.remove_oldest_interval();
    r.context.add(given);
  }
  return r;
}

} // namespace crema
