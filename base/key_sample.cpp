#include "base/key_sample.hpp"

#include "base/listed_range.hpp"
#include "base/split_mix.hpp"
#include "base/tunable.hpp"

#include <algorithm>
#include <cmath>
#include <deque>
#include <map>
#include <vector>

namespace crema {

namespace {

class key_sampler {
public:
  key_sampler(const sampled_scan& scan, uint64_t seed) : scan_(scan), random_(seed) {}

  key_sample run() {
    for (open_.emplace_back(); !open_.empty() && has_budget(); open_.pop_front())
      explore_some(one_of_each_shape(large_children(open_.front()), open_.front()), open_.front().paths);
    for (const auto& unexplored : open_)
      for (const auto& key : unexplored.first_live)
        offer(key, unexplored.guessed_size());
    return std::move(sample_);
  }

private:
  static constexpr protocol::tunable<size_t> large_keys{12, 2, 3}; ///< A subtree with so many keys is large.
  static constexpr size_t large_bytes = size_t{64} << 10;          ///< So is one with two keys and so many bytes.
  /// Work is counted in bytes read. Beyond the limit, the first keys of each open subtree stand for all of its keys.
  static constexpr protocol::tunable<size_t> work_max{size_t{64} << 20, 1, 500'000};
  static constexpr size_t work_per_seek = 30'000, work_per_key = 1000;

  struct subtree {
    std::string prefix, after;           ///< Its keys have the prefix, and the first one follows `after`.
    std::vector<std::string> first_live; ///< The live ones among its first keys.
    std::string inner_prefix;            ///< The prefix of the later half of them.
    int height = 0;                      ///< The number of branchings above that prefix.
    double weight = 1;                   ///< The number of subtrees that it stands for.
    size_t paths = 12;                   ///< The most paths on which it is explored.

    /// In multiples of its first keys.
    double guessed_size() const { return weight * std::pow(8, std::min(height, 8)); }
  };

  static size_t common_length(std::string_view a, std::string_view b) {
    return static_cast<size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first - a.begin());
  }
  bool has_budget() const { return work_ < work_max(); }
  double fraction() { return std::ldexp(static_cast<double>(next_split_mix(random_) >> 11), -53); }

  void scan(const std::string& after, const sampled_key_visitor& visit) {
    work_ += work_per_seek;
    scan_(after, [&](std::string_view key, bool is_live, size_t bytes) {
      work_ += work_per_key + key.size() + bytes;
      return visit(key, is_live, bytes) && has_budget();
    });
  }

  /// Reservoir sampling with weights.
  void offer(const std::string& key, double weight) {
    sample_.live_keys += weight;
    if (fraction() * sample_.live_keys < weight)
      sample_.key = key;
  }

  /// Offers the keys of the small children on the way.
  std::vector<subtree> large_children(const subtree& parent) {
    std::vector<subtree> children;
    auto length_min = parent.prefix.size() + 1;
    auto is_assumed = false; // The height of the last child is that of its sibling, which saves the seeks.
    for (auto last = parent.after; has_budget();) {
      subtree child;
      if (!find_large_child(parent, last, child))
        break;
      is_assumed = !children.empty() && begins_like(child, children.back(), length_min);
      if (is_assumed) {
        child.prefix.resize(length_min);
        child.height = children.back().height;
      } else {
        widen(child, length_min);
      }
      last = std::max(last, behind_prefix(child.prefix));
      children.push_back(std::move(child));
    }
    if (is_assumed) // Numbered keys may end early in the last child.
      widen(children.back(), length_min);
    return children;
  }

  static bool begins_like(const subtree& child, const subtree& sibling, size_t length_min) {
    return sibling.prefix.size() == length_min &&
           child.inner_prefix.compare(length_min, std::string::npos, sibling.inner_prefix, length_min) == 0;
  }

  /// Reads on after `last`, and advances it. The child gets the common prefix of its first keys.
  bool find_large_child(const subtree& parent, std::string& last, subtree& child) {
    size_t keys = 0, bytes = 0;
    auto is_large = false;
    auto end_small_child = [&] {
      for (const auto& key : child.first_live)
        offer(key, parent.weight);
      child.first_live.clear();
      keys = bytes = 0;
    };
    scan(std::string{last}, [&](std::string_view key, bool is_live, size_t size) {
      if (common_length(key, parent.prefix) < parent.prefix.size())
        return false;
      if (auto common = common_length(key, child.prefix); common > parent.prefix.size()) {
        child.prefix.resize(common);
      } else {
        end_small_child();
        child.prefix = key;
        child.after = last;
      }
      last = key;
      child.inner_prefix = key.substr(0, keys < large_keys() / 2 ? key.size() : common_length(key, child.inner_prefix));
      if (is_live)
        child.first_live.push_back(last);
      bytes += size;
      is_large = ++keys >= (bytes < large_bytes ? large_keys() : 2);
      return !is_large;
    });
    if (!is_large)
      end_small_child();
    child.weight = parent.weight;
    return is_large;
  }

  /// Shortens the prefix to the one that all keys of the child share, with one seek per branching.
  void widen(subtree& child, size_t length_min) {
    auto path = child.inner_prefix;
    for (child.height = 0; path.size() > length_min && has_budget(); ++child.height) {
      size_t common = 0;
      scan(behind_prefix(path), [&](std::string_view key, bool /*is_live*/, size_t /*bytes*/) {
        common = common_length(key, path);
        return false;
      });
      if (common < length_min || common == path.size())
        break;
      path.resize(common);
    }
    child.prefix.resize(std::min(child.prefix.size(), path.size()));
  }

  /// Children look alike if they are equally high, and their prefixes differ in only one byte.
  std::vector<subtree> one_of_each_shape(std::vector<subtree> children, const subtree& parent) {
    if (children.size() <= parent.paths / 2)
      return children;
    std::map<std::pair<int, std::string>, std::vector<subtree*>> shapes;
    for (auto& x : children)
      shapes[{x.first_live.empty() ? -1 : x.height, x.prefix.substr(parent.prefix.size() + 1)}].push_back(&x);
    std::vector<subtree> chosen;
    chosen.reserve(shapes.size());
    for (const auto& [shape, alike] : shapes)
      chosen.emplace_back(std::move(*alike[next_split_mix(random_) % alike.size()])).weight *=
          static_cast<double>(alike.size());
    return chosen;
  }

  /// Divides the paths among the children: evenly if there are enough, and otherwise by lot and by their guessed sizes.
  void explore_some(std::vector<subtree> children, size_t paths) {
    auto claim = [&](const subtree& x) { return children.size() <= paths ? 1 : x.guessed_size(); };
    double claims = 0, position = fraction();
    for (const auto& x : children)
      claims += claim(x);
    for (auto& x : children) {
      auto share = static_cast<double>(paths) * claim(x) / claims;
      x.paths = static_cast<size_t>(position + share) - static_cast<size_t>(position);
      x.weight /= std::min(share, 1.0);
      position += share;
      if (x.paths > 0)
        open_.push_back(std::move(x));
    }
  }

  const sampled_scan& scan_;
  uint64_t random_;
  std::deque<subtree> open_;
  key_sample sample_;
  size_t work_ = 0;
};

} // namespace

key_sample sample_keys(const sampled_scan& scan, uint64_t seed) { return key_sampler{scan, seed}.run(); }

} // namespace crema
