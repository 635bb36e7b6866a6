// Three replicas of one partition, driven by hand: the test names the roles, and decides which messages are lost or
// held back. Leases are held until the test ends them, and every write is on disk at once.
#pragma once

#include "tests/protocol/modes/strong/memory_log_store.hpp"
#include "tests/protocol/modes/strong/request_runner.hpp"

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace crema::protocol::strong {

class three_replicas {
public:
  static constexpr node_id a{0}, b{1}, c{2};
  struct message {
    node_id from, to;
    log_message what;
  };
  using message_filter = std::function<bool(const message&)>;

  /// @param empty replicas that begin without a copy.
  explicit three_replicas(const std::set<node_id>& empty = {}) {
    for (auto id : {a, b, c})
      at(id).replica.emplace(id, leases_, at(id).store, "", !empty.contains(id), std::vector<dot_range>{});
  }

  partition& operator[](node_id id) { return *at(id).replica; }
  const std::map<std::string, std::string>& keys_of(node_id id) { return at(id).store.keys(); }
  memory_log_store& store_of(node_id id) { return at(id).store; }
  catch_up_turns& turns_of(node_id id) {
    auto& turns = at(id).turns;
    return turns ? *turns : turns.emplace((*this)[id].settings().limits);
  }

  /// Tells all replicas that are up of a new epoch. The term changes with the primary.
  void name(node_id primary, std::set<node_id> in_sync) {
    roles_ = as_agreed(roles_, {0, roles_.term, primary, std::move(in_sync)}, roles_.since + 1);
    for (auto id : {a, b, c})
      if (!down.contains(id))
        (*this)[id].on_ring({roles_, next_owners, {a, b, c}, primary, false, min_in_sync}, now_);
    pass(std::chrono::milliseconds{1});
  }
  void pass(std::chrono::milliseconds time) {
    now_ += time;
    for (auto id : {a, b, c})
      if (!down.contains(id)) {
        (*this)[id].clean(wall);
        (*this)[id].on_time(now_, sender(id));
        at(id).requests.go_on((*this)[id], wall, now_);
        flush(id);
      }
    deliver();
  }
  /// Delivers the messages that were held back. Their answers may cause new ones to be held back.
  void release() {
    in_flight_.swap(held_back_);
    deliver();
  }
  /// The new process has the store of the old one, and learns the roles with the next epoch.
  void restart(node_id id) {
    auto& x = at(id);
    x.replica.emplace(id, leases_, x.store, x.store.saved(), false, x.store.logged());
  }
  void hold_leases(bool are_held) { leases_.are_held = are_held; }
  /// The roles that the primary would propose now.
  partition_roles wanted_roles() {
    return (*this)[roles_.primary].proposed_roles(false, std::nullopt, now_).value_or(roles_);
  }
  std::set<node_id> wanted_in_sync() { return wanted_roles().in_sync; }
  /// Begins one step of a scrub.
  void compare(const std::string& after, const compared_fn& done) {
    (*this)[roles_.primary].compare(after, now_, sender(roles_.primary), done);
  }

  /// Sends a command to the primary. @param number repeats an earlier request.
  /// @returns the text or the number of the reply, "nil", "refused: …", or "no answer".
  std::string ask(arguments command, std::optional<uint64_t> number = {}) {
    return submit({{std::move(command)}, false, {}}, number);
  }
  std::string submit(request what, std::optional<uint64_t> number = {}) {
    auto id = number ? *number : ++last_request;
    at(roles_.primary)
        .requests.run((*this)[roles_.primary], {{0, id, roles_.primary}, {1, id}, std::move(what)}, wall, now_);
    flush(roles_.primary);
    deliver();
    return answer_to(id);
  }
  std::string answer_to(uint64_t number) {
    auto told = answers_.extract(number);
    return told ? told.mapped() : "no answer";
  }

  std::set<node_id> down, old_releases, next_owners{a, b, c};
  message_filter loses = [](const message&) { return false; };
  message_filter holds_back = loses;
  size_t min_in_sync = 1;
  wall_time wall{1'000'000};
  uint64_t last_request = 0;

private:
  struct held_leases final : lease_view {
    bool are_held = true;
    bool may_count_on(node_id, lease_instant) const override { return are_held; }
    bool has_lapsed(node_id, lease_instant, lease_instant) const override { return false; }
    bool is_free_of(node_id, uint64_t, lease_instant) const override { return true; }
  };
  struct node {
    memory_log_store store;
    std::optional<partition> replica;
    request_runner requests;
    std::optional<catch_up_turns> turns;
  };

  node& at(node_id id) { return nodes_.at(to_index(id)); }
  log_leader::send_fn sender(node_id from) {
    return [this, from](node_id to, const log_message& what) {
      message x{from, to, what};
      x.what.takes_numbered_pages = what.takes_numbered_pages && !old_releases.contains(from);
      if (what.what == log_message::kind::compared && !what.keys.empty() && old_releases.contains(from)) {
        x.what.keys.clear(); // It knows no audits.
        x.what.at.reset();
      }
      if (!loses(x))
        (holds_back(x) ? held_back_ : in_flight_).push_back(std::move(x));
    };
  }
  void flush(node_id id) {
    auto& x = (*this)[id];
    if (x.has_chores())
      x.do_chores(wall);
    x.seal_entry();
    x.on_written(now_, sender(id));
    send_pages(x, turns_of(id), now_, sender(id));
    x.on_sync();
    x.on_disk(now_, sender(id));
    if (x.leading() == nullptr)
      return;
    for (const auto& answer : x.leading()->take_answers(now_))
      answers_[answer.to.request] = text_of(answer);
  }
  static std::string text_of(const strong::answer& answer) {
    if (answer.refused)
      return "refused: " + answer.reply;
    auto x = decode_reply(answer.reply).value();
    return x.what == reply::kind::nil ? "nil" : x.what == reply::kind::integer ? std::to_string(x.number) : x.text;
  }
  void deliver() {
    for (; !in_flight_.empty(); in_flight_.pop_front())
      if (const auto& x = in_flight_.front(); !down.contains(x.to)) {
        (*this)[x.to].on_message(x.from, x.what, now_, sender(x.to));
        flush(x.to);
      }
  }

  held_leases leases_;
  std::array<node, 3> nodes_;
  partition_roles roles_;
  lease_instant now_{std::chrono::seconds{100}};
  std::deque<message> in_flight_, held_back_;
  std::map<uint64_t, std::string> answers_;
};

} // namespace crema::protocol::strong
