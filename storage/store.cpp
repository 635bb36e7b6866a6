#include "storage/store.hpp"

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

std::unique_ptr<snapshot> store::take_snapshot(vnode_id vnode) const {
  auto copy = std::make_unique<copied_snapshot>();
  copy->copied = scan(vnode, {}, [&copy](std::string_view key, std::string_view object) {
    return copy->objects.emplace(key, object).second;
  });
  return copy;
}

} // namespace crema::storage
