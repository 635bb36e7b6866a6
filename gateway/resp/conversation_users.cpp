// Who a client is, and what it may do.
#include "gateway/acl/passwords.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/resp/commands.hpp"
#include "gateway/resp/conversation.hpp"

#include <utility>

namespace crema::gateway::resp {

namespace {

/// What is carried out before anybody has logged in.
bool is_for_strangers(const command& x) {
  return x.run == run_auth || x.run == run_hello || x.run == run_quit || x.run == run_reset || x.run == run_kv_ready;
}

constexpr std::string_view wrong_password = "WRONGPASS invalid username-password pair or user is disabled.";

} // namespace

void conversation::become(acl::user_ptr who) {
  user_ = std::move(who);
  info_.user = user_ != nullptr ? user_->name : "";
  publish();
}

void conversation::log_in_by_certificate(std::string name) {
  follow_view();
  info_.certificate = std::move(name);
  auto who = view_->users->find(info_.certificate);
  become(who != nullptr && who->enabled ? std::move(who) : user_);
}

void conversation::log_in(writer& out, std::string_view name, std::string_view password, welcome_fn welcome) {
  login_ = {std::string{name}, std::move(welcome)};
  auto who = view_->users->find(name);
  if (who == nullptr || !who->enabled)
    return end_login(out, false);
  auto digest = acl::digest_of(password);
  if (who->needs_no_password || env_.passwords.remembers(*who, digest))
    return end_login(out, true);
  auto sequence = push(shape::login);
  others_wait_ = true;
  ++outstanding_;
  port_.check_password(*this, sequence, std::move(who), std::move(digest));
}

void conversation::end_login(writer& out, bool is_right) {
  auto [name, welcome] = std::exchange(login_, {});
  auto who = view_->users->find(name);
  if (!is_right || who == nullptr) {
    note_denied("auth", "auth", name);
    return out.error(wrong_password);
  }
  become(std::move(who));
  welcome(*this, out);
}

void conversation::ask_users(std::function<users_wanted()> prepare, shape how, std::string answer) {
  auto sequence = push(how);
  others_wait_ = true;
  ++outstanding_;
  port_.change_users(*this, sequence, std::move(prepare), std::move(answer));
}

void conversation::note_denied(std::string reason, std::string object, std::string user) {
  env_.denials.add({std::move(reason), std::move(object), std::move(user), client_line({info_, activity()}, env_),
                    transaction_.open, env_.now_ms()});
}

/// @param refused the bucket has no such command: that is said, whatever it was about.
bool conversation::is_permitted(call& c, bool refused) {
  if (is_for_strangers(*current_) || (user_ != nullptr && (refused || user_->may_do_everything())))
    return true;
  if (user_ == nullptr) {
    c.reply.error("NOAUTH Authentication required.");
    return false;
  }
  auto found = acl::judge(*user_, *current_, c.args, bucket_->name);
  if (found.why == acl::denial::none)
    return true;
  constexpr const char* reasons[] = {"", "command", "command", "bucket", "key", "channel"};
  note_denied(reasons[static_cast<size_t>(found.why)], found.what, user_->name);
  c.reply.error(acl::in_words(found));
  return false;
}

} // namespace crema::gateway::resp
