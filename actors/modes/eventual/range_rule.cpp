// The value rule of a range read (docs/internals/ranges.md). The read quorum collects pages in place of objects, and
// this rule joins them key by key, repairs the stale copies, and tells a session what the page shows.
#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/range/range_item_reader.hpp"
#include "protocol/range/replica_page.hpp"

#include <fmt/format.h>

#include <list>

namespace crema {

namespace {

class range_rule final : public value_rule, operation_part {
public:
  explicit range_rule(const operation_part& part) : operation_part(part) {}

  result<void> start() override {
    auto query = protocol::range_query::decode(request().value);
    if (!query)
      return fail(errc::storage_failure, "the range does not decode");
    query_ = std::move(*query);
    limit_ = query_.limit;
    query_.now_ms = context().env->wall_ms();
    repair_ = request().read_from ? protocol::read_repair::none : request().repair.value_or(op_.bucket->read_repair);
    request().repair = protocol::read_repair::none; // The read quorum could repair only the request's one key.
    return {};
  }

  /// An older node would drop its whole batch, so it gets a plain read, and no later answer counts.
  void prepare_read(replica_op& op) const override {
    older_ = older_ ? older_ : context().peers.older_than(first_with_ranges);
    if (older_)
      return;
    auto asked = query_;
    asked.digest_only = op.what == replica_op::kind::digest;
    op.what = replica_op::kind::range;
    op.data = asked.encode();
  }
  /// A session needs the clock of each replica. The excerpts of equal convergent objects can differ.
  bool needs_each_object() const override { return op_.bucket->has_sessions() || op_.bucket->is_convergent(); }

  void before_read_answer(node_id from, replica_answer& answer) override {
    auto refuse = [&answer](errc why, std::string text) {
      answer.what = replica_answer::kind::refused;
      answer.status = why;
      answer.data = std::move(text);
    };
    if (older_)
      return refuse(errc::unknown_version,
                    context().env->name_of(*older_) + " runs an older release without range reads: upgrade it first");
    if (answer.what != replica_answer::kind::page || op_.read.quorum().replied())
      return;
    auto& arrived = answers_.emplace_back(page_answer{from, std::move(answer.data)});
    auto page = protocol::replica_page::decode(arrived.bytes);
    if (!page) {
      answers_.pop_back();
      return refuse(errc::storage_failure, "a replica returned a malformed page");
    }
    arrived.page = std::move(*page);
    if (answers_.size() > 1)
      answer.sole_source.reset();
    // The page stays in any case. But the quorum is not complete until the pages together satisfy the session.
    if (!has_session() || op_.read.quorum().answered() + 1 < op_.read.quorum().required())
      return;
    auto lacking = op_.session().unseen_in(pages());
    arrived.lacks_writes = !lacking.empty();
    if (arrived.lacks_writes)
      refuse(errc::behind, fmt::format("{} lacks {} of the writes that the session or the page depends on",
                                       context().env->name_of(from), lacking.size()));
  }

  result<next_step> after_read(const std::string& /*object*/) override {
    while (answers_.back().lacks_writes) // A local quorum can do without an owner that is behind.
      answers_.pop_back();
    protocol::page_join join{pages(), query_.keys, op_.bucket->conflict};
    protocol::page_limiter shown{limit_};
    protocol::range_page_writer page{answers_.front().bytes.size()};
    std::string_view ended_at, last_key;
    auto is_undecided = false;
    for (size_t stale_keys = 0; join.next(); last_key = join.key()) {
      if (join.copies().empty())
        return fail(errc::storage_failure, "a replica returned a malformed object");
      auto copy = readable_copy(join);
      auto has_repair_room = stale_keys < repaired_keys_max();
      auto repairs = copy ? read_repairs(join, has_repair_room) : repair_list{};
      auto is_awaited = !copy || (repair_ == protocol::read_repair::foreground && !repairs.empty());
      if (is_awaited && !has_repair_room) {
        ended_at = last_key;
        break;
      }
      if (copy && !show(join.key(), *copy, shown, page)) {
        ended_at = shown.ended_at();
        break;
      }
      if (copy && has_session())
        op_.session().on_key_of_page(join.key(), copy->object, join.is_fresh());
      is_undecided = is_undecided || !copy;
      stale_keys += !copy || !repairs.empty() ? 1 : 0;
      for (auto [stale, source] : copy ? repairs : repairs_of_leader(join.key()))
        op_.read.begin_repair(join.key(), stale, source, is_awaited);
    }
    auto is_short = ended_at.empty() && !shown.has_met_limit() && !join.shortest().ended_at.empty();
    if (is_undecided || (is_short && answers_.size() > 1 && join.shortest().has_met_limit && widen()))
      return after_repairs(std::nullopt);
    client_reply r;
    r.values.push_back({page.finish(ended_at.empty() ? join.shortest().ended_at : ended_at)});
    context().note_read(op_.bucket->id, r.values.front().value.size());
    return after_repairs(std::move(r));
  }

  std::optional<result<next_step>> on_repaired(const repair_done& ended) override {
    if (op_.answered || !waits_)
      return next_step::wait;
    if (ended.done)
      return after_repairs(std::move(reply_));
    context().refuse(op_, errc::no_quorum,
                     fmt::format("{} could not be repaired from {}", context().env->name_of(ended.stale),
                                 context().env->name_of(ended.source)));
    return next_step::wait;
  }

  void before_reading_again() override {
    answers_.clear();
    waits_ = false;
    query_.now_ms = context().env->wall_ms();
  }

  bool on_deadline() override {
    if (waits_ && !op_.answered)
      context().refuse(op_, errc::timeout, "the stale owners of the range were not repaired before the deadline");
    return waits_;
  }

  // A range read never writes.
  bool adds_data() const override { return false; }
  void prepare_put(node_id /*to*/, replica_op& /*op*/) override {}
  void after_write(dot /*given*/) override {}

private:
  /// Further stale keys are left to catch-up. A page that has to wait for its repairs ends there.
  static constexpr protocol::tunable<size_t> repaired_keys_max{64, 1, 3};

  struct page_answer {
    node_id from;
    std::string bytes;
    protocol::replica_page page{};
    bool lacks_writes = false; // The pages up to this one do not satisfy the session.
  };
  using repair_list = std::vector<std::pair<node_id, node_id>>; // Stale owners and their sources.
  struct timed_copy {
    std::string_view object;
    uint64_t now_ms;
  };

  bool has_session() const { return op_.bucket->has_sessions() && !request().read_from; }
  const page_answer& answer_at(size_t index) const {
    return *std::next(answers_.begin(), static_cast<ptrdiff_t>(index));
  }
  node_id sender(size_t index) const { return answer_at(index).from; }

  std::vector<const protocol::replica_page*> pages() const {
    std::vector<const protocol::replica_page*> all;
    for (const auto& x : answers_)
      all.push_back(&x.page);
    return all;
  }

  /// The join of the key's copies. If the excerpts of a convergent key differ too much for that, the copy of a replica
  /// that has the writes of the others. Nothing: there is no such replica yet. If only a part of its members have
  /// expired since it made the excerpt, the excerpt is read as of that time.
  std::optional<timed_copy> readable_copy(const protocol::page_join& join) const {
    namespace convergent = protocol::convergent;
    if (!op_.bucket->is_convergent() || convergent::is_sufficient(join.object(), query_.now_ms))
      return timed_copy{join.object(), query_.now_ms};
    const auto& copies = join.copies();
    auto leading = convergent::leading_answer(copies, convergent::writes_known_to(copies));
    auto repaired = leaders_.find(join.key());
    for (size_t i = 0; i < copies.size(); ++i)
      if (leading ? *leading == copies[i] : repaired != leaders_.end() && repaired->second == sender(i))
        return timed_copy{copies[i], convergent::is_sufficient(copies[i], query_.now_ms) ? query_.now_ms
                                                                                         : answer_at(i).page.now_ms};
    return std::nullopt;
  }

  /// Adds the key to the page if it has a live value. @returns false if the page ends before it.
  bool show(std::string_view key, const timed_copy& copy, protocol::page_limiter& shown,
            protocol::range_page_writer& page) {
    const auto* item = items_.read(key, copy.object, op_.bucket->conflict, copy.now_ms, query_.with_contexts);
    if (item != nullptr && !shown.admit(key, item->bytes(), protocol::page_limiter::found::live_key))
      return false;
    if (item != nullptr)
      page.add(*item);
    return true;
  }

  /// Fallbacks are never repaired. @param has_room false: the repairs are wanted only if the reply depends on them.
  repair_list read_repairs(const protocol::page_join& join, bool has_room) const {
    repair_list all;
    auto is_wanted = has_room ? repair_ != protocol::read_repair::none : repair_ == protocol::read_repair::foreground;
    for (size_t stale = 0; is_wanted && stale < answers_.size(); ++stale)
      if (op_.read.quorum().is_owner(sender(stale)))
        for (auto source : join.repair_sources(stale))
          all.emplace_back(sender(stale), sender(source));
    return all;
  }

  /// Chooses an owner that is to get the writes that the others have of the key, so that its copy serves the next try.
  repair_list repairs_of_leader(std::string_view key) {
    const auto* owner = first_where(answers_, [this](const auto& x) { return op_.read.quorum().is_owner(x.from); });
    auto leader = leaders_[std::string{key}] = owner != nullptr ? owner->from : sender(0);
    repair_list all;
    for (const auto& x : answers_)
      if (owner != nullptr && x.from != leader)
        all.emplace_back(leader, x.from);
    return all;
  }

  /// A stale replica has filled its page with keys that are deleted, so the next try asks for more.
  bool widen() {
    constexpr uint64_t growth = 8;
    if (query_.limit >= limit_ * growth * growth)
      return false;
    query_.limit *= growth;
    return true;
  }

  /// Replies, or without a reply reads again, once no repair is awaited.
  next_step after_repairs(std::optional<client_reply> r) {
    waits_ = op_.read.awaits_repairs();
    if (waits_)
      reply_ = std::move(r);
    else if (r)
      op_.finish(std::move(*r));
    else
      return next_step::read_again;
    return next_step::wait;
  }

  protocol::range_query query_; // As the replicas get it.
  uint64_t limit_ = 0;          // The client's.
  protocol::read_repair repair_ = protocol::read_repair::none;
  mutable std::optional<node_id> older_;
  std::list<page_answer> answers_; // The present try's answers. A list, because each page points into its bytes.
  protocol::range_item_reader items_;
  std::map<std::string, node_id, std::less<>> leaders_; // See repairs_of_leader().
  bool waits_ = false;                                  // This try has its pages, and waits for repairs.
  std::optional<client_reply> reply_;
};

} // namespace

std::unique_ptr<value_rule> make_range_rule(const operation_part& part) { return std::make_unique<range_rule>(part); }

} // namespace crema
