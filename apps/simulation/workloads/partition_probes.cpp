#include "apps/simulation/workloads/partition_probes.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"

#include <fmt/format.h>

namespace crema::simulation::lasting {

partition_probes::partition_probes(world& w, random_stream random) : w_(w), random_(random) {
  auto count = w.cluster().partitions;
  for (const auto& b : w.cluster().buckets)
    for (uint32_t p = 0; p < count; ++p)
      if (!b.in_one_partition || p == b.partition_of({}, count))
        vnodes_.push_back({b.id, static_cast<partition_id>(p)});
  acknowledged_.resize(vnodes_.size());
}

std::vector<partition_outcome> partition_probes::send_round(const std::vector<size_t>& nodes) {
  auto seen =
      std::make_shared<std::vector<partition_outcome>>(vnodes_.size(), partition_outcome{"no answer", "no answer"});
  for (size_t i = 0; i < vnodes_.size(); ++i) {
    const auto& b = *find_bucket(w_.cluster(), vnodes_[i].bucket);
    const auto& keys = acknowledged_[i];
    auto old = keys.empty() ? new_key(vnodes_[i]) : keys[random_.below(keys.size())];
    auto must_find = !keys.empty() && (b.has_primaries() || (!b.has_sessions() && !b.sloppy && b.r + b.w > b.n));
    auto was_read = [this, seen, i, old, must_find, name = b.name](const std::string& error, const std::string& value) {
      (*seen)[i].read_error = error;
      if (error.empty() && must_find && value != old)
        w_.report({"acknowledged writes are read", fmt::format("{} of {} is \"{}\"", old, name, value), w_.now()});
    };
    send(nodes[random_.below(nodes.size())], b.id, old, false, was_read);
    auto key = new_key(vnodes_[i]);
    auto was_written = [this, seen, i, key](const std::string& error, const std::string& /*value*/) {
      (*seen)[i].write_error = error;
      if (error.empty())
        acknowledged_[i].push_back(key);
    };
    send(nodes[random_.below(nodes.size())], b.id, key, true, was_written);
  }
  w_.await_answers();
  return *seen;
}

std::vector<std::set<std::string>> partition_probes::keys_on(size_t node) const {
  std::vector<std::set<std::string>> held(vnodes_.size());
  auto store = w_.store(node);
  auto records = records_of(*store);
  for (size_t i = 0; i < vnodes_.size(); ++i)
    for (const auto& key : acknowledged_[i])
      if (auto object = store->get(records[vnodes_[i]].place_of(vnodes_[i]), key).object)
        if (auto stored = protocol::decode_lww(*object); stored && stored->value == key)
          held[i].insert(key);
  return held;
}

void partition_probes::keep_only(size_t partition, const std::set<std::string>& keys) {
  auto& all = acknowledged_[partition];
  std::erase_if(all, [&keys](const auto& key) { return !keys.contains(key); });
}

/// The value of each key is the key itself.
void partition_probes::send(size_t node, bucket_id bucket, const std::string& key, bool writes, const answer_fn& done) {
  if (find_bucket(w_.cluster(), bucket)->has_primaries()) {
    auto command = writes ? commands::arguments{"SET", key, key} : commands::arguments{"GET", key};
    return run_request(w_, node, bucket, key, {{command}, false, {}}, [done](const result<commands::reply>& told) {
      told ? done({}, told->text) : done("error: " + told.error().text, {});
    });
  }
  client_request r;
  r.what = writes ? client_request::kind::put : client_request::kind::get;
  r.bucket = bucket;
  r.key = key;
  r.value = writes ? key : "";
  auto answered = [done](const client_reply& x) {
    done(x.status == errc::ok ? "" : "error: " + x.error, x.values.empty() ? "" : x.values.front().value);
  };
  if (!w_.submit(node, std::move(r), answered, [done] { done("the connection was lost", {}); }))
    done("the node does not run", {});
}

std::string partition_probes::new_key(vnode_id vnode) {
  const auto& b = *find_bucket(w_.cluster(), vnode.bucket);
  for (;;)
    if (auto key = fmt::format("k{}", next_key_++); b.partition_of(key, w_.cluster().partitions) == vnode.partition)
      return key;
}

} // namespace crema::simulation::lasting
