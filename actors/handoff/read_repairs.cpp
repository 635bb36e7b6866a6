#include "actors/handoff/read_repairs.hpp"

#include "actors/handoff/held_writes.hpp"

namespace crema {

void read_repairs::tell(const job& j, bool done) {
  if (j.waiter)
    ctx_.self->send(caf::actor_cast<caf::actor>(j.waiter),
                    repair_done{j.what.request, j.what.stale, j.what.source, done});
}

void read_repairs::finish(const job& done, const std::string& error, size_t bytes) {
  known_repairs_.erase(done);
  tell(done, error.empty());
  ++(error.empty() ? repairs_done_ : repairs_failed_);
  if (!error.empty())
    ctx_.env->log->debug("read repair of {} from {} failed: {}", ctx_.env->name_of(done.what.stale),
                         ctx_.env->name_of(done.what.source), error);
  if (bytes > 0)
    ctx_.book(bytes); // A client may wait for a repair, so it is not paced. Other transfers pay for it.
  --repairs_running_;
  run_next();
}

/// Sends one request of a job; any error ends the job.
template <class Reply, class Request, class Next>
void read_repairs::step(const job& j, node_id to, Request request, const Next& next) {
  const auto* target = ctx_.replica_of(to, j.what.vnode.partition);
  if (target == nullptr)
    return finish(j, ctx_.env->name_of(to) + " is not linked");
  request.version = ctx_.spoken_with(to);
  auto on_error = [this, j](const caf::error& e) { finish(j, text_of(e)); };
  ctx_.asker->ask<Reply>({to, *target, ctx_.spoken_with(to), step_timeout, on_error}, std::move(request), next);
}

void read_repairs::run(const job& j) {
  auto epoch = ctx_.ring->epoch;
  step<clock_reply>(
      j, j.what.stale, clock_request{}.about(epoch, j.what.vnode), [this, j, epoch](const clock_reply& known) {
        auto fetch = page_request{}.about(epoch, j.what.vnode);
        fetch.key = j.what.key;
        fetch.clock = known.clock;
        auto asked = ctx_.now();
        step<page_message>(j, j.what.source, std::move(fetch), [this, j, asked](const page_message& page) {
          if (page.keys.empty())
            return finish(j, {}); // The stale owner has got the writes meanwhile.
          if (ctx_.now() - asked > step_timeout)
            return finish(j, "an answer from before a standstill");
          auto sent = page;
          sent.heard =
              j.what.stale == ctx_.env->self ? ctx_.now().time_since_epoch().count() : ctx_.times[j.what.stale];
          bytes_read_repaired_ += page.bytes();
          step<page_applied>(j, j.what.stale, std::move(sent),
                             [this, j, bytes = page.bytes()](const page_applied& applied) {
                               repaired_dots_ += applied.dots_new;
                               finish(j, {}, bytes);
                             });
        });
      });
}

void read_repairs::run_next() {
  if (dispatching_)
    return;
  dispatching_ = true;
  while (!repairs_.empty() && repairs_running_ < repairs_running_max()) {
    auto next = std::move(repairs_.front());
    repairs_.pop_front();
    ++repairs_running_;
    run(next);
  }
  dispatching_ = false;
}

void read_repairs::want_repair(repair_wanted wanted) {
  if (ctx_.held->bars(wanted))
    return;
  auto waits = wanted.request != 0;
  job j{std::move(wanted), waits ? ctx_.self->current_sender() : nullptr};
  if (repairs_.size() >= repairs_queued_max()) {
    ++repairs_dropped_;
    return tell(j, false);
  }
  if (!known_repairs_.insert(j).second)
    return;
  repairs_.push_back(std::move(j));
  run_next();
}

void read_repairs::count(std::map<std::string, uint64_t>& counters) const {
  counters.insert({{"repairs_done", repairs_done_},
                   {"repairs_failed", repairs_failed_},
                   {"repairs_dropped", repairs_dropped_},
                   {"repaired_dots", repaired_dots_},
                   {"bytes_read_repaired", bytes_read_repaired_},
                   {"repairs_waiting", repairs_.size() + repairs_running_}});
}

} // namespace crema
