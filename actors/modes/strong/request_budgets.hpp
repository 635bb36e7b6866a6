// The two budgets with which the scheduler runs a request: inline, and in slices.
#pragma once

#include "actors/modes/strong/strong_store.hpp"
#include "commands/scripting/script_runner.hpp"
#include "commands/scripting/sliced_thread.hpp"
#include "protocol/modes/strong/request_budget.hpp"

namespace crema {

/// Throws script_runner::too_long after a few milliseconds of work, and strong_store::not_loaded instead of waiting
/// for the disk.
class inline_budget final : public protocol::strong::request_budget {
public:
  static constexpr uint64_t units_max = 5'000'000;

  explicit inline_budget(strong_store& store) : store_(store) {}
  void before_read() override { store_.on_next_read(strong_store::if_cold::give_up); }

private:
  void on_work(uint64_t /*units*/) override {
    if (spent() > units_max)
      throw script_runner::too_long{};
  }

  strong_store& store_;
};

/// For a job of a sliced_thread. Pauses it at the end of each slice and while it waits for the disk.
class sliced_budget final : public protocol::strong::request_budget {
public:
  explicit sliced_budget(strong_store& store) : store_(store) {}
  void before_read() override { store_.on_next_read(strong_store::if_cold::pause); }

private:
  void on_work(uint64_t /*units*/) override {
    sliced_thread::pause_if_due(sliced_thread::clock::now());
    if (sliced_thread::is_cancelled())
      throw sliced_thread::cancelled{};
  }

  strong_store& store_;
};

} // namespace crema
