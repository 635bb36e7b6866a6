#include "protocol/modes/strong/log/log_runs.hpp"

#include "base/containers.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

bool log_runs::contains(position at) const {
  if (at == position{})
    return from_start_;
  auto run = std::find_if(runs_.begin(), runs_.end(), [at](position x) { return x.term == at.term; });
  return run != runs_.end() && at.index >= 1 && at.index <= run->index;
}

bool log_runs::are_adjacent(position before, position next) const {
  if (before.term == next.term)
    return next.term != 0 && next.index == before.index + 1;
  return before < next && next.index == 1 && none_of(runs_, [&](position end) { return before < end && end < next; });
}

void log_runs::extend(position to) {
  assert(last() < to);
  if (!runs_.empty() && runs_.back().term == to.term)
    runs_.back().index = to.index;
  else
    runs_.push_back(to);
}

void log_runs::cut(position last) {
  assert(contains(last));
  while (!runs_.empty() && runs_.back().term > last.term)
    runs_.pop_back();
  if (!runs_.empty() && last != position{})
    runs_.back().index = last.index;
}

void log_runs::visit(position after, position upto,
                     const std::function<void(uint64_t term, uint64_t first, uint64_t last)>& tell) const {
  for (auto run : runs_) {
    auto first = run.term == after.term ? after.index + 1 : 1;
    auto last = std::min(run, upto).term == run.term ? std::min(run, upto).index : 0;
    if (after < run && first <= last)
      tell(run.term, first, last);
  }
}

std::optional<position> log_runs::common(const log_runs& other) const {
  for (auto a = runs_.rbegin(); a != runs_.rend(); ++a)
    for (auto b : other.runs_)
      if (a->term == b.term)
        return std::min(*a, b);
  return from_start_ && other.from_start_ ? std::optional{position{}} : std::nullopt;
}

void log_runs::forget(position at) {
  assert(contains(at));
  auto kept = std::find_if(runs_.begin(), runs_.end(), [at](position x) { return at <= x; });
  from_start_ = from_start_ && kept == runs_.begin();
  runs_.erase(runs_.begin(), kept);
}

void log_runs::encode(byte_writer& out) const {
  out.u8(from_start_ ? 1 : 0);
  out.varint(runs_.size());
  for (auto x : runs_) {
    out.varint(x.term);
    out.varint(x.index);
  }
}

std::optional<log_runs> log_runs::decode(byte_reader& in) {
  constexpr uint64_t index_max = UINT64_MAX / 2; // Further entries cannot overflow the index.
  log_runs result;
  result.from_start_ = in.u8() != 0;
  auto count = in.varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    position x;
    x.term = in.varint();
    x.index = in.varint();
    if (x.index == 0 || x.index > index_max || x.term <= result.last().term)
      in.fail();
    result.runs_.push_back(x);
  }
  return in.ok() ? std::optional{std::move(result)} : std::nullopt;
}

} // namespace crema::protocol::strong
