// What a conversation counts and shows of itself. All of it is on the way of every command, so it takes no lock and
// reads no clock unless something is slow or fails.
#include "gateway/resp/commands.hpp"
#include "gateway/resp/conversation.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace crema::gateway::resp {

namespace {

/// Of the reply to GET or MGET.
void count_values(std::string_view reply, statistics& stats) {
  uint64_t found = 0, missing = 0;
  if (reply.front() == '*')
    reply.remove_prefix(reply.find('\n') + 1);
  while (!reply.empty()) {
    auto line = reply.find('\n') + 1;
    size_t length = 0;
    auto is_value = reply.front() == '$' && reply[1] != '-';
    if (is_value)
      std::from_chars(reply.data() + 1, reply.data() + line, length);
    ++(is_value ? found : missing);
    reply.remove_prefix(std::min(reply.size(), line + (is_value ? length + 2 : 0)));
  }
  stats.found.add(found);
  stats.missing.add(missing);
}

bool is_about_data(const command& x) { return (x.flags & (flag_readonly | flag_write)) != 0; }

/// Passwords are nobody's business.
bool names_passwords(const command& x) {
  return x.run == run_auth || x.run == run_hello || x.run == acl_setuser || x.run == config_set;
}

} // namespace

void conversation::answered_at_once(std::string& target, size_t start, uint64_t micros, bool carried_out) {
  auto reply = std::string_view(target).substr(start);
  auto failed = !reply.empty() && reply.front() == '-';
  if (failed)
    count_error(current_, reply);
  if (current_ != nullptr && !carried_out) {
    stats_.by_command[number_of(*current_)].rejected.add(1);
  } else if (current_ != nullptr && reply != "+QUEUED\r\n") { // Else it is counted by EXEC.
    count(*current_, timed_as_, micros, failed, nullptr);
  }
  if (replies_ != replies::on)
    target.resize(start);
}

/// @param from what the reply was made of: of a wide command the last part of it.
void conversation::answered(uint64_t sequence, pending_command& command, std::string_view reply,
                            const client_reply& from) {
  auto failed = reply.front() == '-';
  if (failed)
    count_error(command.spec, reply);
  if (std::exchange(command.counted, true)) // It was asked again (client_session.hpp).
    return;
  auto now = std::max(stats_.now_us, command.began_us);
  count(*command.spec, command.timed_as, now - command.began_us, failed, &queue_.head_of(sequence));
  keep_trace(sequence, command, now - command.began_us, reply, from);
  auto is_get = command.spec->run == run_get || command.spec->run == run_mget;
  if (is_get && !failed && !command.explained)
    count_values(reply, stats_);
}

void conversation::count_error(const command* spec, std::string_view reply) {
  stats_.errors.add(1);
  constexpr size_t code_bytes_max = 64;
  auto code = reply.substr(1, reply.find_first_of(" \r\n") - 1); // A script chooses it, and it becomes a label.
  auto is_word = code.size() <= code_bytes_max &&
                 std::all_of(code.begin(), code.end(), [](char c) { return c > ' ' && c <= '~'; });
  stats_.by_error.add(is_word ? code : "OTHER", spec != nullptr ? spec->name : std::string_view());
}

/// For KV.TRACE, if the request was slow or the node could not do what it was asked for. What a client does wrong, such
/// as INCR of a word, is no failure.
void conversation::keep_trace(uint64_t sequence, const pending_command& command, uint64_t micros,
                              std::string_view reply, const client_reply& from) {
  auto failed = (command.wide ? command.wide->failure : from.status) != errc::ok;
  if (!(failed || env_.slow.wants(micros)) || !is_about_data(*command.spec))
    return;
  request_trace x;
  if (failed) { // Behind KV.EXPLAIN the error is the first of two replies.
    x.error = reply.substr(std::min(reply.find('-'), reply.size() - 1) + 1);
    x.error.resize(std::min(x.error.find('\r'), x.error.size()));
  }
  x.ended_ms = env_.now_ms();
  x.explained = command.wide ? command.wide->explained : from.explained;
  env_.traces.take(std::move(x), [&](request_trace& kept) {
    kept.micros = micros;
    kept.bucket = stats_.by_bucket.name_of(command.timed_as);
    kept.user = user_ != nullptr ? user_->name : "";
    kept.arguments = queue_.head_of(sequence).arguments();
    kept.client = info_.address;
    kept.client_name = info_.name;
  });
}

/// @param bucket its place in bucket_times. @param head null: it is the current command.
void conversation::count(const command& spec, uint16_t bucket, uint64_t micros, bool failed, const command_head* head) {
  auto& counts = stats_.by_command[number_of(spec)];
  counts.calls.add(1);
  counts.micros.add(micros);
  counts.took[protocol::duration_class::of(micros)].add(1);
  stats_.by_bucket.add(is_about_data(spec) ? bucket : bucket_times::no_bucket, number_of(spec), micros);
  if (failed)
    counts.failed.add(1);
  if (env_.spikes.wants(micros))
    env_.spikes.add((spec.flags & flag_fast) != 0 ? "fast-command" : "command", {env_.now_ms() / 1000, micros / 1000});
  if (!env_.slow.wants(micros) || names_passwords(spec))
    return;
  command_head current;
  if (head == nullptr)
    current.take(current_text_);
  env_.slow.add(
      {0, env_.now_ms() / 1000, micros, (head != nullptr ? *head : current).arguments(), info_.address, info_.name});
}

void conversation::count_queued(const std::string& name) {
  if (const auto* spec = find_command(name))
    stats_.by_command[number_of(*spec)].calls.add(1);
}

client_activity conversation::activity() const {
  client_activity x;
  x.last = current_;
  x.last_us = last_us_;
  x.input_bytes = input_waiting_;
  x.output_bytes = out_.size() - sent_;
  x.output_memory = out_.capacity();
  x.waiting_bytes = bytes_ready_;
  x.queued = transaction_.open ? transaction_.commands.size() + transaction_.own.size() : client_activity::not_queuing;
  return x;
}

void conversation::show_activity(size_t waiting) {
  input_waiting_ = waiting;
  board_.show(activity());
}

} // namespace crema::gateway::resp
