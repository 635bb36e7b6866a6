// CLIENT TRACKING and its relatives: client-side caching (docs/internals/clients.md).
#include "gateway/client/route.hpp"
#include "gateway/dispatch/peer_step.hpp"
#include "gateway/dispatch/transactions.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

constexpr size_t tracking_prefix_bytes_max = size_t{1} << 20; // Per client, as protocol::memory_of counts them.
constexpr const char* no_redirect_target = "ERR The client ID you want redirect to does not exist";

struct tracking_order {
  tracking_options options; ///< Without prefixes.
  std::vector<std::string> prefixes;
};

result<tracking_order> parse_tracking(const call& c) {
  tracking_order order;
  auto& x = order.options;
  for (size_t i = 3; i < c.args.size(); ++i) {
    auto option = to_lower(c.args[i].substr(0, 16));
    auto has_value = i + 1 < c.args.size();
    if (option == "redirect" && has_value) {
      if (x.redirect != 0)
        return fail("ERR A client can only redirect to a single other client");
      CREMA_TRY(auto id, parse_integer(c.args[++i]));
      if (id <= 0)
        return fail(no_redirect_target);
      x.redirect = static_cast<uint64_t>(id);
    } else if (option == "prefix" && has_value) {
      order.prefixes.emplace_back(c.args[++i]);
    } else if (option == "bcast") {
      x.broadcast = true;
    } else if (option == "optin") {
      x.opt_in = true;
    } else if (option == "optout") {
      x.opt_out = true;
    } else if (option == "noloop") {
      x.no_loop = true;
    } else {
      return syntax_error();
    }
  }
  x.on = iequals(c.args[2], "on");
  if (!x.on && !iequals(c.args[2], "off"))
    return syntax_error();
  return order;
}

result<void> check_tracking_modes(const tracking_options& now, const tracking_order& order) {
  const auto& wanted = order.options;
  if (!wanted.broadcast && !order.prefixes.empty())
    return fail("ERR PREFIX option requires BCAST mode to be enabled");
  if (now.on && now.broadcast != wanted.broadcast)
    return fail("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then "
                "re-enabling it with a different mode.");
  if (wanted.broadcast && (wanted.opt_in || wanted.opt_out))
    return fail("ERR OPTIN and OPTOUT are not compatible with BCAST");
  if (wanted.opt_in && wanted.opt_out)
    return fail("ERR You can't specify both OPTIN mode and OPTOUT mode");
  if ((wanted.opt_in && now.opt_out) || (wanted.opt_out && now.opt_in))
    return fail("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
                "re-enabling it with a different mode.");
  return {};
}

using prefix_set = decltype(tracking_options::prefixes);

/// A member of the set that begins with `prefix`, or that `prefix` begins with.
const std::string* find_overlap(const prefix_set& all, const std::string& prefix) {
  auto next = all.lower_bound(prefix);
  if (next != all.end() && next->starts_with(prefix))
    return &*next;
  return next != all.begin() && prefix.starts_with(*std::prev(next)) ? &*std::prev(next) : nullptr;
}

unexpected prefixes_overlap(const std::string& one, std::string_view which, const std::string& other) {
  return fail("ERR Prefix '" + one.substr(0, 128) + "' overlaps with " + std::string{which} + " prefix '" +
              other.substr(0, 128) + "'. Prefixes for a single client must not overlap.");
}

/// BCAST without a prefix means all keys.
result<prefix_set> join_prefixes(const prefix_set& existing, const std::vector<std::string>& added) {
  if (added.empty())
    return prefix_set{""};
  prefix_set all;
  for (const auto& prefix : added) {
    if (const auto* other = find_overlap(existing, prefix))
      return prefixes_overlap(prefix, "an existing", *other);
    if (const auto* earlier = find_overlap(all, prefix))
      return prefixes_overlap(*earlier, "another provided", prefix);
    all.insert(prefix);
  }
  if (protocol::memory_of(added) + protocol::memory_of(std::vector<std::string>(existing.begin(), existing.end())) >
      tracking_prefix_bytes_max)
    return fail("TOOBIG the prefixes of one connection take more than 1 MiB: use fewer and shorter ones");
  all.insert(existing.begin(), existing.end());
  return all;
}

result<void> check_tracking_is_possible(const call& c) {
  if (c.in_exec)
    return fail("ERR CLIENT TRACKING ON cannot be a part of a transaction: send it before MULTI or after EXEC");
  if (!c.client.via().is_atomic())
    return fail("ERR CLIENT TRACKING needs a strong bucket, because only a primary sees every change of a key: SELECT "
                "one first, or turn off the client's cache");
  if (c.env.facts().has_older_members())
    return commands::unfinished_upgrade("client tracking");
  return {};
}

/// The reply waits until the other nodes announce their changes to this one.
result<void> start_tracking(call& c, tracking_options wanted) {
  if (wanted.redirect == 0 || c.env.clients.has(wanted.redirect)) {
    c.client.track(std::move(wanted));
    ask_peers(c, {}, [](writer& out, const client_findings&) { out.ok(); });
    return {};
  }
  peer_request find_target{client_query{client_query::action::count, {wanted.redirect}}};
  if (!c.env.peers.has_peers_for(find_target))
    return fail(no_redirect_target);
  c.requests.ask(c, std::move(find_target), [wanted = std::move(wanted)](completion& done) {
    if (done.part == 0 && done.reply.count > 0) {
      done.client.track(wanted);
      done.requests.send({done.sequence, 1}, peer_request{});
      return false;
    }
    done.part == 0 ? done.out.error(no_redirect_target) : done.out.ok();
    return true;
  });
  return {};
}

result<void> client_tracking(call& c) {
  CREMA_TRY(auto order, parse_tracking(c));
  if (!order.options.on) {
    c.client.track({});
    c.reply.ok();
    return {};
  }
  CREMA_CHECK(check_tracking_modes(c.client.tracking, order));
  if (order.options.broadcast) {
    CREMA_TRY(order.options.prefixes, join_prefixes(c.client.tracking.prefixes, order.prefixes));
  }
  if (c.client.info.on_sentinel_port) { // This port has no keys, and its clients must not learn the names of any.
    c.reply.ok();
    return {};
  }
  CREMA_CHECK(check_tracking_is_possible(c));
  return start_tracking(c, std::move(order.options));
}

/// After MULTI, YES holds for the whole transaction, and NO for none of it: a needless invalidation does no harm.
result<void> client_caching(call& c) {
  auto& x = c.client.tracking;
  auto yes = iequals(c.args[2], "yes");
  if (c.client.multi.open) {
    x.caching = x.caching || (yes && x.opt_in);
    return queue_locally(c);
  }
  if (!x.on)
    return fail("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode "
                "enabled");
  if (!yes && !iequals(c.args[2], "no"))
    return syntax_error();
  if (yes && !x.opt_in)
    return fail("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  if (!yes && !x.opt_out)
    return fail("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  x.caching = !c.in_exec;
  c.reply.ok();
  return {};
}

void client_getredir(call& c) { c.reply.integer(c.client.info.redirect); }

void client_trackinginfo(call& c) {
  const auto& x = c.client.tracking;
  const std::pair<std::string_view, bool> flags[] = {{"on", x.on},
                                                     {"off", !x.on},
                                                     {"bcast", x.broadcast},
                                                     {"optin", x.opt_in},
                                                     {"caching-yes", x.opt_in && x.caching},
                                                     {"optout", x.opt_out},
                                                     {"caching-no", x.opt_out && x.caching},
                                                     {"noloop", x.no_loop},
                                                     {"broken_redirect", x.redirect_is_broken}};
  c.reply.map(3);
  c.reply.bulk("flags");
  c.reply.set(static_cast<size_t>(std::count_if(std::begin(flags), std::end(flags), [](auto f) { return f.second; })));
  for (auto [name, is_set] : flags)
    if (is_set)
      c.reply.bulk(name);
  c.reply.bulk("redirect");
  client_getredir(c);
  c.reply.bulk("prefixes");
  c.reply.array(x.prefixes.size());
  for (const auto& prefix : x.prefixes)
    c.reply.bulk(prefix);
}

} // namespace

void add_tracking_commands(command_table& table) {
  using namespace commands::row_terms;
  constexpr auto usual = noscript | any_time | at_exec | for_operators;
  // clang-format off
  table.add("connection", "connection", {
    {"client|caching", 3, usual | queues_itself | sets_up_next, {}, client_caching, "6.0.0",
     "Track the keys of the next command (YES, with OPTIN) or not (NO, with OPTOUT)"},
    {"client|getredir", 2, usual, {}, client_getredir, "6.0.0",
     "Return the ID of the client that gets the invalidations; 0: this one; -1: tracking is off"},
    {"client|tracking", -3, usual | barrier, {}, client_tracking, "6.0.0",
     "Get invalidations in a strong bucket: ON|OFF [REDIRECT id] [BCAST] [PREFIX p ...] [OPTIN] [OPTOUT] [NOLOOP]"},
    {"client|trackinginfo", 2, usual, {}, client_trackinginfo, "6.2.0", "Describe the tracking of this connection"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
