// How the primary carries out one request: the keys that it watches, its commands, and whether their changes are taken.
#include "commands/table.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/partition.hpp"
#include "protocol/modes/strong/put_backs.hpp"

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
    remove_expired(key);
  return true;
}

void partition::remove_expired(const std::string& key) {
  if (auto old = pages_.may_have_pages(key) ? read_even_if_expired(key) : std::nullopt)
    discard_pages(*old, pages_.changes());
  if (reports_changes())
    changes_.emplace_back(next(), key_change{0, 0, false, {key}});
  auto [removed, is_new] = collected_.try_emplace(key);
  tally_.expired += is_new || removed->second.holds ? 1 : 0; // A listing may meet the key again before it is written.
  removed->second = {};
  waits_.on_changed(key);
  if ((next_options().events & commands::event_class::expired) != 0)
    events_.push_back({next(), {"expired", key}});
}

std::optional<entry> partition::read_even_if_expired(const std::string& key) {
  if (auto found = collected_.find(key); found != collected_.end())
    return found->second.holds;
  auto object = store_.read(key);
  auto x = decode_lww(object);
  return x ? std::optional{entry_of(*x)} : std::nullopt;
}

/// A key is also read before it is overwritten if its expiry is to be announced.
bool partition::may_have_pages(const std::string& key) {
  return (next_options().events & commands::event_class::expired) != 0 || pages_.may_have_pages(key);
}

std::string partition::read_page(const std::string& name) {
  if (before_read_ && !pages_.changes().has(name))
    before_read_(name, true);
  return pages_.changes().read_page(name);
}

commands::keyspace_options partition::next_options() const {
  auto options = options_ != nullptr ? *options_ : commands::keyspace_options{commands::collection_support::enabled};
  options.seed = (options.seed + ++seeds_) * 0xD1342543DE82EF95;
  return options;
}

std::optional<entry> partition::read(const std::string& key) {
  strayed_ = strayed_ || (has_ && !has_(key));
  if (before_read_ && collected_.count(key) == 0)
    before_read_(key, false);
  auto x = read_even_if_expired(key);
  if (x && has_expired(key, x->expires_at))
    x.reset();
  return x;
}

/// Empty: there is no such key.
std::string partition::version_of(const std::string& key) {
  if (auto found = collected_.find(key); found != collected_.end()) {
    const auto& [holds, time] = found->second;
    return holds && !has_expired(key, holds->expires_at) ? version_text(roles_.term, time) : "";
  }
  if (before_read_)
    before_read_(key, false);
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
  return version_text(roles_.term, missing_.emplace(hash_of_key(key), time_).first->second);
}

/// Of the changes of the request that is carried out now.
timestamp partition::next_time(uint64_t now_ms) const { return std::max(time_ + 1, from_micros(now_ms * 1000)); }

reply partition::run_one(const arguments& args, keyspace& keys) {
  std::string_view name = args.front();
  if (name == "kv.page" && args.size() >= 2)
    return run_page(args, keys.now_ms());
  if (name == put_back_marker)
    return reply::ok();
  if (name == "kv.clear")
    return run_clear(keys);
  if (name == "kv.snapshot")
    return snapshots_.run(args, store_, roles_.term, wall_.confirmed ? wall_.ms : 0);
  if (name == "kv.copies") // Each of these owners has every acknowledged write.
    return reply::integer(static_cast<int64_t>(roles_.in_sync.size()));
  if (script_call_of(name))
    return scripts_ ? scripts_(args, keys) : reply::error("ERR the simulator cannot run scripts");
  if (name == "kv.describe" && args.size() == 2)
    return commands::describe_key(args[1], keys);
  if (name == "kv.stamp") // The version of all that this request changes.
    return reply::bulk(version_text(roles_.term, next_time(keys.now_ms())));
  if (name != "kv.versions" && name != "kv.watch")
    return commands::run(args, keys);
  std::vector<reply> versions;
  for (auto key = args.begin() + 1; key != args.end(); ++key)
    versions.push_back(reply::bulk(name == "kv.watch" ? watch(*key, keys.now_ms()) : version_of(*key)));
  return reply::array(std::move(versions));
}

reply partition::execute_commands(const request& x, keyspace& keys) {
  for (const auto& [key, version] : x.watched)
    if (watch(key, keys.now_ms()) != version)
      return {};
  commands::reply_items replies;
  replies.reserve(x.commands.size());
  for (const auto& args : x.commands) {
    replies.add(run_one(args, keys));
    if (keys.bytes() > changed_bytes_max())
      throw commands::request_aborted{"TOOBIG a transaction that writes more than " +
                                      std::to_string(changed_bytes_max()) + " bytes; nothing was changed"};
  }
  auto all = replies.take();
  return x.transaction ? std::move(all) : all.items.empty() ? reply{} : std::move(all.items.back());
}

/// Fails with the reply if the changes are invalid, and sets `done.refusal` if they cannot be taken now. Nobody has
/// checked what a script writes.
result<void> partition::check_changes(const std::map<std::string, std::optional<entry>>& changes, outcome& done) {
  auto has_heads = false;
  for (const auto& [key, holds] : changes) {
    strayed_ = strayed_ || (has_ && !has_(key));
    needs_time_ = needs_time_ || (holds && holds->expires_at != 0);
    has_heads = has_heads || (holds && holds->is_head());
    if (key.empty() || key.size() > key_bytes_max || (holds && holds->value.size() > value_bytes_max))
      return fail("TOOBIG a script has written an empty key, or a key or value that is too long; nothing was changed");
    if (is_page_name(key))
      return fail(
          "ERR a key in a strong bucket must not begin with the bytes \\xff\\xfe\\xc0page\\xf5, which are reserved");
  }
  if (strayed_)
    return fail("ERR Script attempted to access a non local key in a cluster node; nothing was changed");
  if (needs_time_ && !wall_.confirmed) {
    done.refusal =
        "the request depends on an expiry, and the clocks of the members that are up disagree: set them (NTP)";
  } else if (has_heads && next_options().collections != commands::collection_support::enabled) {
    done.refusal = "the first collection needs a majority of the members, and every member must have been seen with "
                   "this release: start the members that are down, or remove them";
    tally_.wants_collections = true;
  } else if (!changes.empty()) {
    done.refusal = lack_of_copies();
  }
  return {};
}

reply partition::execute(const request& x, wall_time wall, monotonic now, const read_hook& before_read, outcome& done) {
  wall_ = wall;
  strayed_ = needs_time_ = false; // A script that did not come to its end may have set them.
  auto options = next_options();
  options.for_tracker = x.tracking_client != 0;
  auto full = leader_->full_disks(now);
  if (!is_put_back(x) && !planted(bug::reserve_ignored)) // Even a full disk takes back what no client has received.
    options.space = full.space();
  auto room_is_coming = full.has_room_without_them();
  keyspace keys{*this, wall.ms, options};
  keys.was_blocked = done.was_blocked;
  reply result;
  before_read_ = before_read;
  try {
    result = execute_commands(x, keys);
    if (disk_rule_.disks != nullptr && !disk_rule_.disks->fits(keys.bytes()) && !is_put_back(x))
      return reply::error("OOM the disk is full: it has no room for a write of this size");
  } catch (commands::out_of_space& refused) {
    if (room_is_coming)
      done.refusal = "an owner whose disk is full is still in sync";
    return reply::error(std::move(refused.error));
  } catch (commands::request_aborted& aborted) {
    return reply::error(std::move(aborted.error));
  }
  auto changes = keys.take();
  if (auto valid = check_changes(changes, done); !valid)
    return reply::error(std::move(valid.error().text));
  if (!done.refusal.empty())
    return {};
  done.changed = !changes.empty();
  done.blocked = std::move(keys.blocked);
  time_ = next_time(wall.ms);
  note_changes(x, changes);
  pages_.changes().absorb(keys.pages());
  for (auto& event : keys.take_events())
    events_.emplace_back(next(), std::move(event));
  while (!changes.empty()) {
    auto change = changes.extract(changes.begin());
    auto& holds = change.mapped();
    if (holds && expired(holds->expires_at, wall.ms))
      holds.reset();
    if (holds && holds->is_head() && commands::collection_head::may_have_pages(holds->value))
      pages_.note_pages_of(change.key());
    if (!missing_.empty())
      missing_.erase(hash_of_key(change.key()));
    waits_.on_changed(change.key());
    collected_.insert_or_assign(std::move(change.key()), collected{std::move(holds), time_});
  }
  return result;
}

} // namespace crema::protocol::strong
