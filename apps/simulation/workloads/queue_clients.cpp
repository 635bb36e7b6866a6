#include "apps/simulation/workloads/queue_clients.hpp"

#include "apps/simulation/checkers/collection_model.hpp"
#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "commands/pops.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

constexpr const char* served_rule = "blocked clients are served";
constexpr std::string_view element_prefix = "job-";

std::vector<std::string> elements_in(const commands::reply& x) {
  std::vector<std::string> found;
  if (x.text.starts_with(element_prefix))
    found.push_back(x.text);
  for (const auto& item : x.items)
    for (auto& element : elements_in(item))
      found.push_back(std::move(element));
  return found;
}

} // namespace

queue_clients::queue_clients(world& w, random_stream random, sim_time pause_max)
    : w_(w), random_(random), pause_max_(pause_max), buckets_(strong_buckets(w)) {}

queue_clients::group& queue_clients::group_of(bucket_id bucket, const std::string& name) {
  auto tag = group_prefix(bucket, fmt::format("q{}-{}", bucket, name));
  return groups_.try_emplace(tag, group{bucket, tag}).first->second;
}

// -- While faults strike ----------------------------------------------------------------------------------------------

void queue_clients::start() {
  w_.on_dismissal([this](size_t node) { return dismiss(node); });
  for (auto bucket : buckets_)
    keep_one_blocked(group_of(bucket, "idle"), 0);
  burst();
}

void queue_clients::stop() {
  stopped_ = true;
  for (auto& poller : pollers_)
    poller.end_lingering();
}

/// Nothing is pushed to this group before the end, so its consumer has to stay registered through every failover.
void queue_clients::keep_one_blocked(group& g, uint64_t client) {
  if (stopped_)
    return;
  if (!blocked_.contains(client))
    client = block_for_ever(g, any_running_node(w_, random_));
  w_.after(std::chrono::seconds{2}, [this, &g, client] { keep_one_blocked(g, client); });
}

/// New groups are begun every minute, so that a pop at a crashed node excuses no loss long after it.
void queue_clients::burst() {
  if (stopped_ || buckets_.empty())
    return;
  auto& g = group_of(buckets_[random_.below(buckets_.size())], std::to_string(w_.now() / std::chrono::minutes{1}));
  auto queue = std::string_view{"aabms"}[random_.below(5)];
  for (auto count = random_.between(1, 6); count > 0; --count)
    w_.after(std::chrono::microseconds{random_.below(20'000)}, [this, &g, queue] { consume(g, queue); });
  for (auto count = random_.below(3); count > 0; --count)
    w_.after(std::chrono::microseconds{random_.below(random_.one_in(3) ? 3'000'000 : 50'000)}, [this, &g, queue] {
      auto node = any_running_node(w_, random_);
      push(g, g.tag + queue, random_.between(1, 2), node);
    });
  w_.after(pause_amid_sharding(w_, sim_time{random_.below(static_cast<uint64_t>(pause_max_.count()))}),
           [this] { burst(); });
}

void queue_clients::push(group& g, const std::string& key, uint64_t count, size_t node) {
  std::vector<commands::arguments> all;
  std::vector<std::string> pushed;
  auto is_stream = key.back() == 's';
  if (is_stream)
    all.push_back({"XGROUP", "CREATE", key, "workers", "0", "MKSTREAM"});
  while (pushed.size() < count) {
    const auto& name = pushed.emplace_back(fmt::format("{}{}", element_prefix, ++elements_));
    g.ledger.elements[name] = {key, w_.now()};
    all.push_back(is_stream ? commands::arguments{"XADD", key, "*", "f", name}
                            : commands::arguments{"RPUSH", key, name});
  }
  run_transaction(w_, node, g.bucket, key, std::move(all), [this, &g, key, pushed](const auto& replies) {
    for (const auto& name : pushed) {
      g.ledger.elements[name].acknowledged = replies.has_value();
      g.ledger.elements[name].refused = !replies && replies.error().text.contains("nothing was done");
    }
    w_.trace(fmt::format("a producer pushed {} to {}: {}", fmt::join(pushed, " "), key,
                         replies ? flat_text(replies->back()) : replies.error().text));
  });
}

void queue_clients::consume(group& g, char queue) {
  auto some_ms = [this](uint64_t long_ms) { return random_.between(1, random_.one_in(2) ? 50 : long_ms); };
  consumer x{&g, {g.tag + queue}, {}, std::chrono::milliseconds{random_.one_in(3) ? 0 : some_ms(5000)}};
  auto ms = x.timeout.count();
  auto in_seconds = fmt::format("{}.{:03}", ms / 1000, ms % 1000);
  if (queue == 's') {
    x.command = {"XREADGROUP", "GROUP", "workers", "all", "COUNT", "1", "BLOCK", std::to_string(ms)};
    x.command.insert(x.command.end(), {"STREAMS", x.keys[0], ">"});
  } else if (queue == 'm' || random_.one_in(5)) {
    x.command = {"BLMOVE", x.keys[0], g.tag + "moved", "LEFT", "RIGHT", in_seconds};
  } else if (random_.one_in(5)) {
    x.command = {"LPOP", x.keys[0]};
  } else {
    if (random_.one_in(2))
      x.keys.insert(random_.one_in(2) ? x.keys.begin() : x.keys.end(), g.tag + (queue == 'a' ? 'b' : 'a'));
    x.command = x.keys;
    x.command.insert(x.command.begin(), random_.one_in(4) ? "BRPOP" : "BLPOP");
    x.command.push_back(in_seconds);
  }
  auto node = any_running_node(w_, random_);
  if (ms != 0 && x.keys.size() > 1 && random_.one_in(3)) // The two time out together.
    block(x, node);
  auto client = block(std::move(x), node);
  if (ms != 0 && !random_.one_in(4))
    return;
  w_.after(std::chrono::milliseconds{some_ms(20'000)}, [this, client] {
    if (!stopped_)
      leave(client, random_.one_in(2));
  });
}

uint64_t queue_clients::block(consumer x, size_t node) {
  if (!w_.running(node) || w_.sends_clients_away(node))
    return 0;
  auto& poller = poller_of_node_[node];
  if (poller == nullptr || !poller->check_process())
    poller = &pollers_.emplace_back(w_, node, random_.next(), static_cast<simulated_poller::observer&>(*this));
  x.node = node;
  x.poller = poller;
  x.began = w_.now();
  auto client = consumers_.size() + 1;
  auto bucket = x.queues->bucket;
  x.where = place_in(w_.ring_of(node), bucket, x.keys[0]);
  blocked_.insert(client);
  const auto& added = consumers_.emplace(client, std::move(x)).first->second;
  added.blocks() ? poller->run(client, added.where, added.command) : poller->pop(client, added.where, added.command);
  return client;
}

uint64_t queue_clients::block_for_ever(group& g, size_t node) {
  return block({&g, {g.tag + "b", g.tag + "a"}, {"BLPOP", g.tag + "b", g.tag + "a", "0"}}, node);
}

/// @param is_noticed false: for a while the poller finds out only if it asks, as it does before it claims an offer.
void queue_clients::leave(uint64_t client, bool is_noticed) {
  if (!blocked_.contains(client))
    return;
  auto& x = consumers_.at(client);
  x.left = true;
  w_.trace(describe_consumer(client, x) + " hangs up");
  w_.after(std::chrono::seconds{is_noticed ? 0 : 5}, [poller = x.poller, client] { poller->unblock(client); });
}

/// Like the gateway, it mostly lets an open attempt end first. Otherwise the connection is closed, as by CLIENT KILL.
bool queue_clients::dismiss(size_t node) {
  auto* poller = poller_of_node_[node];
  if (poller == nullptr || !poller->check_process())
    return true;
  for (auto client : std::set<uint64_t>{blocked_})
    if (const auto& x = consumers_.at(client); x.poller == poller && (poller->is_waiting(client) || random_.one_in(4)))
      leave(client, true);
  return poller->is_settled();
}

// -- What the pollers report ------------------------------------------------------------------------------------------

/// Some clients hang up at the worst moment.
void queue_clients::begins_pop(uint64_t client) {
  if (!stopped_ && random_.one_in(6))
    w_.after({}, [this, client] { leave(client, random_.one_in(2)); });
}

void queue_clients::attempted(uint64_t client, const commands::reply* told) {
  const auto& x = consumers_.at(client);
  auto& ledger = x.queues->ledger;
  if (told == nullptr && x.pops())
    ledger.crashed_pops.emplace_back(x.keys.begin(), x.keys.end());
  for (const auto& name : told != nullptr ? elements_in(*told) : std::vector<std::string>{}) {
    ++ledger.elements[name].reached_poller;
    pollers_of_[name].push_back({x.poller});
  }
}

void queue_clients::has_put_back(const simulated_poller& by, const commands::arguments& command) {
  auto& visits = pollers_of_[command.back()];
  auto is_open = [&by](const visit& x) { return x.poller == &by && !x.is_put_back; };
  if (auto open = std::find_if(visits.begin(), visits.end(), is_open); open != visits.end())
    open->is_put_back = true;
  const auto& key = command.at(1);
  ++groups_.at(key.substr(0, key.size() - 1)).ledger.elements[command.back()].put_back;
  w_.trace("a poller has put back " + command.back());
}

void queue_clients::ended(uint64_t client, const result<commands::reply>& outcome) {
  const auto& x = consumers_.at(client);
  blocked_.erase(client);
  w_.trace(describe_consumer(client, x) + " ends: " + (outcome ? flat_text(*outcome) : outcome.error().text));
  if (!outcome && outcome.error().outcome_unknown)
    w_.report({"no element is lost", describe_consumer(client, x) + " is told: " + outcome.error().text, w_.now()});
  if (!outcome)
    return;
  // The push-back of a reply that is never received comes seconds after its pop, so it can meet an outage.
  if (auto back = commands::put_back_command(x.command, *outcome);
      !back.empty() && !x.left && !stopped_ && random_.one_in(3)) {
    w_.trace(describe_consumer(client, x) + " does not receive that reply");
    return x.poller->linger(x.where, std::move(back), std::chrono::milliseconds{random_.below(10'000)});
  }
  for (const auto& name : elements_in(*outcome))
    if (!x.pops())
      ++x.queues->ledger.elements[name].moved;
    else if (!x.left)
      ++x.queues->ledger.elements[name].popped;
  if (!x.left && x.blocks() && flat_text(*outcome) == "nil" &&
      (x.timeout.count() == 0 || w_.now() < x.began + x.timeout))
    w_.report({served_rule, describe_consumer(client, x) + " has timed out early", w_.now()});
}

std::string queue_clients::describe_consumer(uint64_t client, const consumer& x) const {
  return fmt::format("consumer {} ({} through {} since {})", client, fmt::join(x.command, " "),
                     w_.cluster().nodes[x.node].name, show(x.began));
}

// -- After the faults -------------------------------------------------------------------------------------------------

std::map<uint64_t, queue_clients::consumer> queue_clients::still_blocked() {
  for (auto& poller : pollers_)
    poller.check_process();
  std::map<uint64_t, consumer> found;
  for (auto client : blocked_)
    if (const auto& x = consumers_.at(client); !x.left && w_.member(x.node))
      found.emplace(client, x);
  return found;
}

bool queue_clients::serve_blocked() {
  if (buckets_.empty())
    return true;
  // A lane can lose batches for this long after the faults have ended, and a pop that may have run awaits its outcome.
  constexpr std::chrono::seconds lane_stall_max{10};
  auto have_timed_out = [this] {
    auto all = still_blocked();
    return all_of(all, [](const auto& x) { return x.second.timeout.count() == 0; });
  };
  if ((!have_timed_out() && !w_.run_until(have_timed_out, lane_stall_max)) || !nobody_waits_needlessly())
    return false;
  auto members = w_.members();
  for (auto bucket : buckets_) { // The first offer in this group is declined, and has to go to the next consumer.
    auto first = block_for_ever(group_of(bucket, "declined"), members.front());
    advance(std::chrono::milliseconds{300});
    block_for_ever(group_of(bucket, "declined"), members.back());
    advance(std::chrono::milliseconds{300});
    leave(first, false);
  }
  for (const auto& [client, x] : still_blocked())
    push(*x.queues, x.keys.back(), 1, members[random_.below(members.size())]);
  if (!w_.run_until([this] { return still_blocked().empty(); }, std::chrono::seconds{10}) || !nobody_waits_needlessly())
    return false;
  for (auto client : std::set<uint64_t>{blocked_})
    leave(client, true);
  return true;
}

/// A blocking command returns at once in a transaction. If it finds an element there, its consumer should have got it.
bool queue_clients::nobody_waits_needlessly() {
  for (const auto& [client, x] : still_blocked()) {
    auto who = describe_consumer(client, x);
    if (x.timeout.count() != 0)
      w_.report({served_rule, who + " has outlasted its timeout", w_.now()});
    run_transaction(w_, x.node, x.queues->bucket, x.keys[0], {x.command}, [this, who](const auto& replies) {
      if (replies && !elements_in(replies->front()).empty())
        w_.report({served_rule, who + " is blocked beside " + flat_text(replies->front()), w_.now()});
    });
  }
  return w_.await_answers();
}

void queue_clients::read_everything(const std::vector<size_t>& nodes) {
  for (auto& [tag, g] : groups_) {
    constexpr size_t lists_of_moved = 2; // The first commands.
    std::vector<commands::arguments> all{{"LRANGE", tag + "moved", "0", "-1"}};
    for (const auto* after : {"0", ">"})
      all.push_back({"XREADGROUP", "GROUP", "workers", "all", "STREAMS", tag + "s", after});
    for (auto queue : {'a', 'b', 'm'})
      all.push_back({"LRANGE", tag + queue, "0", "-1"});
    auto count = [this, &ledger = g.ledger, name = tag](const auto& replies) {
      if (!replies)
        return w_.report({"serves again after faults", "the queues " + name + ": " + replies.error().text, w_.now()});
      for (size_t i = 0; i < replies->size(); ++i)
        for (const auto& found : elements_in((*replies)[i]))
          ++(i < lists_of_moved ? ledger.elements[found].moved_at_end : ledger.elements[found].queued_at_end);
    };
    run_transaction(w_, nodes[random_.below(nodes.size())], g.bucket, tag, std::move(all), count);
  }
}

void queue_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  for (const auto& [tag, g] : groups_) {
    auto ledger = g.ledger;
    for (auto& [name, x] : ledger.elements) {
      auto visits = pollers_of_.find(name);
      if (visits == pollers_of_.end() || visits->second.empty())
        continue;
      const auto& all = visits->second;
      x.poller_crashed = all.back().poller->has_crashed();
      // The element was popped again, so an earlier poller has put it back, even if it crashed before the reply.
      auto is_unconfirmed = [](const visit& y) { return !y.is_put_back && y.poller->has_crashed(); };
      x.put_back += static_cast<size_t>(std::count_if(all.begin(), all.end() - 1, is_unconfirmed));
    }
    if (!may_forget_from(w_, faults, g.bucket))
      ledger.check(out);
  }
}

} // namespace crema::simulation
