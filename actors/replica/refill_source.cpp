#include "actors/replica/refill_source.hpp"

#include "protocol/convergent/large/stored_key.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace crema {

using protocol::dot_clock;
using protocol::vnode_role;

namespace {

/// About the size of what a page carries for a stored record.
size_t copied_bytes(std::string_view record, fill_stage stage) {
  constexpr uint64_t part_bytes = 32 << 10;
  auto large = protocol::convergent::large_head::of(record);
  return record.size() + (!large ? 0 : stage == fill_stage::rest ? std::min(large->bytes, part_bytes) : large->bytes);
}

bool is_whole_source(const held_vnode& at) { return at.whole() && at.lost.empty(); }

/// Fills in what the source is as a whole.
void describe(const held_vnode& at, const dot_clock& clock, fill_page& page) {
  page.clock = clock.encode();
  page.trimmed = at.trimmed.encode();
  if (protocol::byte_writer out{page.lost}; !is_whole_source(at)) {
    at.lost.encode(out);
    protocol::encode_remnants(at.remnants, out);
  }
}

} // namespace

/// A large key is copied whole. Later, only the slots that the page's dots have touched follow.
result<void> refill_source::replace_heads(held_vnode& at, fill_page& page, const answer_fn& answer) {
  for (auto& k : page.keys) {
    if (!protocol::convergent::is_head(k.object))
      continue;
    dot_clock writes;
    for (const auto& d : page.dots)
      if (d.key == k.key)
        writes.add(dot{d.replica, d.counter});
    CREMA_CHECK(convergent_.open_record(
        at, k.object, answer, [&](auto& x) { k.object = writes.empty() ? x.whole() : x.changes_by(writes, {}); }));
  }
  return {};
}

result<fill_page> refill_source::make_page(const fill_request& request, const answer_fn& answer) {
  auto id = request.vnode();
  CREMA_TRY(auto* at, vnodes_.find(id));
  // A damaged vnode may need an incomplete source. The page tells that, and any other vnode refuses it.
  auto is_source = is_whole_source(*at) || request.version >= first_with_damaged_vnodes;
  if ((at->role != vnode_role::owner && !at->former) || !is_source) // A former owner may have the last copy.
    return fail(errc::incomplete, fmt::format("{} is being filled", env_->name));
  // A process that dies leaves what it has given parts of: to go on is right as long as the log tells what has changed.
  auto source = vnodes_.self() + at->remade;
  if (request.stage != fill_stage::begin && request.source != source)
    return fail(errc::behind, fmt::format("{} lost its disk, or was refilled or repaired", env_->name));
  commit_.write_now(answer);
  at->copied_until = vnodes_.reports() + vnode_table::copied_reports;
  fill_page page;
  page.about(vnodes_.ring().epoch, id);
  page.stage = request.stage;
  page.source = source;
  page.done = true;
  size_t bytes = 0;
  auto room = [&](size_t more) {
    page.done = bytes == 0 || bytes + more <= request.bytes_max;
    bytes += page.done ? more : 0;
    return page.done;
  };
  storage::status scanned;
  auto clock = dot_clock::decode(request.clock);
  switch (request.stage) {
  case fill_stage::begin:
    describe(*at, at->node.clock(), page);
    return page;
  case fill_stage::data:
    scanned =
        commit_.store().scan(at->node.id(), request.after_key, [&](std::string_view key, std::string_view object) {
          if (!room(key.size() + copied_bytes(object, request.stage)))
            return false;
          page.keys.push_back({std::string{key}, std::string{object}, true});
          return true;
        });
    break;
  case fill_stage::log: {
    auto trimmed = dot_clock::decode(request.trimmed);
    if (!clock || !trimmed)
      return fail(errc::invalid_context, "the clock does not decode");
    dot after{request.after_replica, request.after_counter};
    auto ranges = clock->missing_from(*trimmed);
    for (auto& r : ranges)
      if (r.replica < after.replica)
        r.last = r.first - 1; // Empty.
      else if (r.replica == after.replica)
        r.first = std::max(r.first, after.counter + 1);
    scanned = commit_.store().scan_log(at->node.id(), ranges, [&](const dot& d, std::string_view key) {
      if (!room(16 + key.size()))
        return false;
      page.dots.push_back({d.replica, d.counter, std::string{key}});
      return true;
    });
    break;
  }
  case fill_stage::rest: {
    if (!clock)
      return fail(errc::invalid_context, "the clock does not decode");
    if (!clock->covers(at->trimmed))
      return fail(errc::behind, "the log does not reach back far enough");
    std::set<std::string, std::less<>> seen;
    std::string failed;
    auto dots_max = vnode_table::page_dots_max() * std::max(request.bytes_max / env_->pages.bytes_max, 1U);
    auto news = at->node.clock().missing_from(*clock);
    scanned = commit_.store().scan_log(at->node.id(), news, [&](const dot& d, std::string_view key) {
      if (!key.empty() && seen.find(key) == seen.end()) {
        auto stored = commit_.store().get(at->node.id(), key);
        failed = stored.what.error;
        if (!failed.empty() || !room(key.size() + copied_bytes(stored.object.value_or(""), request.stage)))
          return false;
        seen.emplace(key);
        page.keys.push_back({std::string{key}, stored.object.value_or(""), stored.object.has_value()});
      }
      page.dots.push_back({d.replica, d.counter, std::string{key}});
      clock->add(d);
      page.done = page.dots.size() < dots_max;
      return page.done;
    });
    if (!failed.empty())
      return fail(errc::storage_failure, failed);
    if (page.done && *clock != at->node.clock())
      return fail(errc::behind, "the log has holes");
    describe(*at, *clock, page);
    page.latest = clock_.latest();
    if (page.done)
      at->copied_until = vnodes_.reports() + 1; // Unless it is asked for again.
    break;
  }
  }
  CREMA_CHECK(to_result(scanned));
  CREMA_CHECK(replace_heads(*at, page, answer));
  return page;
}

} // namespace crema
