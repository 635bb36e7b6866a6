#include "actors/modes/eventual/leaderless_operation.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

session_rule no_session; // Has no state.

} // namespace

void operation_part::ask_for_repair(node_id stale, node_id source) {
  context().port.repair({op_.vnode(), request().key, stale, source, 0});
}

std::string operation_part::use_format(protocol::stored_format::id format) {
  auto& gate = context().env->shared.write().formats.at(format);
  if (gate.is_enabled())
    return {};
  if (auto old = context().peers.older_than(protocol::stored_formats.at(format).first_version))
    return context().env->name_of(*old);
  auto behind = gate.state().behind;
  if (behind.empty())
    gate.wanted = true;
  return behind;
}

leaderless_operation::leaderless_operation(operation_context& context, request_state t,
                                           eventual_requests::counts& counts)
    : operation(context, std::move(t)), replicas(*this, counts), read(*this, counts), write(*this, counts),
      rule_(choose_rule({*this, counts})), session_(&no_session),
      writing_(!request.begins_with_read() && !bucket->is_convergent()) {
  replicas.place();
  if (writing_ && dot_source_may_be_silent()) {
    writing_ = false;
    read.become_probe();
  }
  if (request.write.is_local()) // Trying the bucket's R first would make the write wait for other zones.
    lower_read_quorum();
}

leaderless_operation::any_rule leaderless_operation::choose_rule(const operation_part& part) const {
  if (request.is_range)
    return make_range_rule(part);
  if (bucket->is_convergent())
    return make_convergent_rule(part);
  if (request.what == client_request::kind::amend)
    return make_amend_rule(part);
  return any_rule{std::in_place_type<plain_rule>, part};
}

/// A node that is cut off counts as up for a while. Once it has been asked for the dot, the write cannot go to another
/// owner, because it might happen twice. So a probe comes first, unless the node has just answered.
bool leaderless_operation::dot_source_may_be_silent() const {
  constexpr std::chrono::milliseconds heard_lately{5};
  const auto* dot_source = first_where(nodes_, [this](node_id x) { return context_.peers.reachable(x); });
  if (dot_source == nullptr || *dot_source == context_.env->self)
    return false;
  auto heard = context_.peers[*dot_source].heard;
  return !heard || context_.now - *heard > heard_lately;
}

void leaderless_operation::start() {
  if (session_->takes_start())
    return;
  if (context_.peers.ring().epoch > epoch_)
    replicas.place();
  if (auto started = rule().start(); !started)
    return context_.reply_failure(*this, std::move(started.error()));
  writing_ ? start_write() : read.start();
  take_next_step();
}

void leaderless_operation::start_write() {
  auto n = replicas.owners();
  if (!request.write.resolve(n, 1) || !request.write_owners.resolve(n, 0))
    return context_.refuse(*this, errc::no_quorum, fmt::format("W or PW is more than N {}", n));
  if (context_.env->time_is_disputed() && rule().sets_deadline())
    return context_.refuse(*this, errc::no_quorum,
                           "an expiry needs the members' clocks to agree: set them (NTP), or start the members that "
                           "are down. Nothing was written");
  replicas.reset(); // Late answers to the read are not awaited.
  auto needs_deadline = read.is_running() && !read.is_probe();
  writing_ = has_deadline_of_write_ = true;
  write.start(read.stop(), needs_deadline);
}

void leaderless_operation::read_again() {
  rule().before_reading_again();
  write.stop();
  writing_ = false;
  replicas.reset();
  replicas.next_round();
  read.start();
  take_next_step();
}

bool leaderless_operation::lower_read_quorum() {
  if (!request.reads_for_write() || read.is_probe())
    return false;
  std::vector<node_id> owners{nodes_.begin(), nodes_.begin() + replicas.owners()};
  auto lower =
      protocol::read_levels_within_write({context_.peers.ring(), *bucket, context_.env->self, owners},
                                         {request.read, request.read_owners}, request.write, request.write_owners);
  if (!lower)
    return false;
  request.read = lower->r;
  request.read_owners = lower->pr;
  return true;
}

void leaderless_operation::then(result<next_step> step) {
  if (!step)
    context_.reply_failure(*this, std::move(step.error()));
  else if (*step != next_step::wait)
    next_ = *step;
}

void leaderless_operation::take_next_step() {
  auto step = std::exchange(next_, next_step::wait);
  // The next step of a removal waits for all owners that got this one, so that none of them falls behind.
  if (step == next_step::read_again || (!answered && write.is_running() && rule().is_step() && write.done()))
    read_again();
  else if (step == next_step::begin_write)
    start_write();
}

void leaderless_operation::finish(client_reply r) {
  if (!session_->takes_reply(r))
    context_.reply(*this, std::move(r));
}

void leaderless_operation::on_answer(node_id from, replica_answer answer) {
  if (session_->takes_answer(answer) || (answer.what == replica_answer::kind::progress && rule().on_progress()))
    return;
  if (!writing_)
    rule().before_read_answer(from, answer);
  replicas.note_answer(from, answer);
  if (answer.what == replica_answer::kind::refused && answer.status == errc::stale_epoch && !answered) {
    if (!writing_ || !write.replaces_stale_dot_source(from))
      context_.port.want_ring(); // The request waits for the newer ring, or for its deadline.
  } else if (writing_) {
    session_->before_write_answer(from, answer);
    write.on_answer(from, answer);
    session_->after_quorum_event();
  } else {
    session_->before_read_answer(from, answer);
    read.on_answer(from, answer);
  }
  take_next_step();
}

void leaderless_operation::on_arrived(node_id node) {
  writing_ ? write.on_arrived(node) : read.on_arrived(node);
  take_next_step();
}

void leaderless_operation::on_lost(node_id node) {
  session_->before_loss(node);
  writing_ ? write.on_lost(node) : read.on_lost(node);
  take_next_step();
  session_->after_quorum_event();
}

void leaderless_operation::on_repaired(const repair_done& ended) {
  if (writing_)
    return;
  read.note_repaired(ended);
  if (auto step = rule().on_repaired(ended))
    then(*step);
  else
    read.on_repaired(ended);
  take_next_step();
}

void leaderless_operation::on_ring() {
  if (session_->takes_ring())
    return;
  replicas.rebase();
  writing_ ? write.on_ring() : read_again();
  take_next_step();
  session_->after_quorum_event();
}

void leaderless_operation::hedge(bool soon) {
  read.hedge(soon);
  take_next_step();
}

void leaderless_operation::on_reminder() {
  write.on_reminder();
  then(rule().on_reminder());
  if (next_ != next_step::wait)
    take_next_step();
  session_->after_reminder();
}

bool leaderless_operation::take_more_time() {
  auto waits = read.take_extension() && !has_deadline_of_write();
  if (answered)
    return false;
  if (waits || rule().is_patient())
    return true;
  auto reads_again = read.is_running() && !read.quorum().replied() && lower_read_quorum();
  if (reads_again)
    read_again();
  return reads_again;
}

void leaderless_operation::on_deadline() {
  if (session_->takes_deadline())
    return;
  if (!rule().on_deadline())
    writing_ ? write.on_deadline() : read.on_deadline();
  session_->after_deadline();
}

void leaderless_operation::explain(explanation::fields& summary) const {
  write.explain(summary);
  if (request.begins_with_read()) {
    read.explain(summary);
    session_->explain(summary);
  }
}

} // namespace crema
