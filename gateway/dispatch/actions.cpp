#include "gateway/dispatch/actions.hpp"

#include "base/error_words.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/dispatch/action_text.hpp"
#include "gateway/dispatch/listing.hpp"
#include "gateway/dispatch/requester.hpp"

#include <fmt/format.h>

namespace crema::gateway::resp {

namespace {

std::string flushed_bucket(const protocol::bucket& x) { return fmt::format("bucket {} (db {})", x.name, x.db); }

std::optional<protocol::event> action_of(const call& c, const command& spec, const argument_views& args) {
  auto x = describe_action(spec, args);
  if (!x)
    return x;
  if (x->kind == protocol::event_kind::flush)
    x->text += " of " + (spec.name == "flushall" && is_in_served_db(c) ? "all dbs" : flushed_bucket(c.client.bucket()));
  if (c.in_exec || &spec != &c.spec)
    x->text += " in a transaction";
  x->user = c.client.info.user;
  x->address = c.client.info.address;
  return x;
}

/// An action whose reply is awaited. A connection that closes destroys it.
class pending_action {
public:
  pending_action(std::shared_ptr<event_log> log, protocol::event x) : log_(std::move(log)), event_(std::move(x)) {}
  pending_action(const pending_action&) = delete;
  pending_action& operator=(const pending_action&) = delete;
  ~pending_action() {
    if (!is_answered_)
      record("outcome unknown, the client has left: ");
  }

  /// Only the code of an error is recorded, because its text may quote a password.
  void on_reply(std::string_view reply, const client_reply& told) {
    is_answered_ = true;
    auto code = reply.substr(0, reply.find_first_of(" \r"));
    if (code == "*-1" || code == "_") // A watched key has changed.
      return;
    if (!code.starts_with("-"))
      return record("");
    // The error of a flush goes on behind these words if an earlier step has removed keys.
    auto is_refusal =
        told.status == errc::ok || told.status == errc::bad_request || reply.contains("nothing was done\r");
    if (!is_refusal || reply.contains(phrase::outcome_unknown))
      record(fmt::format("failed with {}, but may have had an effect: ", code.substr(1)));
  }

private:
  void record(const std::string& prefix) {
    event_.text.insert(0, prefix);
    log_->record(event_);
  }

  std::shared_ptr<event_log> log_;
  protocol::event event_;
  bool is_answered_ = false;
};

} // namespace

void record_action(const call& c, std::string_view reply) {
  auto x = action_of(c, c.spec, c.args);
  if (!x)
    return;
  if (c.asked)
    record_at_reply(c, std::move(*x));
  else if (!reply.starts_with("-"))
    c.env.opts().events->record(std::move(*x));
}

std::vector<protocol::event> flushes_in(const call& c, const protocol::strong::queued_commands& queued) {
  std::vector<protocol::event> found;
  for (size_t i = 0; i < queued.size(); ++i) {
    if (auto name = queued.name(i); !iequals(name, "flushdb") && !iequals(name, "flushall"))
      continue;
    auto args = queued.args(i);
    const auto& spec = *find_command(args);
    auto x = spec.run.data->as_listing({args, 1}) ? action_of(c, spec, {args.front()}) : std::nullopt;
    if (x && std::none_of(found.begin(), found.end(), [&text = x->text](const auto& y) { return y.text == text; }))
      found.push_back(std::move(*x));
  }
  return found;
}

void record_at_reply(const call& c, protocol::event x) {
  auto& in_flight = c.requests.in_flight();
  auto& complete = in_flight.at(in_flight.first() + in_flight.size() - 1).complete;
  auto action = std::make_shared<pending_action>(c.env.opts().events, std::move(x));
  complete = [action, inner = std::move(complete)](completion& done) {
    auto start = done.out.out().size();
    if (!inner(done))
      return false;
    action->on_reply(std::string_view{done.out.out()}.substr(start), done.reply);
    return true;
  };
}

void record_script_flush(const client_state& client, const std::string& user, uint16_t db) {
  const auto* bucket = client.view().find_db(db);
  auto text =
      fmt::format("FLUSHDB of {} in a script", bucket != nullptr ? flushed_bucket(*bucket) : "a dropped bucket");
  client.env.opts().events->record({protocol::event_kind::flush, std::move(text), user, client.info.address});
}

} // namespace crema::gateway::resp
