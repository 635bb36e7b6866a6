#include "gateway/dispatch/settings_edit.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/dispatch/requester.hpp"

namespace crema::gateway::resp {

namespace {

/// @param is_blind the draft may be outdated, and no second attempt follows.
std::vector<protocol::user_change> changed_settings(const settings_draft& draft, bool is_blind) {
  std::vector<protocol::user_change> changes;
  for (const auto& [name, text] : draft.changes)
    if (auto before = draft.before.text_of(name); before != text || is_blind)
      changes.push_back({name, std::string{before}, text, true, is_blind});
  return changes;
}

/// The confirmed ring may be newer than the one by which the command was admitted.
user_update while_allowed(const call& c, user_update update) {
  if (c.client.user() == nullptr) // The Sentinel port may need no login.
    return update;
  auto words = std::vector<std::string>(c.args.begin(), c.args.begin() + (c.args.size() > 1 ? 2 : 1));
  update.prepare = [&env = c.env, &spec = c.spec, &bucket = c.client.bucket(), words = std::move(words),
                    who = c.client.user(), prepare = std::move(update.prepare)]() -> users_wanted {
    auto wanted = prepare();
    auto now = env.users()->successor_of(*who);
    if (now == nullptr || acl::judge(*now, spec, {words.begin(), words.end()}, bucket).why != acl::denial::none)
      return {{}, "this user has lost the right to the command, so nothing was changed"};
    return wanted;
  };
  return update;
}

/// Later commands of the client wait, because the change may concern them.
void edit_ring(call& c, user_update update, completion_fn complete) {
  constexpr roll_call confirm{topology_order::kind::confirm}, spread{topology_order::kind::spread};
  auto step = [=, update = while_allowed(c, std::move(update)), complete = std::move(complete),
               retries = 100](completion& done) mutable {
    auto is_ok = done.reply.status == errc::ok;
    if (done.part == confirm_part && is_ok)
      done.requests.send({done.sequence, store_part}, update);
    else if (done.part == store_part && is_ok)
      done.requests.send({done.sequence, spread_part}, spread);
    else if (done.part == store_part && done.reply.status == errc::stale_epoch && retries-- > 0)
      done.requests.send({done.sequence, confirm_part}, confirm);
    else
      return complete(done);
    return false;
  };
  c.requests.ask(c, confirm, std::move(step));
  c.requests.in_flight().raise_barrier();
}

} // namespace

void edit_users(call& c, users_edit apply, completion_fn complete, bool is_long) {
  edit_ring(c, {[&env = c.env, apply = std::move(apply)] { return apply(*env.users()); }, is_long},
            std::move(complete));
}

void edit_settings(call& c, settings_edit apply, void (*on_failure)(completion&)) {
  auto text = std::make_shared<std::string>();
  user_update update{[&env = c.env, apply = std::move(apply), text, in_exec = c.in_exec]() -> users_wanted {
    settings_draft draft{*env.settings()};
    auto answer = apply(draft);
    if (!answer) // The reply gets its code again.
      return {{}, answer.error().text.substr(answer.error().text.find(' ') + 1)};
    *text = std::move(*answer);
    return {changed_settings(draft, in_exec), {}};
  }};
  if (c.in_exec) {
    c.requests.port().ask({}, std::move(update));
    return c.reply.ok();
  }
  edit_ring(c, std::move(update), [text, on_failure](completion& done) {
    if (done.reply.status == errc::ok || done.part == spread_part) // A late node does no harm with the old settings.
      text->empty() ? done.out.ok() : done.out.bulk(*text);
    else
      on_failure != nullptr ? on_failure(done) : done.write_failure();
    return true;
  });
}

} // namespace crema::gateway::resp
