// The part of home_attempts that keeps its attempts in step with the lines of attempt_groups.
#include "protocol/modes/strong/transactions/home_attempts.hpp"

#include "protocol/modes/strong/transactions/hot_keys.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

const std::string& key_named_by(const std::string& key) { return key; }
const std::string& key_named_by(const std::string* key) { return *key; }
const std::string& key_named_by(const key_changes::value_type& change) { return change.first; }

template <class Keys>
void append_key_hashes(attempt_groups::key_hashes& hashes, const Keys& keys, size_t hashes_max = SIZE_MAX) {
  for (auto key = keys.begin(); key != keys.end() && hashes.size() < hashes_max; ++key)
    hashes.push_back(hash_of_key(key_named_by(*key)));
}

} // namespace

attempt_groups::key_hashes home_attempts::hashes_of_yield(const lock_set& locks) {
  constexpr size_t hashes_max = 64;
  attempt_groups::key_hashes hashes;
  append_key_hashes(hashes, locks.keys, hashes_max);
  append_key_hashes(hashes, locks.upgradable, hashes_max);
  return hashes;
}

/// A resent request keeps its place, and its newest sender gets the answer.
void home_attempts::join_line(const turn& x) {
  if (auto known = copies_.find(x.id); known != copies_.end())
    known->second->from = x.from;
  auto declared = has(x.id) ? group_keys{} : group_keys::of(x.what);
  auto is_hot = declared.bytes > 0 && !scripts_.empty() && scripts_.has(writing_script_of(x.what));
  if (declared.keys.empty() && !is_hot)
    return;
  attempt_groups::candidate one{x.id, {}, declared.bytes, x.waiter ? std::optional{x.waiter->ticket} : std::nullopt};
  append_key_hashes(one.keys, declared.keys);
  if (is_hot || (!x.waiter && home().has_key(hot_keys::common_home) && !home().has_key(*declared.keys.front())))
    one.keys.push_back(attempt_groups::common_key);
  std::sort(one.keys.begin(), one.keys.end());
  one.keys.erase(std::unique(one.keys.begin(), one.keys.end()), one.keys.end());
  groups_.add(std::move(one));
  copies_[x.id] =
      std::make_shared<request_copy>(request_copy{x.id, x.from, x.what, x.waiter, x.wall.ms, next_seed(x.id)});
}

/// In slices, the limits of scripts and SCRIPT KILL would hit the leader in place of the member that is running.
bool home_attempts::gather(request_state& state, const turn& x) {
  auto is_alone = x.budget.may_pause() || (x.waiter && !keys_.replica.members_know_lock_modes());
  auto followers = groups_.gather(x.id, is_alone, x.now);
  if (!followers) {
    end_attempt(x.id);
    return false;
  }
  state.followers.clear();
  for (auto id : *followers)
    state.followers.push_back(copies_.at(id));
  return true;
}

void home_attempts::report_hot_keys(const request_state& state, const request& leader, attempt_draft& draft) {
  static_assert(first_with_hot_scripts == first_with_mixed_queries);
  auto declared = narrow_line(state, draft);
  for (size_t i = 0; i < draft.done.size(); ++i) {
    auto& hot_key = draft.done[i].hot_key;
    auto is_contended = hot_key == hot_keys::undeclared;
    if (is_contended || !scripts_.empty())
      scripts_.on_run(writing_script_of(i == 0 ? leader : state.followers[i - 1]->what), is_contended);
    if (!is_contended || !keys_.replica.members_know_mixed_queries())
      hot_key = declared;
  }
}

/// @returns the hot key.
uint64_t home_attempts::narrow_line(const request_state& state, const attempt_draft& draft) {
  constexpr size_t keys_max = 10'000; // A group changes fewer keys, and a lone script may change millions.
  if (!copies_.contains(state.id))
    return 0;
  attempt_groups::key_hashes changed;
  for (const auto& [at, part] : draft.changes)
    append_key_hashes(changed, part.keys, keys_max);
  std::sort(changed.begin(), changed.end());
  return groups_.narrow(state.id, changed, state.yielded);
}

bool home_attempts::halve_group(request_id leader) {
  auto found = requests_.find(leader);
  if (found == requests_.end() || found->second.followers.empty())
    return false;
  limit_group(leader, (found->second.followers.size() + 1) / 2);
  return true;
}

void home_attempts::limit_group(request_id leader, size_t members) {
  end_attempt(leader);
  groups_.limit(leader, members);
}

void home_attempts::on_withdrawal(request_id leader, partition_id stalled) {
  if (!groups_.isolate(leader, [&](request_id id) { return names_partition(copies_.at(id)->what, stalled, home()); }))
    end_attempt(leader);
}

void home_attempts::on_long_run() {
  if (auto id = running_->id; running_->followers.empty() && groups_.is_in_running_group(id))
    groups_.isolate(id, [id](request_id other) { return other == id; });
}

/// A partition also counts as silent during a slow commit. Single attempts would then make all commits slow.
void home_attempts::disband_stalled(lease_instant now) {
  constexpr tunable_time silence_max{std::chrono::seconds{1}, 1, 500};
  for (auto next = requests_.begin(); next != requests_.end();) {
    auto& state = (next++)->second;
    auto since = std::exchange(state.silent_since, std::nullopt).value_or(now);
    if (!driver_.silent_for(state.attempt.id, now))
      continue;
    state.silent_since = since;
    if (now < since + silence_max())
      continue;
    groups_.disband(state.id);
    if (!state.followers.empty())
      end_attempt(state.id);
  }
}

void home_attempts::release_leaders() {
  auto leaders = groups_.take_released();
  released_.insert(released_.end(), leaders.begin(), leaders.end());
}

} // namespace crema::protocol::strong
