// Holds up one kind of message per run while all others pass, and lets nodes fail just when such a message is sent.
// Uniform faults rarely hit the few milliseconds between two steps of a protocol.
#include "apps/simulation/faults/fault_kinds.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/world/message_kinds.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;

bool is_transaction_step(message_kind what) { return what >= message_kind::lock; }

class holdup_fault final : public fault {
public:
  using fault::fault;

  void begin() override {
    using k = message_kind;
    std::vector<message_kind> used;
    for (const auto& b : s_.w.cluster().buckets)
      if (!b.has_primaries())
        used.insert(used.end(), {k::put, k::apply, k::read, k::answer, k::sync_report, k::sync_page});
      else if (b.id == split_bucket)
        used.insert(used.end(), {k::run, k::answer, k::entries, k::copy, k::copy, k::agreement, k::agreement});
      else if (b.id != sharded_bucket)
        used.insert(used.end(), {k::run, k::answer, k::entries, k::taken});
    if (find_bucket(s_.w.cluster(), sharded_bucket) != nullptr && (used.empty() || s_.random.one_in(2)))
      used = {k::lock, k::lock, k::granted, k::prepare, k::confirm, k::vote, k::decision, k::resolved};
    kind_ = used.at(s_.random.below(used.size()));
    strike_now_and_then(milliseconds{1000});
  }

  /// Draws a plan, which begins with the next suitable message.
  void strike() override {
    if (s_.w.now() < until_)
      return;
    plan_ = static_cast<plan>(s_.random.below(kind_ >= message_kind::run ? 3 : 2));
    trigger_ = kind_;
    if (is_transaction_step(kind_) && (plan_ == plan::lost_tail || s_.random.one_in(4))) {
      plan_ = plan::lost_tail;
      trigger_ = s_.random.one_in(3) ? message_kind::decision : message_kind::prepare;
    }
    if (kind_ == message_kind::sync_page && s_.random.one_in(2)) {
      plan_ = plan::lagging;
      trigger_ = message_kind::apply;
    }
    s_.w.hold_messages([this](size_t from, size_t to, message_kind what) {
      if (what == trigger_ && (plan_ != plan::lost_tail || s_.down() == 0))
        aim(from, to);
      return std::max(s_.w.now() < until_ ? delay_of(from, to, what) : sim_time{}, brief_delay_of(what));
    });
  }

  void end() override { s_.w.hold_messages({}); }

private:
  enum class plan : uint8_t {
    jitter,    ///< Every second message of the kind is late.
    dam,       ///< No message of the kind reaches the target for seconds. Another node may crash meanwhile.
    lost_tail, ///< The log entries of the target reach no backup, and then it crashes.
    lagging,   ///< The target learns of writes only through late pages, so keys change between two pages.
  };

  /// The pauses grow, so that a long run also has calm periods.
  void strike_now_and_then(milliseconds pause) {
    s_.after_unless_over(pause, [this, pause] {
      if (s_.may_strike())
        strike();
      strike_now_and_then(pause + milliseconds{s_.random.below(600)});
    });
  }

  void aim(size_t from, size_t to) {
    auto& random = s_.random;
    auto is_decided = std::exchange(trigger_, std::nullopt) == message_kind::decision;
    target_ = to;
    milliseconds time{plan_ == plan::lost_tail ? random.between(20, 600) : random.between(1000, 4500)};
    time *= plan_ == plan::lagging ? 3 : 1; // A catch-up begins only after some rounds.
    until_ = s_.w.now() + time;
    if (plan_ == plan::lost_tail) {
      target_ = !is_decided && random.one_in(2) ? from : to;
      random.one_in(6) ? s_.after_unless_over(time, [this] { cut_power(); })
                       : crash_after(time, target_, milliseconds{random.between(2000, 3000)});
    } else if (plan_ == plan::dam && random.one_in(2)) {
      milliseconds away{random.between(1, random.one_in(3) ? 3000 : 100)};
      crash_after(milliseconds{10}, s_.other(random.one_in(4) ? from : to), away);
    } else if (random.one_in(6)) {
      s_.after_unless_over(milliseconds{random.below(30)}, [this] { cut_power(); });
    }
    s_.w.trace(fmt::format("messages of kind {} are held up by plan {} at {} for {} ms", static_cast<int>(kind_),
                           static_cast<int>(plan_), s_.w.cluster().nodes[target_].name, time.count()));
  }

  sim_time delay_of(size_t from, size_t to, message_kind what) {
    auto rest = until_ - s_.w.now() + milliseconds{1};
    if (plan_ == plan::lost_tail)
      return from == target_ && what == message_kind::entries ? rest : sim_time{};
    if (plan_ == plan::dam && what == message_kind::ask) // So locks time out meanwhile.
      return rest;
    if (plan_ == plan::lagging && (what == message_kind::apply || what == message_kind::read)) // No read repairs.
      return to == target_ ? rest : sim_time{};
    if (what != kind_)
      return {};
    if (plan_ == plan::dam)
      return to == target_ ? rest : sim_time{};
    return milliseconds{plan_ == plan::jitter && s_.random.one_in(2) ? 0 : s_.random.below(500)};
  }

  /// Between the plans too, steps of transactions are late enough for a few quick requests to pass.
  sim_time brief_delay_of(message_kind what) {
    if (what == kind_ &&
        (what == message_kind::copy || what == message_kind::agreement)) // A job may take only seconds.
      return milliseconds{s_.w.newest_ring().sharding && s_.random.one_in(4) ? s_.random.below(800) : 0};
    auto is_late = is_transaction_step(kind_) && is_transaction_step(what) &&
                   s_.random.one_in(what == kind_ || what == message_kind::round_read ? 2 : 6);
    return milliseconds{is_late ? s_.random.below(100) : 0};
  }

  void crash_after(sim_time delay, size_t node, sim_time away) {
    s_.after_unless_over(delay, [this, node, away] {
      if (s_.down() == 0)
        s_.stay_away(node, away, false);
    });
  }

  void cut_power() {
    for (auto n : s_.w.members())
      if (s_.w.running(n) && s_.machine_may_crash(n)) {
        s_.stay_away(n, milliseconds{s_.random.between(1, 500)}, false);
        s_.crash_machine(n);
      }
  }

  message_kind kind_ = message_kind::other;
  plan plan_ = plan::jitter;
  std::optional<message_kind> trigger_; // Set until the plan begins.
  size_t target_ = 0;
  sim_time until_{};
};

} // namespace

std::unique_ptr<fault> make_holdup_fault(fault_scene& scene) { return std::make_unique<holdup_fault>(scene); }

} // namespace crema::simulation
