#include "actors/handoff/held_writes.hpp"

#include <utility>

namespace crema {

bool held_writes::concerns(vnode_id vnode) const {
  const auto* bucket = ctx_.ring->find_bucket(vnode.bucket);
  return bucket != nullptr && protocol::is_held_back(*bucket);
}

void held_writes::on_ring() {
  if (rules_.on_ring(ctx_.ring))
    discard();
  decide();
}

void held_writes::on_liveness(node_id peer, bool is_up) {
  if (rules_.on_liveness(peer, is_up, ctx_.planner->ask()))
    discard();
  decide();
}

void held_writes::on_state(const sync_state& x, const protocol::site_note& note) {
  rules_.on_round(x.from, x.answers);
  rules_.on_note(x.from, note);
  if (rules_.holds(x.from) && x.answers != 0) {
    protocol::hold_back::clocks theirs;
    for (auto vnode : owned_vnodes(ctx_.mirror()))
      if (const auto* copy = ctx_.mirror().mirrored(x.from, vnode); copy != nullptr && copy->gives() && concerns(vnode))
        theirs.emplace(vnode, copy->clock);
    rules_.on_report(x.from, x.latest, std::move(theirs));
  }
  review();
}

void held_writes::review() {
  if (rules_.is_gathering())
    rules_.compare(own_clocks(ctx_.mirror()));
  decide();
}

void held_writes::add_deltas(replica_batch batch) {
  if (!rules_.holds(batch.from)) // The hold has ended since the replica passed them on.
    return apply_deltas(batch.epoch, std::move(batch.ops));
  for (auto& op : batch.ops)
    if (dot id{op.dot_replica, op.dot_counter}; protocol::valid(id)) {
      auto vnode = op.vnode();
      rules_.add_delta(vnode, id, sizeof(op) + op.key.size() + op.data.size());
      held_[vnode].deltas[batch.epoch].push_back(std::move(op));
    }
  decide();
}

void held_writes::add_page(protocol::dot_clock asked, page_message page) {
  protocol::dot_clock dots;
  for (const auto& k : page.keys)
    for (size_t i = 0; i + 1 < k.dots.size(); i += 2)
      if (dot id{k.dots[i], k.dots[i + 1]}; protocol::valid(id))
        dots.add(id);
  auto vnode = page.vnode();
  rules_.add_page(vnode, dots,
                  page.bytes() + page.keys.size() * sizeof(key_state) + asked.ranges().size() * sizeof(dot));
  held_[vnode].pages.emplace_back(std::move(asked), std::move(page));
  decide();
}

void held_writes::discard() {
  held_.clear();
  ++generation_;
}

void held_writes::decide() {
  using verdict = protocol::hold_back::verdict;
  auto what = rules_.decide(ctx_.now().time_since_epoch());
  if (what == verdict::apply && !held_.empty()) {
    ctx_.env->log->info("applying the causal writes of other zones that were held back for {} vnodes", held_.size());
    for (auto& [vnode, writes] : held_)
      if (applying_.try_emplace(vnode, std::move(writes)).second)
        ask_replica<clock_reply>(clock_request{}.about(ctx_.ring->epoch, vnode));
  }
  if (what != verdict::keep)
    discard();
  const auto& note = rules_.note();
  if (!(note.held == announced_.held)) {
    for (const auto& replica : ctx_.own_replicas())
      ctx_.self->send(replica, held_sources{note.held});
  } else if (note.up == announced_.up && note.has_gathered == announced_.has_gathered) {
    return;
  }
  on_change_(std::exchange(announced_, note));
}

/// After a failure, catch-up fetches the remaining writes again.
template <class Reply, class Request>
void held_writes::ask_replica(Request request) {
  auto vnode = request.vnode();
  request.version = ctx_.spoken_with(ctx_.env->self);
  ctx_.self->request(ctx_.own_replica_of(vnode), late_after(ctx_.env->config), std::move(request))
      .then([this, vnode](const Reply& reply) { apply_next(vnode, reply.clock); },
            [this, vnode](const caf::error& e) {
              applying_.erase(vnode);
              ctx_.env->log->debug("held writes of bucket {} partition {} were not applied: {}", vnode.bucket,
                                   vnode.partition, text_of(e));
            });
}

/// A page leaves out the dots of the clock for which it was made, so it is valid only for a vnode that has them all.
/// Deltas come last, because a convergent one needs its causes.
void held_writes::apply_next(vnode_id vnode, const std::string& clock) {
  auto& writes = applying_.at(vnode);
  auto applied = protocol::dot_clock::decode(clock);
  if (!writes.pages.empty() && applied && applied->covers(writes.pages.front().first)) {
    auto page = std::move(writes.pages.front().second);
    writes.pages.pop_front();
    page.heard = ctx_.now().time_since_epoch().count();
    return ask_replica<page_applied>(std::move(page));
  }
  for (auto& [epoch, deltas] : writes.deltas)
    apply_deltas(epoch, std::move(deltas));
  applying_.erase(vnode);
}

void held_writes::apply_deltas(uint64_t epoch, std::vector<replica_op> deltas) const {
  if (deltas.empty())
    return;
  auto self = ctx_.env->self;
  const auto& replica = ctx_.own_replica_of(deltas.front().vnode());
  ctx_.self->send(replica, replica_batch{ctx_.spoken_with(self), epoch, self, ctx_.now().time_since_epoch().count(),
                                         std::move(deltas)});
}

} // namespace crema
