#include "actors/replica/scrub_reader.hpp"

#include "actors/replica/hidden_keys.hpp"
#include "actors/replica/session_checks.hpp"
#include "base/key_sample.hpp"
#include "base/listed_range.hpp"
#include "protocol/changes/repair_mark.hpp"
#include "protocol/sync/scrub.hpp"
#include "storage/stored_rows.hpp"

#include <algorithm>

namespace crema {

using protocol::dot_clock;

result<scrub_found> scrub_reader::hash_range(const scrub_request& request, const answer_fn& answer) {
  CREMA_TRY(auto* at, request.fallback ? vnodes_.find_whole(request.vnode()) : vnodes_.complete_owner(request.vnode()));
  CREMA_CHECK(commit_.write_first(answer));
  if (request.seed != 0)
    return random_key(*at, request);
  auto keys_max = std::min<size_t>(request.keys_max, vnode_table::page_keys_max());
  auto bytes_max = std::min<size_t>(request.bytes_max, scrub_bytes_max());
  protocol::range_hash range;
  scrub_found found;
  found.end = true;
  size_t gaps = 0;
  hidden_keys hidden{*env_, vnodes_.ring(), *at};
  storage::store::read_result whole;
  auto visit = [&](std::string_view key, std::string_view object) {
    if (!request.until.empty() && key > request.until)
      return false;
    auto has_room = found.keys == 0 || (found.keys < keys_max && found.bytes < bytes_max); // One is always looked at.
    found.end = has_room && gaps < page_gaps_max() && !hidden.page_is_full();
    if (!found.end)
      return false;
    found.until = key;
    if (object.empty()) {
      ++gaps;
      return true;
    }
    if (!request.heads_only && protocol::convergent::is_head(object)) {
      whole = storage::whole_object(commit_.store(), at->node.id(), object);
      if (!whole.object)
        return false;
      object = *whole.object;
    }
    auto hashes = protocol::hash_content(at->node.rule(), object, request.expires_ms);
    // The head of a large key does not tell all that a session learns from it.
    if (request.omits_hidden && hashes.visible == 0 && !protocol::convergent::is_head(object)) {
      hidden.add(key, object, hashes.held);
      return true;
    }
    ++found.keys;
    found.bytes += key.size() + object.size();
    range.add(key, hashes.visible);
    if (request.list)
      found.listed.push_back({std::string{key}, hashes.visible, hashes.held});
    return true;
  };
  CREMA_CHECK(to_result(commit_.store().scan_with_gaps(at->node.id(), request.after, {}, visit).value()));
  CREMA_CHECK(to_result(whole.what));
  found.hash = range.value();
  if (request.list) {
    found.keys += gaps / gaps_per_key;
    hidden.write_to(found);
    found.clock = at->node.clock().encode();
    auto seen = protocol::past::decode(request.past);
    found.has_summarized =
        seen &&
        has_summarized_writes(*env_, {vnodes_.ring(), env_->self, at->id, at->node.clock(), at->after_crash}, *seen);
  }
  return found;
}

result<scrub_found> scrub_reader::random_key(const held_vnode& at, const scrub_request& request) const {
  storage::status scanned;
  scan_series series;
  auto scan = [&](const std::string& after, const sampled_key_visitor& visit) {
    auto offer = [&](std::string_view key, std::string_view object) {
      if (object.empty())
        return visit(key, false, gap_units);
      return visit(key, protocol::hash_content(at.node.rule(), object, request.expires_ms).visible != 0, object.size());
    };
    if (scanned.ok())
      scanned = commit_.store().scan_with_gaps(at.node.id(), after, {true, &series}, offer).value();
  };
  scrub_found found;
  found.until = sample_keys(scan, request.seed).key;
  CREMA_CHECK(to_result(scanned));
  return found;
}

result<scrub_states> scrub_reader::read_keys(const scrub_read& request, const answer_fn& answer) {
  CREMA_TRY(auto* at, vnodes_.complete_owner(request.vnode()));
  CREMA_CHECK(commit_.write_first(answer));
  scrub_states states;
  size_t bytes = 0;
  for (const auto& key : request.keys) {
    if (states.objects.size() == vnode_table::page_keys_max() ||
        (!states.objects.empty() && bytes >= std::min<size_t>(request.bytes_max, scrub_bytes_max())))
      break;
    CREMA_TRY(auto stored, convergent_.stored_object(*at, key));
    states.objects.push_back(std::move(stored));
    bytes += key.size() + states.objects.back().size();
  }
  states.clock = at->node.clock().encode();
  return states;
}

/// The keys of all writes that were learned since the clock was `then`; nothing, if that cannot be told.
result<std::optional<scrub_reader::key_set>> scrub_reader::keys_since(const held_vnode& at,
                                                                      const dot_clock& then) const {
  auto known = then;
  for (const auto& x : at.node.clock().ranges())
    if (protocol::is_repair_id(x.replica)) // The marks of the scrub's earlier repairs are no writes.
      known.add(x);
  // A copy that is being made has read some keys already, and would not be told. The log must say all that was learned.
  if (at.copying || vnodes_.reports() < at.copied_until || !known.covers(at.trimmed) || !at.node.clock().covers(then))
    return std::nullopt;
  auto learned = at.node.clock().missing_from(known);
  if (protocol::count(learned) > vnode_table::page_dots_max())
    return std::nullopt;
  std::set<std::string> found;
  auto scanned = commit_.store().scan_log(at.node.id(), learned, [&](const dot&, std::string_view key) {
    found.emplace(key);
    return true;
  });
  CREMA_CHECK(to_result(scanned));
  return std::optional{std::move(found)};
}

result<keys_repaired> scrub_reader::repair_keys(const key_repairs& repairs, const answer_fn& answer) {
  CREMA_TRY(auto* at, vnodes_.complete_owner(repairs.vnode()));
  auto then = dot_clock::decode(repairs.clock);
  if (!then)
    return fail(errc::invalid_context, "the clock does not decode");
  CREMA_CHECK(commit_.write_first(answer));
  CREMA_TRY(auto learned, keys_since(*at, *then));
  keys_repaired done;
  const std::string* before = nullptr;
  for (uint32_t i = 0; i < repairs.keys.size(); ++i) {
    const auto& x = repairs.keys[i];
    if (x.key.empty() || x.key.size() > key_bytes_max || (before != nullptr && x.key <= *before))
      return fail(errc::too_big, "a malformed repair");
    before = &x.key;
    CREMA_TRY(auto repaired, learned && !learned->contains(x.key) ? repair_key(*at, x, answer) : false);
    if (!repaired) {
      done.refused.push_back(i);
    } else if (++done.repaired == 1) { // In one batch with it: a crash may come before the last one is written.
      ++at->remade;
      vnodes_.mark_repair(*at);
      vnodes_.save_record(*at);
    }
    commit_.write_if_large(answer);
  }
  CREMA_CHECK(commit_.write_through(*vnodes_.ring().find_bucket(repairs.bucket), answer));
  return done;
}

/// In place of what is stored, of which the cache may know better: it learns of the batch what the key holds.
result<bool> scrub_reader::repair_key(held_vnode& at, const key_repair& x, const answer_fn& answer) {
  CREMA_TRY(auto stored, convergent_.stored_object(at, x.key));
  if (protocol::hash_content(at.node.rule(), stored, 0).held != x.held)
    return false;
  auto right = protocol::restored(at.node.rule(), at.node.clock(), x.object);
  if (!right)
    return false;
  auto newest = protocol::newest_time(*right);
  if (!clock_.observe(newest))
    return false;
  clock_.reserve_latest();
  clock_.applied().note(at.id, x.key, newest);
  CREMA_CHECK(convergent_.adopt(at, x.key, *right, answer));
  at.changed = at.changed || at.has_due_entries;
  ++keys_restored_;
  env_->log->debug("bucket {} partition {}: a scrub repaired {}", at.id.bucket, at.id.partition, x.key);
  return true;
}

} // namespace crema
