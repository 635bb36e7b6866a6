// Five nodes with three partitions. Messages are delayed and lost, nodes stand still, die and lose what was not on
// their disks, links are cut, clocks run up to 10 % fast or slow, and an operator moves partitions. Clients append
// numbers to two keys at once, ask again when no answer comes, and read both. Agreement on the ring is one step that
// takes a majority; who asked for it hears of it later. Whatever a client was told must stay true.
#pragma once

#include "tests/protocol/modes/strong/memory_log_store.hpp"
#include "tests/protocol/modes/strong/request_runner.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol::strong {

class partition_world {
public:
  explicit partition_world(uint32_t seed) : random_(seed) {
    auto owned_by = [](uint32_t a, uint32_t b, uint32_t c) {
      std::vector<node_id> owners{node_id{a}, node_id{b}, node_id{c}};
      return assignment{{1, 1, node_id{a}, {owners.begin(), owners.end()}}, owners};
    };
    decided_ = {1, {owned_by(0, 1, 2), owned_by(1, 2, 3), owned_by(2, 0, 4)}};
    if (sometimes(.5)) {
      limits_.entries_max = random_() % 20;
      limits_.trim_entries_min = 1 + random_() % 4;
      limits_.catch_up_bytes_max = random_() % 4000;
      limits_.page_bytes = random_() % 400;
      limits_.window_bytes = limits_.page_bytes * 2;
    }
    for (uint32_t i = 0; i < nodes; ++i) {
      nodes_.push_back(std::make_unique<node>(node_id{i}, std::vector<double>{.9, 1, 1.1}[random_() % 3]));
      nodes_.back()->known = decided_.second;
      start(*nodes_.back(), true);
    }
  }

  /// Throws std::logic_error when something that a client was told is not true any more.
  void run(int steps) {
    for (int i = 0; i < steps; ++i)
      step();
  }
  /// Nothing goes wrong any more, for so long.
  void calm(std::chrono::milliseconds time) {
    cut_.clear();
    for (auto& n : nodes_)
      n->paused = false;
    calm_ = true;
    for (auto end = now_ + time; now_ < end;)
      step();
  }

  /// Of each partition one owner's disk changes what it holds. Clients ask for nothing from then on.
  void damage() {
    damaged_ = true;
    calm(std::chrono::seconds{1}); // What is under way would put it right.
    for (size_t p = 0; p < partitions; ++p) {
      const auto& owners = decided_.second[p].owners;
      at(owners[random_() % owners.size()]).stores[p].damage();
    }
  }
  /// Do all owners hold the same?
  bool equal() {
    for (size_t p = 0; p < partitions; ++p)
      for (auto owner : decided_.second[p].owners)
        if (at(owner).stores[p].keys() != at(decided_.second[p].roles.primary).stores[p].keys())
          return false;
    return true;
  }

  uint64_t compared = 0, wrong = 0;
  uint64_t looked = 0; // Of those read: by owners that are not the primary.
  uint64_t written = 0, read = 0, taken_over = 0, moved = 0, repeated = 0, restarted = 0, searched = 0;

private:
  static constexpr size_t nodes = 5, partitions = 3;
  static constexpr std::chrono::seconds patience{12}, late{4}; // Of clients; of messages that are refused.
  struct assignment {
    partition_roles roles;
    std::vector<node_id> owners;   // That it is to have, the one first that should be the primary.
    std::vector<node_id> former{}; // Until all of these are in sync.
  };
  using assigned = std::vector<assignment>; // By partition.
  struct node {
    node(node_id i, double r) : id(i), rate(r) {}
    node_id id;
    double rate;
    bool paused = false;
    uint64_t life = 0;  // What was sent to the one before is lost.
    uint64_t epoch = 1; // On its disk, like
    assigned known;     // what it says.
    std::vector<memory_log_store> stores{partitions}, backup;
    std::vector<std::unique_ptr<partition>> replicas;
    std::vector<request_runner> requests;
    std::vector<bool> unsynced = std::vector<bool>(partitions);
    std::unique_ptr<node_leases> leases;
    std::map<size_t, std::pair<lease_instant, position>> may_look; // Until when, and what is committed.
    std::map<std::pair<uint64_t, node_id>, lease_instant> asked;   // Request times, by each sender's clock.
  };
  struct message {
    std::chrono::nanoseconds due;
    node_id from, to;
    uint64_t life;
    std::function<void(node&)> what;
  };
  struct client_request {
    size_t p = 0;
    bool writes = false;
    std::chrono::nanoseconds begun;
    std::set<uint64_t> done; // Of this partition, when it was begun;
    size_t shown = 0;        // and how much of it had been shown.
  };

  request_budget budget_;
  log_message read_last_; // Nothing of it may show in the next one.

  bool chance(double x) { return !calm_ && std::uniform_real_distribution<>{}(random_) < x; }
  bool sometimes(double x) { return std::uniform_real_distribution<>{}(random_) < x; }
  node& at(node_id id) { return *nodes_[to_index(id)]; }
  lease_instant clock(const node& n) const {
    return lease_instant{
        std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::duration<double, std::nano>{now_} * n.rate)};
  }
  uint64_t wall_ms(const node& n) const {
    return 1'000'000 + static_cast<uint64_t>(clock(n).time_since_epoch().count() / 1'000'000);
  }
  bool reach(node_id a, node_id b) const { return a == b || !cut_.contains(std::minmax(a, b)); }
  void send(const node& from, node_id to, std::function<void(node&)> what) {
    auto late = chance(.02) ? std::chrono::milliseconds{random_() % 3000} : std::chrono::milliseconds{0};
    flight_[to_index(from.id) * nodes + to_index(to)].push_back(
        {now_ + late, from.id, to, at(to).life, std::move(what)});
  }
  log_leader::send_fn sender(node& n, size_t p) {
    return [this, &n, p](node_id to, const log_message& m) {
      auto bytes = encode_as_batch({}, m);
      if (byte_reader in{std::string_view{bytes}.substr(1)}; !read_message(in, read_last_) || !in.finished())
        throw std::logic_error{"a message does not decode"};
      send(n, to, [this, p, from = n.id, m = read_last_, epoch = n.leases->epoch(), known = n.known](node& x) {
        adopt(x, epoch, known);
        x.replicas[p]->on_message(from, m, clock(x), sender(x, p));
        write(x, p);
      });
    };
  }

  // A node.
  void start(node& n, bool fresh) {
    ++n.life;
    n.paused = false;
    n.replicas.clear();
    n.requests.assign(partitions, {});
    n.may_look.clear();
    n.leases = std::make_unique<node_leases>(n.id, lease_times{}, n.epoch, clock(n));
    for (size_t p = 0; p < partitions; ++p) {
      n.replicas.push_back(
          std::make_unique<partition>(n.id, *n.leases, n.stores[p], n.stores[p].saved(), fresh, n.stores[p].logged()));
      auto& settings = n.replicas.back()->settings();
      settings.replies_kept = (patience + late + waiting_requests::wait_max()) * 5 / 4;
      settings.limits = limits_;
      take_roles(n, p);
    }
  }
  void take_roles(node& n, size_t p) {
    const auto& [roles, owners, former] = n.known[p];
    std::set<node_id> holders{owners.begin(), owners.end()};
    holders.insert(former.begin(), former.end());
    n.replicas[p]->on_ring({roles, {owners.begin(), owners.end()}, holders, owners.front()}, clock(n));
    write(n, p);
  }
  void write(node& n, size_t p) {
    auto& x = *n.replicas[p];
    x.seal_entry();
    x.on_written(clock(n), sender(n, p));
    send_pages(x, turns_.try_emplace({n.id, p}, limits_).first->second, clock(n), sender(n, p));
    n.unsynced[p] = n.unsynced[p] || x.wants_disk();
    answer(n, p);
  }
  void sync(node& n) {
    for (size_t p = 0; p < partitions; ++p) {
      if (!n.replicas[p]->syncs()) {
        if (!n.unsynced[p])
          continue;
        n.unsynced[p] = false;
        n.stores[p].sync();
        n.replicas[p]->on_sync();
        if (chance(.3))
          continue; // It hears of it later, and more is written meanwhile.
      }
      n.replicas[p]->on_disk(clock(n), sender(n, p));
      answer(n, p);
    }
  }
  void answer(node& n, size_t p) {
    if (n.replicas[p]->leading() == nullptr)
      return;
    for (auto& x : n.replicas[p]->leading()->take_answers(clock(n)))
      if (!x.refused) // Its client asks again.
        answer(n, p, x.to, *decode_reply(x.reply));
  }
  void answer(node& n, size_t p, strong::asker to, const reply& x) {
    on_answer(p, to.request, x);
    if (auto& leader = n.replicas[p]->leading()->leader(); leader.let_read(to.node, clock(n)))
      send(n, to.node,
           [p, until = n.asked[{to.request, to.node}] + log_leader::reads_for, at = leader.committed()](node& c) {
             c.may_look[p] = {until, at};
           });
  }

  // What is agreed on.
  bool propose(node& n, uint64_t epoch, const std::map<size_t, assignment>& changes) {
    auto able =
        std::count_if(nodes_.begin(), nodes_.end(), [&](const auto& x) { return !x->paused && reach(n.id, x->id); });
    if (static_cast<size_t>(able) <= nodes / 2)
      return false;
    auto decides = epoch == decided_.first;
    if (decides)
      decide(changes);
    send(n, n.id, [this, now = decided_](node& x) { adopt(x, now.first, now.second); });
    return decides;
  }
  void decide(const std::map<size_t, assignment>& changes) {
    ++decided_.first;
    for (const auto& [p, change] : changes) {
      auto settled = change.roles.in_sync == std::set<node_id>{change.owners.begin(), change.owners.end()};
      decided_.second[p] = {as_agreed(decided_.second[p].roles, change.roles, decided_.first), change.owners,
                            settled ? std::vector<node_id>{} : change.former};
    }
  }
  void adopt(node& n, uint64_t epoch, const assigned& newer) {
    if (epoch <= n.leases->epoch())
      return;
    for (const auto& [named, node] : disks_)
      for (auto& x : n.replicas)
        if (named > n.epoch && named <= epoch)
          x->on_link(node, true, clock(n)); // What it has said counts for the disk that it had.
    n.known = newer;
    n.epoch = epoch;
    n.leases->on_epoch(epoch);
    for (size_t p = 0; p < partitions; ++p)
      take_roles(n, p);
  }
  void change_roles(node& n, size_t p) {
    if (sometimes(.01))
      clients_at_ = sometimes(.5) ? std::optional{node_id{static_cast<uint32_t>(random_() % nodes)}} : std::nullopt;
    if (auto next = n.replicas[p]->proposed_roles(false, clients_at_, clock(n)))
      propose(n, n.leases->epoch(), {{p, {*next, n.known[p].owners, n.known[p].former}}});
  }
  void take_over(node& n) {
    for (const auto& silent : nodes_) {
      std::map<size_t, assignment> changes;
      for (size_t p = 0; p < partitions; ++p)
        if (n.known[p].roles.primary == silent->id)
          if (auto next = roles_without_primary(n.known[p].roles, n.leases->agree_against(silent->id, clock(n))))
            changes[p] = {*next, n.known[p].owners, n.known[p].former};
      if (!changes.empty() && propose(n, n.leases->epoch(), changes)) {
        ++taken_over;
        return;
      }
    }
  }
  void back_up(node& n) {
    n.backup = n.stores;
    for (auto& x : n.backup)
      x.lose_unsynced();
  }
  /// An agreed epoch names the new disk, and leaves the node out of what is in sync. But what a primary has proposed
  /// before may still be decided: to go on alone. Then an old backup would be all there is, if nobody looked further.
  void lose_disk(node& n) {
    if (std::any_of(decided_.second.begin(), decided_.second.end(), [](const auto& x) { return x.roles.unsure(); }))
      return;
    std::map<size_t, assignment> changes;
    auto proposed = !n.backup.empty() && sometimes(.8);
    for (size_t p = 0; p < partitions; ++p) {
      auto next = decided_.second[p];
      if (next.roles.in_sync.erase(n.id) == 0)
        continue;
      if (next.roles.in_sync.empty())
        return; // That would be the end of it.
      if (next.roles.primary == n.id) {
        next.roles.deposed.insert(n.id);
        if (proposed)
          next.roles.in_sync = {n.id};
        else
          next.roles.primary = *next.roles.in_sync.begin();
        searched += proposed ? 1 : 0;
      }
      changes[p] = next;
    }
    n.stores = n.backup.empty() ? std::vector<memory_log_store>(partitions) : std::exchange(n.backup, {});
    decide(changes);
    disks_.emplace_back(decided_.first, n.id);
    std::tie(n.epoch, n.known) = decided_;
    start(n, false);
  }

  // Clients.
  void ask(uint64_t number) {
    auto found = requests_.find(number);
    if (found == requests_.end())
      return;
    auto p = found->second.p;
    auto& coordinator = at(node_id{static_cast<uint32_t>(random_() % nodes)});
    request x;
    x.transaction = true;
    auto text = std::to_string(number) + ",";
    for (const char* key : {"a", "b"})
      x.commands.push_back(found->second.writes ? arguments{"APPEND", key, text} : arguments{"GET", key});
    if (auto may = coordinator.may_look.find(p);
        may != coordinator.may_look.end() && clock(coordinator) < may->second.first && !coordinator.paused)
      if (auto reply = coordinator.replicas[p]->follower_read(x, may->second.second, wall_ms(coordinator), budget_))
        return ++looked, on_answer(p, number, *reply);
    send(coordinator, coordinator.known[p].roles.primary,
         [this, number, p, x, sent = now_, by = coordinator.id, asked = clock(coordinator)](node& n) {
           if (now_ > sent + late || n.replicas[p]->leading() == nullptr)
             return;
           n.asked[{number, by}] = asked;
           if (auto reply = n.replicas[p]->leading()->read_committed(x, wall_ms(n), clock(n), budget_))
             return answer(n, p, {0, number, by}, *reply);
           n.requests[p].run(*n.replicas[p], {{0, number, by}, {1, number}, x}, wall_ms(n), clock(n));
           if (sometimes(.5)) // Else with what comes next.
             write(n, p);
         });
  }
  void begin(bool writes) {
    auto p = random_() % partitions;
    requests_[++last_number_] = {p, writes, now_, done_[p], shown_[p].size()};
    ask(last_number_);
  }
  void on_answer(size_t p, uint64_t number, const reply& r) {
    auto found = requests_.find(number);
    if (found == requests_.end() || damaged_)
      return;
    auto x = std::move(found->second);
    requests_.erase(found);
    if (r.items.size() != 2 || r.items[0] != r.items[1])
      throw std::logic_error{"half a transaction"};
    if (x.writes) {
      ++written;
      done_[p].insert(number);
      return;
    }
    ++read;
    std::vector<uint64_t> state;
    const auto& text = r.items[0].text;
    for (size_t from = 0; from < text.size(); from = text.find(',', from) + 1)
      state.push_back(std::stoull(text.substr(from)));
    auto& longest = shown_[p];
    auto common = static_cast<ptrdiff_t>(std::min(state.size(), longest.size()));
    if (!std::equal(state.begin(), state.begin() + common, longest.begin()))
      throw std::logic_error{"history forks"};
    if (state.size() < x.shown)
      throw std::logic_error{"a read goes back"};
    std::set<uint64_t> all{state.begin(), state.end()};
    if (all.size() != state.size())
      throw std::logic_error{"a request happened twice"};
    if (!std::includes(all.begin(), all.end(), x.done.begin(), x.done.end()))
      throw std::logic_error{"a read misses what was acknowledged"};
    if (state.size() > longest.size())
      longest = std::move(state);
  }

  // What happens.
  void on_lease_request(node& n, node_id from, uint64_t epoch, const assigned& all, lease_instant sent) {
    adopt(n, epoch, all);
    switch (n.leases->on_lease_request(from, epoch, clock(n))) {
    case node_leases::response::answer:
      return send(n, from, [this, by = n.id, sent](node& x) { x.leases->on_answer(by, sent, clock(x)); });
    case node_leases::response::newer_ring:
      return send(n, from, [this, newer = n.leases->epoch(), known = n.known](node& x) { adopt(x, newer, known); });
    case node_leases::response::silence:
      return;
    }
  }
  /// What one node has sent to another, in that order.
  void deliver() {
    auto& link = flight_[random_() % flight_.size()];
    for (auto count = random_() % 8; count > 0 && !link.empty() && link.front().due <= now_; --count) {
      auto& n = at(link.front().to);
      if (n.paused && sometimes(.9))
        return; // Later.
      auto m = std::move(link.front());
      link.pop_front();
      if (!n.paused && n.life == m.life && reach(m.from, m.to) && !chance(.05))
        m.what(n);
    }
  }
  void tick(node& n) {
    if (n.paused)
      return;
    if (n.leases->lease_request_is_due(clock(n)))
      for (const auto& other : nodes_)
        if (other->id != n.id)
          send(n, other->id, [this, from = n.id, epoch = n.leases->epoch(), known = n.known, sent = clock(n)](node& x) {
            on_lease_request(x, from, epoch, known, sent);
          });
    if (sometimes(.3))
      for (auto silent : n.leases->cast_fencing_votes(all_nodes(), clock(n)))
        for (auto other : all_nodes())
          if (other != n.id)
            send(n, other, [this, by = n.id, silent, epoch = n.leases->epoch()](node& x) {
              x.leases->on_fencing_vote(by, silent, epoch, clock(x));
            });
    for (size_t p = 0; p < partitions; ++p) {
      n.replicas[p]->on_time(clock(n), sender(n, p));
      n.requests[p].go_on(*n.replicas[p], wall_ms(n), clock(n));
      write(n, p);
      if (sometimes(.2))
        change_roles(n, p);
      if (sometimes(.02))
        compare(n, p);
    }
    if (sometimes(.2))
      take_over(n);
    if (sometimes(.7))
      sync(n);
  }
  void compare(node& n, size_t p) {
    n.replicas[p]->compare({}, clock(n), sender(n, p), [this](const comparison& x) {
      compared += x.busy || x.partial ? 0 : 1;
      wrong += x.wrong.size();
      if (!damaged_ && (!x.wrong.empty() || x.undecided))
        throw std::logic_error{"owners differ, and no disk has changed anything"};
    });
  }
  static std::vector<node_id> all_nodes() {
    std::vector<node_id> all;
    all.reserve(nodes);
    for (uint32_t i = 0; i < nodes; ++i)
      all.push_back(node_id{i});
    return all;
  }
  void step() {
    auto dice = std::uniform_real_distribution<>{}(random_);
    auto& n = *nodes_[random_() % nodes];
    if (dice < .05 && !damaged_) {
      begin(true);
    } else if (dice < .12 && !damaged_) {
      begin(false);
    } else if (dice < .14 && !damaged_ && !requests_.empty()) {
      auto old = requests_.begin(); // It waits longest.
      if (now_ > old->second.begun + patience)
        requests_.erase(old); // Its client has given up.
      else
        ask((++repeated, old->first));
    } else if (dice < .84) {
      for (int i = 0; i < 6; ++i)
        deliver();
    } else if (dice < .99 || calm_) {
      now_ += std::chrono::milliseconds{50};
      for (auto& x : nodes_)
        tick(*x);
    } else {
      go_wrong(n, dice);
    }
  }
  void go_wrong(node& n, double dice) {
    if (dice < .992) {
      cut_.clear();
      for (auto a : all_nodes())
        for (auto b : all_nodes())
          if (a < b && chance(.3))
            cut_.insert({a, b});
    } else if (dice < .994) {
      cut_.clear();
    } else if (dice < .9955) {
      n.paused = true;
    } else if (dice < .9975) {
      for (auto& x : nodes_)
        x->paused = false;
    } else if (dice < .9985) {
      ++restarted;
      if (chance(.5))
        for (auto& s : n.stores)
          s.lose_unsynced();
      start(n, false);
    } else if (dice < .9988) {
      lose_disk(n);
    } else if (dice < .9993) {
      back_up(n);
    } else {
      auto p = random_() % partitions;
      auto next = decided_.second[p];
      std::set<node_id> owners{next.owners.begin(), next.owners.end()};
      if (owners != next.roles.in_sync)
        return;
      auto all = all_nodes();
      std::shuffle(all.begin(), all.end(), random_);
      next.former = std::exchange(next.owners, {all.begin(), all.begin() + 3});
      moved += propose(n, n.leases->epoch(), {{p, next}}) ? 1 : 0;
    }
  }

  std::mt19937 random_;
  log_limits limits_;
  std::map<std::pair<node_id, size_t>, catch_up_turns> turns_;
  std::chrono::nanoseconds now_{std::chrono::seconds{100}};
  bool calm_ = false, damaged_ = false;
  std::optional<node_id> clients_at_; // Most of them.
  std::vector<std::unique_ptr<node>> nodes_;
  std::pair<uint64_t, assigned> decided_;                  // The newest epoch, and what it says.
  std::vector<std::pair<uint64_t, node_id>> disks_;        // New ones, and the epochs that name them.
  std::vector<std::deque<message>> flight_{nodes * nodes}; // By link.
  std::set<std::pair<node_id, node_id>> cut_;
  uint64_t last_number_ = 0;
  std::map<uint64_t, client_request> requests_;          // By number.
  std::vector<std::set<uint64_t>> done_{partitions};     // Acknowledged writes.
  std::vector<std::vector<uint64_t>> shown_{partitions}; // The longest state that anybody was shown.
};

} // namespace crema::protocol::strong
