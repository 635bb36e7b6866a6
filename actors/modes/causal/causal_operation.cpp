#include "actors/modes/causal/causal_operation.hpp"

#include "actors/coordinator/exchange_log.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::planted;

namespace {

constexpr uint32_t doublings_max = 4; // Of the pause between two tries.
constexpr std::chrono::milliseconds heard_lately{5};

} // namespace

causal_operation::causal_operation(operation_context& context, request_state t, eventual_requests::counts& counts,
                                   causal_requests::session_counts& sessions)
    : eventual_operation(context, std::move(t), counts), sessions_(sessions),
      latest_(request.what == client_request::kind::get ? 0 : request.seen.latest) {
  past_.absorb(request.seen.past);
  if (!writing())
    wanted_.absorb(request.seen.of_key);
  marks_ = request.what == client_request::kind::get ? wanted_.marks() : past_.marks();
  wanted_.marks() = past_.marks() = {};
  if (request.seen.latest == 0)
    marks_.sole_source = protocol::session_marks::any_source;
  if (request.what == client_request::kind::get)
    mark_.settled = context_.env->shared->settled.get().until;
  reads_blind_ = writing() && dot_source_may_be_silent();
  if (reads_blind_)
    look_for_dot_source();
}

/// A node that is cut off counts as up for a while. A write that it is asked to name cannot go to another owner: it
/// might happen twice.
bool causal_operation::dot_source_may_be_silent() const {
  auto dot_source =
      std::find_if(nodes_.begin(), nodes_.end(), [this](node_id x) { return context_.peers.reachable(x); });
  if (dot_source == nodes_.end() || *dot_source == context_.env->self)
    return false;
  auto heard = context_.peers[*dot_source].heard;
  return !heard || context_.now - *heard > heard_lately;
}

bool causal_operation::has_absent_owner() const {
  return std::any_of(nodes_.begin(), nodes_.end(), [this](node_id x) { return !context_.peers[x].usable; });
}

bool causal_operation::is_outdated(const protocol::ring& ring) const {
  return awaits_ring_ || ring.last_vacating > epoch_ || eventual_operation::is_outdated(ring);
}

void causal_operation::start() {
  awaits_ring_ = context_.peers.ring().epoch < marks_.vacating;
  if (awaits_ring_) {
    set_nodes({});
    return context_.port.want_ring();
  }
  if (request.seen.pause_ms > 0) {
    replica_op op;
    op.what = replica_op::kind::pause;
    op.bucket = bucket->id;
    op.partition = partition;
    op.key = request.key;
    op.ttl_ms = request.seen.pause_ms;
    for (auto node : context_.peers.owners_of(partition, *bucket))
      if (context_.peers.reachable(node) && context_.peers[node].version >= first_with_pauses)
        context_.port.send(node, op);
  }
  eventual_operation::start();
}

std::string causal_operation::past_to_store() {
  if (!bucket->is_convergent()) { // A convergent object keeps the dependencies of what was read.
    past_.absorb(read_);
    past_.join(shown_);
  }
  if (past_.writes() > settled_table::exact_writes_max()) {
    auto& shared = context_.env->shared.write();
    shared.settled.condense(past_, context_.peers.ring());
    if (auto& format = shared.formats.at(protocol::stored_format::summaries);
        !format.is_enabled() && has_absent_owner())
      format.wanted = true;
  }
  if (!read_.empty())
    past_.shrink(protocol::past::joined_bytes_max());
  return past_.encode();
}

void causal_operation::prepare(replica_op& op) {
  // With all owners up, a replica that recovers from a crash is about to be complete, and others have newer values.
  if (op.what != replica_op::kind::apply && has_absent_owner()) {
    op.sole_source = reads_blind_ && !op.gives() ? protocol::session_marks::any_source : marks_.sole_source;
    if (!op.gives())
      op.time = std::max(latest_, request.seen.latest);
  }
  if (op.what == replica_op::kind::put) {
    op.past = planted(bug::past_not_stored) ? std::string{} : past_to_store();
    op.time = planted(bug::time_of_session_ignored) ? op.time
                                                    : std::max({op.time, latest_, protocol::newest_of_past(op.past)});
    op.link = std::exchange(link.name, 0); // Pipelined writes depend on the first attempt only.
    op.after = link.after;
  } else if (op.what != replica_op::kind::apply) {
    op.has_context = true;
    op.context = wanted_.of_partition(vnode()).encode();
    op.past = wanted_.encode();
  }
}

void causal_operation::note_source(const replica_answer& answer) {
  auto source = answer.sole_source.value_or(0);
  marks_.sole_source =
      marks_.sole_source == source || marks_.sole_source == protocol::session_marks::any_source ? source : 0;
}

// -- Reading --------------------------------------------------------------------------------------------------------

void causal_operation::on_read_answer(node_id from, replica_answer& answer) {
  auto refused = answer.what == replica_answer::kind::refused;
  if (refused && answer.status == errc::behind) {
    ++sessions_.behind;
    behind_.insert(from);
  } else if (refused) {
    met_incomplete_ = met_incomplete_ || answer.status == errc::incomplete;
  } else {
    note_source(answer);
    fresh_ = fresh_ || answer.fresh;
    // Several answers share no moment, and a replica that recovers may lack what its other answers depend on.
    mark_.moment = has_it_ || answer.sole_source ? operation_context::new_moment() : context_.moment;
    has_it_ = from;
    behind_.erase(from);
  }
  if (has_it_)
    for (auto stale : behind_)
      if (repaired_.insert(stale).second)
        context_.port.repair({vnode(), request.key, stale, *has_it_, 0});
  eventual_operation::on_read_answer(from, answer);
}

/// What was read is seen from now on, and what its writer had seen.
void causal_operation::on_object(const std::string& object) {
  mark_.written = protocol::newest_time(object);
  latest_ = std::max(latest_, mark_.written);
  auto more = planted(bug::past_not_taken) ? std::string{} : protocol::past_of(object);
  if (fresh_)
    for (const auto& [id, time] : protocol::writes_in(object))
      shown_.add(vnode(), request.key, id, time);
  if (more.empty())
    return;
  if (protocol::past::has_summaries(more)) // It names no keys, so the session has to check its other reads again.
    mark_.moment = operation_context::new_moment();
  if (!bucket->is_convergent()) // Each owner of a convergent key makes its own summaries.
    mark_.written = std::max(mark_.written, protocol::newest_of_past(more));
  latest_ = std::max(latest_, mark_.written);
  read_ = protocol::join_pasts(read_, more);
}

/// Nobody who could be asked has all that the session has seen: somebody may learn it, or come back.
void causal_operation::reply_failed(errc why, const protocol::shortfall& missing) {
  auto overwrites =
      bucket->conflict == conflict_rule::lww && request.read_first && request.what != client_request::kind::amend;
  auto tries_blind = overwrites && met_incomplete_ && !std::exchange(reads_blind_, true);
  if (writing() || (behind_.empty() && !tries_blind))
    return eventual_operation::reply_failed(why, missing);
  if (request.what != client_request::kind::get && !bucket->is_convergent())
    write_unseen();
  sessions_.waits += tries_ == 0 ? 1 : 0;
  pause_ = 1U << std::min(tries_++, doublings_max);
  context_.remind(*this);
}

/// A write reads what there is next time, and replaces what its session has seen of the key as well. But if the session
/// does not know any more which of its writes are of this key, siblings of others might be among them: then it waits.
void causal_operation::write_unseen() {
  auto seen = wanted_.exactly_of_key(vnode(), request.key);
  if (bucket->conflict == conflict_rule::siblings &&
      !(seen.covers(wanted_.of_partition(vnode())) && wanted_.summaries().empty()))
    return;
  also_replace(seen);
  wanted_ = {};
}

/// A chain waits for the other owners as long as its writes would have one by one. Under load that keeps its dots out
/// of the next chain's values.
void causal_operation::on_reminder() {
  eventual_operation::on_reminder();
  if (written_)
    return link.chain != nullptr && ++lingered_ < link.chain->size() ? context_.remind(*this) : finish_write();
  if (pause_ == 0)
    return; // It reads.
  if (--pause_ > 0)
    return context_.remind(*this);
  repaired_.clear();
  read_again();
}

void causal_operation::on_deadline() {
  if (answered)
    return;
  if (awaits_ring_) {
    ++sessions_.unseen;
    return context_.refuse(
        *this, errc::unseen,
        fmt::format("this session has seen epoch {}, which {} does not know yet", marks_.vacating, context_.env->name));
  }
  if (written_)
    return finish_write();
  if (!writing() && (pause_ > 0 || !behind_.empty())) // Those who were behind may be gone by now.
    return reply_unseen();
  met_incomplete_ = false; // No time is left for a blind read.
  eventual_operation::on_deadline();
  if (written_) // By those who had it.
    finish_write();
}

/// What was acknowledged by the owners of before has been answered, and says nothing of those of now.
void causal_operation::on_ring() {
  if (awaits_ring_)
    return start();
  spans_rings_ = writing();
  if (written_)
    return finish_write();
  pause_ = 0;
  eventual_operation::on_ring();
  look_who_has_it();
}

void causal_operation::count_wait() {
  if (tries_ > 0)
    sessions_.waited += context_.now - began;
}

void causal_operation::reply_unseen() {
  count_wait();
  ++sessions_.unseen;
  std::vector<node_id> others;
  std::vector<std::string> who;
  for (auto node : context_.peers.owners_of(partition, *bucket))
    if (behind_.count(node) > 0)
      who.push_back(context_.env->name_of(node) + " lacks it");
    else
      others.push_back(node);
  if (auto missing = missing_nodes(std::move(others)); !missing.empty())
    who.push_back(std::move(missing));
  auto seen = wanted_.of_partition(vnode());
  context_.refuse(*this, errc::unseen,
                  fmt::format("waited {} ms for what this session has seen of the key ({}){}{}",
                              context_.env->config.read_timeout.count(),
                              seen.empty() ? "writes that absent members lack" : in_words(seen),
                              who.empty() ? "" : ": ", fmt::join(who, ", ")));
}

// -- Writing --------------------------------------------------------------------------------------------------------

/// Only the replica behind which a pipelined write was sent knows its dependencies.
void causal_operation::send_put(node_id to, timestamp after, bool any_time) {
  if (link.after != 0 && to != context_.env->self)
    return context_.withdraw(*this);
  eventual_operation::send_put(to, after, any_time);
}

void causal_operation::on_answer(node_id from, replica_answer answer) {
  if (link.after != 0 && writing() && !answered) {
    if (answer.what != replica_answer::kind::given)
      return context_.withdraw(*this);
    link.after = 0;
    past_.absorb(protocol::past_of(answer.data)); // For a second round.
  }
  eventual_operation::on_answer(from, std::move(answer));
}

void causal_operation::on_write_answer(node_id from, replica_answer& answer) {
  auto is_given = answer.what == replica_answer::kind::given;
  if (is_given) {
    acked_ = 0;
    clock_lead_ = 0;
    note_source(answer);
  }
  if (((is_given && answer.durable) || answer.what == replica_answer::kind::written) && may_ask(from)) {
    acked_ |= 1U << index_of(from);
    clock_lead_ = std::max(clock_lead_, answer.clock_lead);
    met_cut_off_mark_ = met_cut_off_mark_ || answer.has_cut_off_mark;
  }
  eventual_operation::on_write_answer(from, answer);
  look_who_has_it();
}

void causal_operation::on_lost(node_id node) {
  behind_.erase(node);
  eventual_operation::on_lost(node);
  look_who_has_it();
}

bool causal_operation::is_everywhere() const {
  if (planted(bug::settled_by_two) && owners() > 2 && !others_may_answer())
    return true;
  // A marked owner could lose the write in a power failure, and then serve without meeting the other zones.
  auto is_remote = [this](node_id x) { return context_.peers.distances().is_remote(x); };
  if (met_cut_off_mark_ && std::any_of(nodes_.begin(), nodes_.end(), is_remote))
    return false;
  return all_have_it() && !is_outdated(context_.peers.ring());
}

void causal_operation::note_present() {
  auto acked = std::exchange(acked_, 0);
  if (acked == 0 || spans_rings_ || is_outdated(context_.peers.ring()))
    return;
  protocol::node_set lacking;
  for (size_t i = 0; i < nodes_.size(); ++i)
    if ((acked >> i & 1) == 0)
      lacking.add(nodes_[i]);
  protocol::dot_clock write;
  write.add(given());
  auto time = given_time() + clock_lead_ + 1;
  if (!lacking.empty() && context_.env->shared.write().settled.note_present(vnode(), write, lacking, time))
    context_.port.note_present(vnode(), given(), lacking, time);
}

void causal_operation::look_who_has_it() {
  if (!writing())
    return;
  if (is_everywhere() && !std::exchange(mentioned_, true)) {
    context_.env->shared.write().settled.note_everywhere(vnode(), given());
    context_.port.note_everywhere(vnode(), given());
  }
  if (!mentioned_ && !others_may_answer())
    note_present();
  auto holds_up_chain = link.chain != nullptr && link.chain->next() != nullptr;
  if (written_ && (!others_may_answer() || holds_up_chain))
    finish_write();
}

void causal_operation::finish(client_reply r) {
  if (request.read_from) // The read is no part of a session.
    return context_.reply(*this, std::move(r));
  if (!writing()) {
    count_wait();
    r.mark = mark_;
    r.mark.version = mark_.written;
    for (const auto& x : r.values)
      r.mark.version = (r.mark.version * 0x9E3779B97F4A7C15U + x.time) ^ std::hash<std::string>{}(x.value);
    return reply_to_session(std::move(r));
  }
  written_ = std::move(r);
  if (others_may_answer())
    context_.remind(*this);
  // Else look_who_has_it() ends it: this is called in the middle of an answer.
}

void causal_operation::finish_write() {
  auto r = std::move(*written_);
  written_.reset();
  if (!is_everywhere()) {
    ++sessions_.unsettled;
    if (bucket->conflict == conflict_rule::lww)
      shown_.add_with_check(vnode(), request.key, given(), given_time());
    else
      shown_.add(vnode(), request.key, given(), given_time());
  }
  reply_to_session(std::move(r));
}

void causal_operation::reply_to_session(client_reply r) {
  r.latest = latest();
  r.past = std::move(read_);
  if (r.latest != 0)
    shown_.marks().vacating = context_.peers.ring().last_vacating;
  if (marks_.sole_source != 0 && marks_.sole_source != protocol::session_marks::any_source &&
      context_.env->shared->formats.at(protocol::stored_format::summaries).state().behind.empty()) {
    shown_.marks().sole_source = marks_.sole_source;
    r.past = protocol::join_pasts(r.past, protocol::past{shown_.marks()}.encode());
  }
  r.shown = shown_.encode();
  shown_.marks() = {};
  context_.reply(*this, std::move(r));
}

void causal_operation::explain(explanation::fields& summary) const {
  eventual_operation::explain(summary);
  if (request.begins_with_read()) {
    auto seen = wanted_.of_partition(vnode());
    summary.emplace_back("session_had_seen", std::to_string(seen.size()));
    summary.emplace_back("session_writes", in_words(seen));
    summary.emplace_back("satisfied_by", has_it_ ? context_.env->name_of(*has_it_) : "nobody");
    summary.emplace_back("tries", std::to_string(tries_ + 1));
  }
}

} // namespace crema
