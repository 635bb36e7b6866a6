// A partition's place in a store that can lose what is not on its disk yet.
#pragma once

#include "protocol/data/dot_clock.hpp"
#include "protocol/modes/strong/log/log_store.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol::strong {

class memory_log_store final : public log_store {
public:
  int pages_read = 0;
  std::set<std::string> leading_gaps; ///< scan() visits them. They must precede all keys.
  bool is_cold = false;               ///< read_if_loaded() finds nothing in memory.
  std::string cold_key;               ///< try_load() refuses it.

  std::string read(const std::string& key) override {
    pages_read += is_page_name(key) ? 1 : 0;
    auto found = now_.keys.find(key);
    return found != now_.keys.end() ? found->second : "";
  }
  std::optional<std::string> read_if_loaded(const std::string& name) override {
    return is_cold ? std::nullopt : std::optional{read(name)};
  }
  bool try_load(const std::vector<std::string_view>& keys) override {
    return std::none_of(keys.begin(), keys.end(), [this](auto key) { return key == cold_key; });
  }
  void scan(const std::string& after, const std::function<bool(std::string_view, std::string_view)>& visit) override {
    for (auto gap = leading_gaps.upper_bound(after); gap != leading_gaps.end(); ++gap)
      if (!visit(*gap, {}))
        return;
    for (auto x = now_.keys.upper_bound(after); x != now_.keys.end(); ++x)
      if (!is_page_name(x->first) && !visit(x->first, x->second))
        return;
  }
  void scan_pages(const std::string& after,
                  const std::function<bool(std::string_view, std::string_view)>& visit) override {
    for (auto x = now_.keys.upper_bound(after); x != now_.keys.end(); ++x)
      if (is_page_name(x->first) && !visit(x->first, x->second))
        return;
  }
  void scan_log(const std::vector<dot_range>& ranges,
                const std::function<bool(position, std::string_view)>& visit) override {
    for (const auto& range : ranges)
      for (auto i = range.first; i <= range.last; ++i)
        if (!visit({range.replica, i}, now_.log.at({range.replica, i})))
          return;
  }
  snapshot take_snapshot() override {
    return [keys = now_.keys](const std::string& first, const auto& visit) {
      for (auto x = keys.lower_bound(first); x != keys.end(); ++x)
        if (is_page_name(x->first) == is_page_name(first) && !visit(x->first, x->second))
          return;
    };
  }
  void put(const key_state& x) override {
    if (x.object.empty())
      now_.keys.erase(x.key);
    else
      now_.keys[x.key] = is_patch(x.object) ? join_page(read(x.key), x.object).value() : x.object;
  }
  void log(position at, const std::string& record) override { now_.log[at] = record; }
  void remove_log(uint64_t term, uint64_t first, uint64_t last) override {
    now_.log.erase(now_.log.lower_bound({term, first}), now_.log.upper_bound({term, last}));
  }
  void add_due(uint64_t due_ms, const std::string& key) override { now_.due.insert({due_ms, key}); }
  void remove_due(uint64_t due_ms, const std::string& key) override { now_.due.erase({due_ms, key}); }
  void scan_due(const due_key& first, const std::function<bool(uint64_t, const std::string&)>& visit) override {
    for (auto x = now_.due.lower_bound(first); x != now_.due.end(); ++x)
      if (!visit(x->first, x->second))
        return;
  }
  void purge() override {
    now_.due.clear();
    now_.keys.clear();
  }
  void clear() override {
    purge();
    now_.log.clear();
  }
  void save(const std::string& state) override { now_.saved = state; }

  /// What a bad disk does.
  void damage() {
    now_.keys.begin()->second = "damaged";
    on_disk_ = now_;
  }
  const std::map<std::string, std::string>& keys() const { return now_.keys; }

  size_t due_entries() const { return now_.due.size(); }

  void sync() { on_disk_ = now_; }
  void lose_unsynced() { now_ = on_disk_; }
  const std::string& saved() const { return now_.saved; }
  std::vector<dot_range> logged() const {
    dot_clock all;
    for (const auto& [at, record] : now_.log)
      all.add(dot{at.term, at.index});
    return all.ranges();
  }

private:
  struct content {
    std::map<std::string, std::string> keys;
    std::map<position, std::string> log;
    std::set<std::pair<uint64_t, std::string>> due;
    std::string saved;
  };
  content now_, on_disk_;
};

} // namespace crema::protocol::strong
