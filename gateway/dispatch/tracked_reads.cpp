#include "gateway/dispatch/tracked_reads.hpp"

namespace crema::gateway::resp {

namespace {

/// Calls `added(key)` for each key that the client did not track yet.
template <class Arguments, class Added>
void track_keys(const call& c, const command& spec, const Arguments& args, Added added) {
  if (!c.client.tracking.remembers_reads() || !spec.has(flag::readonly | flag::runs_script) ||
      !spec.accepts(args.size()))
    return;
  ++c.client.tracked_reads;
  spec.for_each_key(args, [&](size_t i, unsigned /*use*/) {
    if (c.requests.port().track_key(c.client.info.id, args[i], true))
      added(args[i]);
  });
}

} // namespace

void track_command(const call& c) {
  if (c.asked && !c.spec.has(flag::runs_script))
    track_keys(c, c.spec, c.args, [](auto) {});
  if (!c.client.multi.open && c.spec.name.rfind("client|", 0) != 0)
    c.client.tracking.caching = false;
}

void track_transaction(const call& c, const std::vector<commands::arguments>& queued) {
  if (!c.client.tracking.remembers_reads())
    return;
  for (const auto& x : queued) {
    argument_views args{x.begin(), x.end()};
    if (const auto* spec = commands::script_call_of(args.front()) ? find_command("eval") : find_command(args))
      track_keys(c, *spec, args, [](auto) {});
  }
}

script_reads track_script(const call& c) {
  script_reads noted;
  if (!c.client.multi.open)
    track_keys(c, c.spec, c.args, [&noted](auto key) { noted.added.emplace_back(key); });
  noted.reads = c.client.tracked_reads;
  return noted;
}

void end_script_reads(const completion& done, const commands::reply& answer, const script_reads& noted) {
  using kind = commands::reply::kind;
  // A later command may have read the same keys.
  if (answer.what == kind::published && answer.items.size() > 1 && answer.items.back().what == kind::nil &&
      noted.reads == done.client.tracked_reads)
    for (const auto& key : noted.added)
      done.requests.port().track_key(done.client.info.id, key, false);
}

} // namespace crema::gateway::resp
