#pragma once

#include "protocol/modes/eventual/put_quorum.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol {

/// Writes down what it is told, as words: "put 1", "put 1 at any time", "delta 2", "written", "failed timeout 0/2".
struct put_recorder : put_outbox {
  void send_put(node_id to, timestamp after, bool any_time) override {
    said.push_back("put " + std::to_string(to_index(to)) + (after > 0 ? " after " + std::to_string(after) : "") +
                   (any_time ? " at any time" : ""));
  }
  void send_delta(node_id to) override { said.push_back("delta " + std::to_string(to_index(to))); }
  void reply_written() override {
    said.emplace_back("written");
    ++replies;
    ++written;
  }
  std::optional<node_id> next_fallback() override {
    if (fallbacks.empty())
      return std::nullopt;
    auto next = fallbacks.front();
    fallbacks.erase(fallbacks.begin());
    return next;
  }
  bool is_unfit(node_id node) const override { return std::ranges::contains(unfit, node); }
  void reply_failed(errc why, const shortfall& missing) override {
    said.push_back("failed " + std::string(to_string(why)) + " " + std::to_string(missing.had) + "/" +
                   std::to_string(missing.needed) + (missing.owners ? " owners" : "") +
                   (missing.changing ? " changing" : ""));
    ++replies;
    last_error = why;
  }
  /// What was said since the last call.
  std::vector<std::string> take() { return std::exchange(said, {}); }

  std::vector<std::string> said;
  std::vector<node_id> fallbacks; // None: a strict bucket.
  std::vector<node_id> unfit;
  int replies = 0;
  int written = 0;
  errc last_error = errc::ok;
};

} // namespace crema::protocol
