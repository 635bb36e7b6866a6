// Carries out the steps of a comparison as requests to the replicas of the owners.
#include "actors/handoff/scrubber.hpp"

#include <algorithm>
#include <set>

namespace crema {

struct scrubber::vnode_scrub {
  uint64_t job = 0;
  vnode_id vnode;
  std::optional<protocol::scrub_comparison> comparison; // Nothing in a strong bucket, where the primary compares.
  uint64_t expires_ms = 0;
  const char* gap = nullptr; // Why it is not compared with all owners, or not to the end.
  std::set<node_id> logged;  // Each repaired owner is logged once, however many of its ranges differ.
};

namespace {

template <class Request>
std::vector<std::pair<size_t, Request>> to_owners(size_t from, size_t to, const Request& request) {
  std::vector<std::pair<size_t, Request>> all;
  for (size_t i = from; i < to; ++i)
    all.emplace_back(i, request);
  return all;
}

/// @returns what is wrong with the answer of an owner, or an empty text.
std::string check_found(const protocol::scrub_comparison& range, const scrub_found& found, bool lists) {
  if (lists && !protocol::dot_clock::decode(found.clock))
    return "a clock that does not decode";
  if ((!found.end && (!range.contains(found.until) || found.until.size() > key_bytes_max)) ||
      found.listed.size() > found.keys)
    return "an impossible answer";
  const std::string* before = nullptr;
  for (const auto& k : found.listed) {
    if (!range.contains(k.key) || k.key.size() > key_bytes_max || (before != nullptr && k.key <= *before))
      return "an impossible list of keys";
    before = &k.key;
  }
  return {};
}

protocol::range_found from_wire(const scrub_found& found) {
  protocol::range_found x{found.end, found.until, found.keys, found.bytes, found.hash};
  for (const auto& k : found.listed)
    x.listed.emplace(k.key, protocol::content_hashes{k.visible, k.held});
  x.clock = protocol::dot_clock::decode(found.clock).value_or(protocol::dot_clock{});
  return x;
}

} // namespace

bool scrubber::is_current(const scrub_ptr& x) const { return job_.running && job_.id == x->job; }

/// Runs `next` unless the scrub was cancelled. If it is paused, `next` runs when it is resumed.
void scrubber::go_on(const scrub_ptr& x, std::function<void()> next) {
  if (is_current(x) && job_.paused)
    job_.rest = std::move(next);
  else if (is_current(x))
    next();
}

void scrubber::next_vnode() {
  if (job_.due.empty())
    return end_scrub(false);
  auto x = std::make_shared<vnode_scrub>();
  x->job = job_.id;
  x->vnode = job_.now = job_.due.front();
  job_.due.pop_front();
  const auto* bucket = ctx_.ring->find_bucket(x->vnode.bucket);
  if (bucket == nullptr) // It was dropped meanwhile.
    return finish_vnode(x);
  if (bucket->has_primaries())
    return compare_at_primary(x, {}, 0);
  auto owners = complete_owners(ctx_.mirror(), x->vnode);
  auto here = std::find(owners.begin(), owners.end(), ctx_.env->self);
  if (owners.size() < ctx_.mirror().owners_of(x->vnode).size())
    x->gap = "an owner is absent or incomplete";
  if (here == owners.end() || owners.size() == 1)
    return finish_vnode(x);
  std::rotate(owners.begin(), here, here + 1);
  perform(x, x->comparison.emplace(bucket->conflict, std::move(owners)).restart());
}

void scrubber::finish_vnode(const scrub_ptr& x) {
  constexpr uint64_t logged_max = 20;
  ++job_.vnodes_done;
  if (x->gap != nullptr && ++job_.partial <= logged_max)
    ctx_.env->log->warn("scrub of {} is incomplete: {}", place(x->vnode), x->gap);
  ctx_.soon([this, x] { go_on(x, [this] { next_vnode(); }); });
}

/// The first repetition is immediate. Later ones wait until writes in flight have arrived and owners have caught up.
std::chrono::milliseconds scrubber::between_readings(size_t tries) const {
  return tries == 0 ? std::chrono::milliseconds{0} : ctx_.env->config.sync.interval * (1 << (tries - 1));
}

void scrubber::perform(const scrub_ptr& x, step next) {
  switch (next) {
  case step::hash_here:
  case step::hash_others:
  case step::list_all:
    return ask_for_hashes(x, next);
  case step::wait:
    return ctx_.after(between_readings(x->comparison->tries()), [this, x] {
      // After a pause the first reading is too old.
      go_on(x, [this, x, paused = job_.paused] {
        perform(x, paused ? x->comparison->restart() : x->comparison->read_next());
      });
    });
  case step::read_all:
    return ask_for_objects(x);
  case step::repair:
    return send_repairs(x);
  case step::range_done:
    return end_range(x, x->comparison->finish_range());
  case step::give_up:
    x->gap = "owners do not agree on a range";
    ++scrub_errors_;
    return finish_vnode(x);
  case step::no_owners:
    return finish_vnode(x);
  }
}

/// Sends each owner its request, and passes the replies to `next` in the same order when all have arrived.
/// @param check returns what is wrong with a reply.
template <class Reply, class Request>
void scrubber::ask(const scrub_ptr& x, std::vector<std::pair<size_t, Request>> requests,
                   const std::function<std::string(size_t owner, const Reply&)>& check,
                   const std::function<void(std::vector<Reply>)>& next) {
  struct gathering {
    std::vector<Reply> replies;
    std::map<size_t, std::string> failed;
    size_t waiting = 0;
  };
  auto all = std::make_shared<gathering>();
  all->replies.resize(all->waiting = requests.size());
  auto arrived = [this, x, all, next](size_t owner, const std::string& error) {
    if (!error.empty())
      all->failed.emplace(owner, error);
    if (--all->waiting == 0 && is_current(x))
      all->failed.empty() ? next(std::move(all->replies)) : leave_out(x, all->failed);
  };
  for (size_t i = 0; i < requests.size(); ++i) {
    auto owner = requests[i].first;
    auto node = x->comparison->owners()[owner];
    const auto* target = ctx_.replica_of(node, x->vnode.partition);
    if (target == nullptr) { // The failure arrives later, like all other replies.
      ctx_.soon([arrived, owner] { arrived(owner, "not linked"); });
      continue;
    }
    auto& request = requests[i].second.about(ctx_.ring->epoch, x->vnode);
    request.version = ctx_.spoken_with(node);
    auto on_error = [arrived, owner](const caf::error& e) { arrived(owner, text_of(e)); };
    replica_asker::question q{node, *target, request.version, sync_context::page_timeout, on_error};
    ctx_.asker->ask<Reply>(std::move(q), std::move(request), [all, arrived, check, i, owner](Reply& reply) {
      auto error = check(owner, reply);
      all->replies[i] = std::move(reply);
      arrived(owner, error);
    });
  }
}

void scrubber::leave_out(const scrub_ptr& x, const std::map<size_t, std::string>& failed) {
  x->gap = "an owner is left out";
  ++scrub_errors_;
  std::vector<size_t> owners;
  for (auto i = failed.rbegin(); i != failed.rend(); ++i) {
    ctx_.env->log->warn("scrub of {}: {} is left out: {}", place(x->vnode),
                        ctx_.env->name_of(x->comparison->owners()[i->first]), i->second);
    owners.insert(owners.begin(), i->first);
  }
  perform(x, x->comparison->leave_out(owners));
}

void scrubber::ask_for_hashes(const scrub_ptr& x, step which) {
  auto& range = *x->comparison;
  if (which != step::hash_others) {
    // Values that expire before the last reading count as deleted. The latest clock of any member decides, because
    // values that have expired by it may have been removed, even if that clock has been set back since.
    auto margin = scrub_remains + between_readings(protocol::scrub_comparison::tries_max);
    x->expires_ms = std::max(ctx_.env->wall_ms(), ctx_.mirror().latest_ms) + static_cast<uint64_t>(margin.count());
  }
  scrub_request request;
  request.after = range.after();
  request.until = range.until();
  request.list = which == step::list_all;
  // The first owner sets the end of the range. The others get room for more keys than it has.
  auto room = request.list ? 3U : which == step::hash_here && range.until().empty() ? 1U : 2U;
  request.keys_max = room * scrub_keys_max;
  request.bytes_max = room * scrub_bytes_max;
  request.expires_ms = x->expires_ms;
  ask<scrub_found>(
      x, to_owners(which == step::hash_others ? 1 : 0, which == step::hash_here ? 1 : range.owners().size(), request),
      [x, lists = request.list](size_t, const scrub_found& found) { return check_found(*x->comparison, found, lists); },
      [this, x, which](const std::vector<scrub_found>& replies) {
        std::vector<protocol::range_found> found(replies.size());
        std::transform(replies.begin(), replies.end(), found.begin(),
                       [](const scrub_found& one) { return from_wire(one); });
        perform(x, x->comparison->on_hashes(which, std::move(found)));
      });
}

void scrubber::ask_for_objects(const scrub_ptr& x) {
  scrub_read request;
  request.keys = x->comparison->keys_to_read();
  request.bytes_max = scrub_bytes_max;
  ask<scrub_states>(
      x, to_owners(0, x->comparison->owners().size(), request),
      [count = request.keys.size()](size_t, const scrub_states& states) {
        auto good = !states.objects.empty() && states.objects.size() <= count &&
                    protocol::dot_clock::decode(states.clock).has_value();
        return std::string{good ? "" : "an impossible answer"};
      },
      [this, x](std::vector<scrub_states> replies) {
        size_t bytes = 0;
        for (const auto& object : replies.front().objects)
          bytes += object.size();
        bytes_scrubbed_ += bytes;
        std::vector<protocol::stored_objects> found;
        found.reserve(replies.size());
        for (auto& one : replies)
          found.push_back({std::move(one.objects), *protocol::dot_clock::decode(one.clock)});
        ctx_.pay(bytes, [this, x, found = std::move(found)]() mutable {
          if (is_current(x)) // A pause does not hold this back, because the objects would be too old afterwards.
            perform(x, x->comparison->on_objects(std::move(found), ctx_.mirror().owners_of(x->vnode).size(),
                                                 x->expires_ms));
        });
      });
}

void scrubber::send_repairs(const scrub_ptr& x) {
  std::vector<std::pair<size_t, key_repairs>> requests;
  for (size_t owner = 0; owner < x->comparison->owners().size(); ++owner) {
    key_repairs request;
    request.clock = x->comparison->first_clock_of(owner).encode();
    for (const auto& one : x->comparison->repairs_of(owner))
      request.keys.push_back({one.key, one.held, one.object});
    if (!request.keys.empty())
      requests.emplace_back(owner, std::move(request));
  }
  ask<keys_repaired>(
      x, std::move(requests),
      [this, x](size_t owner, const keys_repaired& done) { // Repairs count even if another owner does not answer.
        x->comparison->on_repaired(owner, done.repaired, done.refused);
        job_.repaired += is_current(x) ? done.repaired : 0;
        scrub_repaired_ += done.repaired;
        return std::string{};
      },
      [this, x](const std::vector<keys_repaired>&) { perform(x, x->comparison->read_next()); });
}

/// The primary compares by its log (protocol/modes/strong/checks/primary_checks.hpp).
void scrubber::compare_at_primary(const scrub_ptr& x, const std::string& after, size_t tries) {
  constexpr std::chrono::seconds patience{10};
  auto give_up = [this, x] {
    x->gap = "its primary has changed, or is busy";
    if (is_current(x))
      finish_vnode(x);
  };
  auto on_compared = [this, x, after, tries, give_up](const partition_compared& compared) {
    if (!is_current(x))
      return;
    auto roles = ctx_.ring->roles.find(x->vnode); // A former primary would answer "busy" at every try.
    auto leads = roles != ctx_.ring->roles.end() && roles->second.primary == ctx_.env->self;
    if (compared.busy && (!leads || tries + 1 >= protocol::scrub_comparison::tries_max))
      return give_up();
    if (compared.busy)
      return ctx_.after(between_readings(tries + 1), [this, x, after, tries] {
        go_on(x, [this, x, after, tries] { compare_at_primary(x, after, tries + 1); });
      });
    if (compared.partial)
      x->gap = "an owner is not in sync or has not answered, or no majority of the copies agrees";
    for (auto node : compared.wrong)
      ctx_.env->log->warn("scrub of {}: {} holds something else than the sound owners, and takes a new copy",
                          place(x->vnode), ctx_.env->name_of(node));
    job_.repaired += compared.wrong.size();
    end_range(x, {compared.keys, compared.bytes, compared.wrong.size(), 0, {}, compared.to});
  };
  ctx_.self->request(ctx_.own_replica_of(x->vnode), patience, partition_check{x->vnode, after})
      .then(on_compared, [give_up](const caf::error&) { give_up(); });
}

void scrubber::end_range(const scrub_ptr& x, const protocol::range_outcome& outcome) {
  ++scrub_ranges_;
  scrub_keys_ += outcome.keys;
  job_.keys += outcome.keys;
  scrub_differences_ += outcome.differences;
  job_.differences += outcome.differences;
  scrub_busy_ += outcome.busy;
  job_.busy += outcome.busy;
  bytes_scrubbed_ += outcome.bytes;
  if (outcome.busy > 0)
    ctx_.env->log->debug("scrub of {}: {} keys are being written, and wait for the next one", place(x->vnode),
                         outcome.busy);
  for (const auto& [node, keys] : outcome.repaired)
    if (keys > 0 && x->logged.insert(node).second)
      ctx_.env->log->warn("scrub of {}: keys of {} were not what they should be, and are repaired", place(x->vnode),
                          ctx_.env->name_of(node));
  auto next = [this, x, after = outcome.next_after] {
    go_on(x, [this, x, after] {
      if (after.empty())
        return finish_vnode(x);
      x->comparison ? perform(x, step::hash_here) : compare_at_primary(x, after, 0);
    });
  };
  if (!job_.by_itself)
    return ctx_.pay(outcome.bytes, next);
  std::chrono::microseconds rest{outcome.bytes * 1'000'000 / std::max<uint64_t>(ctx_.pace(), 1) *
                                 (scrub_by_itself_share - 1)};
  ctx_.pay(outcome.bytes, [this, rest, next] { ctx_.after(rest, next); });
}

} // namespace crema
