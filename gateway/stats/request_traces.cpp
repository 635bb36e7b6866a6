#include "gateway/stats/request_traces.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace crema::gateway::resp {

std::string_view request_traces::kind_of(const request_trace& x) {
  if (x.outcome_unknown)
    return "UNKNOWN";
  return x.error.empty() ? "SLOW" : std::string_view{x.error}.substr(0, x.error.find(' '));
}

/// @returns whether to keep it.
bool request_traces::count(const request_trace& x) {
  std::lock_guard lock{mutex_};
  auto& kind = kinds_[std::string(kind_of(x))];
  if (kind.count++ == 0)
    kind.first_ms = x.ended_ms;
  kind.last_ms = x.ended_ms;
  if (!x.explained && !kind.traces.empty() && x.ended_ms < kind.kept_ms + unexplained_every_ms)
    return false;
  kind.kept_ms = x.ended_ms;
  return true;
}

void request_traces::take(request_trace x, const std::function<void(request_trace&)>& describe) {
  if (!count(x))
    return;
  describe(x);
  auto made = std::make_shared<request_trace>(std::move(x));
  std::lock_guard lock{mutex_};
  made->id = last_id_++;
  auto& traces = kinds_[std::string(kind_of(*made))].traces;
  if (traces.size() == kept_max) {
    auto repeated = std::find_if(traces.rbegin(), traces.rend(), [&](const trace_ptr& old) {
      return old->arguments == made->arguments && old->bucket == made->bucket;
    });
    traces.erase(std::prev(repeated != traces.rend() ? repeated.base() : traces.end()));
  }
  traces.push_front(std::move(made));
}

std::vector<request_traces::trace_ptr>
request_traces::last(size_t count, std::string_view kind,
                     const std::function<bool(const request_trace&)>& shown) const {
  std::vector<trace_ptr> all;
  {
    std::lock_guard lock{mutex_};
    for (const auto& [name, x] : kinds_)
      if (kind.empty() || kind == name)
        all.insert(all.end(), x.traces.begin(), x.traces.end());
  }
  all.erase(std::remove_if(all.begin(), all.end(), [&](const auto& x) { return !shown(*x); }), all.end());
  auto newer = [](const trace_ptr& a, const trace_ptr& b) { return a->id > b->id; };
  std::sort(all.begin(), all.end(), newer);
  std::vector<trace_ptr> chosen, others;
  std::set<std::string_view> seen;
  for (auto& x : all)
    (seen.insert(kind_of(*x)).second ? chosen : others).push_back(std::move(x));
  chosen.insert(chosen.end(), others.begin(), others.end());
  chosen.resize(std::min(count, chosen.size()));
  std::sort(chosen.begin(), chosen.end(), newer);
  return chosen;
}

std::vector<request_traces::summary> request_traces::kinds() const {
  std::vector<summary> all;
  {
    std::lock_guard lock{mutex_};
    for (const auto& [name, x] : kinds_)
      all.push_back({name, x.count, x.first_ms, x.last_ms});
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.last_ms > b.last_ms; });
  return all;
}

void request_traces::clear() {
  std::lock_guard lock{mutex_};
  kinds_.clear();
}

std::string in_one_line(const explanation::fields& fields) {
  return joined(fields, ", ", [](const auto& field) { return std::string{field.first} + ": " + field.second; });
}

} // namespace crema::gateway::resp
