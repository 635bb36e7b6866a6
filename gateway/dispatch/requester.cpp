#include "gateway/dispatch/requester.hpp"

#include "gateway/client/route.hpp"
#include "gateway/dispatch/accounting.hpp"
#include "gateway/dispatch/reply_scan.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

void write_fields(writer& out, const explanation::fields& fields) {
  for (const auto& [name, value] : fields) {
    out.bulk(name);
    out.bulk(value);
  }
}

void write_rows(writer& out, std::string_view name, const std::vector<explanation::fields>& rows) {
  out.bulk(name);
  out.array(rows.size());
  for (const auto& fields : rows) {
    out.map(fields.size());
    write_fields(out, fields);
  }
}

/// Gives a client_request or key_query the quorums that the connection had when its command arrived.
template <class Request>
void add_quorums(Request& request, const pending_command& command, const cluster_view& view) {
  if (const auto* bucket = command.quorums ? view.find_bucket(request.bucket) : nullptr)
    command.quorums->apply_to(request, *bucket);
}

} // namespace

void write_explanation(writer& out, const client_reply& reply) {
  static const explanation nothing;
  const auto& x = reply.explained ? *reply.explained : nothing;
  out.map(x.summary.size() + (x.exchanges.empty() ? 1 : 2));
  write_fields(out, x.summary);
  write_rows(out, "nodes", x.nodes);
  if (!x.exchanges.empty())
    write_rows(out, "exchanges", x.exchanges);
}

uint64_t requester::begin(call& c, completion_fn complete) {
  if (c.spec.has(flag::barrier))
    pipeline_.raise_barrier();
  return last_outside_line_ = push(c, std::move(complete), c.spec.may_write());
}

uint64_t requester::push(call& c, completion_fn complete, bool writes) {
  c.asked = true;
  pending_command command;
  command.spec = &c.spec;
  command.via = &client_.via();
  command.complete = std::move(complete);
  if (client_.quorums && !command.via->is_atomic())
    command.quorums = client_.quorums;
  command.began_us = c.began_us;
  command.resp3 = client_.info.resp3;
  command.write = writes;
  command.explained = c.explained;
  command.muted = client_.replies != reply_mode::on && !c.pushes;
  command.timed_as = client_.timed_as();
  return pipeline_.push(std::move(command), c.text);
}

uint64_t requester::begin_with_keys(call& c, completion_fn complete) {
  auto sequence = begin(c, std::move(complete));
  if (!note_keys(c, sequence)) // A command that locks no key may touch any key.
    pipeline_.raise_barrier();
  return sequence;
}

bool requester::note_keys(const call& c, uint64_t sequence) {
  auto& command = pipeline_.at(sequence);
  auto is_first = true;
  if (c.args.size() <= arguments_locked_max)
    c.spec.for_each_key(c.args, [&](size_t i, unsigned /*use*/) {
      (std::exchange(is_first, false) ? command.hash : command.more_hashes.emplace_back()) = client_.hash_of(c.args[i]);
    });
  return !is_first;
}

/// A command that locks no key may touch any key, so it keeps its order among all others. So does a script whose
/// messages could overtake a deferred one. Transactions that only read are limited like other reads.
void requester::line_up(call& c, lined_command x, completion_fn complete) {
  x.sequence = push(c, std::move(complete), x.queued > 0 ? !x.follower_read : c.spec.may_write());
  auto has_keys = note_keys(c, x.sequence);
  if (x.queued == 0 && (c.spec.has(flag::barrier) || c.args.size() > arguments_locked_max))
    pipeline_.raise_barrier();
  if (!has_keys)
    last_fence_ = x.sequence;
  x.has_script = x.has_script || c.spec.has(flag::runs_script);
  if (x.has_script)
    last_script_ = x.sequence;
  if (x.within == lined_command::scope::slot && (!has_keys || (c.spec.has(flag::runs_script) && !deferred_.empty())))
    x.within = lined_command::scope::bucket;
  line_.add(std::move(x));
}

/// It counts as a write, because its reply is no larger than the command. Its wait does not count as its time.
void requester::defer(call& c) {
  auto run = [this](completion& done) {
    done.command.began_us = client_.stats.now_us;
    run_first_deferred(done.out);
    return true;
  };
  last_fence_ = push(c, run, true);
  deferred_.emplace_hint(deferred_.end(), last_fence_, commands::arguments(c.args.begin(), c.args.end()));
}

void requester::keep_for_commit(commands::arguments args) {
  deferred_.emplace_hint(deferred_.end(), pipeline_.first() + pipeline_.size() - 1, std::move(args));
}

void requester::send_lined_up() {
  run_due_commands();
  line_.send_ready();
}

void requester::run_due_commands() {
  while (!deferred_.empty()) {
    auto next = deferred_.begin()->first;
    first_unanswered_ = std::max(first_unanswered_, pipeline_.first());
    while (first_unanswered_ < next && pipeline_.at(first_unanswered_).done)
      ++first_unanswered_;
    if (first_unanswered_ < next || !pipeline_.at(next).spec->has(flag::deferrable))
      return;
    client_reply none;
    write_reply({next, 0}, none);
  }
}

void requester::run_first_deferred(writer out) {
  auto first = deferred_.extract(deferred_.begin());
  argument_views args{first.mapped().begin(), first.mapped().end()};
  call c{client_, *this, client_.env, *find_command(args), args, out};
  execute(c);
}

void requester::ask(call& c, client_request&& request, completion_fn complete) {
  auto sequence = begin_with_keys(c, std::move(complete));
  pipeline_.lock(pipeline_.at(sequence));
  request.explain = c.explained;
  auto is_write = request.what == client_request::kind::put || request.what == client_request::kind::remove;
  if (is_write && !c.explained && client_.via().has_sessions())
    request.seen.follows = chained_++ > 0;
  send({sequence, 0}, std::move(request), pipeline_.size() == 1);
}

void requester::send(place at, client_request&& request, bool alone) {
  request.explain_after_us = client_.env.logs.slow.explain_after_us();
  request.ignores_limit = client_.ignores_limit;
  request.precedes_write = pipeline_.at(at.sequence).write;
  add_quorums(request, pipeline_.at(at.sequence), client_.view());
  if (client_.tracking.on && request.what == client_request::kind::run && !client_.env.facts().has_older_members())
    protocol::strong::add_tracking_client(request.value, client_.info.id);
  if (client_.info.no_touch && request.what == client_request::kind::run &&
      client_.env.facts().all_speak(first_with_eviction))
    protocol::strong::add_no_touch(request.value);
  if (client_.read_from && request.what == client_request::kind::get) {
    request.read_from = client_.read_from;
  } else if (pipeline_.at(at.sequence).via->add_session(request, client_.session, client_.env, at, alone)) {
    client_.stats.session_requests.add(1);
    client_.stats.session_bytes.add(request.seen.past.size() + request.seen.of_key.size());
  }
  send_as_is(at, std::move(request));
}

void requester::send_as_is(place at, client_request&& request) {
  ++outstanding_;
  port_.submit({&owner_, at.sequence, at.part}, std::move(request));
}

void requester::send(place at, node_request request) {
  if (auto* query = std::get_if<key_query>(&request))
    add_quorums(*query, pipeline_.at(at.sequence), client_.view());
  ++outstanding_;
  port_.ask({&owner_, at.sequence, at.part}, std::move(request));
}

void requester::run_in_steps(place at, std::function<bool()> step) {
  ++stepped_;
  auto counted = [this, next = std::move(step)] {
    auto has_ended = next();
    stepped_ -= has_ended ? 1 : 0;
    return has_ended;
  };
  send(at, stepped_work{std::move(counted)});
}

void requester::on_reply(uint64_t sequence, uint32_t part, client_reply&& reply) {
  --outstanding_;
  if (abandoned_) {
    if (!line_.take_batch_reply(sequence, reply))
      complete({sequence, part}, reply);
    if (outstanding_ == 0)
      run_abandoned_before(line_.first_waiting());
    return;
  }
  if (!line_.take_batch_reply(sequence, reply) && !repeat_outdated_reads({sequence, part}, reply))
    complete({sequence, part}, reply);
  send_lined_up();
}

/// Repeats the reads that the reply shows to be outdated. @returns true if the reply itself is one of them.
bool requester::repeat_outdated_reads(place at, const client_reply& reply) {
  auto is_outdated = false;
  for (auto& x : client_.session.take(at, reply)) {
    if (x.at.sequence == at.sequence)
      is_outdated = true;
    else
      pipeline_.reopen(x.at.sequence);
    send_as_is(x.at, std::move(x.request));
  }
  return is_outdated;
}

/// The messages of a committed script are published even if its client has left.
void requester::publish_unanswered(uint64_t sequence, client_reply& reply) {
  if (reply.status != errc::ok || reply.values.empty() || client_.user() == nullptr)
    return;
  const auto& encoded = reply.values.front().value;
  protocol::byte_reader in{encoded};
  auto head = protocol::strong::read_reply_head(in, 0);
  auto is_list = head.what == commands::reply::kind::array; // As from EXEC.
  auto offset = is_list ? encoded.size() - in.left() : 0;
  std::make_shared<reply_scan>(client_, *this, reply, offset, is_list ? head.items : 1, client_.user())
      ->start(sequence);
}

/// The messages that follow a write are published even if the client has left, unless that write was never sent.
void requester::run_abandoned_before(uint64_t sequence) {
  while (!deferred_.empty() && deferred_.begin()->first < sequence) {
    std::string unheard;
    run_first_deferred(writer{unheard});
  }
}

void requester::complete_abandoned(place at, client_reply& reply) {
  auto may_publish = pipeline_.pops().awaits_script(at.sequence);
  auto has_messages = deferred_.contains(at.sequence);
  auto has_committed = has_messages && reply.status == errc::ok && !reply.values.empty() &&
                       !protocol::strong::items_of_array(reply.values.front().value).empty();
  pipeline_.pops().on_reply(at.sequence, reply);
  if (may_publish || has_messages) // Such a command has waited for all before a deferred one.
    run_abandoned_before(at.sequence);
  if (may_publish)
    publish_unanswered(at.sequence, reply);
  if (has_committed)
    run_abandoned_before(at.sequence + 1);
  deferred_.erase(at.sequence);
  if (auto cleanup = cleanups_.find(at.sequence); cleanup != cleanups_.end())
    cleanup->second(at.part, std::move(reply));
}

void requester::complete(place at, client_reply& reply) {
  if (abandoned_)
    return complete_abandoned(at, reply);
  pipeline_.pops().on_reply(at.sequence, reply);
  write_reply(at, reply);
  run_due_commands();
}

void requester::write_reply(place at, client_reply& reply) {
  auto& command = pipeline_.at(at.sequence);
  auto& buffer = pipeline_.buffer_of(at.sequence);
  auto start = buffer.size();
  completion done{client_, *this, command, at.sequence, at.part, reply, writer(buffer, command.resp3)};
  if (command.explained) // Such a command has only one request.
    done.out.array(2);
  if (!command.complete(done))
    return;
  if (command.explained) {
    std::string text;
    writer out(text, command.resp3);
    write_explanation(out, reply);
    command.rest ? command.rest->add(std::move(text)) : done.out.raw(text);
  }
  count_completed(done, std::string_view(buffer).substr(start), pipeline_.head_of(at.sequence));
  auto bytes = buffer.size() - start + command.rest_bytes();
  if (command.muted) {
    buffer.resize(start);
    command.rest.reset();
  }
  pipeline_.finish(at.sequence, bytes);
  deferred_.erase(at.sequence);
  if (at.sequence < pipeline_.first() && client_.session.has_reads())
    client_.session.given_before(pipeline_.first());
}

void requester::set_cleanup(uint64_t sequence, cleanup_fn cleanup) {
  if (cleanup)
    cleanups_[sequence] = std::move(cleanup);
  else
    cleanups_.erase(sequence);
}

void requester::abandon() {
  abandoned_ = true;
  pipeline_.abandon();
  arriving_.reset();
}

} // namespace crema::gateway::resp
