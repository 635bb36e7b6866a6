// How the primary carries out one request: the keys that it watches, its commands, and whether their changes are taken.
#include "commands/table.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/partition.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

uint64_t hash_of_key(const std::string& key) { return XXH3_64bits(key.data(), key.size()); }

} // namespace

/// A key that a request finds expired is removed in the log before the reply leaves. So the key stays expired for the
/// next primary, whose clock may be behind.
bool partition::has_expired(const std::string& key, expiry_ms at) {
  needs_time_ = needs_time_ || at != 0;
  if (!wall_.confirmed || !expired(at, wall_.ms))
    return false;
  if (!planted(bug::expiry_not_logged))
    collected_[key] = {};
  return true;
}

std::optional<entry> partition::read(const std::string& key) {
  strayed_ = strayed_ || (has_ && !has_(key));
  if (auto found = collected_.find(key); found != collected_.end()) {
    const auto& holds = found->second.holds;
    return holds && !has_expired(key, holds->expires_at) ? holds : std::nullopt;
  }
  auto object = store_.read(key);
  auto x = decode_lww(object);
  return x && !has_expired(key, x->expires_at) ? std::optional{entry{std::string{x->value}, x->expires_at}}
                                               : std::nullopt;
}

/// Empty: there is no such key.
std::string partition::version_of(const std::string& key) {
  if (auto found = collected_.find(key); found != collected_.end()) {
    const auto& [holds, time] = found->second;
    return holds && !has_expired(key, holds->expires_at) ? version_text(roles_.reign, time) : "";
  }
  auto object = store_.read(key);
  auto x = decode_lww(object);
  return x && !has_expired(key, x->expires_at) ? version_text(x->id.replica, x->time) : "";
}

/// A key that is written and removed again leaves no trace in the store. So a missing one gets a version here, which is
/// forgotten when the key changes. To forget it earlier is safe: EXEC does nothing, and its client tries again.
std::string partition::watch(const std::string& key, uint64_t now_ms) {
  if (auto version = version_of(key); !version.empty())
    return version;
  if (missing_.size() >= (has_ ? missing_max() : missing_of_bucket_max()))
    missing_.clear();
  time_ = next_time(now_ms);
  return version_text(roles_.reign, missing_.emplace(hash_of_key(key), time_).first->second);
}

/// Of the changes of the request that is carried out now.
timestamp partition::next_time(uint64_t now_ms) const { return std::max(time_ + 1, from_micros(now_ms * 1000)); }

reply partition::run_one(const arguments& args, keyspace& keys) {
  std::string_view name = args.front();
  if (name == "kv.page" && args.size() >= 2)
    return run_page(args, keys.now_ms());
  if (name == "kv.clear")
    return run_clear(keys);
  if (name == "kv.snapshot")
    return snapshots_.run(args, store_, roles_.reign, wall_.confirmed ? wall_.ms : 0);
  if (name == "kv.copies") // Each of these owners has every acknowledged write.
    return reply::integer(static_cast<int64_t>(roles_.in_sync.size()));
  if (script_call_of(name))
    return scripts_ ? scripts_(args, keys) : reply::error("ERR the simulator cannot run scripts");
  if (name == "kv.stamp") // The version of all that this request changes.
    return reply::bulk(version_text(roles_.reign, next_time(keys.now_ms())));
  if (name != "kv.versions" && name != "kv.watch")
    return commands::run(args, keys);
  std::vector<reply> versions;
  for (auto key = args.begin() + 1; key != args.end(); ++key)
    versions.push_back(reply::bulk(name == "kv.watch" ? watch(*key, keys.now_ms()) : version_of(*key)));
  return reply::array(std::move(versions));
}

/// After an error of the request as a whole, `keys` holds no changes.
reply partition::execute_commands(const request& x, keyspace& keys) {
  for (const auto& [key, version] : x.watched)
    if (watch(key, keys.now_ms()) != version)
      return {};
  auto give_up = [&keys](reply why) {
    keys.take();
    return why;
  };
  auto result = x.transaction ? reply::array({}) : reply{};
  size_t bytes = 0;
  for (const auto& args : x.commands) {
    auto& one = x.transaction ? result.items.emplace_back() : result;
    one = run_one(args, keys);
    bytes += one.bytes();
    if (bytes > exchange_bytes_max)
      return give_up(commands::to_reply(commands::too_large_a_reply()));
    if (keys.bytes() > changed_bytes_max())
      return give_up(reply::error("TOOBIG a transaction that writes more than " + std::to_string(changed_bytes_max()) +
                                  " bytes; nothing was changed"));
  }
  return result;
}

reply partition::execute(const request& x, wall_time wall, outcome& done) {
  wall_ = wall;
  strayed_ = needs_time_ = false; // A script that did not come to its end may have set them.
  keyspace keys{*this, wall.ms};
  auto result = execute_commands(x, keys);
  auto changes = keys.take();
  for (const auto& [key, holds] : changes) { // Nobody has looked at what a script writes.
    strayed_ = strayed_ || (has_ && !has_(key));
    needs_time_ = needs_time_ || (holds && holds->expires_at != 0);
    if (key.empty() || key.size() > key_bytes_max || (holds && holds->value.size() > value_bytes_max))
      return reply::error("TOOBIG a script has written an empty key, or a key or value that is too long; nothing was "
                          "changed");
  }
  if (strayed_)
    return reply::error("ERR Script attempted to access a non local key in a cluster node; nothing was changed");
  if (needs_time_ && !wall.confirmed)
    done.refusal =
        "the request depends on an expiry, and the clocks of the members that are up disagree: set them (NTP)";
  else if (!changes.empty())
    done.refusal = lack_of_copies();
  if (!done.refusal.empty())
    return {};
  done.changed = !changes.empty();
  time_ = next_time(wall.ms);
  while (!changes.empty()) {
    auto change = changes.extract(changes.begin());
    if (auto& holds = change.mapped(); holds && expired(holds->expires_at, wall.ms))
      holds.reset();
    if (!missing_.empty())
      missing_.erase(hash_of_key(change.key()));
    collected_.insert_or_assign(std::move(change.key()), collected{std::move(change.mapped()), time_});
  }
  return result;
}

} // namespace crema::protocol::strong
