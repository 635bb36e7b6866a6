// The routes of eventual and causal buckets. Replicas know only reads, writes and removals of one key, and changes of
// its expiry. A read-only command runs here, on the value that the quorum returned.
//
// An entity tag is "VALUE" or "VALUE.CONTEXT": a hash of what was read and, in a bucket with siblings, the context for
// a write that replaces it. The context alone would not do, because it changes with every write near the key.
#include "gateway/dispatch/quorum_route.hpp"

#include "gateway/client/route.hpp"
#include "gateway/dispatch/multi_key_command.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "protocol/data/context.hpp"

#include <fmt/format.h>
#include <xxhash.h>

#include <utility>

namespace crema::gateway::resp {

namespace {

using request_kind = client_request::kind;

bool has_siblings(const protocol::bucket& bucket) { return bucket.conflict == conflict_rule::siblings; }

client_request quorum_request(request_kind what, const protocol::bucket& bucket, std::string_view key = {}) {
  client_request request;
  request.what = what;
  request.bucket = bucket.id;
  request.key = key;
  // A write without a context replaces the siblings that a quorum read sees.
  request.read_first =
      (what == request_kind::put || what == request_kind::remove) && bucket.conflict != conflict_rule::lww;
  return request;
}

/// A put without its key and value.
result<client_request> put_request(const call& c, commands::put_options options) {
  auto request = quorum_request(request_kind::put, c.client.bucket());
  request.keeps_expiry = std::exchange(options.keeps_expiry, false);
  if (auto option = options.conditional_option(); !option.empty())
    return needs_strong_bucket(to_upper(c.spec.name) + " with " + std::string{option});
  request.read_first = request.read_first || request.keeps_expiry;
  request.ttl_ms = options.lives.ttl_ms;
  request.expires_at = options.lives.expires_at;
  return request;
}

result<void> quorum_put(call& c) {
  CREMA_TRY(auto options, c.spec.run.data->as_put({c.args, 2}, c.args.size() > 3 ? c.env.now_ms() : 0));
  CREMA_TRY(auto request, put_request(c, options));
  CREMA_CHECK(check_key(c.args[1]));
  CREMA_CHECK(check_value(options.value));
  request.key = c.args[1];
  request.value = options.value;
  c.requests.ask(c, std::move(request), reply_ok());
  return {};
}

result<void> quorum_put_pairs(call& c) {
  auto each = quorum_request(request_kind::put, c.client.bucket());
  if (c.spec.keys.begin()->counted) {
    CREMA_TRY(auto options, commands::parse_counted_pairs({c.args, 1}, c.env.now_ms()));
    CREMA_TRY(each, put_request(c, options));
  } else if (c.args.size() % 2 == 0) {
    return wrong_arity(c.spec.name);
  }
  return run_on_each_key(c, std::move(each));
}

result<void> quorum_remove(call& c) {
  if (c.args.size() > 2 && c.spec.takes_one_key())
    return needs_strong_bucket(to_upper(c.spec.name) + " with a condition");
  auto request = quorum_request(request_kind::remove, c.client.bucket());
  request.read_first = true; // The reply tells whether the key existed.
  if (c.args.size() > 2)
    return run_on_each_key(c, std::move(request));
  CREMA_CHECK(check_key(c.args[1]));
  request.key = c.args[1];
  c.requests.ask(c, std::move(request),
                 on_success([](completion& done) { done.out.integer(done.reply.existed ? 1 : 0); }));
  return {};
}

/// The coordinator runs the command on the values that it reads, and amends or removes exactly those.
result<client_request> expiry_request(const protocol::bucket& bucket, const argument_views& args) {
  CREMA_CHECK(check_key(args[1]));
  auto request = quorum_request(request_kind::amend, bucket, args[1]);
  request.value = protocol::strong::encode_command(args);
  return request;
}

result<void> update_expiry(call& c) {
  CREMA_TRY(auto request, expiry_request(c.client.bucket(), c.args));
  c.requests.ask(c, std::move(request), write_primary_reply());
  return {};
}

/// A key of which only the existence is known.
struct looked_up_key final : commands::stored_keys {
  bool exists = false;

  std::optional<commands::entry> read(const std::string& /*key*/) override {
    return exists ? std::optional{commands::entry{}} : std::nullopt;
  }
};

/// Runs the command once a quorum has told whether the key exists, and sends its change. @returns true if it has none.
bool write_after_lookup(completion& done, const commands::arguments& args, client_request request) {
  looked_up_key stored;
  stored.exists = !done.reply.values.empty();
  commands::keyspace keys{stored, done.client.env.cluster_ms(), {commands::collection_support::refused}};
  auto reply = commands::to_reply((*done.command.spec->run.data)(args, keys));
  auto changes = keys.take();
  if (changes.empty()) {
    write_reply(done.out, reply);
    return true;
  }
  if (auto& changed = changes.begin()->second) {
    request.value = std::move(changed->value);
    request.expires_at = changed->expires_at;
  } else {
    request.what = request_kind::remove;
  }
  done.requests.send({done.sequence, 1}, std::move(request), true);
  return false;
}

/// The lookup and the write are two requests, so another client's write can come between them.
result<void> put_after_lookup(call& c) {
  CREMA_CHECK(check_key(c.args[1]));
  auto lookup = quorum_request(request_kind::get, c.client.bucket(), c.args[1]);
  lookup.sizes_only = true;
  c.requests.ask(c, std::move(lookup),
                 [args = commands::arguments(c.args.begin(), c.args.end()),
                  put = quorum_request(request_kind::put, c.client.bucket(), c.args[1])](completion& done) {
                   auto is_write = done.part == 1;
                   if (done.reply.status != errc::ok)
                     done.out.error(done.failure_line(is_write));
                   else if (is_write)
                     done.out.ok();
                   else
                     return write_after_lookup(done, args, put);
                   return true;
                 });
  return {};
}

std::string tag_of(const std::vector<client_value>& values) {
  uint64_t hash = 0;
  for (const auto& v : values)
    hash = XXH3_64bits_withSeed(v.value.data(), v.value.size(), hash ^ v.time);
  return fmt::format("{:016x}", hash);
}

/// Changes with every write, and needs only metadata.
std::string version_of(const std::vector<client_value>& values) {
  uint64_t hash = 0;
  for (const auto& x : values) {
    const uint64_t facts[] = {x.time, x.expires_at, x.length()};
    hash = XXH3_64bits_withSeed(facts, sizeof facts, hash);
  }
  return fmt::format("{:016x}", hash);
}

class quorum_route : public route {
public:
  unexpected refusal(const command& spec) const override {
    return needs_strong_bucket(to_upper(spec.name.substr(0, spec.name.find('|'))),
                               spec.has(flag::converges) && spec.takes_keys() ? R"(, or one with "conflict": "crdt")"
                                                                              : "");
  }

  bool can_explain(const command& spec, size_t argument_count) const override {
    return spec.has(flag::explainable) && (spec.takes_one_key() || argument_count == 2);
  }

  order order_of(const command& /*spec*/, bool /*in_multi*/, bool /*explained*/) const override {
    return order::by_key;
  }

  result<void> run(call& c) const override {
    if (c.spec.has(flag::readonly))
      return quorum_read(c);
    if (c.spec.run.data->as_put != nullptr)
      return quorum_put(c);
    if (c.spec.has(flag::removes))
      return quorum_remove(c);
    if (c.spec.has(flag::expiry_only))
      return update_expiry(c);
    if (c.spec.has(flag::checks_absence))
      return put_after_lookup(c);
    return quorum_put_pairs(c); // Only flag::puts_pairs is left.
  }

  result<client_request> request_for(const protocol::bucket& bucket, uint32_t partitions,
                                     const key_operation& what) const override {
    if (what.what == key_operation::kind::update) // This route serves no other update.
      return expiry_request(bucket, {what.command.begin(), what.command.end()});
    constexpr request_kind kinds[] = {request_kind::get, request_kind::put, request_kind::remove};
    auto request = quorum_request(kinds[static_cast<size_t>(what.what)], bucket, what.key);
    request.value = what.value;
    request.ttl_ms = what.ttl_ms;
    request.sizes_only = what.metadata_only;
    if (what.if_match.empty())
      return request;
    std::string why = "it has no context";
    if (auto dot = what.if_match.find('.'); dot != std::string::npos)
      request.context = protocol::decode_context({bucket.id, bucket.partition_of(what.key, partitions)},
                                                 std::string_view(what.if_match).substr(dot + 1), why,
                                                 protocol::context_mark(what.key));
    if (!request.context)
      return fail(errc::invalid_context, std::move(why));
    request.read_first = false;
    return request;
  }

  result<key_result> result_of(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what,
                               client_reply& reply) const override {
    key_result found;
    if (what.what == key_operation::kind::get && !reply.values.empty()) {
      found.etag = tag_of(reply.values);
      found.version = version_of(reply.values);
    }
    if (has_siblings(bucket))
      found.etag +=
          "." + protocol::encode_context({bucket.id, bucket.partition_of(what.key, partitions)}, reply.context,
                                         what.marks_context ? protocol::context_mark(what.key) : 0);
    found.values = std::move(reply.values);
    return found;
  }
};

class session_route final : public quorum_route {
public:
  bool has_sessions() const override { return true; }

  /// A write depends on all that the session has seen, and a read of several keys must not wait for another reply.
  order order_of(const command& spec, bool /*in_multi*/, bool explained) const override {
    if (!explained && spec.run.data != nullptr && (spec.run.data->as_put != nullptr || spec.has(flag::removes)))
      return order::chained;
    return spec.has(flag::write) || (spec.takes_keys() && !spec.takes_one_key()) ? order::after_all : order::by_key;
  }

  bool add_session(client_request& request, causal_session& session, const environment& env, causal_session::place at,
                   bool alone) const override {
    if (request.what == request_kind::explain)
      return false;
    if (request.seen.follows)
      return true;
    session.settle(env);
    session.prepare(request, at, env.opts().partitions, alone);
    return true;
  }
};

} // namespace

size_t position_of_only_key(const call& c) {
  if (c.spec.takes_one_key())
    return static_cast<size_t>(c.spec.keys.begin()->first);
  size_t keys = 0, at = 0;
  c.spec.for_each_key(c.args, [&](size_t i, unsigned /*use*/) { at = ++keys == 1 ? i : 0; });
  return at;
}

result<void> quorum_read(call& c, std::string selection) {
  auto request = quorum_request(request_kind::get, c.client.bucket());
  request.value = std::move(selection);
  request.sizes_only = c.spec.has(flag::metadata_only);
  auto at = position_of_only_key(c);
  if (at == 0 || (c.spec.has(flag::returns_values | flag::metadata_only) && !c.spec.takes_one_key()))
    return run_on_each_key(c, std::move(request));
  CREMA_CHECK(check_key(c.args[at]));
  request.key = c.args[at];
  if (c.spec.has(flag::returns_values)) {
    c.requests.ask(c, std::move(request), on_success([](completion& done) {
                     if (holds_collection(done.reply))
                       return done.out.error(commands::wrong_type().error().text);
                     done.reply.values.empty() ? done.out.null() : done.out.bulk(done.text());
                   }));
    return {};
  }
  c.requests.ask(c, std::move(request),
                 [args = commands::arguments(c.args.begin(), c.args.end()), at](completion& done) {
                   if (write_long_read(done))
                     return true;
                   if (done.reply.status != errc::ok) {
                     done.write_failure();
                     return true;
                   }
                   std::vector<std::optional<client_value>> values(at + 1);
                   done.command.sizes_reads = true;
                   done.requests.in_flight().note_read_size(weight_of_read(done.reply));
                   if (!done.reply.values.empty() && done.reply.values.front().is_reply) {
                     done.write_encoded();
                     return true;
                   }
                   if (!done.reply.values.empty())
                     values[at] = std::move(done.reply.values.front());
                   return run_on_values(done, args, std::move(values));
                 });
  return {};
}

const route& eventual_route() {
  static const quorum_route instance;
  return instance;
}

const route& causal_route() {
  static const session_route instance;
  return instance;
}

} // namespace crema::gateway::resp
