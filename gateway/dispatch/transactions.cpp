#include "gateway/dispatch/transactions.hpp"

#include "gateway/client/route.hpp"
#include "gateway/dispatch/accounting.hpp"
#include "gateway/dispatch/actions.hpp"
#include "gateway/dispatch/convergent_route.hpp"
#include "gateway/dispatch/dump_guard.hpp"
#include "gateway/dispatch/listing.hpp"
#include "gateway/dispatch/peer_step.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/reply_scan.hpp"
#include "gateway/dispatch/tracked_reads.hpp"
#include "gateway/wire/parser.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/sizes/bucket_budget.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::gateway::resp {

namespace {

using local_commands = std::vector<transaction::own_command>;

/// True if this node can tell that the primary would answer OOM. It knows the present size only if it has a copy of
/// every partition, and no earlier command of the client is under way. Otherwise EXEC finds out.
bool is_out_of_budget(const call& c) {
  const auto* bucket = c.env.view().find_bucket(c.client.bucket().id);
  if (bucket == nullptr || bucket->n < c.env.view().nodes.size() || !c.requests.in_flight().empty())
    return false;
  auto budget = protocol::budget_of(*bucket, *c.env.settings());
  return budget.bytes != 0 &&
         (budget.bytes < protocol::used_memory_min || (budget.policy == protocol::eviction_policy::noeviction &&
                                                       c.env.facts().used_bytes(bucket->id) > budget.bytes));
}

result<void> queue_command(call& c) {
  const auto* data = c.spec.run.data;
  if (c.spec.has(flag::at_exec))
    return queue_locally(c);
  if (c.spec.has(flag::no_multi))
    return fail("ERR Command not allowed inside a transaction");
  if (data == nullptr)
    return fail("ERR " + to_upper(c.spec.name) +
                " cannot be a part of a transaction: send it before MULTI or after EXEC");
  if (c.client.via().is_convergent())
    return c.client.via().run(c);
  if (data->as_listing != nullptr && !c.client.bucket().in_one_partition && !c.env.facts().may_cross_partitions())
    return fail("ERR " + std::string(c.spec.name) +
                " is about all partitions: send it outside MULTI, or use a bucket with \"transactions\": \"bucket\"");
  if (c.spec.has(flag::denyoom) && is_out_of_budget(c))
    return fail(std::string{commands::over_budget_error});
  return c.client.via().run(c);
}

/// The reply to EXEC. The local commands run in their places among the replies of the primary. If one has to ask the
/// other nodes, the rest waits for their answers.
class exec_reply {
public:
  exec_reply(local_commands local, const protocol::strong::queued_commands& for_primary) : local_(std::move(local)) {
    for (size_t i = 0; i < for_primary.size(); ++i)
      if (for_primary.name(i) == protocol::strong::internal::name::describe)
        measured_keys_.emplace_back(i, for_primary.args(i)[1].size());
  }

  /// These two return false if the reply waits for question(). Otherwise take_steps() has it.
  /// @param of_primary the encoded replies, which follow each other in `encoded`.
  bool begin(client_state& client, requester& requests, bool resp3, std::shared_ptr<const std::string> encoded = {},
             std::vector<std::string_view> of_primary = {}) {
    resp3_ = resp3;
    encoded_ = std::move(encoded);
    of_primary_ = std::move(of_primary);
    add_written([this](writer& out) { out.array(of_primary_.size() + local_.size()); });
    return add_rest(client, requests);
  }
  bool resume(completion& done) {
    add_written([&](writer& out) { std::exchange(step_.reply, nullptr)(out, findings_in(done)); });
    return add_rest(done.client, done.requests);
  }
  /// Runs the PUBLISH commands that precede this reply of the primary, before a script's messages in it are published.
  void run_ahead(client_state& client, requester& requests, size_t position) {
    for (auto next = local_.begin() + static_cast<std::ptrdiff_t>(ahead_.size());
         next != local_.end() && next->behind <= position && next->is_deferrable; ++next) {
      writer out{ahead_.emplace_back()};
      run_local(*next, client, requests, out);
    }
  }
  reply_steps take_steps() { return std::exchange(steps_, {}); }
  bool waits() const { return step_.reply != nullptr; }
  const peer_request& question() const { return step_.request; }

private:
  template <class Write>
  void add_written(const Write& write) {
    std::string text;
    writer out(text, resp3_);
    write(out);
    steps_.add(std::move(text));
  }

  void run_local(const transaction::own_command& x, client_state& client, requester& requests, writer& out) {
    if (!x.error.empty())
      return out.error(x.error);
    argument_views args{x.args.begin(), x.args.end()};
    const auto* spec = find_command(args);
    assert(spec != nullptr); // Only known commands are queued.
    call c{client, requests, client.env, *spec, args, out};
    c.in_exec = true;
    c.postponed = &step_;
    count_queued(client.stats, args.front());
    execute(c);
  }

  bool add_rest(client_state& client, requester& requests) {
    while (next_local_ < local_.size()) {
      auto i = next_local_++;
      add_of_primary(std::min(local_[i].behind, of_primary_.size()));
      add_written(
          [&](writer& out) { i < ahead_.size() ? out.raw(ahead_[i]) : run_local(local_[i], client, requests, out); });
      if (waits())
        return false;
    }
    add_of_primary(of_primary_.size());
    return true;
  }

  /// Adds the primary's replies before `end`. A key's description becomes the number that MEMORY USAGE returns.
  void add_of_primary(size_t end) {
    for (; next_measured_ < measured_keys_.size() && measured_keys_[next_measured_].first < end; ++next_measured_) {
      auto [i, key_bytes] = measured_keys_[next_measured_];
      auto described = protocol::strong::decode_reply(of_primary_[i]);
      if (!described || described->items.empty())
        continue;
      add_unchanged(i);
      auto bytes = static_cast<int64_t>(key_bytes) + described->items.back().number;
      add_written([bytes](writer& out) { out.integer(bytes); });
      ++next_of_primary_;
    }
    add_unchanged(end);
  }

  void add_unchanged(size_t end) {
    if (next_of_primary_ >= end)
      return;
    auto first = of_primary_[next_of_primary_], last = of_primary_[end - 1];
    std::string_view all{first.data(), static_cast<size_t>(last.data() - first.data()) + last.size()};
    add_encoded_replies(steps_, resp3_, encoded_, all, end - std::exchange(next_of_primary_, end));
  }

  local_commands local_;
  std::vector<std::string> ahead_;                       // The replies of the first local commands, from run_ahead().
  std::vector<std::pair<size_t, size_t>> measured_keys_; // For each MEMORY USAGE: its place, and the size of its key.
  std::shared_ptr<const std::string> encoded_;
  std::vector<std::string_view> of_primary_;
  size_t next_local_ = 0, next_of_primary_ = 0, next_measured_ = 0;
  bool resp3_ = false;
  reply_steps steps_;
  peer_step step_;
};

/// @returns null if the transaction has not run. Its reply has then been written.
std::shared_ptr<reply_scan> take_primary_reply(completion& done, const acl::user_ptr& by, bucket_id bucket) {
  protocol::byte_reader in{done.text()};
  auto head = protocol::strong::read_reply_head(in, 0);
  if (done.reply.status != errc::ok) {
    done.write_failure();
  } else if (in.ok() && head.what == commands::reply::kind::nil) { // A watched key has changed.
    done.out.null_array();
  } else if (head.what == commands::reply::kind::error && head.text == commands::over_budget_error) {
    done.out.error("EXECABORT Transaction discarded because of: " + std::string{head.text});
  } else if (!in.ok() || head.what != commands::reply::kind::array) {
    done.write_encoded();
  } else {
    done.client.env.busy.note_reply(bucket, done.client.stats.now_us);
    return std::make_shared<reply_scan>(done.client, done.requests, done.reply, done.text().size() - in.left(),
                                        head.items, by);
  }
  return nullptr;
}

struct exec_completion {
  std::shared_ptr<exec_reply> reply; // The scan shares it, and goes on if the client leaves.
  acl::user_ptr by;
  bucket_id bucket;
  tracked_scripts scripts{};
  std::shared_ptr<reply_scan> scan{};
  std::vector<const command*> lookups{}; // For each command of the primary. Null: it is no read of keys.

  bool operator()(completion& done) {
    if (reply->waits())
      return write_or_ask(done, reply->resume(done));
    if (!scan) {
      scan = take_primary_reply(done, by, bucket);
      if (!scan)
        return true;
      scan->before_messages([own = reply, &client = done.client, &requests = done.requests](size_t position) {
        own->run_ahead(client, requests, position);
      });
      if (!scan->start(done.sequence))
        return false;
    }
    if (!scan->is_well_formed()) {
      done.out.error(undecodable_reply);
      return true;
    }
    end_script_reads(done, scripts, scan.get());
    auto replies = scan->take_replies();
    for (size_t i = 0; i < std::min(lookups.size(), replies.size()); ++i)
      if (lookups[i] != nullptr)
        count_lookup(done.client.stats, *lookups[i], replies[i]);
    return write_or_ask(
        done, reply->begin(done.client, done.requests, done.out.resp3(), scan->encoded(), std::move(replies)));
  }

  bool write_or_ask(completion& done, bool is_complete) {
    is_complete ? done.write_steps(reply->take_steps()) : done.requests.send({done.sequence, 0}, reply->question());
    return is_complete;
  }
};

result<void> run_multi(call& c) {
  auto& multi = c.client.multi;
  if (multi.open)
    return fail("ERR MULTI calls can not be nested");
  if (!c.client.in_dump_guard) {
    multi.open = c.client.via().serves(c.spec);
    multi.refused = !multi.open;
  }
  if (multi.refused)
    return c.client.via().refusal(c.spec);
  c.reply.ok();
  return {};
}

void keep_for_recheck(const call& c) {
  constexpr size_t kept_bytes_max = size_t{16} << 10;
  if (c.spec.has(flag::names_channels |
                 flag::names_patterns)) // A subscription is checked when it runs, and fails alone.
    return;
  if (c.spec.has(flag::runs_script) || c.explained || c.text.size() > kept_bytes_max)
    c.client.multi.has_unkept = true;
  else
    c.client.multi.sent += c.text;
}

result<void> recheck_rights(client_state& client) {
  const auto& multi = client.multi;
  if (!multi.rights_have_changed || multi.failed || client.user()->may_do_everything())
    return {};
  request_parser parser;
  for (std::string_view rest = multi.sent; !rest.empty();) {
    auto next = parser.next(rest);
    assert(next.what == request_parser::status::command);
    CREMA_CHECK(client.check_right(*find_command(parser.arguments()), parser.arguments()));
    rest.remove_prefix(next.consumed);
  }
  if (multi.has_unkept)
    return fail("NOPERM the rights of this user have changed since MULTI: send the transaction again");
  return {};
}

result<void> run_exec(call& c) {
  if (std::exchange(c.client.in_dump_guard, false)) {
    c.reply.array(0);
    return {};
  }
  if (std::exchange(c.client.multi.refused, false))
    return fail("EXECABORT Transaction discarded because of previous errors: MULTI needs a strong bucket");
  if (!c.client.multi.open)
    return fail("ERR EXEC without MULTI");
  auto allowed = recheck_rights(c.client);
  auto multi = std::exchange(c.client.multi, {});
  if (!allowed)
    return fail("EXECABORT Transaction discarded because of: " + allowed.error().text);
  if (multi.failed)
    return fail("EXECABORT Transaction discarded because of previous errors.");
  if (any_of(multi.watched_dbs, [&c](uint16_t db) { return db != c.client.bucket().db; }))
    return fail("EXECABORT Transaction discarded because of: a transaction can watch only the keys of its own db");
  if (multi.outdated || (!multi.watched.empty() && multi.watched_bucket != c.client.bucket().id)) {
    c.reply.null_array();
    return {};
  }
  auto deferrable = multi.lines_up() ? multi.own : local_commands{};
  auto reply = std::make_shared<exec_reply>(std::move(multi.own), multi.commands);
  if (multi.commands.empty() && multi.watched.empty()) {
    if (reply->begin(c.client, c.requests, c.reply.resp3())) {
      for (auto steps = reply->take_steps(); !steps.write_next(c.reply.out());) {
      }
    } else {
      auto question = reply->question();
      c.requests.ask(c, std::move(question), exec_completion{std::move(reply), c.client.user(), c.client.bucket().id});
    }
    return {};
  }
  exec_completion finish{std::move(reply), c.client.user(), c.client.bucket().id, track_transaction(c, multi.commands)};
  finish.lookups.reserve(multi.commands.size());
  for (size_t i = 0; i < multi.commands.size(); ++i)
    finish.lookups.push_back(count_queued(c.client.stats, multi.commands.name(i)));
  if (c.client.via().is_convergent()) {
    auto encoded = multi.commands.take_request({});
    c.requests.ask(c, convergent_request(c.client.bucket(), multi.first_key, std::move(encoded)), std::move(finish));
    return {};
  }
  CREMA_TRY(auto complete, with_flushall(c, multi.commands, std::move(finish)));
  auto flushes = flushes_in(c, multi.commands);
  send_transaction(c, multi, std::move(complete));
  for (auto& x : deferrable)
    if (x.error.empty())
      c.requests.keep_for_commit(std::move(x.args));
  for (auto& x : flushes)
    record_at_reply(c, std::move(x));
  return {};
}

result<void> run_discard(call& c) {
  if (!c.client.multi.refused && !c.client.multi.open)
    return fail("ERR DISCARD without MULTI");
  c.client.multi.clear();
  c.reply.ok();
  return {};
}

/// Nothing has run since WATCH, so its keys are the last ones that are watched.
bool complete_watch(completion& done) {
  auto& multi = done.client.multi;
  auto versions = primary_reply(done.reply);
  if (versions.what != commands::reply::kind::array || versions.items.size() > multi.watched.size()) {
    multi.outdated = true;
  } else {
    auto at = multi.watched.size() - versions.items.size();
    for (auto& version : versions.items)
      multi.watched[at++].version = std::move(version.text);
  }
  done.reply.status == errc::ok ? done.out.ok() : done.write_failure();
  return true;
}

result<void> run_watch(call& c) {
  auto& multi = c.client.multi;
  if (multi.open)
    return fail("ERR WATCH inside MULTI is not allowed");
  if (c.args.size() == 2 && c.args[1] == dump_guard_key) {
    c.client.in_dump_guard = true;
    c.reply.ok();
    return {};
  }
  if (!c.client.via().is_atomic())
    return c.client.via().refusal(c.spec);
  CREMA_CHECK(add_to_transaction(c, c.args));
  if (std::exchange(multi.watched_bucket, c.client.bucket().id) != c.client.bucket().id && !multi.watched.empty())
    multi.outdated = true;
  multi.watched_dbs.insert(c.client.bucket().db);
  auto args = protocol::strong::internal::watch({c.args.begin() + 1, c.args.end()});
  for (auto key = args.begin() + 1; key != args.end(); ++key)
    multi.watched.push_back({*key, {}}); // The reply tells the version.
  auto encoded = protocol::strong::encode_command({args.begin(), args.end()});
  c.requests.ask(c, primary_request(c.client.bucket(), c.args[1], std::move(encoded), false), complete_watch);
  c.requests.in_flight().raise_barrier();
  return {};
}

void run_unwatch(call& c) {
  c.client.multi.clear();
  c.reply.ok();
}

} // namespace

void queue_for_exec(call& c) {
  keep_for_recheck(c);
  if (c.spec.has(flag::queues_itself) || c.spec.run.empty())
    return execute(c);
  if (auto queued = queue_command(c); !queued)
    c.reply.error(queued.error().text);
}

result<void> queue_locally(call& c, std::string error) {
  auto& multi = c.client.multi;
  CREMA_CHECK(error.empty() ? add_to_transaction(c, c.args) : check_request_size(c.args, multi.bytes));
  multi.bytes += error.size();
  auto is_deferrable = !error.empty() || c.spec.has(flag::deferrable);
  multi.runs_alone = multi.runs_alone || !is_deferrable;
  multi.own.push_back({multi.commands.size(),
                       error.empty() ? commands::arguments(c.args.begin(), c.args.end()) : commands::arguments{},
                       std::move(error), is_deferrable});
  c.reply.simple("QUEUED");
  return {};
}

void note_rejected(client_state& client, const command* spec, bool was_run) {
  auto& multi = client.multi;
  if (multi.open) // As in Redis, a nested MULTI or WATCH does not fail the transaction.
    multi.failed = multi.failed || !was_run || !spec->has(flag::controls_transaction);
  else if (spec != nullptr && spec->has(flag::watches) && client.via().is_atomic())
    multi.outdated = true;
}

void add_transaction_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("transactions", "transaction", converges, {
    {"discard", 1, noscript | any_time | fast | allow_busy | strong_only | controls_transaction | sets_up_next, {},
     run_discard, "2.0.0", "Discard the commands queued after MULTI"},
    {"exec", 1, noscript | any_time | skip_slowlog | strong_only | barrier | controls_transaction | ends_transaction,
     {}, run_exec, "1.2.0", "Run the commands queued after MULTI"},
    {"multi", 1, noscript | any_time | fast | allow_busy | strong_only | controls_transaction | sets_up_next, {},
     run_multi, "1.2.0", "Begin a transaction"},
    {"unwatch", 1, noscript | any_time | fast | allow_busy | strong_only | ends_work | at_exec | sets_up_next, {},
     run_unwatch, "2.2.0", "Forget the watched keys"},
  });
  table.add("transactions", "transaction", {
    {"watch", -2, noscript | any_time | fast | allow_busy | strong_only | controls_transaction | watches, keys_from(1,
     read_only), run_watch, "2.2.0", "Make EXEC fail if one of the keys changes"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
