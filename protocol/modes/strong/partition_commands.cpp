// How the primary carries out one request: the keys that it watches, its commands, and whether their changes are taken.
#include "protocol/modes/strong/command_list.hpp"
#include "protocol/modes/strong/partition.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

std::string version_text(uint64_t reign, timestamp time) { return std::to_string(reign) + "-" + std::to_string(time); }
uint64_t hash_of_key(const std::string& key) { return XXH3_64bits(key.data(), key.size()); }

} // namespace

std::optional<entry> partition::read(const std::string& key) {
  strayed_ = strayed_ || (has_ && !has_(key));
  if (auto found = collected_.find(key); found != collected_.end())
    return found->second.holds;
  auto object = store_.read(key);
  auto x = decode_lww(object);
  return x ? std::optional{entry{std::string{x->value}, x->expires_at}} : std::nullopt;
}

/// Empty: there is no such key.
std::string partition::version_of(const std::string& key, uint64_t now_ms) {
  if (auto found = collected_.find(key); found != collected_.end()) {
    const auto& [holds, time] = found->second;
    return holds && !expired(holds->expires_at, now_ms) ? version_text(roles_.reign, time) : "";
  }
  auto object = store_.read(key);
  auto x = decode_lww(object);
  return x && !expired(x->expires_at, now_ms) ? version_text(x->id.replica, x->time) : "";
}

/// A key that is written and removed again leaves no trace in the store. So a missing one gets a version here, which is
/// forgotten when the key changes. To forget it earlier is safe: EXEC does nothing, and its client tries again.
std::string partition::watch(const std::string& key, uint64_t now_ms) {
  if (auto version = version_of(key, now_ms); !version.empty())
    return version;
  if (missing_.size() >= (has_ ? missing_max : missing_of_bucket_max))
    missing_.clear();
  time_ = next_time(now_ms);
  return version_text(roles_.reign, missing_.emplace(hash_of_key(key), time_).first->second);
}

/// Of the changes of the request that is carried out now.
timestamp partition::next_time(uint64_t now_ms) const { return std::max(time_ + 1, from_micros(now_ms * 1000)); }

reply partition::run_one(const arguments& args, key_changes& keys) {
  std::string_view name = args.front();
  if (name == "kv.page" && args.size() >= 2)
    return run_page(args, keys.now_ms());
  if (name == "kv.clear")
    return run_clear(keys);
  if (script_call_of(name))
    return scripts_ ? scripts_(args, keys) : reply::error("ERR there are no scripts here");
  if (name == "kv.stamp") // The version of all that this request changes.
    return reply::bulk(version_text(roles_.reign, next_time(keys.now_ms())));
  if (name != "kv.versions" && name != "kv.watch")
    return strong::run(args, keys);
  std::vector<reply> versions;
  for (auto key = args.begin() + 1; key != args.end(); ++key)
    versions.push_back(reply::bulk(name == "kv.watch" ? watch(*key, keys.now_ms()) : version_of(*key, keys.now_ms())));
  return reply::array(std::move(versions));
}

reply partition::execute(const request& x, uint64_t now_ms, outcome& done) {
  for (const auto& [key, version] : x.watched)
    if (watch(key, now_ms) != version)
      return {};
  strayed_ = false; // Perhaps by a script that did not come to its end.
  key_changes keys{*this, now_ms};
  auto result = x.transaction ? reply::array({}) : reply{};
  size_t bytes = 0;
  for (const auto& args : x.commands) {
    auto& one = x.transaction ? result.items.emplace_back() : result;
    one = run_one(args, keys);
    bytes += one.bytes();
    if (bytes > exchange_bytes_max)
      return too_large_a_reply();
    if (keys.bytes() > changed_bytes_max)
      return reply::error("TOOBIG a transaction that writes more than " + std::to_string(changed_bytes_max) +
                          " bytes; nothing was changed");
  }
  auto changes = keys.take();
  for (const auto& [key, holds] : changes) { // Nobody has looked at what a script writes.
    strayed_ = strayed_ || (has_ && !has_(key));
    if (key.empty() || key.size() > key_bytes_max || (holds && holds->value.size() > value_bytes_max))
      return reply::error("TOOBIG a script has written an empty key, or a key or value that is too long; nothing was "
                          "changed");
  }
  if (strayed_)
    return reply::error("ERR Script attempted to access a non local key in a cluster node; nothing was changed");
  if (!changes.empty())
    done.refusal = lack_of_copies();
  if (!done.refusal.empty())
    return {};
  done.changed = !changes.empty();
  time_ = next_time(now_ms);
  while (!changes.empty()) {
    auto change = changes.extract(changes.begin());
    if (!missing_.empty())
      missing_.erase(hash_of_key(change.key()));
    collected_.insert_or_assign(std::move(change.key()), collected{std::move(change.mapped()), time_});
  }
  return result;
}

} // namespace crema::protocol::strong
