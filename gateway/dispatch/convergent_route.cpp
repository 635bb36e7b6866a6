#include "gateway/dispatch/convergent_route.hpp"

#include "commands/convergence.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/multi_key_command.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/quorum_route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/transactions.hpp"
#include "protocol/convergent/read.hpp"

#include <fmt/format.h>
#include <xxhash.h>

namespace crema::gateway::resp {

namespace {

/// Checks the keys of a command whose count of keys may be wrong. @returns the first one; empty if there is none.
result<std::string_view> first_key_of(const call& c) {
  std::optional<std::string_view> first;
  c.spec.for_each_key(c.args, [&](size_t i, unsigned /*use*/) { first = first.value_or(c.args[i]); });
  if (first)
    CREMA_CHECK(check_key(*first));
  return first.value_or("");
}

/// Refuses what the coordinator would refuse only after much work.
result<void> check_program_size(const commands::command_spec& spec, const argument_views& args,
                                const commands::key_access& access) {
  for (auto argument : args)
    if (!spec.has(flag::checks_absence)) // RESTORE checks the values in its payload.
      CREMA_CHECK(check_value(argument));
  if (!commands::convergent_max.admits(access.members.size(), 0, true))
    return fail(commands::convergent_max.refusal());
  return check_request_size(args);
}

result<void> queue_on_one_key(call& c, std::string_view key) {
  if (!c.client.multi.first_key.empty())
    key = c.client.multi.first_key;
  auto has_other_key = false;
  c.spec.for_each_key(c.args, [&](size_t i, unsigned /*use*/) { has_other_key = has_other_key || c.args[i] != key; });
  if (has_other_key)
    return needs_strong_bucket("a transaction on several keys");
  return send_to_primary(c, c.args, {}); // After MULTI this only queues the command.
}

/// True for the forms of SET, MSET and DEL that every quorum bucket serves.
bool is_plain_write(const call& c) {
  if (auto parse = c.spec.run.data->as_put)
    return parse({c.args, 2}, 0).value_or(commands::put_options{}).conditional_option().empty();
  return c.spec.has(flag::puts_pairs | flag::removes);
}

/// PFMERGE adds the union of its sources to its first key, as PFADD adds elements.
class sketch_union final : public write_of_reads {
public:
  sketch_union(const protocol::bucket& bucket, std::string_view key) : write_(convergent_request(bucket, key, {})) {}

  void add(const client_value& value) override {
    if (merged_)
      merged_ = value.type != 0 ? result<void>{commands::wrong_type()} : sketch_.merge(value.value);
  }
  result<client_request> request() override {
    CREMA_CHECK(merged_);
    auto encoded = sketch_.encode();
    write_.value =
        protocol::strong::encode_command(commands::argument_views{commands::merge_of_sketch, write_.key, encoded});
    return std::move(write_);
  }

private:
  client_request write_;
  commands::hyperloglog_sketch sketch_;
  result<void> merged_; // Keeps the first error.
};

result<void> merge_sources(call& c, std::string_view key) {
  client_request each;
  each.bucket = c.client.bucket().id;
  each.value = protocol::convergent::selection{{}, true}.encode();
  return write_after_reads(c, std::move(each), std::make_unique<sketch_union>(c.client.bucket(), key));
}

class crdt_route final : public route {
public:
  explicit crdt_route(const route& quorums) : quorums_(quorums) {}

  bool is_convergent() const override { return true; }
  bool has_sessions() const override { return quorums_.has_sessions(); }
  unexpected refusal(const command& spec) const override { return quorums_.refusal(spec); }

  bool can_explain(const command& spec, size_t argument_count) const override {
    return (spec.has(flag::converges) && spec.takes_one_key()) || quorums_.can_explain(spec, argument_count);
  }

  /// Each write begins with a read, which must see the earlier writes of its session. So writes form no chains.
  /// A causal read of a whole collection waits too, because only the oldest command of a session can leave the lane.
  order order_of(const command& spec, bool in_multi, bool explained) const override {
    auto usual = quorums_.order_of(spec, in_multi, explained);
    auto reads_whole = spec.has(flag::converges) && spec.takes_keys() &&
                       spec.converges.needs == commands::key_part::everything &&
                       !spec.has(flag::returns_values | flag::metadata_only);
    return usual == order::chained || (reads_whole && has_sessions()) ? order::after_all : usual;
  }

  result<void> run(call& c) const override {
    if (c.spec.run.data->as_listing != nullptr) // Outside a transaction, a listing does not come here.
      return needs_strong_bucket(to_upper(c.spec.name) + " in a transaction");
    const auto& data = *commands::data_commands().find(c.spec.name);
    if (auto option = commands::refused_option(data, c.args); !option.empty())
      return needs_strong_bucket(to_upper(c.spec.name) + " with " + option);
    CREMA_TRY(auto key, first_key_of(c));
    auto is_queued = c.client.multi.open;
    if (key.empty())
      return is_queued ? queue_locally(c) : run_locally(c);
    if (!is_queued && is_plain_write(c))
      return quorums_.run(c);
    auto access = commands::access_of(data, {c.args, 0});
    if (!is_queued && !access.writes()) {
      auto query = access.needs_all && position_of_only_key(c) != 0 ? protocol::strong::encode_command(c.args) : "";
      return quorum_read(c, protocol::convergent::select_for(std::move(access), query));
    }
    CREMA_CHECK(check_program_size(c.spec, c.args, access));
    if (is_queued)
      return queue_on_one_key(c, key);
    if (c.spec.name == commands::merge_of_sketch && c.args.size() > 2)
      return merge_sources(c, key);
    c.requests.ask(c, convergent_request(c.client.bucket(), key, protocol::strong::encode_command(c.args)),
                   write_primary_reply());
    return {};
  }

  result<client_request> request_for(const protocol::bucket& bucket, uint32_t partitions,
                                     const key_operation& what) const override {
    if (what.what == key_operation::kind::update) {
      argument_views args{what.command.begin(), what.command.end()};
      const auto& data = *commands::data_commands().find(args.front());
      CREMA_CHECK(check_program_size(data, args, commands::access_of(data, {args, 0})));
      return convergent_request(bucket, what.key, protocol::strong::encode_command(args));
    }
    CREMA_TRY(auto request, quorums_.request_for(bucket, partitions, what));
    if (what.what == key_operation::kind::get && !what.with_members)
      request.value = protocol::convergent::selection{{}, true, false, true}.encode();
    return request;
  }

  result<key_result> result_of(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what,
                               client_reply& reply) const override {
    auto is_collection = holds_collection(reply);
    CREMA_TRY(auto found, quorums_.result_of(bucket, partitions, what, reply));
    if (what.what != key_operation::kind::get || found.values.empty())
      return found;
    const auto& x = found.values.front();
    found.version += found.etag; // A removal or a late increment changes the value, but not the newest time.
    if (is_collection) {
      found.holds = {std::string{commands::type_name(static_cast<commands::value_type>(x.type))}, x.members};
      const uint64_t facts[] = {x.content_hash, x.members, x.expires_at};
      found.version = found.etag = fmt::format("{:016x}", XXH3_64bits(facts, sizeof facts));
    }
    return found;
  }

  bool add_session(client_request& request, causal_session& session, const environment& env, causal_session::place at,
                   bool alone) const override {
    return quorums_.add_session(request, session, env, at, alone);
  }

private:
  const route& quorums_;
};

} // namespace

client_request convergent_request(const protocol::bucket& bucket, std::string_view key, std::string encoded) {
  auto request = primary_request(bucket, key, std::move(encoded), false);
  request.what = client_request::kind::amend;
  return request;
}

const route& convergent_route(bool has_sessions) {
  static const crdt_route eventual{eventual_route()}, causal{causal_route()};
  return has_sessions ? causal : eventual;
}

} // namespace crema::gateway::resp
