// A bucket of four partitions with one replica each. Messages take one round, in which every partition commits.
#pragma once

#include "commands/scripting/script_runner.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

namespace crema::protocol::strong {

class sharded_bucket {
public:
  static constexpr partition_id partitions = 4;

  /// A key of this partition.
  static std::string key_at(partition_id at, const std::string& name = {}) {
    for (int tag = 0;; ++tag)
      if (auto key = "{" + std::to_string(tag) + "}" + name; partition_of(key, partitions) == at)
        return key;
  }

  sharded_bucket() {
    for (partition_id at = 0; at < partitions; ++at) {
      auto& settings = parts.at(at).x.settings();
      settings.partition = at;
      settings.partitions = partitions;
      settings.options = &options;
      settings.formats = &formats;
      settings.has_key = [at](const std::string& key) { return partition_of(key, partitions) == at; };
      settings.run_script = [this](const arguments& args, keyspace& keys) { return scripts_.run(args, keys); };
    }
  }

  primary& primary_of(partition_id at) { return *parts.at(at).x.leading(); }

  /// @returns the number of the request.
  uint64_t send(request what, partition_id home = 0) {
    send_again(++number_, std::move(what), home);
    return number_;
  }
  void send_again(uint64_t number, request what, partition_id home = 0) {
    waiting_.add({{0, home}, {{0, number}, {1, number}, std::move(what)}, 0, {}}, wait_reason::lease);
  }
  /// Runs rounds until nothing happens, or only the messages that `holds` selects are left.
  void settle() {
    for (int idle = 0; idle < 3;)
      idle = round() ? 0 : idle + 1;
  }
  reply run(request what, partition_id home = 0) {
    auto number = send(std::move(what), home);
    settle();
    return replies.at(number);
  }
  reply run(arguments command, partition_id home = 0) { return run(request{{std::move(command)}, false, {}}, home); }
  reply run(std::initializer_list<std::string> command, partition_id home = 0) { return run(arguments{command}, home); }

  std::array<lone_primary, partitions> parts;
  commands::keyspace_options options{commands::collection_support::enabled};
  by_format<format_state> formats{};
  std::map<uint64_t, reply> replies;  ///< A refusal is a status.
  std::map<uint64_t, uint64_t> hints; ///< The hot key of each answer.
  std::function<bool(const transaction_message&)> holds;
  std::function<void()> on_suspension; ///< Called once, when the next run is suspended.
  std::optional<partition_id> busy;    ///< It neither runs requests nor grants locks.
  std::optional<partition_id> stalled; ///< It commits nothing.
  uint64_t rounds = 0, work = 0, sent_bytes = 0;

private:
  /// A suspended run lets the participants go on.
  class round_budget final : public request_budget {
  public:
    round_budget(sharded_bucket& bucket, partition_id home) : bucket_(bucket), home_(home) {}
    bool suspend() override {
      if (auto call = std::exchange(bucket_.on_suspension, nullptr))
        call();
      idle_ = bucket_.round(false) ? 0 : idle_ + 1;
      if (idle_ > 2)
        bucket_.primary_of(home_).home().on_tick();
      return true;
    }

  private:
    sharded_bucket& bucket_;
    partition_id home_;
    int idle_ = 0;
  };

  bool round(bool runs_requests = true) {
    auto is_active = false;
    for (auto& m : std::exchange(in_flight_, {})) {
      if (holds && holds(m)) {
        in_flight_.push_back(std::move(m));
        continue;
      }
      is_active = true;
      sent_bytes += m.data.size();
      primary_of(m.receiver()).on_transaction(m, parts[0].now);
    }
    rounds += is_active ? 1 : 0;
    for (partition_id at = 0; at < partitions; ++at) {
      while (work_at(at, runs_requests))
        is_active = true;
      for (const auto& x : stalled == at ? std::vector<answer>{} : parts.at(at).commit()) {
        replies[x.to.request] = x.refused ? reply::status(x.reply) : decode_reply(x.reply).value();
        hints[x.to.request] = x.hot_key;
      }
      for (auto& m : primary_of(at).take_transactions(parts[0].now))
        in_flight_.push_back(std::move(m));
    }
    return is_active;
  }

  bool work_at(partition_id at, bool runs_requests) {
    auto& own = parts.at(at);
    auto& leader = primary_of(at);
    round_budget budget{*this, at};
    if (!leader.may_begin(own.now) || busy == at)
      return false;
    if (leader.has_transaction_work()) {
      leader.step_transactions(own.now_ms, own.now, budget);
      return true;
    }
    for (auto id : leader.locks().take_released())
      waiting_.release(id, wait_reason::lock);
    for (auto id : leader.home().take_released())
      waiting_.release(id, wait_reason::attempt);
    if (!runs_requests || !waiting_.has_line({0, at}))
      return false;
    auto next = waiting_.take_first({0, at});
    if (auto reason = leader.try_run(next.command, own.now_ms, own.now, budget))
      waiting_.add(std::move(next), *reason);
    for (const auto& [id, from] : leader.take_served())
      waiting_.drop_served(id, from);
    work += budget.spent();
    return true;
  }

  script_runner scripts_{script_limits::until_cancelled()};
  waiting_requests waiting_;
  transaction_outbox in_flight_;
  uint64_t number_ = 0;
};

} // namespace crema::protocol::strong
