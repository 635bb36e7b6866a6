// The value rule of EXPIRE, its relatives and GETDEL (docs/internals/eventual.md, "Amendments"). The command runs on
// each value that a quorum has read, and the newest value decides the reply. The write that follows changes the expiry
// of exactly those values, or removes them.
//
// Invariant: the command never runs on less than the quorum has read. A dot source can only add newer writes to that.
#include "actors/modes/eventual/leaderless_operation.hpp"
#include "base/text.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

namespace {

class one_key final : public commands::stored_keys {
public:
  explicit one_key(std::optional<commands::entry> x) : holds_(std::move(x)) {}
  std::optional<commands::entry> read(const std::string& /*key*/) override { return holds_; }

private:
  std::optional<commands::entry> holds_;
};

/// The effect of the command on one value.
enum class value_change : uint8_t { none, expiry, removal };

class amend_rule final : public plain_rule {
public:
  using plain_rule::plain_rule;

  result<void> start() override {
    auto asked = protocol::strong::decode_request(request().value);
    if (!asked || asked->commands.size() != 1)
      return fail(errc::storage_failure, "the request does not decode");
    command_ = std::move(asked->commands.front());
    return {};
  }

  result<next_step> after_read(const std::string& object) override {
    take_object(object);
    object_ = object;
    return run_command();
  }

  void prepare_put(node_id to, replica_op& op) override {
    plain_rule::prepare_put(to, op);
    op.remove = removes_;
    op.time = std::max(op.time, protocol::newest_time(object_));
    op.data.clear();
    if (removes_ && has_siblings()) { // The context names the values, so this is a plain delete.
      op.has_context = true;
      op.context = removed_.encode();
    } else {
      op.what = replica_op::kind::amend;
      op.data = has_siblings() ? amended_siblings_ : object_;
    }
  }

  std::optional<result<next_step>> on_write_answer(node_id from, replica_answer& answer) override {
    auto is_verdict = answer.what == replica_answer::kind::object && !op_.write.has_dot();
    // After such a refusal another owner may give the dot, unless the request has already failed.
    if (answer.status == errc::behind || (is_verdict && (op_.answered || may_be_stale(from, answer)))) {
      answer.what = replica_answer::kind::refused;
      answer.status = errc::incomplete;
      return std::nullopt;
    }
    if (!is_verdict)
      return std::nullopt;
    op_.write.stop();
    op_.replicas.reset();
    op_.replicas.next_round();
    return run_again(answer.data);
  }

  bool sets_deadline() const override { return request().expires_at > now_ms_; }

  void after_write(dot given) override {
    if (removes_ && has_siblings())
      also_replace(removed_);
    reply(acknowledgement(given));
  }

private:
  bool has_siblings() const { return op_.bucket->conflict == conflict_rule::siblings; }
  static unexpected malformed() { return fail(errc::storage_failure, "a replica returned a malformed object"); }

  /// An older release calls a value gone if its own copy has expired, although that copy may lack the amendment that
  /// the quorum has read.
  bool may_be_stale(node_id from, const replica_answer& verdict) const {
    auto read = protocol::decode_lww(object_);
    return context().peers[from].version < first_with_sibling_amendments && verdict.data.empty() && read &&
           read->amends.time != 0 && verdict.digest != protocol::digest_lww(read);
  }

  /// @param newer the dot source's object. Empty: it has purged the register, or a value has just expired by its clock.
  result<next_step> run_again(const std::string& newer) {
    if (newer.empty() && first_deadline_ != 0) {
      now_ms_ = first_deadline_;
    } else if (newer.empty()) {
      object_.clear();
    } else if (auto joined = protocol::join_encoded(object_, newer)) {
      object_ = std::move(*joined);
      take_object(object_);
    } else {
      return malformed();
    }
    return run_command();
  }

  result<next_step> run_command() {
    now_ms_ = std::max(now_ms_, context().env->wall_ms());
    run_on(std::nullopt); // Gives the reply for a key without values.
    CREMA_TRY(auto writes, object_.empty() ? false : has_siblings() ? plan_for_siblings() : plan_for_register());
    if (writes)
      return next_step::begin_write;
    if (!op_.read.fails_without_owner())
      reply({});
    return next_step::wait;
  }

  /// Sets the reply, and the expiry that is to be written.
  value_change run_on(std::optional<commands::entry> value) {
    one_key stored{std::move(value)};
    commands::keyspace keys{stored, now_ms_};
    reply_ = protocol::strong::encode(commands::run(command_, keys));
    auto changes = keys.take();
    if (changes.empty())
      return value_change::none;
    const auto& changed = changes.begin()->second;
    auto stays = changed && !protocol::expired(changed->expires_at, now_ms_);
    request().expires_at = stays ? changed->expires_at : 0;
    return stays ? value_change::expiry : value_change::removal;
  }

  /// @returns true if there is something to write.
  result<bool> plan_for_register() {
    auto x = protocol::decode_lww(object_);
    if (!x)
      return malformed();
    if (x->tombstone || protocol::expired(x->expires_at, now_ms_))
      return false;
    auto change = run_on(commands::entry{std::string{x->value}, x->expires_at});
    if (change == value_change::none)
      return false;
    if (auto old = context().peers.older_than(first_with_amendments))
      return too_old(context().env->name_of(*old));
    // A past deadline in an eventual bucket needs no new format, so released programs do not rule out a downgrade.
    auto needs_tombstone = op_.bucket->has_sessions() || iequals(command_.front(), "getdel");
    removes_ =
        change == value_change::removal && needs_tombstone && use_format(protocol::stored_format::amendments).empty();
    if (change == value_change::removal && !removes_) // Older releases can read an amendment that expires now.
      request().expires_at = now_ms_;
    return true;
  }

  /// All siblings that the command changes get the same deadline, so it either amends or removes them.
  result<bool> plan_for_siblings() {
    auto x = protocol::view_siblings(object_);
    if (!x)
      return malformed();
    removed_ = std::move(x->seen);
    first_deadline_ = 0;
    std::sort(x->siblings.begin(), x->siblings.end(), [](const auto& a, const auto& b) { return a.time < b.time; });
    protocol::siblings_view changed;
    for (const auto& s : x->siblings) {
      if (protocol::expired(s.expires_at, now_ms_))
        continue;
      auto change = run_on(commands::entry{std::string{s.value}, s.expires_at});
      if (change == value_change::none) {
        removed_.remove(s.id);
        continue;
      }
      removes_ = change == value_change::removal;
      changed.siblings.push_back(s);
      if (s.expires_at != 0 && (first_deadline_ == 0 || s.expires_at < first_deadline_))
        first_deadline_ = s.expires_at;
    }
    if (changed.siblings.empty() || removes_)
      return !changed.siblings.empty();
    if (auto old = use_format(protocol::stored_format::amendments); !old.empty())
      return too_old(old);
    std::sort(changed.siblings.begin(), changed.siblings.end(),
              [](const auto& a, const auto& b) { return a.id < b.id; });
    amended_siblings_ = protocol::encode_siblings(changed);
    return true;
  }

  static unexpected too_old(const std::string& members) {
    return fail(
        errc::unknown_version,
        fmt::format("{} runs an older crema, which cannot read what this command writes: upgrade it first", members));
  }

  void reply(client_reply r) {
    r.values.push_back({std::move(reply_)});
    op_.finish(std::move(r));
  }

  commands::arguments command_;
  std::string object_;  // The result of the read, joined with newer writes that a dot source has reported.
  uint64_t now_ms_ = 0; // The time at which the command runs.
  std::string reply_;   // The command's encoded reply.
  bool removes_ = false;
  // With siblings.
  std::string amended_siblings_;
  protocol::expiry_ms first_deadline_ = 0; // The earliest one among them.
  protocol::dot_clock removed_;            // The context of a removal.
};

} // namespace

std::unique_ptr<value_rule> make_amend_rule(const operation_part& part) { return std::make_unique<amend_rule>(part); }

} // namespace crema
