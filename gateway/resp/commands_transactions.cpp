// MULTI, what is queued behind it, what ends it, and WATCH. Clients send a transaction in one go, so they learn that a
// part of it was refused when the rest has arrived as well: then nothing of it may be carried out.
#include "gateway/resp/commands.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace crema::gateway::resp {

namespace {

/// It answers at once, and changes nothing about the commands that follow it.
bool may_run_at_exec(const command& x) {
  constexpr std::array<std::string_view, 9> families{"client", "command", "config", "info",   "publish",
                                                     "pubsub", "script",  "time",   "unwatch"};
  return x.run != client_reply_mode && x.run != client_kill &&
         std::find(families.begin(), families.end(), x.name.substr(0, x.name.find('|'))) != families.end();
}

void queue_own(call& c, std::string error) {
  if (!add_to_transaction(c, c.args, {}))
    return;
  auto& t = c.self.current_transaction();
  t.own.push_back({t.commands.size(), {c.args.begin(), c.args.end()}, std::move(error)});
  c.reply.simple("QUEUED");
}

void run_own(conversation& self, writer& out, const transaction::own_command& x) {
  if (!x.error.empty())
    return out.error(x.error);
  std::vector<std::string_view> args{x.args.begin(), x.args.end()};
  call c{self, *find_command(args), args, out};
  self.count_queued(x.args.front());
  self.current_transaction().finishes = true;
  c.spec.run(c);
  self.current_transaction().finishes = false;
}

} // namespace

void run_multi(call& c) {
  auto& t = c.self.current_transaction();
  if (t.open)
    return c.reply.error("ERR MULTI calls can not be nested");
  if (!c.self.bucket().has_primaries()) {
    c.self.set_multi_refused(true);
    return run_refused(c);
  }
  t.open = true;
  c.reply.ok();
}

void run_within_multi(call& c) {
  if (c.spec.run == run_watch)
    return c.reply.error("ERR WATCH inside MULTI is not allowed");
  if (run_in_strong(c))
    return;
  if (c.spec.run == run_eval || c.spec.run == unknown_subcommand)
    return c.spec.run(c);
  if (protocol::strong::is_about_all_keys(c.spec.name) && !c.self.bucket().in_one_partition)
    return c.reply.error("ERR " + std::string(c.spec.name) + " is about all partitions: not within MULTI");
  if (protocol::strong::is_command(c.spec.name))
    return send_to_primary(c, c.args, {});
  if (!may_run_at_exec(c.spec))
    return c.reply.error("ERR " + to_upper(c.spec.name) + " cannot be a part of a transaction");
  if (c.spec.run == run_script && c.args.size() == 3 && same_word(c.args[1], "load")) // For an EVALSHA behind it.
    c.self.env().scripts.add(c.args[2]);
  queue_own(c, {});
}

void fail_in_turn(call& c, std::string error) {
  if (c.self.current_transaction().open)
    return queue_own(c, std::move(error));
  c.reply.error(error);
}

void run_exec(call& c) {
  if (c.self.multi_refused()) {
    c.self.set_multi_refused(false);
    return c.reply.error("EXECABORT Transaction discarded because of previous errors: MULTI needs a strong bucket");
  }
  if (!c.self.current_transaction().open)
    return c.reply.error("ERR EXEC without MULTI");
  auto t = std::exchange(c.self.current_transaction(), {});
  if (t.failed)
    return c.reply.error("EXECABORT Transaction discarded because of previous errors.");
  if (t.outdated)
    return c.reply.null_array();
  c.self.current_transaction().own = std::move(t.own); // Nothing is run until the reply is here.
  if (t.commands.empty() && t.watched.empty())
    return finish_transaction(c.self, c.reply, protocol::strong::reply::array({}));
  for (const auto& args : t.commands)
    c.self.count_queued(args.front());
  send_request(c, {std::move(t.commands), true, std::move(t.watched)},
               t.first_key.empty() ? key_list{} : key_list{t.first_key}, shape::transaction);
}

void finish_transaction(conversation& self, writer& out, const protocol::strong::reply& of_primary) {
  auto own = std::exchange(self.current_transaction().own, {});
  out.array(of_primary.items.size() + own.size());
  size_t written = 0;
  auto write_up_to = [&](size_t count) {
    while (written < std::min(count, of_primary.items.size()))
      write_strong(out, of_primary.items[written++]);
  };
  for (const auto& x : own) {
    write_up_to(x.behind);
    run_own(self, out, x);
  }
  write_up_to(SIZE_MAX);
}

void run_discard(call& c) {
  if (!c.self.multi_refused() && !c.self.current_transaction().open)
    return c.reply.error("ERR DISCARD without MULTI");
  c.self.set_multi_refused(false);
  c.self.current_transaction().clear();
  c.reply.ok();
}

void run_watch(call& c) {
  if (!c.self.bucket().has_primaries())
    return run_refused(c);
  key_list keys{c.args.begin() + 1, c.args.end()};
  if (!add_to_transaction(c, c.args, keys))
    return;
  protocol::strong::arguments args{"kv.watch"};
  for (auto key : keys) {
    args.emplace_back(key);
    c.self.current_transaction().watched.push_back({std::string{key}, {}}); // The reply says which version.
  }
  send_request(c, {{std::move(args)}, false, {}}, keys, shape::watched);
}

void run_unwatch(call& c) {
  if (!c.self.bucket().has_primaries())
    return run_refused(c);
  c.self.current_transaction().clear();
  c.reply.ok();
}

void not_carried_out(call& c) {
  c.reply.error("ERR '" + std::string(c.spec.name) +
                "' was not carried out: MULTI was refused, and nothing is until EXEC or DISCARD");
}

} // namespace crema::gateway::resp
