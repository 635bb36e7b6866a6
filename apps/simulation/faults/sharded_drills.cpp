#include "apps/simulation/faults/sharded_drills.hpp"

#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/world/message_kinds.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;

/// A partition in a drill.
struct drilled_partition {
  vnode_id vnode;
  std::string key; ///< A hash tag, so it also serves as the prefix of further keys.
  size_t primary = 0;
  std::vector<size_t> backups{};
};

/// Partitions with different primaries and at least two backups.
std::vector<drilled_partition> draw_drilled_partitions(const world& w, random_stream& random) {
  constexpr int draws = 40;
  std::vector<drilled_partition> found;
  std::set<node_id> primaries;
  for (int i = 0; i < draws; ++i) {
    auto key = fmt::format("{{drill{}}}", random.below(1000));
    vnode_id vnode{sharded_bucket, find_bucket(w.cluster(), sharded_bucket)->partition_of(key, w.cluster().partitions)};
    const auto& roles = w.newest_ring().roles.at(vnode);
    if (roles.in_sync.size() < 3 || !primaries.insert(roles.primary).second)
      continue;
    found.push_back({vnode, key, w.index_of(roles.primary)});
    for (auto id : roles.in_sync)
      if (id != roles.primary)
        found.back().backups.push_back(w.index_of(id));
  }
  return found;
}

class sharded_drill {
public:
  sharded_drill(world& w, random_stream random, const std::vector<drilled_partition>& partitions)
      : w_(w), random_(random), a_(partitions.at(0)), b_(partitions.at(1)), c_(partitions.at(2)) {}

  void run(uint64_t number) {
    constexpr std::array drills{&sharded_drill::restart_read_participant, &sharded_drill::stop_group_member,
                                &sharded_drill::read_before_commit, &sharded_drill::read_long_after_removal,
                                &sharded_drill::read_during_refill};
    for (const auto* x : {&a_, &b_, &c_})
      if (!ask(x->primary, {"SET", x->key, "old"})->has_succeeded)
        return;
    number %= drills.size();
    w_.trace(fmt::format("drill {} of the sharded bucket begins", number));
    (this->*drills.at(number))();
    w_.hold_messages({});
  }

private:
  struct call {
    bool has_ended = false, has_succeeded = false;
    std::string text; ///< The value, the values of an array with commas between them, or the error.
  };
  using call_ptr = std::shared_ptr<const call>;

  /// A transaction has read b, and awaits the vote of c while b gets a new primary. A write of b comes after the
  /// transaction, so a later read must see the transaction too.
  void restart_read_participant() {
    hold(message_kind::vote, c_.primary, a_.primary, milliseconds{3500});
    auto slow = send(a_.primary, {{"GETSET", a_.key, "new"}, {"GET", b_.key}, {"GET", c_.key}});
    pass(milliseconds{random_.between(5, 100)});
    w_.crash_process(b_.primary);
    w_.after(milliseconds{random_.between(1, 1500)}, [&w = w_, node = b_.primary] { w.start(node); });
    auto write = ask(a_.primary, {"SET", b_.key, "new"});
    auto read = ask(a_.primary, {"GET", a_.key});
    if (await(slow)->text == "old,old,old" && write->has_succeeded && read->text == "old")
      report("transactions are serializable", "a transaction misses a write, and a read after that write misses it");
  }

  /// Two requests queue behind a third and form a group. The follower's node stops while the group awaits a vote.
  void stop_group_member() {
    auto append = [this](size_t node, const char* letter) {
      auto sent = send(node, {{"APPEND", a_.key, letter}, {"APPEND", b_.key, letter}});
      pass(milliseconds{20});
      return sent;
    };
    hold(message_kind::vote, b_.primary, a_.primary, milliseconds{100});
    append(a_.primary, "X");
    auto leader = append(a_.primary, "Y");
    auto follower = append(c_.primary, "Z");
    hold(message_kind::vote, b_.primary, a_.primary, milliseconds{random_.between(1700, 2500)});
    pass(milliseconds{random_.between(600, 1200)});
    append(c_.primary, "W"); // The stop waits for this request, so the follower's reply reaches its client.
    w_.stop(c_.primary, sim_time{});
    await(leader);
    if (await(follower)->text.contains("nothing was done") && ask(a_.primary, {"GET", a_.key})->text.contains('Z'))
      report("transactions are atomic", "a transaction has taken effect, and was told: " + follower->text);
  }

  /// One backup lacks an entry, and the other one gets a read permit meanwhile.
  void read_before_commit() {
    auto ahead = a_.backups[0], behind = a_.backups[1];
    get_permits(behind);
    hold(message_kind::entries, a_.primary, behind, milliseconds{random_.between(50, 300)});
    send(a_.primary, {{"SET", a_.key, "new"}});
    pass(milliseconds{random_.below(20)});
    get_permits(ahead);
    if (ask(ahead, {"MGET", a_.key, b_.key})->text == "new,old" &&
        ask(behind, {"MGET", a_.key, b_.key})->text == "old,old")
      report("reads show one moment", "an MGET misses a write that an earlier one has returned");
  }

  /// One piece of a round arrives so long after a removal that the primary has forgotten the key.
  void read_long_after_removal() {
    hold(message_kind::round_read, a_.primary, b_.primary, milliseconds{random_.between(2000, 3000)});
    auto slow = send(a_.primary, {{"MGET", a_.key, b_.key}});
    pass(milliseconds{10});
    if (ask(a_.primary, {"SET", a_.key, "new"})->has_succeeded)
      send(b_.primary, {{"DEL", b_.key}});
    if (await(slow)->text == "old,")
      report("reads show one moment", "an MGET sees a removal, and misses the write before it");
  }

  /// A backup loses a record that nobody reads, and a scrub replaces its copy. Rounds that began under its permit
  /// arrive between the pages. Only a node without a copy sends such pieces over the network, to a backup in its zone.
  void read_during_refill() {
    constexpr int keys = 8;
    constexpr milliseconds lasts{1200};
    auto backup = a_.backups[0], reader = backup;
    const auto& nodes = w_.cluster().nodes;
    for (auto n : w_.members())
      for (auto near : a_.backups)
        if (nodes[n].zone == nodes[near].zone && nodes[n].zone != nodes[a_.primary].zone &&
            std::count(a_.backups.begin(), a_.backups.end(), n) == 0 && reader != n) {
          reader = n;
          backup = near;
        }
    commands::arguments mset{"MSET"}, exists{"EXISTS", b_.key};
    for (int i = 0; i < keys; ++i) {
      exists.push_back(a_.key + std::to_string(i));
      mset.insert(mset.end(), {exists.back(), std::string(1000, '.')});
    }
    if (!ask(a_.primary, mset)->has_succeeded)
      return;
    w_.damage(backup, a_.vnode, a_.key, {});
    get_permits(reader);
    w_.narrow_link(a_.primary, backup, 40'000);
    w_.hold_messages([this, backup](size_t /*from*/, size_t to, message_kind what) {
      return milliseconds{to == backup && what == message_kind::round_read ? random_.between(400, 2500) : 0};
    });
    w_.repair(a_.primary, {repair_order::kind::start, sharded_bucket, a_.vnode.partition});
    if (reader != backup)
      w_.hold_ring(reader, 3 * lasts); // A new ring would end its rounds.
    std::vector<call_ptr> reads;
    for (auto until = w_.now() + lasts; w_.now() < until && pass(milliseconds{20});)
      reads.push_back(send(reader, {exists}));
    for (const auto& read : reads)
      if (await(read)->has_succeeded && read->text != std::to_string(keys + 1))
        return report("reads show one moment", fmt::format("EXISTS finds {} of {} keys", read->text, keys + 1));
  }

  /// Each coordinator of a node has its own permits, so it takes several reads.
  void get_permits(size_t node) {
    for (int i = 0; i < 4; ++i)
      ask(node, {"MGET", a_.key + "absent", b_.key + "absent"});
  }

  /// Such messages wait until `time` from now has passed.
  void hold(message_kind held, size_t sender, size_t receiver, sim_time time) {
    w_.hold_messages(
        [this, held, sender, receiver, until = w_.now() + time](size_t from, size_t to, message_kind what) {
          return what == held && from == sender && to == receiver && w_.now() < until ? until - w_.now() : sim_time{};
        });
  }

  call_ptr send(size_t node, const std::vector<commands::arguments>& all) {
    auto x = std::make_shared<call>();
    auto note = [&w = w_, x, name = all[0][0]](const result<commands::reply>& told) {
      *x = {true, static_cast<bool>(told), told ? text_of(*told) : told.error().text};
      w.trace(fmt::format("{} of the drill ends: {}", name, x->text));
    };
    run_request(w_, node, sharded_bucket, all[0][1], {all, all.size() > 1, {}}, note);
    return x;
  }

  static std::string text_of(const commands::reply& told) {
    auto text = told.what == commands::reply::kind::integer ? std::to_string(told.number) : told.text;
    for (size_t i = 0; i < told.items.size(); ++i)
      text += (i == 0 ? "" : ",") + text_of(told.items[i]);
    return text;
  }

  call_ptr await(call_ptr x) {
    for (auto until = w_.now() + std::chrono::seconds{10}; !x->has_ended && w_.now() < until;)
      if (!pass(milliseconds{1}))
        break;
    return x;
  }

  /// The result is a copy, so a reply that comes after the wait does not count.
  call_ptr ask(size_t node, const commands::arguments& command) {
    return std::make_shared<call>(*await(send(node, {command})));
  }
  bool pass(sim_time time) { return w_.run_until(w_.now() + time); }
  void report(const char* rule, std::string what) { w_.report({rule, std::move(what), w_.now()}); }

  world& w_;
  random_stream random_;
  drilled_partition a_, b_, c_;
};

} // namespace

void run_sharded_drill(world& w, uint64_t seed) {
  random_stream random{seed * 31};
  if (auto partitions = draw_drilled_partitions(w, random); partitions.size() >= 3)
    sharded_drill{w, random, partitions}.run(seed + seed / 10); // Other settings follow seed % 5.
}

} // namespace crema::simulation
