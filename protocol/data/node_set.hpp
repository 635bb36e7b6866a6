// A set of members, as a bitmap of their ids. Persisted and on the wire.
#pragma once

#include "base/types.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

class node_set {
public:
  node_set() = default;
  explicit node_set(std::string_view bytes) : bits_(bytes) {}

  void add(node_id node) { set(to_index(node) / 8, 1U << to_index(node) % 8); }
  void join(const node_set& other) {
    for (size_t i = 0; i < other.bits_.size(); ++i)
      set(i, other.byte(i));
  }
  bool contains(node_id node) const { return (byte(to_index(node) / 8) >> to_index(node) % 8 & 1) != 0; }
  size_t count_in(const std::vector<node_id>& nodes) const {
    return static_cast<size_t>(count_if(nodes, [this](node_id x) { return contains(x); }));
  }
  bool intersects(const node_set& other) const {
    for (size_t i = 0; i < bits_.size(); ++i)
      if ((byte(i) & other.byte(i)) != 0)
        return true;
    return false;
  }
  bool empty() const { return bits_.empty(); }
  const std::string& bytes() const { return bits_; }

  friend bool operator==(const node_set& a, const node_set& b) { return a.bits_ == b.bits_; }
  friend bool operator<(const node_set& a, const node_set& b) { return a.bits_ < b.bits_; }

private:
  unsigned byte(size_t i) const { return i < bits_.size() ? static_cast<uint8_t>(bits_[i]) : 0U; }
  void set(size_t i, unsigned bits) {
    bits_.resize(std::max(bits_.size(), i + 1));
    bits_[i] = static_cast<char>(byte(i) | bits);
  }

  std::string bits_;
};

} // namespace crema::protocol
