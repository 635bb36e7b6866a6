#include "gateway/http/login.hpp"

#include "config/tls/credentials.hpp"
#include "gateway/acl/passwords.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/wire/command_table.hpp"

#include <boost/beast/core/string.hpp>

#include <utility>

namespace crema::gateway::http {

namespace {

struct credentials {
  std::string name, digest;
};

/// @returns nothing if the header is something else.
std::optional<credentials> credentials_in(std::string_view header) {
  constexpr std::string_view scheme = "Basic ";
  if (!boost::beast::iequals({header.data(), std::min(header.size(), scheme.size())}, {scheme.data(), scheme.size()}))
    return std::nullopt;
  auto text = from_base64(std::string{header.substr(scheme.size())});
  auto colon = text ? text->find(':') : std::string::npos;
  if (colon == std::string::npos)
    return std::nullopt;
  return credentials{colon > 0 ? text->substr(0, colon) : std::string{acl::user_table::default_name},
                     acl::digest_of(std::string_view(*text).substr(colon + 1))};
}

constexpr const char* checked = "checked";

client wrong_password() { return make_problem("wrong_password", "the user or the password is wrong"); }

std::optional<problem> refuse_to(const acl::user& who, const char* command, const std::vector<std::string_view>& args,
                                 acl::bucket_ref bucket) {
  const auto& spec = *resp::find_command(command);
  if (who.is_disabled(spec.name))
    return make_problem("not_allowed",
                        "this needs the command " + std::string{spec.name} + ", which rename-command has disabled");
  auto found = acl::judge(who, spec, args, bucket);
  if (found.why == acl::denial::none && bucket.db && !acl::may_use_bucket(who, bucket))
    found = {acl::denial::bucket, std::string{bucket.name}};
  if (found.why == acl::denial::none)
    return std::nullopt;
  return make_problem("not_allowed", "user '" + who.name + "' may not do this: it needs the right to " +
                                         (found.why == acl::denial::command  ? "the command " + found.what
                                          : found.why == acl::denial::bucket ? "the bucket " + found.what
                                                                             : "the key"));
}

} // namespace

std::optional<client> login::known(const exchange& of) const {
  auto table = env_.users();
  const auto& users = *table;
  auto text = header(of.asked(), field::authorization);
  if (text.empty()) {
    if (auto certified = users.find(of.certificate());
        certified != nullptr && certified->enabled && env_.opts().tls->how().certificates_log_in())
      return certified;
    if (auto anonymous = users.anonymous_user())
      return anonymous;
    return make_problem("needs_login", "this node asks for a user and a password");
  }
  auto given = credentials_in(text);
  auto who = given ? users.find(given->name) : nullptr;
  if (who == nullptr || !who->enabled)
    return wrong_password();
  if (env_.passwords.admits(who.get(), given->digest))
    return who;
  return std::nullopt;
}

void login::identify(const exchange& of, const std::function<void(client)>& then) {
  if (auto now_us = env_.steady_us(); env_.doubts_users(now_us)) {
    auto again = node_.text_for([this, &of, then](size_t, client_reply&&) { identify(of, then); });
    return env_.users_trusted.when(now_us, [again] { again({}); });
  }
  if (auto found = known(of))
    return then(std::move(*found));
  auto given = credentials_in(header(of.asked(), field::authorization));
  // The user may change during the check, so the answer comes from the user as it is afterwards.
  auto tell = node_.text_for([this, given, then](size_t, client_reply&& said) {
    auto who = env_.users()->find(given->name);
    if (const auto& word = said.values.front().value; word != checked)
      return then(make_problem("busy", word));
    then(env_.passwords.admits(who.get(), given->digest) ? client{who} : wrong_password());
  });
  auto look = [this, given, tell] {
    if (auto who = env_.users()->find(given->name))
      env_.passwords.is_right(*who, given->digest);
    tell(checked);
  };
  if (!env_.passwords.later(std::move(look)))
    tell("too many passwords are being looked at");
}

acl::user_ptr present_user(const resp::environment& env, const acl::user& who) {
  auto now = env.users()->successor_of(who);
  auto is_kept = [&now](const std::string& password) { return contains(now->passwords, password); };
  auto has_lost_login = now == nullptr || !now->enabled ||
                        (!now->needs_no_password &&
                         (who.needs_no_password || (!who.passwords.empty() && none_of(who.passwords, is_kept))));
  if (!has_lost_login)
    return now;
  auto deleted = std::make_shared<acl::user>(acl::user{who.name});
  deleted->generation = who.generation;
  return deleted;
}

std::optional<problem> may_see(const acl::user& who, page what) {
  switch (what) {
  case page::status:
  case page::metrics:
  case page::topology:
  case page::history:
    return refuse_to(who, "info", {"info"}, {});
  case page::events:
    return refuse_to(who, "kv.events", {"kv.events"}, {});
  case page::slow:
    return refuse_to(who, "monitor", {"monitor"}, {});
  default:
    return std::nullopt;
  }
}

std::optional<problem> may_use(const acl::user& who, const protocol::bucket& bucket,
                               std::optional<key_operation::kind> operation, std::string_view key) {
  using kind = key_operation::kind;
  if (!operation)
    return refuse_to(who, "scan", {"scan", "0"}, bucket);
  switch (*operation) {
  case kind::get:
    return refuse_to(who, "get", {"get", key}, bucket);
  case kind::put:
    return refuse_to(who, "set", {"set", key, ""}, bucket);
  case kind::remove:
    return refuse_to(who, "del", {"del", key}, bucket);
  case kind::update: // Its command decides.
    break;
  }
  return std::nullopt;
}

std::optional<problem> may_run(const acl::user& who, const protocol::bucket& bucket,
                               const std::vector<std::string>& command) {
  return refuse_to(who, command.front().c_str(), {command.begin(), command.end()}, bucket);
}

} // namespace crema::gateway::http
