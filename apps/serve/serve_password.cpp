#include "apps/serve/serve_password.hpp"

#include "gateway/acl/passwords.hpp"
#include "gateway/acl/user_table.hpp"

#include <algorithm>

namespace crema::cli::serving {

namespace acl = gateway::acl;

namespace {

acl::user default_user_of(const protocol::ring& ring) {
  return *acl::user_table{ring.users}.find(acl::user_table::default_name);
}

} // namespace

bool needs_password(const protocol::ring& ring) { return acl::user_table{ring.users}.anonymous_user() == nullptr; }

password_option::password_option(std::string given, const std::optional<std::string>& before)
    : given_(std::move(given)), hash_(before.value_or("")) {
  if (given_.empty() || (!hash_.empty() && acl::fits(hash_, acl::digest_of(given_))))
    return;
  has_changed_ = before.has_value();
  hash_ = acl::stored_password(acl::digest_of(given_));
}

bool password_option::differs_from(const protocol::ring& ring) const {
  auto passwords = default_user_of(ring).passwords;
  return !given_.empty() && std::none_of(passwords.begin(), passwords.end(), [this](const std::string& stored) {
    return stored == hash_ || acl::fits(stored, acl::digest_of(given_));
  });
}

std::optional<protocol::user_change> password_option::change_for(const protocol::ring& ring) const {
  if ((needs_password(ring) && !has_changed_) || !differs_from(ring))
    return std::nullopt;
  auto user = default_user_of(ring);
  user.needs_no_password = false;
  user.passwords = {hash_};
  auto stored = ring.users.find(user.name);
  return protocol::user_change{user.name, stored != ring.users.end() ? stored->second : "", acl::to_words(user)};
}

} // namespace crema::cli::serving
