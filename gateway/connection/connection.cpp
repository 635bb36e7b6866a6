#include "gateway/connection/connection.hpp"

#include "gateway/client/route.hpp"

#include <string>
#include <utility>

namespace crema::gateway::resp {

connection::connection(environment& env, statistics& stats, request_port& port, client_info info)
    : client_(env, stats, port, *this, pipeline_, std::move(info)), requests_(*this, client_, pipeline_, port),
      dispatcher_(client_, pipeline_, requests_) {}

bool connection::wants_input() const {
  constexpr size_t unsent_before_login_max = 4096;
  if (!is_logged_in() && unsent().size() > unsent_before_login_max)
    return false;
  return !client_.closing && !requests_.abandoned() && !client_.killed() && !client_.paused() &&
         pipeline_.has_room(requests_.port().window()) && !dispatcher_.waits_for_node();
}

void connection::follow_view() {
  if (auto followed = client_.follow_view(); !followed && !client_.closing)
    break_off(followed.error().text);
}

size_t connection::consume(std::string_view input, size_t overdue) {
  follow_view();
  auto used = run_commands(input, overdue);
  dispatcher_.report_shed();
  requests_.end_chain();
  requests_.send_lined_up();
  return used;
}

size_t connection::run_commands(std::string_view input, size_t overdue) {
  size_t used = 0;
  while (used < input.size() && wants_input()) {
    pipeline_.resume();
    if (!is_logged_in() && pipeline_.wait_for_barrier()) // A login under way decides how much may be read.
      return used;
    auto next = parser_.next(input.substr(used), is_logged_in());
    switch (next.what) {
    case request_parser::status::incomplete:
      encode_ahead(input.substr(used + next.consumed));
      return used + next.consumed;
    case request_parser::status::error:
      break_off("ERR Protocol error: " + parser_.error_text());
      break;
    case request_parser::status::oversized:
      dispatcher_.reject("TOOBIG an argument of " + std::to_string(parser_.oversized_bytes()) + " bytes, at most " +
                         std::to_string(bulk_bytes_kept_max) + " are allowed");
      break;
    case request_parser::status::command:
      if (requests_.arriving())
        requests_.arriving()->follow(parser_.arguments());
      if (!dispatcher_.try_run(parser_.arguments(), input.substr(used, next.consumed), used + next.consumed <= overdue))
        return used + parser_.postpone(next);
      break;
    }
    requests_.arriving().reset();
    used += next.consumed;
  }
  return client_.closing ? input.size() : used;
}

/// It doubles the memory of an unfinished command, so it stops while the node has many of those.
void connection::encode_ahead(std::string_view unfinished) {
  constexpr uint64_t unfinished_on_node_max = uint64_t{128} << 20;
  constexpr size_t many_arguments = 200'000;
  auto is_large = unfinished.size() >= large_buffer_bytes || parser_.arguments().size() >= many_arguments;
  auto& command = requests_.arriving();
  if (!is_large || !client_.via().is_atomic() || env().counters.unfinished > unfinished_on_node_max)
    return command.reset();
  if (!command && unfinished.size() < 2 * large_buffer_bytes) // A later start would be a long step itself.
    command = std::make_unique<arriving_command>();
  if (command)
    command->follow(parser_.arguments(), parser_.partial(unfinished));
}

void connection::sent(size_t size) {
  auto first = pipeline_.first();
  pipeline_.sent(size);
  if (pipeline_.first() != first && client_.session.has_reads())
    client_.session.given_before(pipeline_.first());
}

void connection::tell(const std::function<void(writer& out)>& write) {
  follow_view();
  if (client_.closing)
    return;
  writer out(pipeline_.begin_reply(), client_.info.resp3);
  write(out);
  pipeline_.end_reply();
  drop_if_behind();
}

void connection::tell_at_once(const std::function<void(writer& out)>& write) {
  follow_view();
  if (client_.closing)
    return;
  writer out(pipeline_.output(), client_.info.resp3);
  write(out);
  drop_if_behind();
}

void connection::drop_if_behind() {
  if (unsent().size() + pipeline_.waiting_bytes() <= unasked_bytes_max)
    return;
  client_.closing = true;
  client_.stats.slow_clients.add(1);
  log_drop("it reads too slowly: its output buffer exceeds the limit of " + std::to_string(unasked_bytes_max >> 20) +
           " MiB");
}

void connection::log_drop(std::string_view why) {
  env().logs.dropped.note(env().opts().log.get(), info(), why, env().steady_us());
}

bool connection::is_parked() {
  const auto* spec = pipeline_.empty() ? nullptr : pipeline_.at(pipeline_.first()).spec;
  return blocked() ||
         (spec != nullptr && spec->has(flag::barrier) && !spec->takes_keys() && !spec->has(flag::ends_transaction));
}

bool connection::has_write_in_flight() {
  for (auto sequence = pipeline_.first(); !blocked() && sequence < next_sequence(); ++sequence)
    if (const auto& x = pipeline_.at(sequence); x.write && !x.done)
      return true;
  return false;
}

bool connection::awaits_script_since(uint64_t began_us) {
  if (pipeline_.empty())
    return false;
  const auto& oldest = pipeline_.at(pipeline_.first());
  return oldest.spec != nullptr && oldest.spec->has(flag::runs_script | flag::ends_transaction) &&
         oldest.began_us < began_us;
}

void connection::abandon() {
  client_.stop_listening();
  client_.set_blocked(false);
  requests_.abandon();
}

void connection::log_in_by_certificate(std::string name) {
  follow_view();
  client_.log_in_by_certificate(std::move(name));
}

} // namespace crema::gateway::resp
