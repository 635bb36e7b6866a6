#include "storage/store.hpp"

#include "base/tunable.hpp"

#include <map>

namespace crema::storage {

namespace {

struct copied_snapshot final : snapshot {
  status scan_from(std::string_view first,
                   const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    auto x = objects.lower_bound(first);
    while (x != objects.end() && visit(x->first, x->second))
      ++x;
    return copied;
  }

  std::map<std::string, std::string, std::less<>> objects;
  status copied;
};

} // namespace

std::shared_future<void> store::preload(vnode_id /*vnode*/, const std::string& /*key*/, size_t /*count*/) {
  std::promise<void> loaded;
  loaded.set_value();
  return loaded.get_future();
}

std::optional<store::read_result> store::get_or_load(vnode_id vnode, std::string_view key,
                                                     std::shared_future<void>& loading) {
  auto found = try_get(vnode, key);
  if (!found)
    loading = preload(vnode, std::string{key}, 1);
  return found;
}

store::peek_result store::peek(vnode_id vnode, std::string_view key) {
  if (auto found = try_get(vnode, key))
    return {std::move(found->object).value_or("")};
  return {{}, preload(vnode, std::string{key}, 1)};
}

/// A store without tombstones has no gaps, so the simulator inserts some.
std::optional<status>
store::scan_with_gaps(vnode_id vnode, std::string_view after, scan_options /*how*/,
                      const std::function<bool(std::string_view, std::string_view)>& visit) const {
  static constexpr protocol::tunable<size_t> keys_per_gap{0, 1, 5};
  std::string last{after};
  size_t keys = 0;
  return scan(vnode, after, [&](std::string_view key, std::string_view object) {
    auto gap = key.substr(0, key.size() - 1);
    auto has_gap = keys_per_gap() != 0 && keys++ % keys_per_gap() == 0 && gap > last;
    last = key;
    return (!has_gap || visit(gap, {})) && visit(key, object);
  });
}

std::optional<status> store::scan_span(vnode_id vnode, const key_span& keys, bool /*may_wait*/,
                                       const span_visitor& visit) const {
  std::optional<status> scanned;
  visit_span(keys, [&](const span_visitor& offer) { scanned = scan_with_gaps(vnode, {}, {}, offer); }, visit);
  return scanned;
}

std::unique_ptr<snapshot> store::take_snapshot(vnode_id vnode) const {
  auto copy = std::make_unique<copied_snapshot>();
  copy->copied = scan(vnode, {}, [&copy](std::string_view key, std::string_view object) {
    return copy->objects.emplace(key, object).second;
  });
  return copy;
}

} // namespace crema::storage
