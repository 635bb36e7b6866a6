#include "gateway/dispatch/primary_route.hpp"

#include "base/error_words.hpp"
#include "commands/redis_version.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

using answer_kind = commands::reply::kind;
using operation_kind = key_operation::kind;

/// Stands for the key of a request that has none.
constexpr std::string_view any_key = "-";

size_t bytes_of(const argument_views& args) {
  constexpr size_t beside_each = 40; // Its length, or the version of a watched key.
  size_t bytes = 0;
  for (auto argument : args)
    bytes += beside_each + argument.size();
  return bytes;
}

vnode_id place_of(const call& c, std::string_view key) {
  const auto& bucket = c.client.bucket();
  return {bucket.id, bucket.partition_of(key.empty() ? any_key : key, c.env.opts().partitions)};
}

struct declared_keys {
  std::string_view first{}; ///< It selects the primary. Empty: there is no key.
  bool crosses = false;     ///< Another key is in another partition.
};

/// All keys with this prefix are in the slot of `key`. Empty if it has no hash tag.
std::string_view prefix_through_tag(std::string_view key) {
  auto open = key.find('{'), close = key.find('}', open);
  return key.substr(0, close != std::string_view::npos && close > open + 1 ? close + 1 : 0);
}

/// Adds the keys of the command to those that its transaction has so far.
result<declared_keys> check_keys(const call& c, declared_keys keys = {}) {
  result<void> checked;
  std::optional<uint16_t> first_slot;
  std::string_view tagged;
  auto is_in_other_slot = [&](std::string_view key) {
    if (!first_slot) {
      first_slot = protocol::slot_of(keys.first);
      tagged = prefix_through_tag(keys.first);
    }
    return (tagged.empty() || !key.starts_with(tagged)) && protocol::slot_of(key) != first_slot;
  };
  c.spec.for_each_key(c.args, [&](size_t i, unsigned /*use*/) {
    auto key = c.args[i];
    if (checked && (key.empty() || key.size() > key_bytes_max))
      checked = check_key(key);
    if (keys.first.empty()) {
      keys.first = key;
    } else if (checked && !keys.crosses && !c.client.bucket().in_one_partition && is_in_other_slot(key)) {
      checked = check_crossing(c);
      keys.crosses = place_of(c, key).partition != place_of(c, keys.first).partition;
    }
  });
  return checked.transform([keys] { return keys; });
}

/// For a later WAIT.
void note_write(call& c, std::string_view key, bool read_only) {
  if (c.spec.may_write() && !read_only)
    c.client.replicas.note_write(place_of(c, key), c.env.opts().partitions);
}

/// The same for the partitions beyond that of the first key.
void note_other_writes(call& c, const declared_keys& keys) {
  if (c.client.bucket().in_one_partition || !c.spec.may_write())
    return;
  constexpr size_t hashed_bytes_max = size_t{1} << 20; // Finding the partitions of more keys would hold up the lane.
  auto has_many = keys.crosses && c.text.size() > hashed_bytes_max && c.args.size() > c.env.opts().partitions;
  if (has_many || c.spec.has(flag::runs_script) || (c.spec.has(flag::write) && !c.spec.takes_keys()))
    c.client.replicas.note_write_anywhere(c.client.bucket().id);
  else if (keys.crosses)
    c.spec.for_each_key(c.args, [&c](size_t i, unsigned /*use*/) { note_write(c, c.args[i], false); });
}

/// Any script that may write can take a job, so it counts as a pop. @param name as the primary gets it.
bool is_writing_script(std::string_view name) {
  auto script = commands::script_call_of(name);
  return script && !script->read_only;
}

/// Call it after a command that pops has begun.
void expect_pop(call& c, std::string_view key) {
  unsent_pops::pop what{place_of(c, key), {}, false, c.env.facts().hold_for_pops(), c.spec.has(flag::runs_script)};
  if (!what.has_script)
    what.commands.emplace_back(c.args.begin(), c.args.end());
  c.requests.in_flight().expect_pop(std::move(what));
}

unsent_pops::pop pops_of(const call& c, const transaction& multi) {
  unsent_pops::pop found{place_of(c, multi.first_key), std::vector<commands::arguments>(multi.commands.size()), true,
                         c.env.facts().hold_for_pops()};
  for (auto i : multi.pops)
    if (is_writing_script(multi.commands.name(i))) {
      found.has_script = true;
    } else {
      auto args = multi.commands.args(i);
      found.commands[i].assign(args.begin(), args.end());
    }
  return found;
}

/// A blocking write that pops nothing reads for a consumer group, which goes with its stream.
awaited_keys keys_awaited_by(const call& c) {
  awaited_keys keys{{}, c.spec.has(flag::write) && !c.spec.has(flag::pops)};
  c.spec.for_each_key(c.args, [&](size_t i, unsigned use) {
    if ((use & commands::key_use::inserts) == 0 && keys.hashes.size() < awaited_keys::counted_max)
      keys.hashes.push_back(c.client.hash_of(c.args[i]));
  });
  return keys;
}

/// The time for which the client is blocked does not count as the command's.
result<void> run_blocking(call& c) {
  CREMA_TRY(auto keys, check_keys(c));
  CREMA_CHECK(check_request_size(c.args));
  auto where = place_of(c, keys.first);
  c.client.show_awaited(keys_awaited_by(c));
  note_write(c, keys.first, false);
  note_other_writes(c, keys);
  c.requests.ask(c, blocking_request{where, {c.args.begin(), c.args.end()}}, [](completion& done) {
    if (done.client.set_blocked(false))
      done.command.began_us = done.client.stats.now_us;
    done.reply.status == errc::ok ? done.write_encoded() : done.write_failure();
    return true;
  });
  if (c.spec.has(flag::pops))
    expect_pop(c, keys.first);
  return {};
}

result<void> check_longest_argument(const argument_views& args) {
  return check_value(*std::max_element(args.begin(), args.end(), [](auto a, auto b) { return a.size() < b.size(); }));
}

protocol::strong::request commands_for(const key_operation& what) {
  protocol::strong::request all;
  all.transaction = true;
  if (what.what == operation_kind::get)
    all.commands = {{what.metadata_only ? "strlen" : "get", what.key},
                    {"pexpiretime", what.key},
                    protocol::strong::internal::versions(what.key),
                    protocol::strong::internal::describe(what.key)}; // An older primary fails the last one.
  else if (what.what == operation_kind::remove)
    all.commands = {{"del", what.key}};
  else
    all.commands = {{"set", what.key, what.value}, protocol::strong::internal::stamp()};
  auto& first = all.commands.front();
  if (what.what == operation_kind::put && what.ttl_ms > 0)
    first.insert(first.end(), {"px", std::to_string(what.ttl_ms)});
  if (what.if_absent || (what.if_match == "*" && what.what == operation_kind::put))
    first.emplace_back(what.if_absent ? "nx" : "xx");
  if (!what.if_match.empty() && what.if_match != "*")
    all.watched.push_back({what.key, what.if_match});
  return all;
}

/// The entity tag of a key is its version.
class primary_route final : public route {
public:
  bool is_atomic() const override { return true; }

  unexpected refusal(const command& spec) const override {
    return fail("ERR " + std::string(spec.name) + " " + phrase::eventual_only +
                ": a strong bucket has no contexts, so use GET, SET or DEL");
  }

  bool can_explain(const command& spec, size_t /*argument_count*/) const override {
    return spec.run.data != nullptr && spec.takes_keys();
  }

  /// A command that does not line up, such as WATCH, must not overtake those that do.
  order order_of(const command& spec, bool in_multi, bool explained) const override {
    if (in_multi || !spec.takes_keys())
      return order::by_key;
    return !explained && (spec.run.data != nullptr || spec.has(flag::runs_script)) ? order::lined_up : order::after_all;
  }

  result<void> run(call& c) const override {
    if (!c.env.facts().all_speak(first_with_redis_7_4))
      CREMA_CHECK(commands::check_known_to_redis_7_0(c.spec, c.args, c.env.facts().members_without_field_deadlines()));
    if (c.spec.name != "restore") // Its payload holds many values, which the command checks.
      CREMA_CHECK(check_longest_argument(c.args));
    if (c.spec.has(flag::blocking) && !c.client.multi.open && !c.explained)
      return run_blocking(c);
    return send_to_primary(c, c.args, write_primary_reply());
  }

  result<client_request> request_for(const protocol::bucket& bucket, uint32_t /*partitions*/,
                                     const key_operation& what) const override {
    if (what.what == operation_kind::update) {
      argument_views args{what.command.begin(), what.command.end()};
      CREMA_CHECK(check_longest_argument(args));
      CREMA_CHECK(check_request_size(args));
      return primary_request(bucket, what.key, protocol::strong::encode_command(args), false);
    }
    return primary_request(bucket, what.key, protocol::strong::encode(commands_for(what)), false);
  }

  result<key_result> result_of(const protocol::bucket& /*bucket*/, uint32_t /*partitions*/, const key_operation& what,
                               client_reply& reply) const override {
    key_result found;
    auto answer = primary_reply(reply);
    found.condition_failed = answer.what == answer_kind::nil; // A watched key had another version.
    if (found.condition_failed)
      return found;
    auto& items = answer.items;
    if (constexpr std::string_view oom = "OOM "; answer.what == answer_kind::error && answer.text.starts_with(oom))
      return fail(errc::no_space, answer.text.substr(oom.size()));
    if (answer.what == answer_kind::error)
      return fail(errc::storage_failure, std::move(answer.text));
    if (items.size() != (what.what == operation_kind::get   ? 4U
                         : what.what == operation_kind::put ? 2U
                                                            : 1U) ||
        (what.what == operation_kind::get && items[2].items.empty()))
      return fail(errc::storage_failure, primary_reply({}).text);
    if (what.what == operation_kind::get && items[3].items.size() == 3 && items[3].items[0].text != "string") {
      auto& described = items[3].items;
      found.holds = {std::move(described[0].text), static_cast<uint64_t>(described[1].number)};
      items[0] = std::move(described[2]);
    }
    if (items[0].what == answer_kind::error)
      return fail(std::move(items[0].text));
    if (what.what == operation_kind::put) {
      found.condition_failed = items[0].what == answer_kind::nil;
      found.etag = std::move(items[1].text);
    } else if (what.what == operation_kind::remove) {
      found.condition_failed = items[0].number == 0 && what.if_match == "*";
    } else if (auto expires_at = items[1].number; expires_at != -2) { // -2: there is no such key.
      found.values.push_back({std::move(items[0].text), expires_at > 0 ? static_cast<uint64_t>(expires_at) : 0, 0,
                              static_cast<uint64_t>(items[0].number)});
      found.etag = found.version = std::move(items[2].items.front().text);
    }
    return found;
  }
};

} // namespace

client_request primary_request(const protocol::bucket& bucket, std::string_view key, std::string encoded,
                               bool follower_read) {
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = bucket.id;
  request.key = key.empty() ? any_key : key;
  request.value = std::move(encoded);
  request.read_only = follower_read;
  return request;
}

lined_command::scope batch_scope_of(const protocol::bucket& bucket) {
  if (bucket.in_one_partition)
    return lined_command::scope::partition;
  return bucket.ordered_pipelines ? lined_command::scope::bucket : lined_command::scope::slot;
}

const route& strong_route() {
  static const primary_route instance;
  return instance;
}

result<void> check_crossing(const call& c) {
  if (c.env.facts().may_cross_partitions())
    return {};
  return fail("CROSSSLOT Keys in request don't hash to the same slot (give them one {tag}, or use a bucket with "
              "\"transactions\": \"bucket\")");
}

result<void> check_request_size(const argument_views& args, size_t bytes_before) {
  if (bytes_before + bytes_of(args) > commands::exchange_bytes_max)
    return fail("TOOBIG a command or transaction of more than " + std::to_string(commands::exchange_bytes_max) +
                " bytes");
  return {};
}

result<void> add_to_transaction(call& c, const argument_views& args) {
  auto& multi = c.client.multi;
  CREMA_TRY(auto keys, check_keys(c, {multi.first_key, multi.crosses}));
  CREMA_CHECK(check_request_size(args, multi.bytes));
  multi.bytes += bytes_of(args);
  if (multi.first_key.empty())
    multi.first_key = keys.first;
  multi.crosses = keys.crosses;
  note_other_writes(c, keys);
  return {};
}

result<void> send_to_primary(call& c, const argument_views& args, completion_fn complete,
                             std::shared_ptr<const std::string> script) {
  auto follower_read = c.spec.run.data != nullptr && commands::allows_follower_read(c.spec);
  auto pops = c.spec.has(flag::pops) || (c.spec.has(flag::runs_script) && is_writing_script(args.front()));
  auto* ahead = c.requests.arriving().get();
  auto is_encoded = ahead != nullptr && ahead->count() == args.size();
  if (auto& multi = c.client.multi; multi.open) {
    CREMA_CHECK(add_to_transaction(c, args));
    if (pops)
      multi.pops.push_back(multi.commands.size());
    multi.follower_read = multi.follower_read && follower_read;
    multi.has_script = multi.has_script || c.spec.has(flag::runs_script);
    multi.runs_alone = multi.runs_alone || c.spec.has(flag::barrier);
    is_encoded ? multi.commands.add_encoded(ahead->take(args)) : multi.commands.add(args);
    c.reply.simple("QUEUED");
    return {};
  }
  CREMA_TRY(auto keys, check_keys(c));
  CREMA_CHECK(check_request_size(args));
  const auto& bucket = c.client.bucket();
  auto key = keys.first.empty() ? any_key : keys.first;
  note_write(c, key, follower_read);
  note_other_writes(c, keys);
  auto encoded =
      is_encoded ? protocol::strong::request_of_command(ahead->take(args)) : protocol::strong::encode_command(args);
  if (c.explained) {
    auto request = primary_request(bucket, key, std::move(encoded), follower_read);
    request.needs_outcome = pops;
    request.crosses = keys.crosses;
    c.requests.ask(c, std::move(request), std::move(complete));
  } else {
    c.requests.line_up(c,
                       {bucket.id, std::string{key}, place_of(c, key).partition, std::move(encoded), follower_read,
                        batch_scope_of(bucket), pops, keys.crosses, std::move(script)},
                       std::move(complete));
  }
  if (pops)
    expect_pop(c, key);
  return {};
}

void send_transaction(call& c, transaction& multi, completion_fn complete) {
  auto pops = multi.pops.empty() ? std::nullopt : std::optional{pops_of(c, multi)};
  auto queued = multi.lines_up() ? multi.commands.size() : 0;
  auto request = primary_request(c.client.bucket(), multi.first_key, multi.commands.take_request(multi.watched),
                                 multi.follower_read && multi.watched.empty());
  note_write(c, request.key, request.read_only);
  request.needs_outcome = !multi.pops.empty();
  request.crosses = multi.crosses;
  if (queued > 0)
    c.requests.line_up(c,
                       {request.bucket,
                        request.key,
                        place_of(c, request.key).partition,
                        std::move(request.value),
                        request.read_only,
                        batch_scope_of(c.client.bucket()),
                        request.needs_outcome,
                        request.crosses,
                        {},
                        queued,
                        multi.has_script},
                       std::move(complete));
  else
    c.requests.ask(c, std::move(request), std::move(complete));
  if (pops)
    c.requests.in_flight().expect_pop(std::move(*pops));
}

commands::reply primary_reply(const client_reply& reply) {
  auto decoded = reply.values.empty() ? std::nullopt : protocol::strong::decode_reply(reply.values.front().value);
  return decoded ? std::move(*decoded) : commands::reply::error(std::string{undecodable_reply});
}

completion_fn write_primary_reply() {
  return on_success([](completion& done) { done.write_encoded(); });
}

} // namespace crema::gateway::resp
