#pragma once

#include "apps/client/resp_client.hpp"
#include "base/result.hpp"
#include "base/similar_names.hpp"

namespace crema::cli {

/// The users of the cluster. Fails if the client may not run ACL USERS.
inline result<name_set> user_names(resp_client& client) {
  auto reply = client.call({"ACL", "USERS"});
  if (!reply || reply->is_error())
    return fail(reply ? without_code(reply->text) : client.error());
  name_set names;
  for (auto& x : reply->elements)
    names.insert(std::move(x.text));
  return names;
}

} // namespace crema::cli
