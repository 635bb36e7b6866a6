// EXPIRE and its like (docs/internals/eventual.md, "Amendments"). Each is a function of the value that a quorum read,
// and if it changes when that expires, the value is written once more, in the place of the first write.
#include "actors/modes/eventual/eventual_operation.hpp"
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

} // namespace

void eventual_operation::amend(const std::string& object) {
  auto x = protocol::decode_lww(object);
  auto asked = protocol::strong::decode_request(request.value);
  if ((!x && !object.empty()) || !asked || asked->commands.size() != 1)
    return context_.refuse(*this, errc::storage_failure, "a replica returned a malformed object");
  if (auto old = context_.peers.older_than(first_with_amendments))
    return context_.refuse(*this, errc::unknown_version,
                           fmt::format("{} runs an older crema, which cannot read what this command writes: upgrade it "
                                       "first",
                                       context_.env->name_of(*old)));
  one_key stored{x};
  auto now_ms = context_.env->wall_ms();
  commands::keyspace keys{stored, now_ms};
  reply_ = protocol::strong::encode(commands::run(asked->commands.front(), keys));
  auto changes = keys.take();
  if (changes.empty()) {
    client_reply r;
    r.values.push_back({std::move(reply_)});
    return finish(std::move(r));
  }
  // What is removed has expired.
  const auto& changed = changes.begin()->second;
  request.expires_at = changed ? changed->expires_at : now_ms;
  amended_ = object;
  write_next_ = true;
}

/// The owner that was asked for the dot knows that the value has been replaced: `object` is what there is.
void eventual_operation::amend_newer(const std::string& object) {
  reset_nodes();
  put_.reset();
  ++rebased_;
  amend(object);
}

} // namespace crema
