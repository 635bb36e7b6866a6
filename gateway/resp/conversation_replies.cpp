// What a conversation asks the backend for, and the replies, in the order of the commands.
#include "gateway/resp/commands.hpp"
#include "gateway/resp/conversation.hpp"
#include "gateway/resp/replies.hpp"

#include <algorithm>
#include <cassert>

namespace crema::gateway::resp {

namespace {

// An output buffer above this is given back once it is written.
constexpr size_t output_bytes_kept = size_t{16} * 1024;

} // namespace

uint64_t conversation::push(shape how) {
  asked_ = true;
  others_wait_ = others_wait_ || (current_->flags & flag_barrier) != 0;
  pending_command command;
  command.spec = current_;
  command.began_us = began_us_;
  command.muted = replies_ != replies::on;
  command.how = how;
  command.resp3 = info_.resp3;
  command.write = (current_->flags & flag_write) != 0;
  command.bytes = current_text_.size();
  command.timed_as = timed_as_;
  bytes_in_flight_ += command.bytes;
  reads_in_flight_ += command.write ? 0 : 1;
  auto sequence = queue_.push(std::move(command));
  queue_.head_of(sequence).take(current_text_);
  return sequence;
}

void conversation::ask(client_request&& request, shape how, vnode_id where) {
  auto sequence = push(how);
  auto& command = queue_.at(sequence);
  command.where = where;
  command.explained = request.explain = explaining_;
  command.key_bytes = request.key.size();
  command.hash = hashes_.front();
  lock(command);
  submit(sequence, 0, std::move(request), queue_.size() == 1);
}

/// @param alone nothing else is under way that a session has to agree with; unimportant in other buckets.
void conversation::submit(uint64_t sequence, uint32_t part, client_request&& request, bool alone) {
  request.explain_after_us = env_.slow.explain_after_us();
  const auto* bucket = view_->find_bucket(request.bucket);
  if (bucket != nullptr && bucket->has_sessions() && request.what != client_request::kind::explain) {
    session_.settle(env_);
    session_.prepare(request, {sequence, part}, env_.opts().partitions, alone);
    stats_.session_requests.add(1);
    stats_.session_bytes.add(request.seen.past.size() + request.seen.of_key.size());
  }
  ++outstanding_;
  port_.submit(*this, sequence, part, std::move(request));
}

/// Asks again for what the reply shows to be outdated. @returns whether that is the reply itself.
bool conversation::ask_again(uint64_t sequence, uint32_t part, const client_reply& reply) {
  auto itself = false;
  for (auto& x : session_.take({sequence, part}, reply)) {
    auto& command = queue_.at(x.at.sequence);
    if (x.at.sequence == sequence && x.at.part == part) {
      itself = true;
    } else if (command.wide) {
      ++command.wide->outstanding;
    } else { // Its reply was ready, and waited for an earlier one.
      bytes_ready_ -= command.text.size();
      command.text.clear();
      command.done = false;
      bytes_in_flight_ += command.bytes;
      ++reads_in_flight_;
      lock(command);
    }
    ++outstanding_;
    port_.submit(*this, x.at.sequence, x.at.part, std::move(x.request));
  }
  return itself;
}

/// In a bucket with sessions the answers about several keys must fit together.
void conversation::compare_items(uint64_t sequence, wide_command& wide) {
  auto again = session_.compare(sequence);
  if (!again) {
    auto why = client_session::restless_keys();
    wide.failure = why.status;
    wide.error = std::move(why.error);
    return;
  }
  wide.outstanding += again->size();
  outstanding_ += again->size();
  for (auto& x : *again)
    port_.submit(*this, sequence, x.at.part, std::move(x.request));
}

void conversation::ask(std::unique_ptr<wide_command> wide, shape how) {
  auto sequence = push(how);
  auto& command = queue_.at(sequence);
  command.locked = true;
  command.wide = std::move(wide);
  command.wide->hashes.swap(hashes_);
  for (auto hash : command.wide->hashes)
    locks_.acquire(hash, command.write);
  send_items(sequence, command);
}

void conversation::ask(std::unique_ptr<key_walk> walk) {
  auto sequence = push(shape::walked);
  auto& command = queue_.at(sequence);
  command.walk = std::move(walk);
  send_page(sequence, *command.walk);
}

void conversation::send_page(uint64_t sequence, const key_walk& walk) {
  auto query = walk.query();
  const auto* bucket = view_->find_bucket(walk.bucket);
  if (bucket != nullptr && bucket->has_sessions())
    tell_seen(query, session_, env_);
  if (bucket != nullptr && bucket->has_primaries() && query.remove)
    replicas_.note_write({query.bucket, query.partition}, walk.partitions);
  ++outstanding_;
  port_.list_keys(*this, sequence, std::move(query));
}

/// @returns whether the reply can be written.
bool conversation::take_page(uint64_t sequence, key_walk& walk, client_reply& reply) {
  if (reply.status != errc::ok)
    return true;
  walk.take(std::move(reply));
  if (!walk.done())
    send_page(sequence, walk);
  return walk.done();
}

void conversation::ask_status() {
  auto sequence = push(shape::text);
  ++outstanding_;
  port_.ask_status(*this, sequence);
}

void conversation::ask_sync_point(uint64_t id) {
  auto sequence = push(shape::text);
  ++outstanding_;
  port_.sync_point(*this, sequence, id);
}

void conversation::ask_repair(const repair_order& order) {
  auto sequence = push(shape::text);
  ++outstanding_;
  port_.repair(*this, sequence, order);
}

void conversation::ask_topology(topology_order order) {
  auto sequence = push(shape::text);
  ++outstanding_;
  port_.topology(*this, sequence, std::move(order));
}

bool conversation::share_script(script_news news, shape how, std::string answer) {
  auto waits = !transaction_.finishes;
  outstanding_ += waits ? 1 : 0;
  port_.share_script(waits ? this : nullptr, waits ? push(how) : 0, std::move(news), std::move(answer));
  return waits;
}

void conversation::ask_count() {
  auto sequence = push(shape::integer);
  ++outstanding_;
  port_.count_keys(*this, sequence, bucket_->id);
}

void conversation::ask_info_with_keys(std::string info) {
  auto sequence = push(shape::verbatim);
  ++outstanding_;
  port_.info_with_keys(*this, sequence, std::move(info));
}

void conversation::send_items(uint64_t sequence, pending_command& command) {
  auto& wide = *command.wide;
  auto window = command.write ? wide_command::window : std::min(wide_command::window, read_window_);
  while (wide.next < wide.items.size() && wide.outstanding < window) {
    const auto& item = wide.items[wide.next];
    client_request request;
    request.what = wide.what;
    request.bucket = wide.bucket;
    request.read_first = wide.read_first;
    request.sizes_only = wide.sizes_only;
    request.key = wide.key(item);
    request.value = wide.value(item);
    ++wide.outstanding;
    submit(sequence, static_cast<uint32_t>(wide.next++), std::move(request), wide.items.size() == 1);
  }
}

void conversation::on_reply(uint64_t sequence, uint32_t part, client_reply&& reply) {
  --outstanding_;
  if (abandoned_)
    return;
  if (auto& together = queue_.at(sequence).together; !together.empty())
    on_reply_to_all(std::exchange(together, {}), std::move(reply));
  else
    take_reply(sequence, part, std::move(reply));
  send_line();
}

void conversation::take_reply(uint64_t sequence, uint32_t part, client_reply&& reply) {
  if ((session_.has_reads() || reply.latest != 0) && ask_again(sequence, part, reply))
    return;
  auto& command = queue_.at(sequence);
  if (command.wide) {
    if (!command.write)
      adapt_read_window(reply.values.empty() ? 0 : reply.values.front().value.size());
    if (reply.explained && (reply.status != errc::ok || !command.wide->explained))
      command.wide->explained = reply.explained;
    collect(*command.wide, command.how, part, reply);
    if (command.wide->failure != errc::ok)
      command.wide->next = command.wide->items.size(); // The reply is an error: no use in going on.
    send_items(sequence, command);
    if (command.wide->outstanding == 0 && command.wide->failure == errc::ok && session_.has_reads())
      compare_items(sequence, *command.wide);
    if (command.wide->outstanding > 0)
      return;
  }
  if (command.walk && !take_page(sequence, *command.walk, reply))
    return;
  if (counts_replicas(command.how) && go_on_waiting(sequence, part, reply))
    return;
  if (command.how == shape::watched)
    on_watched(reply);
  bool first = sequence == queue_.head();
  auto& target = first ? out_ : command.text;
  auto start = target.size();
  writer out(target, command.resp3);
  if (command.wide)
    write_wide_reply(out, command);
  else if (command.walk && reply.status == errc::ok)
    write_walk(out, *command.walk, env_.cursors);
  else if (counts_replicas(command.how))
    write_replicas(out, replicas_, command.how);
  else if (command.how == shape::login && reply.status == errc::ok)
    end_login(out, reply.values.front().value == "right");
  else if (command.how == shape::transaction)
    on_executed(out, command, reply);
  else if (command.spec->run == run_eval)
    on_evaluated(out, command, reply);
  else
    write_reply(out, command, reply, tells_ttl(command.how) ? env_.cluster_ms() : 0);
  answered(sequence, command, std::string_view(target).substr(start), reply);
  if (!command.write) {
    --reads_in_flight_;
    if (!command.wide) // Else it has seen each of the values.
      adapt_read_window(target.size() - start);
  }
  if (command.muted)
    target.resize(start);
  if (!first)
    bytes_ready_ += command.text.size();
  finish(sequence, command);
}

void conversation::adapt_read_window(size_t reply_bytes) {
  if (reply_bytes * read_window_ > read_bytes_expected_max)
    read_window_ = std::max<size_t>(1, read_bytes_expected_max / reply_bytes);
  else if (read_window_ < commands_in_flight_max)
    ++read_window_;
}

// The reply is written, to the output or aside.
void conversation::finish(uint64_t sequence, pending_command& command) {
  command.done = true;
  unlock(command);
  bytes_in_flight_ -= command.bytes;
  if (sequence != queue_.head())
    return;
  queue_.pop();
  while (!queue_.empty() && queue_.front().done) {
    bytes_ready_ -= queue_.front().text.size();
    out_ += queue_.front().text;
    queue_.pop();
  }
  if (session_.has_reads())
    session_.given_before(queue_.head());
}

void conversation::unlock(pending_command& command) {
  if (!std::exchange(command.locked, false))
    return;
  if (command.wide) {
    for (auto hash : command.wide->hashes)
      locks_.release(hash, command.write);
    command.wide.reset();
  } else {
    locks_.release(command.hash, command.write);
    for (auto hash : command.more_hashes)
      locks_.release(hash, command.write);
  }
}

void conversation::sent(size_t size) {
  sent_ += size;
  assert(sent_ <= out_.size());
  if (sent_ < out_.size()) {
    if (sent_ > output_bytes_kept && sent_ > out_.size() / 2) { // A slow reader must not make what it has read pile up.
      out_.erase(0, sent_);
      sent_ = 0;
    }
    return;
  }
  sent_ = 0;
  if (out_.capacity() > output_bytes_kept)
    std::string().swap(out_);
  else
    out_.clear();
}

void conversation::abandon() {
  abandoned_ = true;
  watch_commands(false);
  listen_no_more();
  queue_.clear();
  line_.clear();
}

} // namespace crema::gateway::resp
