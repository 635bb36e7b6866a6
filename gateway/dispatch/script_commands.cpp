// EVAL, FCALL and SCRIPT. The primary runs the script (commands/scripting).
#include "gateway/acl/rights.hpp"
#include "gateway/context/function_store.hpp"
#include "gateway/dispatch/listing.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/reply_scan.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/script_kill.hpp"
#include "gateway/dispatch/tracked_reads.hpp"
#include "gateway/dispatch/transactions.hpp"
#include "protocol/modes/strong/script_digests.hpp"

#include <string>

namespace crema::gateway::resp {

namespace {

// A call that is sent with the digest of its script may have to be sent again.
constexpr size_t digested_call_bytes_max = size_t{64} << 10;

/// Tells the other nodes and replies when they know it. A part of EXEC replies at once.
template <class Write>
void share_script(call& c, script_news news, const Write& write) {
  if (!c.in_exec)
    return c.requests.ask(c, std::move(news), on_success([write](completion& done) { write(done.out); }));
  c.requests.port().ask({}, std::move(news));
  write(c.reply);
}

result<void> load_script(call& c) {
  if (c.client.multi.open) {
    c.env.scripts.add(c.args[2]); // An EVALSHA may follow in the same transaction.
    return queue_locally(c);
  }
  if (auto fault = c.env.facts().fault_of_script(std::string{c.args[2]}); !fault.empty())
    return fail(std::move(fault));
  auto write = [name = sha1_of(c.args[2])](writer& out) { out.bulk(name); };
  if (auto news = c.env.scripts.load(c.args[2], c.env.cluster_ms()))
    share_script(c, std::move(*news), write);
  else
    write(c.reply);
  return {};
}

void find_scripts(call& c) {
  c.reply.array(c.args.size() - 2);
  for (size_t i = 2; i < c.args.size(); ++i)
    c.reply.integer(c.env.scripts.find(to_lower(c.args[i])) ? 1 : 0);
}

result<void> flush_scripts(call& c) {
  if (c.args.size() > 3 || (c.args.size() == 3 && !iequals(c.args[2], "sync") && !iequals(c.args[2], "async")))
    return fail("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  share_script(c, c.env.scripts.flush(c.env.cluster_ms()), [](writer& out) { out.ok(); });
  return {};
}

void kill_script(call& c) { kill_busy_scripts(c, false); }

/// After MULTI the error becomes a part of the reply to EXEC.
result<void> refuse_script(call& c, std::string error) {
  return c.client.multi.open ? queue_locally(c, std::move(error)) : fail(std::move(error));
}

/// Writes the reply of a script once its messages are published.
struct script_completion {
  acl::user_ptr user;
  bucket_id bucket;
  tracked_scripts reads;
  std::shared_ptr<reply_scan> scan{};

  bool operator()(completion& done) {
    if (scan)
      return write_scanned(done);
    if (done.reply.status != errc::ok) {
      done.write_failure();
      return true;
    }
    done.client.env.busy.note_reply(bucket, done.client.stats.now_us);
    protocol::byte_reader in{done.text()};
    if (protocol::strong::read_reply_head(in, 0).what != commands::reply::kind::published) {
      end_script_reads(done, reads, nullptr);
      done.write_encoded();
      return true;
    }
    scan = std::make_shared<reply_scan>(done.client, done.requests, done.reply, 0, 1, user);
    return scan->start(done.sequence) && write_scanned(done);
  }

  bool write_scanned(completion& done) const {
    if (!scan->is_well_formed()) {
      done.out.error(undecodable_reply);
      return true;
    }
    end_script_reads(done, reads, scan.get());
    reply_steps steps;
    add_encoded_replies(steps, done.out.resp3(), scan->encoded(), *scan->encoded());
    done.write_steps(std::move(steps));
    return true;
  }
};

/// A primary of an older release does not know the mark, so it is told that the user lacks these commands.
void deny_disabled(const environment& env, commands::script_call& rights) {
  const auto& disabled = env.opts().disabled;
  for (const auto& name : disabled.names)
    rights.denied.push_back(commands::script_call::disabled_mark + name);
  if (!disabled.names.empty() && !env.facts().all_speak(first_with_disabled_commands))
    for (const auto& x : every_command())
      if (disabled.has(x.name))
        rights.denied.emplace_back(x.name);
}

/// @param script null if it is not in the cache. @param function set if the script is a library.
/// @param text set if `script` is only its digest.
result<void> send_script(call& c, const std::string_view* script, const callable_function& function = {},
                         std::shared_ptr<const std::string> text = {}) {
  if (auto count = commands::script_key_count(c.args[2], c.args.size()); !count)
    return refuse_script(c, std::move(count.error().text));
  if (script == nullptr)
    return refuse_script(c, "NOSCRIPT No matching script. Please use EVAL.");
  if (c.spec.has(flag::readonly) && !function.name.empty() && function.writes)
    return refuse_script(c, "ERR Can not execute a script with write flag using *_ro command.");
  const auto& user = c.client.user();
  auto rights = acl::rights_of_script(*user, c.spec, c.args, c.client.bucket(), c.env.facts().has_older_members());
  rights.read_only = c.spec.has(flag::readonly) || !function.writes;
  rights.function = text ? protocol::strong::digest_mark : function.name;
  if (is_in_served_db(c) && !c.env.facts().has_older_members()) // A script reaches only the selected db.
    rights.denied.emplace_back("flushall");
  deny_disabled(c.env, rights);
  auto args = c.args;
  auto name = commands::name_of(rights);
  args[0] = name;
  args[1] = *script;
  return send_to_primary(c, args, script_completion{user, c.client.bucket().id, track_script(c)}, std::move(text));
}

result<void> run_eval(call& c) {
  c.env.scripts.add(c.args[1]);
  return send_script(c, &c.args[1]);
}

/// Queues the text of a script once, and its digest from then on (protocol/modes/strong/script_digests.hpp).
result<void> queue_in_large_transaction(call& c, const std::string& name, std::shared_ptr<const std::string> script) {
  auto& multi = c.client.multi;
  if (multi.scripts.contains(name) && multi.repeated_script_bytes < protocol::strong::repeated_script_bytes_max) {
    multi.repeated_script_bytes += script->size();
    std::string_view digest{name};
    return send_script(c, &digest, {}, std::move(script));
  }
  auto queued = multi.commands.size();
  std::string_view text{*script};
  CREMA_CHECK(send_script(c, &text));
  if (multi.commands.size() > queued)
    multi.scripts.insert(name);
  return {};
}

result<void> run_evalsha(call& c) {
  auto name = to_lower(c.args[1]);
  auto cached = c.env.scripts.find(name);
  auto suits_digest = cached && protocol::strong::suits_digest(cached->size()) && !c.explained;
  if (suits_digest && c.client.multi.open &&
      c.client.multi.commands.bytes() >= protocol::strong::large_transaction_bytes &&
      c.env.facts().all_speak(first_with_repeated_scripts))
    return queue_in_large_transaction(c, name, std::move(cached));
  if (suits_digest && c.text.size() < digested_call_bytes_max && !c.client.multi.open) {
    std::string_view digest{name};
    return send_script(c, &digest, {}, std::move(cached));
  }
  auto script = cached ? std::string_view{*cached} : std::string_view{};
  return send_script(c, cached ? &script : nullptr);
}

result<void> run_fcall(call& c) {
  auto settings = c.env.settings(); // The function points into them.
  auto function = find_function(*settings, c.args[1]);
  if (!function)
    return refuse_script(c, "ERR Function not found");
  if (!parse_integer(c.args[2]))
    return refuse_script(c, "ERR Bad number of keys provided");
  return send_script(c, &function->code, *function);
}

} // namespace

void add_script_commands(command_table& table) {
  using namespace commands::row_terms;
  constexpr auto script =
      noscript | stale | skip_monitor | no_mandatory_keys | strong_only | queues_itself | runs_script;
  // clang-format off
  table.add("scripting", "scripting", {
    {"eval", -3, script, counted_keys(2, modify), run_eval, "2.6.0",
     "Run a Lua script: script numkeys key ... arg ..."},
    {"eval_ro", -3, readonly | script, counted_keys(2, read_value), run_eval, "7.0.0", "Run a script that only reads"},
    {"evalsha", -3, script, counted_keys(2, modify), run_evalsha, "2.6.0", "Run a cached script by its SHA-1"},
    {"evalsha_ro", -3, readonly | script, counted_keys(2, read_value), run_evalsha, "7.0.0",
     "Run a cached script that only reads"},
    {"fcall", -3, script, counted_keys(2, modify), run_fcall, "7.0.0",
     "Call a function of a library: name numkeys key ... arg ..."},
    {"fcall_ro", -3, readonly | script, counted_keys(2, read_value), run_fcall, "7.0.0",
     "Call a function that has the flag no-writes"},
  });
  table.add("scripting", "", {{"script", -2, strong_only | container, {}, {}, "2.6.0", "Manage the script cache"}});
  table.add("scripting", "scripting", strong_only | at_exec, {
    {"script|exists", -3, noscript, {}, find_scripts, "2.6.0", "Check whether scripts are cached: sha [sha ...]",
     "request_policy:all_shards response_policy:agg_logical_and"},
    {"script|flush", -2, noscript, {}, flush_scripts, "2.6.0", "Empty the script cache, on all nodes",
     tip::on_all_nodes},
    {"script|help", 2, any_time, {}, run_help, "5.0.0", "List the subcommands"},
    {"script|load", 3, noscript | stale | queues_itself, {}, load_script, "2.6.0", "Cache a script, on all nodes",
     tip::on_all_nodes},
  });
  table.add("scripting", "scripting", {
    {"script|kill", 2, noscript | allow_busy | at_exec | served_when_drained, {}, kill_script, "2.6.0",
     "End the busy scripts of all nodes, and undo their writes",
     "request_policy:all_shards response_policy:one_succeeded"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
