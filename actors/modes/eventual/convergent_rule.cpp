// The value rule of a crdt bucket (docs/internals/convergent.md). A request reads the slots that it names, runs on
// their join, and asks one owner for the dot of the resulting intent.
#include "actors/modes/eventual/cause_order.hpp"
#include "actors/modes/eventual/plan_queue.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/recent_totals.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/modes/eventual/convergent_read.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>

namespace crema {

namespace convergent = protocol::convergent;

namespace {

unexpected malformed_object() { return fail(errc::storage_failure, "a replica returned a malformed object"); }

uint64_t seed_of(uint64_t now_ms, uint64_t id) { return now_ms << 20 ^ id; }

std::optional<convergent::write_plan> plan_of(const client_request& request, const convergent::program* program,
                                              std::string_view selection, std::string_view read, uint64_t now_ms,
                                              uint64_t id) {
  if (program != nullptr)
    return program->run(request.key, read, now_ms, seed_of(now_ms, id), selection);
  if (request.what == client_request::kind::remove)
    return convergent::plan_remove(read, now_ms);
  auto expires_at = request.ttl_ms != 0 ? protocol::expiry_after(now_ms, request.ttl_ms) : request.expires_at;
  return convergent::plan_put(read, now_ms, request.value, expires_at);
}

class convergent_rule final : public value_rule, operation_part {
public:
  explicit convergent_rule(const operation_part& part) : operation_part(part), order_(part) {}

  result<void> start() override {
    if (request().context && !request().context->empty())
      return fail(errc::invalid_context, "a crdt bucket takes no context: each write replaces what it reads");
    if (std::exchange(request().keeps_expiry, false)) { // Only a program can leave the expiry as it is.
      request().what = client_request::kind::amend;
      request().value = protocol::strong::encode_command({"set", request().key, request().value, "keepttl"});
    }
    if (is_get()) {
      selection_ = request().sizes_only ? convergent::select_metadata() : request().value;
    } else if (request().what == client_request::kind::put || request().what == client_request::kind::remove) {
      selection_ = convergent::select_for_replacing();
    } else {
      auto program = convergent::program::decode(request().value, request().ignores_limit);
      if (!program)
        return fail(errc::storage_failure, "the request does not decode");
      program_ = std::make_shared<const convergent::program>(std::move(*program));
      selection_ = program_->wanted();
      if (auto old = program_->has_bounds() ? use_format(protocol::stored_format::score_bounds) : ""; !old.empty())
        return fail(errc::unknown_version,
                    old + " has not been seen with this release, which ZADD with GT or LT needs: upgrade it first");
    }
    if (!is_get() && !request().read_only) {
      // Owners always differ under concurrent writers, and a repair would send the whole key.
      request().repair = protocol::read_repair::none;
      if (protocol::planted(protocol::bug::write_reads_one))
        request().read = {protocol::quorum_level::kind::one};
    }
    auto uses_periods = context().peers.ring().uses_periods();
    if (!uses_periods)
      selection_ = convergent::without_extensions(selection_);
    if (selection_.empty() ||
        (!uses_periods && request().repair.value_or(op_.bucket->read_repair) == protocol::read_repair::foreground))
      read_.read_whole_objects();
    return {};
  }

  void prepare_read(replica_op& op) const override {
    if (!read_.reads_whole())
      op.data = selection_;
  }
  /// A write needs the clock of each owner for its context, and an excerpt is hardly larger than a digest.
  bool needs_each_object() const override { return !is_get() || !read_.reads_whole(); }

  result<next_step> after_read(const std::string& object) override {
    using action = protocol::convergent_read::action;
    if (yields_to_removal(object))
      return next_step::wait;
    auto now_ms = context().env->wall_ms();
    auto [what, is_large, leading] = read_.judge(object, op_.read.quorum(), op_.read.repairs_in_foreground(), now_ms);
    if (what == action::use)
      return use_read(leading ? *leading : object, now_ms);
    if (is_large)
      op_.read.extend();
    counts_.whole_reads += what == action::search && read_.reads_whole() ? 1 : 0;
    // The end of an earlier repair, which may lack the writes of this round, would be taken for the end of a new one.
    if (op_.read.awaits_repairs())
      read_.drop_repairs();
    if (!read_.awaits_repairs())
      return next_step::read_again;
    if (what == action::spread)
      planned_ = {std::move(*leading), now_ms};
    for (auto [stale, source] : read_.repairs())
      op_.read.begin_repair(request().key, stale, source, true);
    return next_step::wait;
  }

  std::optional<result<next_step>> on_repaired(const repair_done& ended) override {
    using action = protocol::convergent_read::action;
    if (!read_.awaits_repairs() && op_.read.repairs_in_foreground()) {
      read_.before_repair(op_.read.quorum());
      return std::nullopt;
    }
    if (op_.answered)
      return next_step::wait;
    if (!ended.done && op_.read.repairs_in_foreground())
      op_.read.pass_over(ended.stale);
    auto next = read_.on_repaired(ended.stale, ended.source, ended.done);
    if (next == action::use)
      return use_read(std::exchange(planned_.read, {}), planned_.now_ms);
    return next ? next_step::read_again : next_step::wait;
  }

  void before_reading_again() override {
    if (read_.awaits_repairs())
      read_.end_search();
    queued_.reset();
    awaits_removal_ = false;
    if (!std::exchange(is_step_, false))
      return;
    order_.on_step_written();
    if (rest_) {
      program_ = std::exchange(rest_, nullptr);
      selection_ = program_->wanted();
    }
  }

  bool adds_data() const override { return adds_content_; }
  void prepare_put(node_id to, replica_op& op) override {
    order_.on_put(to);
    op.data = intent_;
    op.time = newest_read_;
    op.remove = !adds_content_;
    op.has_context = !causes_.empty();
    if (op.has_context)
      op.context = causes_.encode();
  }
  /// Rule V9. A causal session may be shown only what its dot source had, and gets the dependencies with the delta.
  void on_delta(node_id source, dot given, const std::string& delta) override {
    auto increments = std::exchange(increments_, {});
    auto is_causal = op_.bucket->has_sessions();
    if (increments.empty() || (is_causal && context().peers[source].version < first_with_counted_pasts) ||
        protocol::planted(protocol::bug::reply_from_read))
      return;
    std::string scope;
    protocol::byte_writer out{scope};
    out.varint(op_.bucket->id);
    out.varint(is_causal ? given.replica : 0);
    out.bytes(request().key);
    if (!counts_.totals)
      counts_.totals = std::make_shared<convergent::recent_totals>();
    auto completed = counts_.totals->complete_read({scope, planned_.read, planned_.now_ms, increments, given, delta});
    if (!completed)
      return;
    auto& text = reply_.values.at(0).value;
    text = program_->recount(request().key, *completed, planned_.now_ms, seed_of(planned_.now_ms, op_.id), text);
    op_.session().on_object(delta);
  }
  void prepare_delta(node_id to, replica_op& op) const override { op.only_in_order = !order_.is_lagging(to); }
  std::optional<node_id> lagging_dot_source() const override { return order_.lagging_dot_source(); }

  std::optional<result<next_step>> on_write_answer(node_id from, replica_answer& answer) override {
    if (answer.what != replica_answer::kind::refused || answer.status != errc::behind)
      return std::nullopt;
    if (op_.write.has_dot()) {
      order_.on_owner_behind(from);
      return next_step::wait;
    }
    auto next = order_.on_dot_source_behind(from);
    is_step_ = is_step_ && next == next_step::wait;
    return next;
  }

  void after_write(dot given) override {
    has_removed_part_ = has_removed_part_ || is_step_;
    if (is_step_)
      return;
    reply_.written = given;
    reply_.context.add(given);
    op_.finish(std::move(reply_));
  }

  bool sets_deadline() const override { return convergent::has_later_deadline(intent_, planned_.now_ms); }
  bool is_step() const override { return is_step_; }
  bool has_removed_part() const override { return has_removed_part_; }
  bool is_patient() const override { return context().now < patient_until_; }
  bool on_progress() override {
    patient_until_ = std::max(patient_until_, op_.began + patience);
    return true;
  }

  result<next_step> on_reminder() override {
    if (awaits_removal_)
      return await_removal();
    if (queued_)
      return await_plan();
    order_.on_reminder();
    return next_step::wait;
  }

  bool on_deadline() override {
    if (!op_.answered && has_removed_part_ && is_step_)
      context().refuse(op_, errc::timeout, {});
    else if (read_.awaits_repairs())
      context().refuse(op_, errc::timeout, "the replicas of the read quorum were not repaired before the deadline");
    else if (queued_)
      op_.then(too_busy_to_plan());
    else
      return false;
    return true;
  }

private:
  /// A request that a replica has queued as long work on a large key does not time out before this.
  static constexpr std::chrono::seconds patience{6};

  struct planning {
    plan_queue::job job;
    std::string read;
    std::optional<convergent::write_plan> plan;
    bool is_done = false;
  };

  bool is_get() const { return request().what == client_request::kind::get; }

  result<next_step> use_read(const std::string& object, uint64_t now_ms) {
    constexpr size_t whole_read_factor = 8; // Decoding members costs far more than copying a string.
    context().note_read(op_.bucket->id, object.size() * (read_.reads_whole() ? whole_read_factor : 1));
    op_.session().on_object(object);
    reply_.context = convergent::context_of(object).value_or(protocol::dot_clock{});
    if (!is_get()) {
      newest_read_ = protocol::newest_time(object);
      causes_ = convergent::causes_of(object).needed_before();
      if (auto answers = op_.read.quorum().objects(); answers.size() > 1 && any_of(answers, convergent::may_have_runs))
        return plan_write(convergent::with_pending_resets(object, answers), now_ms);
      return plan_write(object, now_ms);
    }
    auto shown = convergent::visible(object, now_ms, selection_);
    if (!shown)
      return malformed_object();
    if (shown->exists)
      reply_.values.push_back({std::move(shown->value), shown->expires_at, shown->time, shown->omitted_bytes,
                               shown->type, shown->is_reply, shown->members, shown->content_hash});
    op_.finish(std::move(reply_));
    return next_step::wait;
  }

  /// A large write is queued. So are small ones, once their batch of answers has become large.
  result<next_step> plan_write(const std::string& object, uint64_t now_ms) {
    constexpr protocol::tunable<size_t> large_bytes{8192, 40, 100};
    constexpr size_t large_per_batch = 8, stored_per_request_byte = 8;
    planned_ = {{}, now_ms};
    auto bytes = (program_ ? request().value.size() : 0) + object.size() / stored_per_request_byte;
    if (std::exchange(counts_.planned_at, context().now) != context().now)
      counts_.planned_bytes = 0;
    counts_.planned_bytes += bytes < large_bytes() ? bytes : 0;
    if (bytes < large_bytes() && counts_.planned_bytes < large_per_batch * large_bytes())
      return on_plan(plan_of(request(), program_.get(), selection_, object, now_ms, op_.id), object);
    if (!counts_.plans)
      counts_.plans = std::make_shared<plan_queue>([env = context().env] { return env->own_time(); });
    queued_ = std::make_shared<planning>();
    queued_->read = object;
    queued_->job = [out = queued_.get(), asked = request(), program = program_, selection = selection_, now_ms,
                    number = op_.id] {
      out->plan = plan_of(asked, program.get(), selection, out->read, now_ms, number);
      out->is_done = true;
    };
    counts_.plans->add(std::shared_ptr<plan_queue::job>{queued_, &queued_->job});
    return await_plan();
  }

  result<next_step> await_plan() {
    auto waiting = std::exchange(queued_, nullptr);
    if (!op_.read.may_wait())
      return too_busy_to_plan();
    if (!waiting->is_done)
      counts_.plans->advance(context().now);
    if (waiting->is_done)
      return on_plan(std::move(waiting->plan), waiting->read);
    queued_ = std::move(waiting);
    op_.read.extend(); // The write gets as much time as a read that waits for a busy disk.
    context().remind(op_);
    return next_step::wait;
  }

  unexpected too_busy_to_plan() const {
    return fail(errc::busy, "no turn on " + context().env->name + " before the deadline; nothing was written");
  }

  result<next_step> on_plan(std::optional<convergent::write_plan> plan, const std::string& read) {
    if (!plan)
      return malformed_object();
    adds_content_ = convergent::adds_content(plan->intent);
    if (!request().read_only && !adds_content_ && !has_removed_part_ && !convergent::adds_content(read) &&
        op_.read.fails_without_owner())
      return next_step::wait;
    reply_.existed = plan->existed || (has_removed_part_ && reply_.existed);
    rest_ = std::move(plan->rest);
    is_step_ = (!plan->reads_next.empty() || rest_) && !plan->intent.empty();
    if (!plan->reads_next.empty()) {
      selection_ = std::move(plan->reads_next);
      if (!is_step_)
        return next_step::read_again;
    }
    reply_.values.clear();
    if (plan->intent.empty() ? program_ != nullptr : !plan->reply.empty())
      reply_.values.push_back({std::move(plan->reply)});
    if (plan->intent.empty()) {
      op_.finish(std::move(reply_));
      return next_step::wait;
    }
    if (is_step_ || has_removed_part_)
      patient_until_ = context().now + patience;
    intent_ = std::move(plan->intent);
    increments_ = std::move(plan->increments);
    if (!increments_.empty())
      planned_.read = read;
    return next_step::begin_write;
  }

  /// A coordinator runs one removal of a key with many counters at a time. Other requests that remove or replace the
  /// key would reset the same runs, so they wait, and then read what is left. @returns true if this one has to wait.
  bool yields_to_removal(std::string_view read) {
    constexpr size_t long_removal_bytes = size_t{16} << 10;
    if (read.size() < long_removal_bytes || is_get() || removal_)
      return false;
    auto wanted = convergent::selection::decode(selection_);
    if (!wanted || !wanted->with_runs || !convergent::may_have_runs(read))
      return false;
    patient_until_ = context().now + patience;
    awaits_removal_ = has_rival_removal();
    if (awaits_removal_) {
      read_.end_search();
      context().remind(op_);
      return true;
    }
    auto& all = counts_.removals;
    std::erase_if(all, [](const auto& entry) { return entry.expired(); });
    removal_ = std::make_shared<const operation*>(&op_);
    all.emplace_back(removal_);
    return false;
  }

  bool has_rival_removal() const {
    return any_of(counts_.removals, [this](const auto& entry) {
      auto held = entry.lock();
      const auto* x = held ? *held : nullptr;
      return x != nullptr && !x->answered && x->bucket->id == op_.bucket->id && x->request.key == request().key;
    });
  }

  result<next_step> await_removal() {
    constexpr std::chrono::minutes wait_max{2};
    patient_until_ = context().now + patience;
    if (!has_rival_removal())
      return next_step::read_again;
    if (context().now >= op_.began + wait_max)
      return too_busy_to_plan();
    context().remind(op_);
    return next_step::wait;
  }

  std::shared_ptr<const convergent::program> program_;
  std::shared_ptr<const convergent::program> rest_; // Replaces the program when the present step is written.
  std::string selection_;
  protocol::convergent_read read_;
  std::shared_ptr<planning> queued_; // Set while the write waits for the plan_queue.
  struct {
    std::string read;
    uint64_t now_ms = 0;
  } planned_; // The input of a plan with increments, or the answer that waits for a foreground repair.
  std::vector<convergent::planned_increment> increments_;
  std::string intent_;
  bool adds_content_ = false;
  timestamp newest_read_ = 0;
  protocol::dot_clock causes_; // In a causal bucket, the dot source must have these writes.
  cause_order order_;
  client_reply reply_; // Filled by the read and the plan.
  bool is_step_ = false, has_removed_part_ = false, awaits_removal_ = false;
  std::shared_ptr<const operation*> removal_; // This request's entry in counts::removals.
  protocol::monotonic patient_until_{};
};

} // namespace

std::unique_ptr<value_rule> make_convergent_rule(const operation_part& part) {
  return std::make_unique<convergent_rule>(part);
}

} // namespace crema
