#include "apps/simulation/checkers/crdt_promises.hpp"

#include "apps/simulation/checkers/collection_model.hpp"
#include "apps/simulation/checkers/crdt_effect.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

constexpr uint64_t no_deadline = UINT64_MAX;

bool adds_registers(const commands::hyperloglog_sketch& to, std::string_view sketch) {
  auto both = to;
  return !both.merge(sketch) || !both.has_registers_of(to);
}

/// A write that may have happened.
struct story_write {
  const operation* op;
  std::string adds;                   ///< Its own field, element, or bit of the counter.
  bool merges = false;                ///< `adds` is a sketch with its element.
  std::optional<std::string> removes; ///< A field, or empty for the key.
  int64_t removed = 0;                ///< The reply of HDEL, or the counter that DEL was shown.
  uint64_t earliest = 0, latest = 0;  ///< The bounds of the deadline that it sets. 0: it sets none.
  uint64_t promised = 0;              ///< The latest deadline that its content had. 0: unknown.

  explicit story_write(const operation& of) : op(&of) {
    auto reply = of.values.empty() ? std::nullopt : protocol::strong::decode_reply(of.values.front().value);
    auto text = reply ? flat_text(*reply) : "0";
    auto replies = split(text, ' ');
    for (const auto& args : crdt_commands_of(of.request)) {
      if (args[0] == "pexpire") {
        earliest = of.wall_invoked + std::stoull(args[2]);
        promised = latest = of.result == outcome::pending ? no_deadline : of.wall_completed + std::stoull(args[2]);
      } else if (args[0] == "persist") {
        earliest = latest = no_deadline;
      } else if (args[0] == "pexpiretime") {
        auto shown = protocol::to_integer(replies.back()).value_or(0);
        promised = shown < 0 ? no_deadline : static_cast<uint64_t>(shown);
      } else if (args[0] == "del" || args[0] == "hdel") {
        removes = args[0] == "del" ? "" : args[2];
        removed = protocol::to_integer(replies.front()).value_or(0);
      } else if (args[0] != "get") {
        adds = args[2];
        merges = args[0] == "pfmerge";
      }
    }
  }
  bool precedes(const story_write& x) const { return op->acknowledged() && op->completed < x.op->invoked; }
};

bool is_received(const evidence& e, const operation& op, const operation& write) {
  vnode_id vnode{op.request.bucket, protocol::partition_of(op.request.key, e.cluster.partitions)};
  return op.result == outcome::ok && !op.has_wider_context && write.acknowledged() &&
         op.context.contains(write.written) && !e.closed.contains({vnode, write.written});
}

class promise_check {
public:
  /// @param writes those that began before the read ended, in order.
  promise_check(const evidence& e, const operation& read, std::vector<story_write> writes)
      : e_(e), read_(read), writes_(std::move(writes)) {
    std::copy_if(writes_.begin(), writes_.end(), std::back_inserter(expiries_),
                 [](const auto& w) { return w.latest != 0; });
  }

  void run(findings& out) const {
    auto knows_time = expiries_.empty() || e_.faults.jumps.empty() || e_.faults.jumps.front().at > read_.completed;
    for (const auto& x : writes_) {
      if (x.adds.empty())
        continue;
      auto is_there = is_shown(x);
      auto report = [&](const char* promise) {
        out.push_back({promise,
                       fmt::format("{}: it {} that {}", describe(read_, e_.cluster),
                                   is_there ? "shows" : "does not show", describe(*x.op, e_.cluster)),
                       read_.completed});
      };
      if (is_there && is_removed(x))
        report("removed content stays away");
      else if (is_there && knows_time && read_.wall_invoked >= ends_by(x))
        report("expiring content ends");
      else if (!is_there && knows_time && has_received(read_, x) && !may_be_removed(x) &&
               read_.wall_completed < std::max(first_deadline_of(x), renewed_until()))
        report("renewed content survives");
    }
  }

private:
  bool is_counter() const { return is_key_of(read_.request.key, crdt_story::limiter); }

  bool has_received(const operation& op, const story_write& w) const { return is_received(e_, op, *w.op); }

  bool is_shown(const story_write& x) const {
    if (read_.values.empty())
      return false;
    const auto& value = read_.values.front().value;
    if (is_counter())
      return (std::stoll(value) & std::stoll(x.adds)) != 0;
    if (is_key_of(read_.request.key, crdt_story::sketch)) {
      commands::hyperloglog_sketch all;
      return all.merge(value) && !(x.merges ? adds_registers(all, x.adds) : all.add(x.adds));
    }
    auto fields = commands::plain_collection::decode(value).members;
    return any_of(fields, [&x](const auto& field) { return field.name == x.adds; });
  }

  bool is_removed(const story_write& x) const {
    return any_of(writes_, [&](const story_write& w) {
      auto was_shown = is_counter() ? (w.removed & std::stoll(x.adds)) != 0 : w.removed == 1 && w.removes == x.adds;
      return was_shown && has_received(read_, w);
    });
  }

  bool may_be_removed(const story_write& x) const {
    return any_of(writes_,
                  [&x](const story_write& w) { return (w.removes == "" || w.removes == x.adds) && !w.precedes(x); });
  }

  /// Earlier expiries do not concern a write that had received them all, and was shown no deadline.
  uint64_t first_deadline_of(const story_write& x) const {
    auto is_fresh = x.promised == no_deadline &&
                    all_of(expiries_, [&](const auto& w) { return has_received(*x.op, w) || x.precedes(w); });
    auto first = no_deadline;
    for (const auto& w : expiries_)
      if (w.latest > x.op->wall_invoked && (!is_fresh || x.precedes(w)))
        first = std::min(first, w.earliest);
    return first;
  }

  /// Follows the key's first expiry through renewals that were acknowledged in time, one after the other. Later
  /// lifetimes are left out, because rule E5 may lose them.
  uint64_t renewed_until() const {
    uint64_t until = 0;
    const story_write* last = nullptr;
    for (const auto& w : expiries_) {
      if (is_counter() || (last != nullptr &&
                           !(last->precedes(w) && has_received(*w.op, *last) && w.op->wall_completed < last->earliest)))
        break;
      last = &w;
      until = has_received(read_, w) ? w.earliest : until;
    }
    return until;
  }

  /// The total of a concurrent increment can include this one, and reach a replica before the expiry that came with it.
  bool may_outrun_its_expiry(const story_write& x) const {
    return is_counter() && x.latest != 0 && !has_received(read_, x) && any_of(writes_, [&](const story_write& w) {
             return w.op != x.op && !w.adds.empty() && !w.precedes(x) && !has_received(*w.op, x);
           });
  }

  /// An owner that never saw an expiry keeps its total, so only a field is bound by an expiry that it got later.
  uint64_t ends_by(const story_write& x) const {
    auto end = x.promised != 0 && !may_outrun_its_expiry(x) ? x.promised : no_deadline;
    for (const auto& w : expiries_)
      if (!is_counter() && has_received(*w.op, x) && has_received(read_, w))
        end = std::min(end, w.latest);
    for (const auto& w : expiries_)
      if (w.op->wall_invoked <= end || has_increment_between(end, w))
        end = std::max(end, w.latest);
    return end;
  }

  /// An increment that is under way from before a deadline until a new expiry carries its total over.
  bool has_increment_between(uint64_t deadline, const story_write& expiry) const {
    return is_counter() && any_of(writes_, [&](const story_write& w) {
             return !w.adds.empty() && w.op->wall_invoked <= deadline && !w.precedes(expiry);
           });
  }

  const evidence& e_;
  const operation& read_;
  std::vector<story_write> writes_, expiries_;
};

void check_burst(const evidence& e, const key_model& k, findings& out) {
  auto bit_of = [](const operation& op) { return std::stoll(crdt_commands_of(op.request).front().at(2)); };
  auto counts = [&](const operation& a, const operation& b) {
    auto reply = protocol::strong::decode_reply(a.values.at(0).value).value_or(commands::reply{});
    return ((reply.items.empty() ? reply : reply.items.front()).number & bit_of(b)) != 0;
  };
  for (auto i : k.requests)
    for (auto j : k.requests)
      if (const auto &a = e.operations[i], &b = e.operations[j];
          i < j && a.acknowledged() && b.acknowledged() && a.node == b.node && a.written.replica == b.written.replica &&
          a.completed >= b.invoked && !counts(a, b) && !counts(b, a))
        out.push_back(
            {"increments count each other",
             fmt::format("{}: neither reply counts the other: {}", describe(a, e.cluster), describe(b, e.cluster)),
             std::max(a.completed, b.completed)});
}

/// The member `gt` gets only ZADD GT, and the member `lt` only ZADD LT.
void check_record(const evidence& e, const key_model& k, const operation& read, findings& out) {
  crdt_values shown;
  if (!read.values.empty())
    for (const auto& x : commands::plain_collection::decode(read.values.front().value).members)
      shown[{"zset", std::string{x.name}}] = crdt_number("zset", x.value);
  for (auto i : k.requests) {
    if (!is_received(e, read, e.operations[i]))
      continue;
    crdt_effect write{e.operations[i].request, {}};
    for (const auto& [slot, score] : write.assigned)
      if (!shown.contains(slot) || (score - shown[slot]) * write.direction > 0)
        out.push_back({"the best score stays",
                       fmt::format("{}: it shows {} after {}", describe(read, e.cluster), show_values(shown),
                                   describe(e.operations[i], e.cluster)),
                       read.completed});
  }
}

} // namespace

void check_crdt_promises(const evidence& e, const model& m, findings& out) {
  for (const auto& [where, k] : m.keys()) {
    if (is_key_of(k.key, crdt_story::burst))
      check_burst(e, k, out);
    for (auto i : k.requests)
      if (const auto& op = e.operations[i]; is_key_of(k.key, crdt_story::record) && op.is_read())
        check_record(e, k, op, out);
    if (!is_key_of(k.key, crdt_story::cart) && !is_key_of(k.key, crdt_story::limiter) &&
        !is_key_of(k.key, crdt_story::sketch))
      continue;
    std::vector<story_write> writes;
    for (auto i : k.requests)
      if (const auto& op = e.operations[i];
          !op.is_read() && (op.acknowledged() ? op.written.counter != 0 : op.result != outcome::not_done))
        writes.emplace_back(op);
    for (auto i : k.requests)
      if (const auto& op = e.operations[i]; op.is_read() && op.result == outcome::ok) {
        auto is_later = [&op](const story_write& w) { return w.op->invoked > op.completed; };
        promise_check{e, op, {writes.begin(), std::find_if(writes.begin(), writes.end(), is_later)}}.run(out);
      }
  }
}

} // namespace crema::simulation
