#include "apps/simulation/faults/switch_drill.hpp"

#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/world/message_kinds.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;

class switch_drill : public std::enable_shared_from_this<switch_drill> {
public:
  switch_drill(world& w, size_t primary, size_t late, size_t informed)
      : w_(w), primary_(primary), late_(late), informed_(informed) {}

  void run() {
    write_all("old");
    if (!pass(milliseconds{500}))
      return;
    w_.order(primary_, {topology_order::kind::plan, {protocol::shard_bucket{"split"}}, {}}, [](const auto&) {});
    if (!pass(milliseconds{500}))
      return;
    w_.order(primary_, {topology_order::kind::commit, {}, {}}, [](const auto&) {});
    w_.hold_messages([this](size_t from, size_t to, message_kind what) { return delay_of(from, to, what); });
    auto has_written = false;
    for (int step = 0; step < 150 && pass(milliseconds{20}); ++step) {
      if (w_.ring_of(informed_).successor_of(split_bucket) != nullptr && !std::exchange(has_written, true))
        write_all("new");
      else if (!has_written && held_until_ && late_ == primary_ && step % 10 == 0) // Its proposal is taken up.
        w_.order(informed_, {topology_order::kind::pause, {}, {}}, [](const auto&) {});
      read(rewritten_.empty() ? key(0) : rewritten_[static_cast<size_t>(step) % rewritten_.size()]);
    }
    w_.hold_messages({});
  }

private:
  static constexpr size_t keys = 6;
  static std::string key(size_t i) { return fmt::format("drill{}", i); }

  /// A backup hears of no epoch once the copy has begun. The primary does not once it has proposed the switch.
  sim_time delay_of(size_t from, size_t to, message_kind what) {
    constexpr size_t prepare_and_propose = 2;
    is_copying_ = is_copying_ || what == message_kind::copy;
    sent_ += is_copying_ && what == message_kind::agreement && from == primary_ && to == informed_ ? 1 : 0;
    if (!held_until_ && is_copying_ && (late_ != primary_ || sent_ == prepare_and_propose))
      held_until_ = w_.now() + milliseconds{2500};
    return held_until_ && to == late_ && what == message_kind::agreement ? std::max(*held_until_ - w_.now(), sim_time{})
                                                                         : sim_time{};
  }

  void write_all(const std::string& value) {
    for (size_t i = 0; i < keys; ++i)
      run_request(w_, informed_, split_bucket, key(i), {{{"SET", key(i), value}}, false, {}},
                  [self = shared_from_this(), i, value](const result<commands::reply>& told) {
                    if (told && told->text == "OK" && value == "new")
                      self->rewritten_.push_back(key(i));
                  });
  }

  void read(const std::string& name) {
    run_request(w_, late_, split_bucket, name, {{{"GET", name}}, false, {}},
                [&w = w_, name, is_rewritten = !rewritten_.empty()](const result<commands::reply>& told) {
                  if (is_rewritten && told && told->text == "old")
                    w.report(
                        {"reads see acknowledged writes", name + " has its value from before the switch", w.now()});
                });
  }

  bool pass(sim_time time) { return w_.run_until(w_.now() + time); }

  world& w_;
  size_t primary_, late_, informed_;
  size_t sent_ = 0;
  bool is_copying_ = false;
  std::optional<sim_time> held_until_;
  std::vector<std::string> rewritten_; // The keys whose new value is acknowledged.
};

} // namespace

void run_switch_drill(world& w, uint64_t seed) {
  auto source = w.newest_ring().roles.lower_bound({split_bucket, 0});
  if (source == w.newest_ring().roles.end() || source->first.bucket != split_bucket)
    return;
  auto primary = w.index_of(source->second.primary);
  std::vector<size_t> backups;
  for (auto id : source->second.in_sync)
    if (id != source->second.primary)
      backups.push_back(w.index_of(id));
  if (backups.size() >= 2)
    std::make_shared<switch_drill>(w, primary, seed % 2 == 0 ? primary : backups[0], backups[1])->run();
}

} // namespace crema::simulation
