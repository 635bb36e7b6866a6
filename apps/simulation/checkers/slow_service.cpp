#include "apps/simulation/checkers/slow_service.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

bool survives_a_death(const protocol::bucket& b, size_t members) {
  if (b.has_primaries())
    return b.id != cached_bucket && b.min_in_sync_of(b.n) < b.n; // The cached bucket may be out of memory.
  return std::max(b.r, b.w) < (b.sloppy && b.n > 1 ? members : b.n);
}

void send_any_request(world& w, size_t node, const protocol::bucket& b, size_t value_bytes,
                      const std::function<void(const std::string&)>& fail) {
  auto key = fmt::format("slow{}", w.random().below(1000));
  std::string value(value_bytes, 'v');
  auto writes = w.random().one_in(2);
  if (b.has_primaries()) {
    auto command = writes ? commands::arguments{"MSET", key, value} : commands::arguments{"MGET", key};
    if (b.id == sharded_bucket)
      command.insert(command.end(), {key + "a", key + "b"});
    return run_request(w, node, b.id, key, {{command}, false, {}}, [fail](const result<commands::reply>& told) {
      if (!told)
        fail(told.error().text);
    });
  }
  client_request r;
  r.what = writes ? client_request::kind::put : client_request::kind::get;
  r.bucket = b.id;
  r.key = key;
  r.value = writes ? value : "";
  r.read_first = writes && b.conflict != conflict_rule::lww;
  auto done = [fail](const client_reply& x) { x.status == errc::ok ? void() : fail(x.error); };
  if (!w.submit(node, std::move(r), done, [fail] { fail("the connection was lost"); }))
    fail("the node does not run");
}

/// The highest number of times that the node has rejoined one partition since `from`.
size_t most_rejoins(const world& w, size_t node, sim_time from) {
  auto id = w.newest_ring().find(w.cluster().nodes[node].name)->id;
  std::map<vnode_id, size_t> rejoins;
  std::set<vnode_id> out;
  size_t most = 0;
  for (const auto& known : w.rings())
    for (const auto& [vnode, roles] : known.ring->roles)
      if (!roles.in_sync.contains(id))
        out.insert(vnode);
      else if (out.erase(vnode) > 0 && known.since >= from)
        most = std::max(most, ++rejoins[vnode]);
  return most;
}

} // namespace

void check_service_beside(world& w, const slowness& how, const slow_load& load) {
  auto others = w.nodes_where([&](size_t n) { return w.member(n) && n != how.node; });
  std::vector<protocol::bucket> buckets;
  for (const auto& b : w.newest_ring().buckets)
    if (survives_a_death(b, others.size() + 1))
      buckets.push_back(b);
  constexpr std::chrono::seconds left_out_within{10};
  auto promised_from = std::make_shared<sim_time>(w.now() + left_out_within);
  auto until = w.now() + load.lasts;
  auto cure = slow_down(w, how, [&w, node = how.node](sim_time time) { w.pause(node, time); });
  auto keeps_up = how.by == slowness::cause::bandwidth; // A narrow link is slow only once it has too much to carry.
  while (!buckets.empty() && w.now() < until && w.run_until(w.now() + load.pause)) {
    if (keeps_up && w.backlog_of(how.node) > std::chrono::milliseconds{500}) {
      keeps_up = false;
      *promised_from = w.now() + left_out_within;
      until = w.now() + load.lasts;
    }
    const auto& b = buckets[w.random().below(buckets.size())];
    auto node = others[w.random().below(others.size())];
    auto fail = [&w, how, node, name = b.name, sent = w.now(), promised_from](const std::string& why) {
      if (sent >= *promised_from)
        w.report({"serves beside a slow node", fmt::format("{}; {} at n{}: {}", how.in_words(), name, node + 1, why),
                  w.now()});
    };
    send_any_request(w, node, b, load.value_bytes, fail);
  }
  if (!w.await_answers())
    return;
  if (auto rejoins = most_rejoins(w, how.node, *promised_from); rejoins > 2)
    return w.report({"roles do not flap", fmt::format("{}, and rejoined {} times", how.in_words(), rejoins), w.now()});
  cure();
  auto is_back = [&w] { return unhealthy_partition(w).empty(); };
  if (w.run_until(is_back, std::chrono::seconds{90}) && !is_back())
    w.report({"a slow node returns", how.in_words() + " no more, but " + unhealthy_partition(w), w.now()});
}

} // namespace crema::simulation
