// The value rule of EXPIRE and its relatives (docs/internals/eventual.md, "Amendments"). The command runs on the value
// that a quorum has read. If it changes the expiry, the value is written again, at the position of the original write.
#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

class one_key final : public commands::stored_keys {
public:
  explicit one_key(const std::optional<protocol::lww_view>& x) : holds_(x) {}
  std::optional<commands::entry> read(const std::string& /*key*/) override {
    if (!holds_ || holds_->tombstone)
      return std::nullopt;
    return commands::entry{std::string{holds_->value}, holds_->expires_at};
  }

private:
  const std::optional<protocol::lww_view>& holds_;
};

class amend_rule final : public plain_rule {
public:
  using plain_rule::plain_rule;

  result<next_step> after_read(const std::string& object) override {
    take_object(object);
    return run_command(object);
  }

  void prepare_put(node_id to, replica_op& op) override {
    plain_rule::prepare_put(to, op);
    op.what = replica_op::kind::amend;
    op.data = amended_;
    op.time = std::max(op.time, protocol::newest_time(amended_));
  }

  std::optional<result<next_step>> on_write_answer(node_id /*from*/, replica_answer& answer) override {
    if (answer.status == errc::behind) // An owner that lacks the value gives no dot, but another one may.
      answer.status = errc::incomplete;
    if (answer.what != replica_answer::kind::object || op_.write.has_dot())
      return std::nullopt;
    op_.write.stop(); // The dot source has a newer value, on which the command runs again.
    op_.replicas.reset();
    op_.replicas.next_round();
    return run_command(answer.data);
  }

  void after_write(dot given) override { reply(acknowledgement(given)); }

private:
  result<next_step> run_command(const std::string& object) {
    auto x = protocol::decode_lww(object);
    auto asked = protocol::strong::decode_request(request().value);
    if ((!x && !object.empty()) || !asked || asked->commands.size() != 1)
      return fail(errc::storage_failure, "a replica returned a malformed object");
    if (auto old = context().peers.older_than(first_with_amendments))
      return fail(errc::unknown_version,
                  fmt::format("{} runs an older crema, which cannot read what this command writes: upgrade it first",
                              context().env->name_of(*old)));
    one_key stored{x};
    auto now_ms = context().env->wall_ms();
    commands::keyspace keys{stored, now_ms};
    reply_ = protocol::strong::encode(commands::run(asked->commands.front(), keys));
    auto changes = keys.take();
    if (changes.empty()) {
      reply({});
      return next_step::wait;
    }
    const auto& changed = changes.begin()->second;
    request().expires_at = changed ? changed->expires_at : now_ms; // A value that the command removes expires now.
    amended_ = object;
    return next_step::begin_write;
  }

  void reply(client_reply r) {
    r.values.push_back({std::move(reply_)});
    op_.finish(std::move(r));
  }

  std::string amended_; // The register whose expiry the request changes.
  std::string reply_;   // The command's encoded reply.
};

} // namespace

std::unique_ptr<value_rule> make_amend_rule(const operation_part& part) { return std::make_unique<amend_rule>(part); }

} // namespace crema
