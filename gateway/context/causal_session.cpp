#include "gateway/context/causal_session.hpp"

#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace crema::gateway::resp {

namespace {

protocol::causal::issuer issuer_of(const options& opts) { return {opts.cluster, opts.origin, opts.facts->founding()}; }

std::string excerpt_for_read(const protocol::past& seen, vnode_id where, const client_request& read) {
  return (read.is_range ? seen.excerpt_of_prefix(where, read.key) : seen.excerpt(where, read.key)).encode();
}

resumed_session resume_one_session(const environment& env, std::string_view token) {
  resumed_session result;
  result.session = protocol::causal::session::resume(issuer_of(env.opts()), token, result.why);
  if (!result.session)
    return result;
  const auto& view = env.view();
  result.session->seen().keep_buckets([&view](bucket_id id) { return view.find_bucket(id) != nullptr; });
  auto restored = env.facts().restored();
  if (restored && restored->lacks(result.session->latest())) {
    result = {std::nullopt, "the cluster was restored from an older copy, which may lack what this session has seen",
              true};
  }
  return result;
}

} // namespace

void causal_session::settle(const environment& env) {
  if (reads_.size() < 2 || reads_[0].at.sequence != reads_[1].at.sequence)
    env.settle(seen_.seen());
}

/// The keys of one MSET or DEL are written in no order, so none of the writes depends on another.
std::string causal_session::past_for(uint64_t sequence, bool alone) {
  if (alone)
    return seen_.encoded_past();
  if (shared_past_.first != sequence)
    shared_past_ = {sequence, seen_.encoded_past()};
  return shared_past_.second;
}

void causal_session::prepare(client_request& request, place at, uint32_t partitions, bool alone) {
  auto& past = seen_.seen();
  request.seen.latest = seen_.latest();
  if (past.empty() && alone)
    return;
  if (request.what != client_request::kind::get)
    request.seen.past = past_for(at.sequence, alone);
  if (!request.begins_with_read())
    return;
  read x;
  x.at = at;
  x.where = {request.bucket, protocol::partition_of(request.key, partitions)};
  request.seen.of_key = excerpt_for_read(past, x.where, request);
  if (request.what != client_request::kind::get || alone)
    return;
  x.wanted = past.of_key(x.where, request.key);
  x.request = request;
  auto next = first_from(at); // A command on many keys goes on asking while later ones run.
  if (next != reads_.end() && next->at.sequence == at.sequence && next->at.part == at.part)
    *next = std::move(x); // The command reads more of the key.
  else
    reads_.insert(next, std::move(x));
}

causal_session::read_again causal_session::again(read& x) {
  x.answered = x.missed = false;
  x.earlier = {};
  x.wanted = seen_.seen().of_key(x.where, x.request.key);
  x.request.seen.latest = seen_.latest();
  x.request.seen.of_key = excerpt_for_read(seen_.seen(), x.where, x.request);
  return {x.at, x.request};
}

causal_session::read_list::iterator causal_session::first_from(place at) {
  return std::partition_point(reads_.begin(), reads_.end(), [&at](const read& x) {
    return std::tie(x.at.sequence, x.at.part) < std::tie(at.sequence, at.part);
  });
}

/// Has the session seen a write since the read was asked that its answer may have missed?
bool causal_session::lacks_something(const read& x) const {
  return !x.wanted.covers(seen_.seen().of_key(x.where, x.request.key));
}

/// Adds the reply to the session. @returns the partitions that gained a write, sorted, if other reads are under way.
std::vector<vnode_id> causal_session::learn(const client_reply& reply, read* own) {
  std::vector<vnode_id> changed;
  auto of_own_key = [&] {
    return own != nullptr ? seen_.seen().of_key(own->where, own->request.key) : protocol::dot_clock{};
  };
  auto before = of_own_key();
  for (const auto* past : {&reply.past, &reply.shown})
    seen_.take(reply.latest, *past, reads_.empty() ? nullptr : &changed);
  if (own != nullptr) { // A read has not missed what it has shown itself.
    auto gained = of_own_key();
    gained.subtract(before);
    own->wanted.join(gained);
  }
  std::sort(changed.begin(), changed.end());
  return changed;
}

std::vector<causal_session::read_again> causal_session::take(place at, const client_reply& reply) {
  if (reads_.empty() && reply.latest == 0)
    return {};
  auto found = first_from(at);
  auto* own =
      found != reads_.end() && found->at.sequence == at.sequence && found->at.part == at.part ? &*found : nullptr;
  if (own != nullptr && own->missed)
    return {again(*own)};
  auto is_new = own == nullptr || own->mark.version != reply.mark.version;
  auto changed = is_new || reply.mark.version == 0 ? learn(reply, own) : std::vector<vnode_id>{};
  std::vector<read_again> result;
  if (own != nullptr) {
    own->mark = reply.mark;
    own->answered = true;
    if (is_new && at.sequence == reads_.front().at.sequence)
      in_round_.add(reply.mark);
    if (reply.status != errc::ok)
      own->mark.settled = time_unknown; // An error contradicts nothing.
    if (own->earlier.outdates(own->mark))
      result.push_back(again(*own));
  }
  // The other reads of the same command are left to compare(), which looks at each of them once per round.
  for (auto x = first_from({at.sequence + 1, 0}); x != reads_.end(); ++x) {
    if (is_new)
      x->earlier.add(reply.mark);
    x->missed = x->missed || (std::binary_search(changed.begin(), changed.end(), x->where) && lacks_something(*x));
    if (x->answered && (x->missed || x->earlier.outdates(x->mark)))
      result.push_back(again(*x));
  }
  return result;
}

std::optional<std::vector<causal_session::read_again>> causal_session::compare(uint64_t sequence, size_t reads_max) {
  constexpr uint32_t rounds_per_step = 4; // The first ones without a pause; then it doubles until it is long enough.
  auto pause_ms = (1U << std::min(rounds_ / rounds_per_step, 8U)) / 2;
  if (round_.next_part == 0)
    round_ = {std::exchange(in_round_, {}), 0, false, true};
  std::vector<read_again> result;
  for (auto x = first_from({sequence, round_.next_part}); x != reads_.end() && x->at.sequence == sequence; ++x) {
    if (reads_max-- == 0) {
      round_.next_part = x->at.part;
      return result;
    }
    if (round_.seen.outdates(x->mark) || lacks_something(*x)) {
      x->request.seen.pause_ms = pause_ms;
      result.push_back(again(*x));
      round_.has_repeats = true;
    }
  }
  round_.next_part = 0;
  round_.is_open = round_.has_repeats;
  return !round_.has_repeats || ++rounds_ < rounds_max ? std::optional{std::move(result)} : std::nullopt;
}

bool causal_session::forget_some(uint64_t sequence, size_t count) {
  if (reads_.size() <= count || reads_.front().at.sequence != sequence || reads_[count].at.sequence != sequence)
    return false;
  reads_.erase(reads_.begin(), reads_.begin() + static_cast<std::ptrdiff_t>(count));
  return true;
}

client_reply causal_session::restless_keys() {
  client_reply r;
  r.status = errc::unseen;
  r.error = "the keys change faster than they can be read together; ask for fewer, or give them one {tag}";
  return r;
}

void causal_session::given_before(uint64_t sequence) {
  reads_.erase(reads_.begin(), first_from({sequence, 0}));
  in_round_ = {};
  round_ = {};
  rounds_ = 0;
}

void tell_seen(key_query& query, causal_session& session, const environment& env, std::string_view prefix) {
  auto& seen = session.seen().seen();
  env.settle(seen);
  query.seen.latest = session.seen().latest();
  if (query.what == key_query::kind::remove)
    query.seen.past = session.seen().encoded_past();
  query.seen.of_key = seen.excerpt_of_prefix({query.bucket, query.partition}, prefix).encode();
}

std::string token_of(causal_session& session, environment& env) {
  env.settle(session.seen().seen());
  auto token = session.seen().token(issuer_of(env.opts()));
  ++env.counters.tokens;
  env.counters.token_bytes += token.size();
  return token;
}

resumed_session resume_session(const environment& env, const std::vector<std::string_view>& tokens) {
  constexpr size_t tokens_max = 1024; // The connection's thread serves nobody else meanwhile.
  if (tokens.size() == 1)
    return resume_one_session(env, tokens.front());
  if (tokens.size() > tokens_max)
    return {std::nullopt, fmt::format("at most {} tokens can be merged at once", tokens_max)};
  protocol::causal::session all;
  for (size_t i = 0; i < tokens.size(); ++i) {
    auto one = resume_one_session(env, tokens[i]);
    if (!one.session)
      return {std::nullopt, fmt::format("{} (token {} of {})", one.why, i + 1, tokens.size()), one.lost};
    env.settle(one.session->seen()); // Outdated entries would only crowd out the keys of the others.
    all.merge(*one.session);
  }
  return {std::move(all), {}};
}

} // namespace crema::gateway::resp
