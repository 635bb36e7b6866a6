#include "gateway/dispatch/settings_edit.hpp"

#include "gateway/dispatch/requester.hpp"

namespace crema::gateway::resp {

namespace {

struct pending_edit {
  settings_edit apply;
  std::string answer{};
  int retries_left = 100;
};

std::vector<protocol::user_change> changed_settings(const settings_draft& draft) {
  std::vector<protocol::user_change> changes;
  for (const auto& [name, text] : draft.changes)
    if (auto before = draft.before.text_of(name); before != text)
      changes.push_back({name, std::string{before}, text, true});
  return changes;
}

user_update update_for(const environment& env, const std::shared_ptr<pending_edit>& edit) {
  return {[edit, before = env.settings()]() -> users_wanted {
    settings_draft draft{*before};
    auto answer = edit->apply(draft);
    if (!answer) // The reply gets its code again.
      return {{}, answer.error().text.substr(answer.error().text.find(' ') + 1)};
    edit->answer = std::move(*answer);
    return {changed_settings(draft), {}};
  }};
}

} // namespace

void edit_settings(call& c, settings_edit apply, void (*on_failure)(completion&)) {
  constexpr uint32_t update_part = 0, delay_part = 1;
  auto edit = std::make_shared<pending_edit>(pending_edit{std::move(apply)});
  if (c.in_exec) {
    c.requests.port().ask({}, update_for(c.env, edit));
    return c.reply.ok();
  }
  c.requests.ask(c, update_for(c.env, edit), [edit, on_failure](completion& done) {
    if (done.reply.status == errc::stale_epoch && edit->retries_left-- > 0) {
      done.requests.send({done.sequence, delay_part}, delay_request{});
      return false;
    }
    if (done.reply.status != errc::ok) {
      on_failure != nullptr ? on_failure(done) : done.write_failure();
      return true;
    }
    if (done.part == delay_part) {
      done.requests.send({done.sequence, update_part}, update_for(done.client.env, edit));
      return false;
    }
    edit->answer.empty() ? done.out.ok() : done.out.bulk(edit->answer);
    return true;
  });
}

} // namespace crema::gateway::resp
