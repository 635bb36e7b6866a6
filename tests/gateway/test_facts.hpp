// A node's facts that a test sets by hand.
#pragma once

#include "gateway/context/options.hpp"

namespace crema::gateway {

struct test_facts final : node_facts {
  /// Installs new facts in `opts`, which keeps them alive.
  static test_facts& of(options& opts) {
    auto facts = std::make_shared<test_facts>();
    opts.facts = facts;
    return *facts;
  }

  bool set_log_level(const std::string& wanted) override {
    if (wanted != "debug" && wanted != "info" && wanted != "warn")
      return false;
    level = wanted;
    return true;
  }
  std::string log_level() const override { return level; }
  bool has_older_members() const override { return older_members; }
  bool all_speak(uint16_t /*version*/) const override { return !older_members; }
  bool has_crossed_partitions() const override { return crossed_partitions; }
  std::optional<uint64_t> cluster_ms() const override { return agreed_ms; }
  std::optional<protocol::restored_data> restored() const override { return restore; }

  std::string level = "info";
  bool older_members = false, crossed_partitions = false;
  std::optional<uint64_t> agreed_ms;
  std::optional<protocol::restored_data> restore;
};

} // namespace crema::gateway
