#include "gateway/dispatch/changes_command.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/context/change_poll.hpp"
#include "gateway/dispatch/requester.hpp"

#include <utility>

namespace crema::gateway::resp {

namespace {

using protocol::change;

result<change_poll::options> parse_options(const call& c) {
  change_poll::options wanted{c.args[1]};
  for (commands::argument_reader in{c.args, 2}; in.more();) {
    auto option = to_upper(in.next().substr(0, 16));
    if (option == "REACHABLE") {
      wanted.reachable = true;
    } else if (option == "UNFILTERED") {
      wanted.unfiltered = true;
    } else if (option == "MEMBERS") {
      wanted.members = true;
    } else if (option == "MATCH" && in.more()) {
      wanted.pattern = in.next();
    } else if ((option == "COUNT" || option == "BLOCK") && in.more()) {
      CREMA_TRY(auto number, parse_integer(in.next()));
      if (number < 0)
        return fail(option == "COUNT" ? "ERR COUNT is negative" : "ERR timeout is negative");
      (option == "COUNT" ? wanted.count : wanted.block_ms.emplace()) = static_cast<uint64_t>(number);
    } else {
      return syntax_error();
    }
  }
  return wanted;
}

std::string feed_error_line(const failure& x) {
  return x.why == errc::behind ? "TOOOLD " + x.text : x.why == errc::bad_request ? "ERR " + x.text : error_line(x);
}

void write_expiry(writer& out, protocol::expiry_ms at) { out.integer(at == 0 ? -1 : static_cast<int64_t>(at)); }

void write_head(writer& out, size_t fields, std::string_view kind, const change& x) {
  out.array(fields);
  out.bulk(kind);
  out.bulk(x.key);
}

void write_change(writer& out, const change& x) {
  if (x.what == change::kind::flush) {
    out.array(1);
    out.bulk("flush");
  } else if (x.what == change::kind::gone) {
    write_head(out, 2, "gone", x);
  } else if (x.what == change::kind::large) {
    write_head(out, x.members ? 4 : 3, "large", x);
    x.owner.empty() ? out.null() : out.bulk(x.owner);
    if (x.members) {
      out.array(x.members->size());
      for (const auto& name : *x.members)
        out.bulk(name);
    }
  } else if (x.what == change::kind::collection) {
    write_head(out, 4, commands::type_name(x.type), x);
    out.array(x.commands.size());
    for (const auto& words : x.commands) {
      out.array(words.size());
      for (const auto& word : words)
        out.bulk(word);
    }
    write_expiry(out, x.expires_at);
  } else if (x.values.size() == 1) {
    write_head(out, 4, "string", x);
    out.bulk(x.values.front().bytes);
    write_expiry(out, x.values.front().expires_at);
  } else {
    write_head(out, 3, "siblings", x);
    out.array(x.values.size());
    for (const auto& value : x.values) {
      out.array(2);
      out.bulk(value.bytes);
      write_expiry(out, value.expires_at);
    }
  }
}

void write_result(writer& out, const protocol::feed_result& x) {
  if (x.failed)
    return out.error(feed_error_line(*x.failed));
  out.array(7);
  out.bulk(x.cursor.text());
  out.array(x.changes.size());
  for (const auto& one : x.changes)
    write_change(out, one);
  out.bulk(protocol::word_of(x.reached));
  out.integer(static_cast<int64_t>(x.complete_ms));
  out.integer(static_cast<int64_t>(x.now_ms));
  out.bulk(x.cause);
  out.array(x.unread.size());
  for (const auto& name : x.unread)
    out.bulk(name);
}

/// Takes the node's results, and the ends of the short delays of which a pause consists.
struct polling {
  change_poll poll;
  const protocol::bucket* bucket; // Views live as long as the environment.
  uint64_t pause_ends_us = 0;

  /// The user's rights may have changed while the client has waited.
  result<acl::user_ptr> present_user(const client_state& client) const {
    auto who = client.user() != nullptr ? client.env.users()->successor_of(*client.user()) : nullptr;
    if (who == nullptr)
      return fail("NOPERM the user of this connection has been removed");
    const argument_views args{"kv.changes", "0"};
    auto verdict = acl::judge(*who, *find_command(args), args, *bucket);
    return verdict.why == acl::denial::none ? result<acl::user_ptr>{who} : fail(acl::in_words(verdict));
  }

  bool operator()(completion& done) {
    const auto& env = done.client.env;
    auto has_hung_up = done.reply.status != errc::ok;
    auto next = env.steady_us() < pause_ends_us ? change_poll::next::pause : change_poll::next::call;
    if (done.reply.feed) {
      auto who = present_user(done.client);
      if (!who) {
        done.out.error(who.error().text);
        return true;
      }
      next = poll.take(std::move(*done.reply.feed), env, **who, *bucket);
      pause_ends_us = env.steady_us() + static_cast<uint64_t>(std::chrono::microseconds{poll.pause()}.count());
    }
    if (next == change_poll::next::answer || has_hung_up) {
      write_result(done.out, poll.told);
      return true;
    }
    done.command.began_us = done.client.stats.now_us; // The wait does not count as the command's time.
    next == change_poll::next::call ? done.requests.send({done.sequence, 0}, poll.next_query(env))
                                    : done.requests.send({done.sequence, 0}, delay_request{});
    return false;
  }
};

} // namespace

result<void> run_kv_changes(call& c) {
  CREMA_TRY(auto wanted, parse_options(c));
  auto poll = change_poll::begin(c.env, c.client.bucket(), std::move(wanted));
  if (!poll)
    return fail(feed_error_line(poll.error()));
  auto first = poll->next_query(c.env);
  c.requests.ask(c, std::move(first), polling{std::move(*poll), &c.client.bucket()});
  return {};
}

} // namespace crema::gateway::resp
