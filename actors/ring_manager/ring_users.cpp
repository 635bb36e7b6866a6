// Proposes the queued changes of users and settings (protocol/topology/user_change.hpp).
#include "actors/errors.hpp"
#include "actors/ring_manager/ring_manager.hpp"
#include "actors/ring_manager/ring_manager_state.hpp"
#include "base/tunable.hpp"
#include "config/json_text.hpp"
#include "protocol/topology/topology_plan.hpp"
#include "protocol/topology/user_change.hpp"

namespace crema {

namespace {

using attempt_result = protocol::agreement_outcome::result;

/// Growth beyond this many settings enables patched records. Smaller rings stay readable by older releases.
constexpr protocol::tunable<size_t> unpatched_settings_max{1000, 0, 1};

/// An order that loses its epoch to another proposal gets more time, because the members evidently can agree. Other
/// failures are retried until the order's deadline, because members that have just started cannot vote yet.
bool may_be_tried_again(const protocol::agreement_outcome& x, monotonic_time overdue) {
  constexpr std::chrono::minutes contended_for{1};
  if (x.what == attempt_result::other)
    return overdue <= contended_for;
  return (x.what == attempt_result::busy || x.what == attempt_result::no_majority) && overdue <= monotonic_time{};
}

bool changes_nothing(const protocol::ring& now, const protocol::ring& next) {
  return next.buckets == now.buckets && next.settings == now.settings && next.users == now.users;
}

} // namespace

void propose_users(ring_manager_self self) {
  auto& st = self->state;
  while (!st.agreed->busy() && st.user_orders.is_due(st.now())) {
    auto order = st.user_orders.take();
    auto result = protocol::with_users(st.ring(), order.changes);
    auto* next = std::get_if<protocol::ring>(&result);
    if (next == nullptr) {
      const auto& wrong = std::get<protocol::refused>(result);
      auto refusal = error_json(wrong.why);
      if (wrong.is_outdated)
        refusal["outdated"] = true;
      order.answer(json_text(refusal));
      continue;
    }
    if (changes_nothing(st.ring(), *next)) {
      order.answer(json_text(nlohmann::json{{"epoch", st.ring().epoch}}));
      continue;
    }
    auto why = too_old_for(st, *next);
    auto needs_upgrade = !why.empty();
    if (!needs_upgrade) { // The first change of a cluster must name the members' directories.
      next->origin = next->origin == 0 ? st.env->origin : next->origin;
      protocol::learn_directories(next->members, known_directories(st));
      why = not_proposable(*next, !st.agreed->may_vote());
    }
    // A node serves clients before it knows its peers' directories and versions, so these errors may be temporary.
    auto may_pass = !needs_upgrade || (next->uses_eviction() && st.peers.size() + 1 < st.ring().members.size());
    if (!why.empty() && may_pass && st.now() <= order.until)
      return st.user_orders.retry_after_pause(std::move(order), st.now());
    if (!why.empty()) {
      auto refusal = error_json(why);
      if (needs_upgrade)
        refusal["needs_upgrade"] = true;
      order.answer(json_text(refusal));
      continue;
    }
    if (next->settings.size() > std::max(unpatched_settings_max(), st.ring().settings.size()))
      st.env->shared.write().formats.at(protocol::stored_format::ring_patches).wanted = true;
    auto again = [&st, order](const protocol::agreement_outcome& x) {
      if (!may_be_tried_again(x, st.now() - order.until))
        return false;
      if (x.what == attempt_result::no_majority)
        st.user_orders.retry_after_pause(order, st.now());
      else
        st.user_orders.retry(order);
      return true;
    };
    return propose(self, std::move(*next), {order.answer, "users", again});
  }
}

} // namespace crema
