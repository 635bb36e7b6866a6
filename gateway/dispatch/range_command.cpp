#include "gateway/dispatch/range_command.hpp"

#include "gateway/client/route.hpp"
#include "gateway/dispatch/kv_commands.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "protocol/data/context.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

namespace crema::gateway::resp {

namespace {

struct range_options {
  protocol::range_query query;
  quorum_choice quorums;
};

/// Reads one option that has a value.
result<void> take_range_option(const call& c, commands::argument_reader& in, protocol::range_bounds& bounds,
                               range_options& options) {
  for (auto [name, bound] :
       {std::pair{"from", &bounds.from}, std::pair{"after", &bounds.after}, std::pair{"to", &bounds.to},
        std::pair{"before", &bounds.before}, std::pair{"cursor", &bounds.cursor}})
    if (!*bound && in.take_with_value(name)) {
      *bound = in.next();
      return {};
    }
  if (in.take_with_value("limit")) {
    auto limit = protocol::to_integer(in.next()).value_or(0);
    if (limit < 1 || limit > static_cast<int64_t>(protocol::range_query::limit_max))
      return fail("ERR LIMIT is a number from 1 to " + std::to_string(protocol::range_query::limit_max));
    options.query.limit = static_cast<uint64_t>(limit);
    return {};
  }
  const auto* which = quorum_choice::option_named(to_lower(in.next().substr(0, 16)), false);
  if (which == nullptr || !in.more())
    return fail("ERR syntax error: KV.RANGE prefix [FROM|AFTER key] [TO|BEFORE key] [REV] [LIMIT n] [CURSOR c] "
                "[SIBLINGS] [R n] [PR n]");
  if (c.client.via().is_atomic())
    return fail("ERR a strong bucket has no quorums: its reads are linearizable");
  CREMA_TRY(options.quorums.*which->level, parse_level(c.client.bucket(), *which, in.next()));
  return {};
}

result<range_options> parse_range(const call& c) {
  range_options options;
  protocol::range_bounds bounds{c.args[1]};
  for (commands::argument_reader in{c.args, 2}; in.more();)
    if (in.take("rev"))
      bounds.reverse = true;
    else if (in.take("siblings"))
      options.query.with_contexts = true;
    else
      CREMA_CHECK(take_range_option(c, in, bounds, options));
  if (options.query.with_contexts && c.client.via().is_atomic())
    return fail("ERR a strong bucket has no siblings");
  auto keys = bounds.to_span();
  if (!keys)
    return fail("ERR " + keys.error().text);
  options.query.keys = std::move(*keys);
  return options;
}

/// What the reply to KV.RANGE needs to know of the command.
struct range_form {
  vnode_id where;
  bool reverse, with_siblings;
};

/// A value is written as by MGET, or with `with_siblings` as by KV.GET.
void write_range(writer& out, const protocol::range_page& page, range_form form) {
  out.array(2);
  out.bulk(page.ended_at().empty() ? protocol::no_range_cursor : protocol::range_cursor(page.ended_at(), form.reverse));
  out.array(2 * page.size());
  page.for_each([&](const protocol::range_item& x) {
    out.bulk(x.key);
    if (x.type != 0)
      return out.null();
    if (!form.with_siblings)
      return out.bulk(x.values.front().bytes);
    out.array(2);
    auto seen = protocol::dot_clock::decode(x.context).value_or(protocol::dot_clock{});
    out.bulk(protocol::encode_context(form.where, seen, protocol::context_mark(x.key)));
    out.array(x.values.size());
    for (const auto& value : x.values)
      out.bulk(value.bytes);
  });
}

} // namespace

result<void> run_kv_range(call& c) {
  CREMA_TRY(auto options, parse_range(c));
  CREMA_CHECK(check_range_support(c.env));
  const auto& bucket = c.client.bucket();
  auto request = range_request(bucket, c.args[1], options.query);
  range_form form{{bucket.id, bucket.partition_of(c.args[1], c.env.opts().partitions)},
                  options.query.keys.reverse,
                  options.query.with_contexts};
  auto complete = on_success([form](completion& done) {
    auto page = range_page_in(done.reply, done.command.via->is_atomic());
    page ? write_range(done.out, *page, form) : done.out.error(page.error().text);
  });
  if (!c.client.via().is_atomic()) {
    options.quorums.apply_to(request, bucket);
    c.requests.ask(c, std::move(request), std::move(complete));
    return {};
  }
  auto within = batch_scope_of(bucket);
  if (within == lined_command::scope::bucket) // A request across partitions cannot hold a range.
    within = lined_command::scope::ordered_slot;
  c.requests.line_up(
      c, {bucket.id, std::move(request.key), form.where.partition, std::move(request.value), request.read_only, within},
      std::move(complete));
  return {};
}

result<void> check_range_support(const environment& env) {
  if (!env.facts().all_speak(first_with_ranges))
    return fail("ERR range reads are not available while a member runs an older release: upgrade it first");
  return {};
}

client_request range_request(const protocol::bucket& bucket, std::string_view prefix,
                             const protocol::range_query& query) {
  if (bucket.has_primaries())
    return primary_request(bucket, prefix,
                           protocol::strong::encode_command({protocol::strong::internal::name::span, query.encode()}),
                           true);
  client_request request;
  request.bucket = bucket.id;
  request.key = prefix;
  request.value = query.encode();
  request.is_range = true;
  return request;
}

result<protocol::range_page> range_page_in(const client_reply& reply, bool is_from_primary) {
  auto bytes = reply.values.empty() ? std::string_view{} : std::string_view{reply.values.front().value};
  if (is_from_primary) {
    protocol::byte_reader in{bytes};
    auto head = protocol::strong::read_reply_head(in, 0);
    if (head.what == commands::reply::kind::error)
      return fail(std::string{head.text});
    bytes = head.text;
  }
  auto page = protocol::range_page::decode(bytes);
  if (!page)
    return fail(std::string{undecodable_reply});
  return *page;
}

} // namespace crema::gateway::resp
