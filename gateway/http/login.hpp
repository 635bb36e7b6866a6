// Who asks over HTTP: the header Authorization (Basic, RFC 7617) or the client's certificate, with the users of the
// cluster (gateway/acl).
#pragma once

#include "gateway/context/environment.hpp"
#include "gateway/http/exchange.hpp"
#include "gateway/http/key_operation.hpp"
#include "gateway/http/node_calls.hpp"
#include "gateway/http/problem.hpp"
#include "gateway/http/routes.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace crema::gateway::http {

/// Somebody, or why nobody.
using client = std::variant<acl::user_ptr, problem>;

class login {
public:
  login(resp::environment& env, node_calls& node) : env_(env), node_(node) {}

  /// What can be told without looking at a password: nothing, if it is to be looked at.
  std::optional<client> known(const exchange& of) const;
  /// Calls `then` at once or, if the password has to be looked at, later.
  void identify(const exchange& of, const std::function<void(client)>& then);

private:
  resp::environment& env_;
  node_calls& node_; // Brings what the poller for passwords says back to the server's loop.
};

/// For a request that goes on for long: its user as it is now. A user that is deleted or disabled, or whose passwords
/// have all been replaced, has no rights, because no CLIENT KILL ends an HTTP request.
acl::user_ptr present_user(const resp::environment& env, const acl::user& who);
/// @returns why `who` may not see this page.
std::optional<problem> may_see(const acl::user& who, page what);
/// ... do this with a key. @param operation nothing: a listing.
std::optional<problem> may_use(const acl::user& who, const protocol::bucket& bucket,
                               std::optional<key_operation::kind> operation, std::string_view key);
/// @returns why `who` may not run this Redis command.
std::optional<problem> may_run(const acl::user& who, const protocol::bucket& bucket,
                               const std::vector<std::string>& command);

} // namespace crema::gateway::http
