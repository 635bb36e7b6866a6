// The two budgets with which the scheduler runs a request: inline, and in slices.
#pragma once

#include "actors/modes/strong/strong_store.hpp"
#include "base/tunable.hpp"
#include "commands/scripting/script_runner.hpp"
#include "commands/scripting/sliced_thread.hpp"
#include "protocol/modes/strong/request_budget.hpp"

namespace crema {

/// Throws script_runner::too_long after about 5 ms of work, and strong_store::not_loaded instead of waiting for the
/// disk.
class inline_budget : public protocol::strong::request_budget {
public:
  static constexpr protocol::tunable<uint64_t> units_max{5'000'000, 2000, 20'000};

  explicit inline_budget(strong_store& store) : request_budget(units_max()), store_(store) {}
  /// If an announced read has not happened, the store must not throw at the next reader, such as a catch-up.
  ~inline_budget() override { store_.on_next_read({}); }
  inline_budget(const inline_budget&) = delete;
  inline_budget& operator=(const inline_budget&) = delete;

  void before_read() override { store_.on_next_read({strong_store::if_cold::give_up, ahead}); }
  bool suspend() override { throw script_runner::too_long{}; }

protected:
  strong_store& store() const { return store_; }

private:
  void on_work(uint64_t /*units*/) override {
    if (spent() >= units_max())
      throw script_runner::too_long{};
  }

  strong_store& store_;
};

/// For a read of committed keys. Its first cold record looks absent, and a further read throws.
class committed_read_budget final : public inline_budget {
public:
  using inline_budget::inline_budget;

  void before_read() override {
    if (lacks_record())
      throw strong_store::not_loaded{};
    inline_budget::before_read();
  }
  void before_checked_read() override {
    before_read();
    store().on_next_read({strong_store::if_cold::give_up, ahead, &loads});
  }
  bool lacks_record() const override { return !loads.empty(); }

  storage::pending_loads loads;
};

/// For a job of a sliced_thread. Pauses it at the end of each slice, and while it waits for the disk. Once the
/// request begins to take effect, its shard answers only reads between the slices (long_turn.hpp).
class sliced_budget final : public protocol::strong::request_budget {
public:
  sliced_budget(strong_store& store, const node_env& env)
      : request_budget(sliced_thread::slice_units_max()), store_(store), env_(env), began_(env.own_time()) {}
  ~sliced_budget() override { store_.on_next_read({}); }
  sliced_budget(const sliced_budget&) = delete;
  sliced_budget& operator=(const sliced_budget&) = delete;

  std::chrono::nanoseconds duration() const override { return env_.own_time() - began_; }
  void before_read() override { store_.on_next_read({strong_store::if_cold::pause, ahead}); }
  bool may_pause() const override { return true; }
  bool suspend() override {
    sliced_thread::pause_if_due(true);
    on_work(0);
    return true;
  }

private:
  void on_work(uint64_t units) override {
    slices_.charge(units);
    if (sliced_thread::is_cancelled())
      throw sliced_thread::cancelled{};
  }
  void on_close() override {
    sliced_thread::run_to_end();
    pauses_.emplace(slices_);
  }

  strong_store& store_;
  const node_env& env_;
  lease_instant began_;
  sliced_thread::meter slices_;
  std::optional<pause_scope> pauses_;
};

} // namespace crema
