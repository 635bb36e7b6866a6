// The session rule of a causal bucket (docs/internals/causal.md), which keeps a session from going back in time:
//
//   read   An owner refuses if its version is older than one that the session has seen. The next owner is asked, and
//          repairs the first. If no reachable owner has the version, the read is repeated until its deadline.
//   write  The value stores the session's dependencies. The reply waits a few milliseconds for all reachable owners,
//          because no session has to remember a write that all owners have.
//
// Both first wait for the ring of the last vacating that the session has seen.
#include "actors/modes/causal/causal_requests.hpp"
#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/modes/causal/range_past.hpp"
#include "protocol/modes/causal/request_past.hpp"

#include <fmt/format.h>

#include <set>

namespace crema {

using protocol::bug;
using protocol::planted;

namespace {

class causal_rule final : public session_rule, operation_part {
public:
  causal_rule(const operation_part& part, causal_requests::session_counts& sessions)
      : operation_part(part), sessions_(sessions), past_(is_get(), request().seen.latest, request().seen.past,
                                                         is_blind() ? std::string_view{} : request().seen.of_key),
        reads_blind_(op_.read.is_probe()) {
    if (is_get())
      mark_.settled = context().env->shared->settled.get().until;
  }

  timestamp latest() const override { return std::max(past_.latest(), op_.write.given_time()); }
  bool is_outdated(const protocol::ring& ring) const override {
    return awaits_ring_ || ring.last_vacating > op_.epoch();
  }

  bool takes_start() override {
    awaits_ring_ = context().peers.ring().epoch < past_.marks().vacating;
    if (awaits_ring_) {
      op_.replicas.clear();
      context().port.want_ring();
    } else if (request().seen.pause_ms > 0) {
      pause_writes();
    }
    return awaits_ring_;
  }

  void prepare(replica_op& op) override {
    if (op.what == replica_op::kind::apply)
      return;
    // With all owners up, a replica that recovers from a crash is about to be complete, and others have newer values.
    if (has_absent_owner()) {
      op.sole_source = reads_blind_ && !op.gives() ? protocol::session_marks::any_source : past_.marks().sole_source;
      if (!op.gives())
        op.time = std::max(past_.latest(), request().seen.latest);
    }
    if (op.gives()) {
      if (!planted(bug::past_not_stored))
        op.past = past_.to_store(op_.bucket->is_convergent(), [this](protocol::past& x) { condense(x); });
      if (!planted(bug::time_of_session_ignored))
        op.time = std::max({op.time, past_.latest(), protocol::newest_of_past(op.past)});
      op.link = std::exchange(op_.link.name, 0); // Pipelined writes depend on the first attempt only.
      op.after = op_.link.after;
    } else {
      op.has_context = true;
      op.context = past_.wanted().of_partition(op_.vnode()).encode();
      op.past = past_.wanted().encode();
    }
  }

  // -- Reading ------------------------------------------------------------------------------------------------------

  void before_read_answer(node_id from, const replica_answer& answer) override {
    auto refused = answer.what == replica_answer::kind::refused;
    if (refused && answer.status == errc::behind) {
      ++sessions_.behind;
      behind_.insert(from);
    } else if (refused) {
      met_incomplete_ = met_incomplete_ || answer.status == errc::incomplete;
    } else {
      past_.on_source(answer.sole_source.value_or(0));
      fresh_ = fresh_ || answer.fresh;
      // Several answers share no moment, and a replica that recovers may lack what its other answers depend on.
      mark_.moment = has_it_ || answer.sole_source ? operation_context::new_moment() : context().moment;
      has_it_ = from;
      behind_.erase(from);
    }
    for (auto stale : behind_)
      if (has_it_ && !request().is_range && repaired_.insert(stale).second)
        ask_for_repair(stale, *has_it_);
  }

  void before_loss(node_id node) override { behind_.erase(node); }

  void on_object(const std::string& object) override {
    auto [time, has_summaries] = past_.on_read(op_.vnode(), request().key, object, fresh_, op_.bucket->is_convergent());
    mark_.written = time;
    if (has_summaries) // A summary names no keys, so the session has to check its other reads again.
      mark_.moment = operation_context::new_moment();
  }

  void on_key_of_page(std::string_view key, std::string_view object, bool is_fresh) override {
    if (!page_)
      page_ = std::make_unique<protocol::causal::range_past>();
    page_->on_read(op_.vnode(), key, object, is_fresh, op_.bucket->is_convergent());
  }

  protocol::dot_clock unseen_in(const std::vector<const protocol::replica_page*>& pages) const override {
    auto settle = [this](protocol::past& x) { context().env->shared->settled.settle(x); };
    return protocol::causal::unseen_in(pages, op_.vnode(), request().key, request().seen.of_key, settle);
  }

  /// If owners were behind, the read is repeated after a pause: one of them may catch up, or another may return. A
  /// plain write then replaces what its session has seen of the key, and no longer needs to read it.
  bool takes_failed_read() override {
    constexpr uint32_t pause_doublings_max = 4;
    auto rule = op_.bucket->conflict;
    auto is_plain_write = !is_get() && !is_amendment() && !request().keeps_expiry;
    auto overwrites = rule == conflict_rule::lww && request().read_first && is_plain_write;
    auto tries_blind = overwrites && met_incomplete_ && !std::exchange(reads_blind_, true);
    if (behind_.empty() && !tries_blind)
      return false;
    if (is_plain_write && !op_.bucket->is_convergent())
      if (auto seen = past_.waive_wanted(op_.vnode(), request().key, rule))
        op_.rule().also_replace(*seen);
    sessions_.waits += tries_ == 0 ? 1 : 0;
    pause_ = 1U << std::min(tries_++, pause_doublings_max);
    context().remind(op_);
    return true;
  }

  void explain(explanation::fields& summary) const override {
    auto seen = past_.wanted().of_partition(op_.vnode());
    summary.emplace_back("session_had_seen", std::to_string(seen.size()));
    summary.emplace_back("session_writes", in_words(seen));
    summary.emplace_back("satisfied_by", has_it_ ? context().env->name_of(*has_it_) : "nobody");
    summary.emplace_back("tries", std::to_string(tries_ + 1));
  }

  // -- Writing ------------------------------------------------------------------------------------------------------

  /// Only the replica that got the predecessor of a pipelined write knows its dependencies.
  bool takes_put(node_id to) override { return op_.link.after != 0 && to != context().env->self && withdraw(); }

  bool takes_answer(const replica_answer& answer) override {
    if (op_.link.after == 0 || !op_.writing() || op_.answered)
      return false;
    if (answer.what != replica_answer::kind::given)
      return withdraw();
    op_.link.after = 0;
    past_.on_pipelined_delta(answer.data);
    return false;
  }

  void before_write_answer(node_id from, const replica_answer& answer) override {
    auto is_given = answer.what == replica_answer::kind::given;
    if (answer.what == replica_answer::kind::object) { // The dot source has a newer version than the one to amend.
      fresh_ = true;
      past_.on_source(0);
    }
    if (is_given) {
      acked_ = 0;
      clock_lead_ = 0;
      past_.on_source(answer.sole_source.value_or(0));
    }
    if (((is_given && answer.durable) || answer.what == replica_answer::kind::written) && op_.may_ask(from)) {
      acked_ |= 1U << op_.index_of(from);
      clock_lead_ = std::max(clock_lead_, answer.clock_lead);
      met_cut_off_mark_ = met_cut_off_mark_ || answer.has_cut_off_mark;
    }
  }

  /// Announces which owners have the write, and replies once no further acknowledgement is worth waiting for.
  void after_quorum_event() override {
    if (!op_.writing())
      return;
    if (is_everywhere() && !std::exchange(announced_, true)) {
      context().env->shared.write().settled.note_everywhere(op_.vnode(), op_.write.given());
      context().port.note_everywhere(op_.vnode(), op_.write.given());
    }
    if (!announced_ && !op_.write.others_may_answer())
      note_present();
    auto holds_up_chain = op_.link.chain != nullptr && op_.link.chain->next() != nullptr;
    if (!op_.write.others_may_answer() || holds_up_chain)
      release_reply();
  }

  // -- Replies, timers and rings ------------------------------------------------------------------------------------

  bool takes_reply(client_reply& r) override {
    if (request().read_from) // The read is no part of a session.
      return false;
    if (op_.writing()) { // An event is being handled, so after_quorum_event() follows.
      written_ = std::move(r);
      if (op_.write.others_may_answer())
        context().remind(op_);
      return true;
    }
    count_wait();
    if (page_)
      past_.on_page(page_->latest(), page_->encode());
    r.mark = mark_;
    r.mark.version = mark_.written;
    for (const auto& x : r.values)
      r.mark.version = (r.mark.version * 0x9E3779B97F4A7C15U + x.time) ^ std::hash<std::string>{}(x.value);
    add_past(r);
    return false;
  }

  /// A chain waits for the other owners as long as its writes would have one by one. Under load that keeps its dots out
  /// of the next chain's values.
  void after_reminder() override {
    if (written_)
      return op_.link.chain != nullptr && ++lingered_ < op_.link.chain->size() ? context().remind(op_)
                                                                               : release_reply();
    if (pause_ == 0)
      return;
    if (--pause_ > 0)
      return context().remind(op_);
    repaired_.clear();
    op_.read_again();
  }

  bool takes_deadline() override {
    met_incomplete_ = false; // No time is left for a blind read.
    if (awaits_ring_)
      reply_unseen(fmt::format("this session has seen epoch {}, which {} does not know yet", past_.marks().vacating,
                               context().env->name));
    else if (!op_.answered && !op_.writing() && (pause_ > 0 || !behind_.empty())) // `behind_` drops lost owners.
      reply_unseen(describe_wait());
    release_reply();
    return op_.answered;
  }
  void after_deadline() override { release_reply(); }

  /// A write that the former owners have acknowledged is answered at once. It says nothing about the present owners.
  bool takes_ring() override {
    if (awaits_ring_) {
      op_.start();
      return true;
    }
    spans_rings_ = op_.writing();
    pause_ = 0;
    release_reply();
    return op_.answered;
  }

private:
  bool is_get() const { return request().what == client_request::kind::get; }
  bool is_amendment() const { return request().what == client_request::kind::amend; }
  bool is_blind() const { return op_.writing() || op_.read.is_probe(); }

  bool has_absent_owner() const {
    const auto& nodes = op_.replicas.nodes();
    return any_of(nodes, [this](node_id x) { return !context().peers[x].usable; });
  }

  void pause_writes() {
    replica_op op;
    op.what = replica_op::kind::pause;
    op.bucket = op_.bucket->id;
    op.partition = op_.partition;
    op.key = request().key;
    op.ttl_ms = request().seen.pause_ms;
    for (auto node : context().peers.owners_of(op_.partition, *op_.bucket))
      if (context().peers.reachable(node) && context().peers[node].version >= first_with_pauses)
        context().port.send(node, op);
  }

  void condense(protocol::past& dependencies) {
    if (dependencies.writes() <= settled_table::exact_writes_max())
      return;
    auto& shared = context().env->shared.write();
    shared.settled.condense(dependencies, context().peers.ring());
    if (auto& format = shared.formats.at(protocol::stored_format::summaries);
        !format.is_enabled() && has_absent_owner())
      format.wanted = true;
  }

  bool withdraw() {
    context().withdraw(op_);
    return true;
  }

  bool is_everywhere() const {
    if (planted(bug::settled_by_two) && op_.replicas.owners() > 2 && !op_.write.others_may_answer())
      return true;
    // A marked owner could lose the write in a power failure, and then serve without meeting the other zones.
    const auto& nodes = op_.replicas.nodes();
    auto is_remote = [this](node_id x) { return context().peers.distances().is_remote(x); };
    if (met_cut_off_mark_ && any_of(nodes, is_remote))
      return false;
    return op_.write.all_have_it() && !op_.is_outdated(context().peers.ring());
  }

  void note_present() {
    auto acked = std::exchange(acked_, 0);
    if (acked == 0 || spans_rings_ || op_.is_outdated(context().peers.ring()))
      return;
    protocol::node_set lacking;
    for (size_t i = 0; i < op_.replicas.nodes().size(); ++i)
      if ((acked >> i & 1) == 0)
        lacking.add(op_.replicas.nodes()[i]);
    protocol::dot_clock write;
    write.add(op_.write.given());
    auto time = op_.write.given_time() + clock_lead_ + 1;
    if (!lacking.empty() && context().env->shared.write().settled.note_present(op_.vnode(), write, lacking, time))
      context().port.note_present(op_.vnode(), op_.write.given(), lacking, time);
  }

  /// Sends the acknowledgement of the write, if one is waiting.
  void release_reply() {
    if (!written_)
      return;
    auto r = std::move(*written_);
    written_.reset();
    if (!is_everywhere()) {
      ++sessions_.unsettled;
      past_.on_unsettled_write(op_.vnode(), request().key, op_.write.given(), op_.write.given_time(),
                               op_.bucket->conflict == conflict_rule::lww && !is_amendment());
    }
    add_past(r);
    context().reply(op_, std::move(r));
  }

  void add_past(client_reply& r) {
    r.latest = latest();
    auto source = past_.marks().sole_source;
    auto names_source = source != 0 && source != protocol::session_marks::any_source &&
                        context().env->shared->formats.at(protocol::stored_format::summaries).state().behind.empty();
    std::tie(r.past, r.shown) =
        past_.take_for_reply({r.latest != 0 ? context().peers.ring().last_vacating : 0, names_source ? source : 0});
  }

  void count_wait() {
    if (tries_ > 0)
      sessions_.waited += context().now - op_.began;
  }

  void reply_unseen(std::string text) {
    count_wait();
    ++sessions_.unseen;
    context().refuse(op_, errc::unseen, std::move(text));
  }

  std::string describe_wait() const {
    std::vector<node_id> others;
    std::vector<std::string> who;
    for (auto node : context().peers.owners_of(op_.partition, *op_.bucket))
      if (behind_.contains(node))
        who.push_back(context().env->name_of(node) + " lacks it");
      else
        others.push_back(node);
    if (auto missing = op_.replicas.missing_nodes(std::move(others)); !missing.empty())
      who.push_back(std::move(missing));
    auto seen = past_.wanted().of_partition(op_.vnode());
    return fmt::format("waited {} ms for what this session has seen of the {} ({}){}{}",
                       context().env->config.read_timeout.count(),
                       request().is_range ? "range, or what its values depend on" : "key",
                       seen.empty() ? "writes that absent members lack" : in_words(seen), who.empty() ? "" : ": ",
                       fmt::join(who, ", "));
  }

  causal_requests::session_counts& sessions_;
  protocol::causal::request_past past_;
  bool awaits_ring_ = false;
  // The read.
  protocol::read_mark mark_;
  bool reads_blind_;              // The write needs nothing that the session has seen from its read.
  bool met_incomplete_ = false;   // Such an owner may be recovering from a crash.
  bool fresh_ = false;            // Some owner may lack what was read.
  std::set<node_id> behind_;      // These owners lack what the session has seen.
  std::set<node_id> repaired_;    // Their repairs were requested in this try.
  std::optional<node_id> has_it_; // The last owner that answered.
  uint32_t tries_ = 0;            // The number of failed tries.
  uint32_t pause_ = 0;            // The number of reminders until the next try.
  std::unique_ptr<protocol::causal::range_past> page_; // The dependencies of a range read's page.
  // The write.
  std::optional<client_reply> written_; // The reply, while it waits for the other owners.
  size_t lingered_ = 0;                 // The number of reminders for which it has waited.
  bool announced_ = false;              // The members are being told that all owners have the write.
  uint32_t acked_ = 0;                  // Bit i: node i has the write.
  timestamp clock_lead_ = 0;            // The largest replica_answer::clock_lead of these nodes.
  bool met_cut_off_mark_ = false;       // An answer had replica_answer::has_cut_off_mark.
  bool spans_rings_ = false;            // The acknowledgements may come from different sets of owners.
};

/// Keeps the rule in the operation's own allocation.
class causal_operation final : public leaderless_operation {
public:
  causal_operation(operation_context& context, request_state t, eventual_requests::counts& counts,
                   causal_requests::session_counts& sessions)
      : leaderless_operation(context, std::move(t), counts), causal_({*this, counts}, sessions) {
    plug_in(causal_);
  }

private:
  causal_rule causal_;
};

} // namespace

std::unique_ptr<operation> causal_requests::begin(request_state t) {
  return std::make_unique<causal_operation>(context_, std::move(t), counts_, session_counts_);
}

} // namespace crema
