#include "gateway/context/vitals/vitals_board.hpp"

#include "base/bytes.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace crema::gateway::resp {

namespace {

using protocol::byte_reader, protocol::byte_writer;

constexpr double rate_scale = 100;

uint32_t time_of(const vital_sample& x) { return x.numbers[vital_sample::time_s]; }

/// A sample replaces those that are not older, which a repeated history or a clock that was set back has left.
void append_sample(std::deque<vital_sample>& samples, const vital_sample& x) {
  while (!samples.empty() && time_of(samples.back()) >= time_of(x))
    samples.pop_back();
  samples.push_back(x);
}

/// @param details empty: they have not changed.
std::string encode_vitals(const std::deque<vital_sample>& samples, const std::string& details) {
  std::string text;
  byte_writer out{text};
  out.bytes(details);
  out.varint(vital_sample::names.size());
  for (const auto& x : samples)
    for (auto number : x.numbers)
      out.varint(number);
  return text;
}

std::optional<vital_details> decode_details(std::string_view text) {
  byte_reader in{text};
  vital_details x{std::string{in.bytes()}};
  for (auto count = in.varint(); count > 0 && in.ok(); --count)
    x.slow.push_back({in.varint(), in.varint(), std::string{in.bytes()}, std::string{in.bytes()}});
  for (auto count = in.varint(); count > 0 && in.ok(); --count)
    x.busiest.push_back(
        {static_cast<bucket_id>(in.varint()), std::string{in.bytes()}, static_cast<double>(in.varint()) / rate_scale});
  x.troubles = in.bytes();
  return in.ok() ? std::optional{std::move(x)} : std::nullopt;
}

} // namespace

std::string vital_details::encode() const {
  std::string text;
  byte_writer out{text};
  out.bytes(page);
  out.varint(slow.size());
  for (const auto& x : slow) {
    out.varint(x.ended_s);
    out.varint(x.micros);
    out.bytes(x.text);
    out.bytes(x.client);
  }
  out.varint(busiest.size());
  for (const auto& x : busiest) {
    out.varint(x.bucket);
    out.bytes(x.key);
    out.varint(static_cast<uint64_t>(std::llround(x.per_second * rate_scale)));
  }
  out.bytes(troubles);
  return text;
}

std::string vitals_board::add_own(node_id self, const vital_sample& sample, const vital_details& details) {
  std::lock_guard lock{mutex_};
  auto& own = members_[self];
  append_sample(own.samples, sample);
  auto told = details.encode();
  return encode_vitals({sample}, std::exchange(own.details, details).encode() == told ? "" : told);
}

std::string vitals_board::encoded(node_id self) const {
  std::lock_guard lock{mutex_};
  auto own = members_.find(self);
  return own == members_.end() ? encode_vitals({}, "")
                               : encode_vitals(own->second.samples, own->second.details.encode());
}

bool vitals_board::learn(node_id from, std::string_view text) {
  byte_reader in{text};
  auto told = in.bytes();
  auto details = told.empty() ? std::nullopt : decode_details(told);
  auto fields = in.varint();
  std::vector<vital_sample> samples;
  while (in.ok() && in.left() > 0 && fields > 0) {
    auto& x = samples.emplace_back();
    for (size_t i = 0; i < fields && in.ok(); ++i)
      if (auto number = in.varint(); i < x.numbers.size())
        x.numbers.at(i) = static_cast<uint32_t>(number);
  }
  if (!in.finished() || (!told.empty() && !details))
    return false;
  std::lock_guard lock{mutex_};
  auto& peer = members_[from];
  for (const auto& x : samples)
    append_sample(peer.samples, x);
  if (details)
    peer.details = std::move(*details);
  return true;
}

void vitals_board::trim(const std::set<node_id>& members, uint64_t now_s) {
  auto each_max = std::min<size_t>(kept_s / period_s, samples_max / std::max<size_t>(members.size(), 1));
  std::lock_guard lock{mutex_};
  for (auto x = members_.begin(); x != members_.end();) {
    auto& samples = x->second.samples;
    while (!samples.empty() && (samples.size() > each_max || time_of(samples.front()) + uint64_t{kept_s} < now_s))
      samples.pop_front();
    if (samples.empty() || time_of(samples.back()) + uint64_t{4} * period_s < now_s) // It serves nobody any more.
      x->second.details.busiest.clear();
    x = members.contains(x->first) ? std::next(x) : members_.erase(x);
  }
}

std::vector<vital_sample> vitals_board::samples_of(node_id node, uint64_t after_s) const {
  std::lock_guard lock{mutex_};
  auto found = members_.find(node);
  if (found == members_.end())
    return {};
  const auto& all = found->second.samples;
  return {std::partition_point(all.begin(), all.end(), [after_s](const auto& x) { return time_of(x) <= after_s; }),
          all.end()};
}

vital_details vitals_board::details_of(node_id node) const {
  std::lock_guard lock{mutex_};
  auto found = members_.find(node);
  return found != members_.end() ? found->second.details : vital_details{};
}

} // namespace crema::gateway::resp
