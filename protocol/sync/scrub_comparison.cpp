#include "protocol/sync/scrub_comparison.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

scrub_comparison::step scrub_comparison::restart() {
  until_.clear();
  return step::hash_here;
}

/// If an owner has more keys than a range may have, the range ends where the first one stopped.
bool scrub_comparison::shorten(const std::vector<range_found>& found) {
  auto shorter = false;
  for (const auto& x : found)
    if (!x.end && (until_.empty() || x.until < until_)) {
      until_ = x.until;
      shorter = true;
    }
  return shorter;
}

scrub_comparison::step scrub_comparison::on_hashes(step answered, std::vector<range_found> found) {
  auto shorter = shorten(found);
  if (answered == step::hash_here) {
    hash_here_ = found.front().hash;
    outcome_.keys = found.front().keys;
    outcome_.bytes = found.front().bytes;
    return step::hash_others;
  }
  if (shorter) // Healthy owners agree on a range after two or three attempts.
    return ++shortened_ <= shortened_max ? step::hash_here : step::give_up;
  if (answered == step::hash_others) {
    auto equal = all_of(found, [this](const auto& x) { return x.end && x.hash == hash_here_; });
    return equal ? step::range_done : step::list_all;
  }
  listed_ = std::move(found);
  keys_ = differing();
  unsure_.clear();
  return keys_.empty() ? step::range_done : step::wait;
}

content_hashes scrub_comparison::listed(size_t owner, const std::string& key) const {
  return value_or(listed_[owner].listed, key, {});
}

/// The keys whose visible content is not the same at all owners.
std::vector<std::string> scrub_comparison::differing() const {
  std::set<std::string> keys;
  for (const auto& owner : listed_)
    for (const auto& [key, hashes] : owner.listed)
      for (size_t other = 0; other < listed_.size(); ++other)
        if (listed(other, key).visible != hashes.visible)
          keys.insert(key);
  return {keys.begin(), keys.end()};
}

scrub_comparison::step scrub_comparison::read_next() {
  if (!keys_.empty())
    return step::read_all;
  if (!unsure_.empty() && ++tries_ < tries_max)
    return step::list_all;
  outcome_.busy = unsure_.size();
  return step::range_done;
}

std::vector<std::string> scrub_comparison::keys_to_read() const {
  return {keys_.begin(), keys_.begin() + static_cast<std::ptrdiff_t>(std::min(keys_.size(), reads_max()))};
}

/// Judges the first keys, as far as every owner has returned them.
scrub_comparison::step scrub_comparison::on_objects(std::vector<stored_objects> found, size_t owners_count,
                                                    uint64_t expires_ms) {
  std::vector<scrub_clocks> clocks;
  auto count = keys_.size();
  for (size_t i = 0; i < found.size(); ++i) {
    clocks.push_back({first_clock_of(i), std::move(found[i].clock)});
    count = std::min(count, found[i].objects.size());
  }
  scrub_judge judging{rule_, owners_count, std::move(clocks), expires_ms};
  due_.assign(found.size(), {});
  for (size_t k = 0; k < count; ++k) {
    const auto& key = keys_[k];
    std::vector<scrub_copy> copies;
    copies.reserve(found.size());
    for (size_t i = 0; i < found.size(); ++i)
      copies.push_back({listed(i, key).held, std::move(found[i].objects[k])});
    auto verdict = judging.judge(copies);
    if (verdict.what != scrub_verdict::kind::same)
      (verdict.what == scrub_verdict::kind::unsure ? unsure_ : wrong_).insert(key);
    for (auto owner : verdict.wrong)
      due_[owner].push_back({key, copies[owner].held_first, verdict.right});
  }
  keys_.erase(keys_.begin(), keys_.begin() + static_cast<std::ptrdiff_t>(count));
  return all_of(due_, [](const auto& x) { return x.empty(); }) ? read_next() : step::repair;
}

void scrub_comparison::on_repaired(size_t owner, uint64_t repaired, const std::vector<uint32_t>& refused) {
  for (auto i : refused)
    if (i < due_[owner].size())
      unsure_.insert(due_[owner][i].key);
  outcome_.repaired[owners_[owner]] += repaired;
}

scrub_comparison::step scrub_comparison::leave_out(const std::vector<size_t>& failed) {
  for (auto i = failed.rbegin(); i != failed.rend(); ++i)
    owners_.erase(owners_.begin() + static_cast<std::ptrdiff_t>(*i));
  return failed.front() == 0 || owners_.size() == 1 ? step::no_owners : restart();
}

range_outcome scrub_comparison::finish_range() {
  outcome_.differences = std::exchange(wrong_, {}).size();
  outcome_.next_after = after_ = std::exchange(until_, {});
  tries_ = shortened_ = 0;
  return std::exchange(outcome_, {});
}

} // namespace crema::protocol
