#include "gateway/dispatch/kv_commands.hpp"

#include "gateway/dispatch/changes_command.hpp"
#include "gateway/dispatch/listing.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/quorum_route.hpp"
#include "gateway/dispatch/range_command.hpp"
#include "gateway/dispatch/requester.hpp"
#include "protocol/changes/change.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/data/context.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <set>

namespace crema::gateway::resp {

namespace {

vnode_id vnode_of(const call& c) {
  return {c.client.bucket().id, protocol::partition_of(c.args[1], c.env.opts().partitions)};
}

/// @param option in capitals.
result<void> apply_option(const call& c, const std::string& option, std::string_view value, client_request& request) {
  auto is_get = request.what == client_request::kind::get;
  if (const auto* which = quorum_choice::option_named(to_lower(option), !is_get)) {
    quorum_choice own;
    CREMA_TRY(own.*which->level, parse_level(c.client.bucket(), *which, value));
    own.apply_to(request, c.client.bucket());
  } else if (is_get && option == "REPAIR") {
    if (!iequals(value, "foreground") && !iequals(value, "background"))
      return fail("ERR REPAIR is foreground or background");
    request.repair =
        iequals(value, "foreground") ? protocol::read_repair::foreground : protocol::read_repair::background;
  } else if (!is_get && option == "CONTEXT") {
    std::string why;
    request.context = protocol::decode_context(vnode_of(c), value, why, protocol::context_mark(c.args[1]));
    if (!request.context)
      return fail("ERR invalid context: " + why);
  } else if (request.what == client_request::kind::put && (option == "PX" || option == "PXAT") && request.ttl_ms == 0 &&
             request.expires_at == 0) {
    using unit = commands::expiry_option::kind;
    CREMA_TRY(auto lives, commands::expiry_option(option == "PX" ? unit::px : unit::pxat, value)
                              .to_lifetime(c.spec.name, c.env.now_ms()));
    request.ttl_ms = lives.ttl_ms;
    request.expires_at = lives.expires_at;
  } else {
    return syntax_error();
  }
  return {};
}

/// @param options_at the position of the first option. Each has a value and may be given once.
result<client_request> parse_kv_request(const call& c, client_request::kind what, size_t options_at) {
  CREMA_CHECK(check_key(c.args[1]));
  client_request request;
  request.what = what;
  request.bucket = c.client.bucket().id;
  request.key = c.args[1];
  std::set<std::string> given;
  for (commands::argument_reader in{c.args, options_at}; in.more();) {
    auto option = to_upper(in.next().substr(0, 16));
    if (!in.more() || !given.insert(option).second)
      return syntax_error();
    CREMA_CHECK(apply_option(c, option, in.next(), request));
  }
  return request;
}

void write_values(writer& out, const std::vector<client_value>& values) {
  out.array(values.size());
  for (const auto& x : values)
    out.bulk(x.value);
}

/// Writes -1 for a value that does not expire. @param from_ms the moment from which the numbers count.
void write_expiries(writer& out, const std::vector<client_value>& values, uint64_t from_ms) {
  out.array(values.size());
  for (const auto& x : values)
    out.integer(x.expires_at == 0 ? -1 : static_cast<int64_t>(x.expires_at - std::min(x.expires_at, from_ms)));
}

void write_times(writer& out, const std::vector<client_value>& values) {
  out.array(values.size());
  for (const auto& x : values)
    out.integer(static_cast<int64_t>(to_micros(x.time)));
}

uint32_t context_mark_of(const call& c) {
  return c.env.facts().all_speak(first_with_context_marks) ? protocol::context_mark(c.args[1]) : 0;
}

completion_fn reply_context(const call& c) {
  return on_success([where = vnode_of(c), mark = context_mark_of(c)](completion& done) {
    done.out.bulk(protocol::encode_context(where, done.reply.context, mark));
  });
}

result<void> run_kv_get(call& c) {
  auto with_ttl = false, with_times = false;
  size_t options_at = 2;
  for (; options_at < c.args.size(); ++options_at) {
    auto* flag = iequals(c.args[options_at], "ttl")     ? &with_ttl
                 : iequals(c.args[options_at], "times") ? &with_times
                                                        : nullptr;
    if (flag == nullptr || std::exchange(*flag, true))
      break;
  }
  CREMA_TRY(auto request, parse_kv_request(c, client_request::kind::get, options_at));
  if (c.client.bucket().is_convergent())
    request.value = protocol::convergent::selection{{}, true}.encode();
  c.requests.ask(c, std::move(request),
                 on_success([where = vnode_of(c), mark = context_mark_of(c), with_ttl, with_times](completion& done) {
                   if (holds_collection(done.reply))
                     return done.out.error(commands::wrong_type().error().text);
                   done.out.array(2 + (with_ttl ? 1 : 0) + (with_times ? 1 : 0));
                   done.out.bulk(protocol::encode_context(where, done.reply.context, mark));
                   write_values(done.out, done.reply.values);
                   if (with_ttl)
                     write_expiries(done.out, done.reply.values, done.client.env.cluster_ms());
                   if (with_times)
                     write_times(done.out, done.reply.values);
                 }));
  return {};
}

result<void> run_kv_put(call& c) {
  CREMA_CHECK(check_value(c.args[2]));
  CREMA_TRY(auto request, parse_kv_request(c, client_request::kind::put, 3));
  request.value = c.args[2];
  request.read_first = c.client.bucket().is_convergent();
  c.requests.ask(c, std::move(request), reply_context(c));
  return {};
}

result<void> run_kv_del(call& c) {
  CREMA_TRY(auto request, parse_kv_request(c, client_request::kind::remove, 2));
  // Without a context it deletes the siblings that a quorum read sees.
  request.read_first = !request.context && c.client.bucket().conflict != conflict_rule::lww;
  c.requests.ask(c, std::move(request), reply_context(c));
  return {};
}

/// Writes a collection of a crdt bucket as KV.SNAPSHOT FETCH would: [version, type, [expiry], [0, [command]]].
void write_whole_collection(writer& out, const key_result& found) {
  const auto& stored = found.values.front();
  auto words = protocol::command_for_members(static_cast<commands::value_type>(stored.type), stored.value);
  out.array(4);
  out.bulk(found.version);
  out.simple(found.holds->type);
  write_expiries(out, found.values, 0);
  out.array(2);
  out.integer(0);
  out.array(1);
  out.array(words.size());
  for (const auto& word : words)
    out.bulk(word);
}

result<void> run_kv_version(call& c) {
  auto with_values = c.args.size() == 3 && iequals(c.args[2], "values");
  if (c.args.size() > 2 && !with_values)
    return syntax_error();
  auto is_convergent = c.client.bucket().is_convergent(); // There the version of a string depends on its value.
  auto extent = with_values ? read_extent::everything : is_convergent ? read_extent::string : read_extent::metadata;
  return read_key(c, c.args[1], extent, [with_values, is_convergent](writer& out, const key_result& found) {
    if (!with_values)
      return out.bulk(found.version);
    if (found.holds)
      return is_convergent ? write_whole_collection(out, found) : out.error(commands::wrong_type().error().text);
    out.array(3);
    out.bulk(found.version);
    write_values(out, found.values);
    write_expiries(out, found.values, 0);
  });
}

/// The dispatcher itself runs a command that can be explained.
result<void> run_kv_explain(call& c) {
  if (c.args.size() > 2)
    return fail("ERR KV.EXPLAIN takes a key, or one of GET, KV.GET, SET, KV.PUT, DEL and KV.DEL with one key");
  CREMA_TRY(auto request, parse_kv_request(c, client_request::kind::explain, 2));
  c.requests.ask(c, std::move(request), on_success([](completion& done) { write_explanation(done.out, done.reply); }));
  return {};
}

result<void> run_kv_replicas(call& c) {
  if (c.args[1].empty() || c.args[1].size() > key_bytes_max)
    return fail("ERR KV.REPLICAS takes a key of 1 to " + std::to_string(key_bytes_max) + " bytes");
  c.requests.ask(c, inspection{c.client.bucket().id, std::string{c.args[1]}},
                 on_success([](completion& done) { done.out.bulk(done.text()); }));
  return {};
}

result<void> run_kv_snapshot(call& c) {
  const auto& bucket = c.client.bucket();
  auto partitions = bucket.partition_count(c.env.opts().partitions);
  CREMA_TRY(auto number, parse_integer(c.args[1]));
  CREMA_CHECK(check_request_size(c.args));
  if (number < 0 || number >= (bucket.in_one_partition ? 1 : partitions))
    return fail("ERR there is no such partition");
  if (iequals(c.args[2], "cut"))
    CREMA_CHECK(check_crossing(c));
  argument_views args{c.args.begin() + 1, c.args.end()};
  args.front() = c.spec.name;
  auto request = primary_request(bucket, {}, protocol::strong::encode_command(args), false);
  request.partition = bucket.in_one_partition ? bucket.partition_of({}, partitions) : static_cast<partition_id>(number);
  c.requests.ask(c, std::move(request), write_primary_reply());
  return {};
}

result<void> run_kv_readfrom(call& c) {
  if (c.args.size() > protocol::whole_group)
    return fail("ERR no key has so many owners");
  auto& named = c.client.read_from;
  if (c.args.size() == 1)
    named.reset();
  else if (!named || !std::equal(named->begin(), named->end(), c.args.begin() + 1, c.args.end()))
    named = std::make_shared<std::vector<std::string>>(c.args.begin() + 1, c.args.end());
  c.reply.ok();
  return {};
}

void write_quorums(writer& out, const quorum_choice& chosen) {
  out.map(std::size(quorum_choice::options));
  for (const auto& x : quorum_choice::options) {
    out.bulk(x.name);
    out.bulk((chosen.*x.level).text());
  }
}

/// Commands in flight keep the quorums with which they began, so this command need not wait for them.
result<void> run_kv_quorum(call& c) {
  auto chosen = c.client.quorums ? *c.client.quorums : quorum_choice{};
  if (c.args.size() == 1) {
    write_quorums(c.reply, chosen);
    return {};
  }
  auto resets = c.args.size() == 2 && iequals(c.args[1], "reset");
  std::set<const quorum_choice::option*> given;
  for (commands::argument_reader in{c.args, 1}; !resets && in.more();) {
    const auto* which = quorum_choice::option_named(to_lower(in.next().substr(0, 16)), true);
    if (which == nullptr || !in.more() || !given.insert(which).second)
      return syntax_error();
    auto text = in.next();
    CREMA_TRY(chosen.*which->level,
              iequals(text, "default") ? protocol::quorum_level{} : parse_level(c.client.bucket(), *which, text));
  }
  c.client.quorums = resets ? nullptr : std::make_shared<const quorum_choice>(chosen);
  c.reply.ok();
  return {};
}

result<void> run_kv_session(call& c) {
  auto resumes = iequals(c.args[1], "resume");
  auto merges = iequals(c.args[1], "merge");
  auto exports = iequals(c.args[1], "token");
  if (!resumes && !merges && !exports && !iequals(c.args[1], "reset"))
    return fail("ERR unknown subcommand '" + std::string(c.args[1].substr(0, 128)) +
                "' (allowed: TOKEN, RESUME, MERGE or RESET)");
  if (merges ? c.args.size() < 3 : c.args.size() != (resumes ? 3 : 2))
    return wrong_arity("kv.session|" + to_lower(c.args[1]));
  c.client.token_due = !exports;
  if (exports) {
    c.reply.bulk(token_of(c.client.session, c.env));
    return {};
  }
  auto resumed = resume_session(c.env, std::vector<std::string_view>(c.args.begin() + 2, c.args.end()));
  if (resumed.lost)
    return fail("CAUSALLOST " + resumed.why + ": begin a new one (KV.SESSION RESET)");
  if (!resumed.session)
    return fail("ERR invalid session token: " + resumed.why);
  if (merges)
    c.client.session.seen().merge(*resumed.session);
  else
    c.client.session.seen() = std::move(*resumed.session);
  c.reply.ok();
  return {};
}

} // namespace

result<protocol::quorum_level> parse_level(const protocol::bucket& bucket, const quorum_choice::option& which,
                                           std::string_view text) {
  auto option = to_upper(which.name);
  auto level = which.parse(text);
  if (!level)
    return fail("ERR " + option + " is one, quorum, all, local or a number from " + (which.counts_owners ? "0" : "1") +
                " up");
  if (bucket.has_primaries()) // KV.QUORUM then chooses for the buckets that are selected later.
    return *level;
  if (level->is_local() && bucket.zones.n_per_zone == 0)
    return fail("ERR " + option + " local needs replicas in each zone: bucket '" + bucket.name + "' has no n_per_zone");
  if (auto most = std::min(bucket.n, protocol::copies_max); !level->resolve(most, 1))
    return fail("ERR " + option + " is larger than the " + std::to_string(most) + " replicas of bucket '" +
                bucket.name + "'");
  return *level;
}

result<void> read_key(call& c, std::string_view key, read_extent extent,
                      std::function<void(writer&, const key_result&)> write) {
  CREMA_CHECK(check_key(key));
  key_operation what;
  what.key = key;
  what.metadata_only = extent == read_extent::metadata;
  what.with_members = extent == read_extent::everything;
  const auto* bucket = &c.client.bucket(); // Views live as long as the environment.
  CREMA_TRY(auto request, c.client.via().request_for(*bucket, c.env.opts().partitions, what));
  auto had_no_touch = std::exchange(c.client.info.no_touch, true); // Tools inspect all keys, which is no use of them.
  c.requests.ask(c, std::move(request), on_success([bucket, what, write = std::move(write)](completion& done) {
                   auto found =
                       done.command.via->result_of(*bucket, done.client.env.opts().partitions, what, done.reply);
                   if (!found)
                     return done.out.error(found.error().text);
                   found->values.empty() ? done.out.null() : write(done.out, *found);
                 }));
  c.client.info.no_touch = had_no_touch;
  return {};
}

void add_kv_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("kv", "keyspace", {
    {"kv.changes", -2, readonly | barrier | blocking, {}, run_kv_changes, "0.6.0",
     "Read the change feed of the bucket: cursor|0|$ [MATCH p] [COUNT n] [BLOCK ms] [REACHABLE] [UNFILTERED] [MEMBERS]"},
    {"kv.del", -2, write | quorum_only | explainable, key(1, modify), run_kv_del, "0.1.0",
     "Delete a key [CONTEXT c] [W n] [PW n] [R n] [PR n]"},
    {"kv.explain", -2, readonly | explains | has_secrets, key(1, read_value), run_kv_explain, "0.1.0",
     "Show where a key is stored, or run a command and show which nodes took part"},
    {"kv.get", -2, readonly | quorum_only | explainable, key(1, read_value), run_kv_get, "0.1.0",
     "Get the context and all siblings [TTL] [TIMES] [R n] [PR n] [REPAIR foreground|background]"},
    {"kv.put", -3, write | quorum_only | explainable, key(1, modify), run_kv_put, "0.1.0",
     "Put a value [CONTEXT c] [W n] [PW n] [R n] [PR n] [PX ms|PXAT ms]"},
    {"kv.range", -2, readonly | barrier | reads_prefix, key(1, read_value), run_kv_range, "0.6.0",
     "Get the keys and values with a prefix that has a hash tag, in order [FROM|AFTER key] [TO|BEFORE key] [REV] "
     "[LIMIT n] [CURSOR c] [SIBLINGS] [R n] [PR n]"},
    {"kv.readfrom", -1, readonly | quorum_only | fast, {}, run_kv_readfrom, "0.6.0",
     "Make later reads ask exactly these owners, or a quorum again: [node ...]"},
    {"kv.replicas", 2, readonly | barrier, key(1, read_value), run_kv_replicas, "0.6.0",
     "Get what each replica holds of a key as JSON, without repairing it"},
    {"kv.scan", -2, readonly | quorum_only | barrier, {}, scan_all_owners, "0.6.0",
     "Iterate over the keys of all owners, and name who was read [MATCH p] [COUNT n] [GROUP g] [REACHABLE]"},
    {"kv.snapshot", -3, readonly | strong_only | barrier | reads_any_key, {}, run_kv_snapshot, "0.3.0",
     "Read a snapshot of a partition: partition OPEN | CUT | LIST id after count | READ id key ... | FETCH id key ... | "
     "EXPORT id key cursor | NAMES id cursor | CHANGED id place | RECORDS id name ... | CLOSE id"},
    {"kv.version", -2, readonly, key(1, read_value), run_kv_version, "0.2.0",
     "Get a version string that changes on every write [VALUES]"},
  });
  table.add("kv", "connection", {
    {"kv.quorum", -1, fast, {}, run_kv_quorum, "0.6.0",
     "Choose or show the quorums of this connection: [R n] [W n] [PR n] [PW n] | RESET"},
    {"kv.session", -2, fast | barrier | ends_work, {}, run_kv_session, "0.2.0",
     "Export, import, join or reset the causal session: TOKEN | RESUME token | MERGE token ... | RESET"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
