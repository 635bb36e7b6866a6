// Names of objects in the cache: a number that stands for the vnode, and the key. When a vnode is dropped, it gets
// another number. So what the cache has of it is never found again, and leaves it in time.
#pragma once

#include "base/types.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace crema::storage {

class cache_keys {
public:
  void write(std::string& out, vnode_id vnode, std::string_view key) {
    auto [found, fresh] = numbers_.emplace(vnode, next_);
    next_ += fresh ? 1 : 0;
    out.assign(reinterpret_cast<const char*>(&found->second), sizeof(found->second)).append(key);
  }
  void drop(vnode_id vnode) { numbers_.erase(vnode); }

private:
  boost::unordered_flat_map<vnode_id, uint32_t, std::hash<vnode_id>> numbers_;
  uint32_t next_ = 0;
};

} // namespace crema::storage
