#include "gateway/context/busy_scripts.hpp"

#include "base/bytes.hpp"

#include <algorithm>

namespace crema::gateway::resp {

std::string_view busy_scripts::busy_text(bucket_id bucket, uint64_t now_us, bool is_sharded) const {
  std::lock_guard lock{mutex_};
  if (auto until = free_until_us_.find(bucket); until != free_until_us_.end() && now_us < until->second)
    return {};
  for (const auto& [node, scripts] : by_node_)
    for (const auto& x : scripts)
      if (x.bucket == bucket && (!is_sharded || x.declares_no_keys()))
        return long_scripts::busy_text(x.is_function);
  return {};
}

std::optional<busy_script> busy_scripts::oldest_function() const {
  std::lock_guard lock{mutex_};
  std::optional<busy_script> oldest;
  for (const auto& [node, scripts] : by_node_)
    for (const auto& x : scripts)
      if (x.is_function && (!oldest || x.began_us < oldest->began_us))
        oldest = x;
  return oldest;
}

bool busy_scripts::has_heard(node_id node) const {
  std::lock_guard lock{mutex_};
  return by_node_.contains(node);
}

void busy_scripts::set(node_id node, std::vector<busy_script> scripts) {
  std::lock_guard lock{mutex_};
  by_node_[node] = std::move(scripts);
  update_empty();
}

void busy_scripts::forget(node_id node) {
  std::lock_guard lock{mutex_};
  by_node_.erase(node);
  update_empty();
}

void busy_scripts::note_reply(bucket_id bucket, uint64_t now_us) {
  if (empty())
    return;
  std::lock_guard lock{mutex_};
  free_until_us_[bucket] = now_us + grace_us;
}

void busy_scripts::update_empty() {
  empty_ = std::all_of(by_node_.begin(), by_node_.end(), [](const auto& x) { return x.second.empty(); });
  if (empty_)
    free_until_us_.clear();
}

busy_script busy_script_of(const long_scripts::script& x, uint64_t now_us) {
  auto age = std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() - x.began);
  return {x.where.bucket, x.is_function, now_us - std::min(now_us, static_cast<uint64_t>(age.count())), x.call};
}

std::string encode_busy(const std::vector<busy_script>& scripts, uint64_t now_us) {
  std::string text;
  protocol::byte_writer out{text};
  for (const auto& x : scripts) {
    out.varint(x.bucket);
    out.u8(x.is_function ? 1 : 0);
    out.varint(now_us - std::min(now_us, x.began_us));
    out.varint(x.call.size());
    for (const auto& argument : x.call)
      out.bytes(argument);
  }
  return text;
}

std::vector<busy_script> decode_busy(std::string_view text, uint64_t now_us) {
  std::vector<busy_script> scripts;
  for (protocol::byte_reader in{text}; in.ok() && in.left() > 0;) {
    busy_script x{static_cast<bucket_id>(in.varint()), in.u8() != 0, now_us - std::min(now_us, in.varint()), {}};
    for (auto count = in.varint(); count > 0 && in.ok(); --count)
      x.call.emplace_back(in.bytes());
    if (in.ok())
      scripts.push_back(std::move(x));
  }
  return scripts;
}

} // namespace crema::gateway::resp
