#include "gateway/acl/password_checker.hpp"

#include "gateway/acl/passwords.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace crema::gateway::acl {

namespace {

std::string random_secret() {
  std::random_device random;
  std::string secret;
  for (int i = 0; i < 8; ++i)
    secret += std::to_string(random());
  return secret;
}

} // namespace

password_checker::password_checker() : secret_(random_secret()) {}

std::string password_checker::mark(const std::string& stored, const std::string& digest) const {
  return digest_of(secret_ + stored + digest);
}

bool password_checker::remembers(const user& who, const std::string& digest) const {
  return std::any_of(who.passwords.begin(), who.passwords.end(), [&](const std::string& stored) {
    auto wanted = mark(stored, digest);
    std::lock_guard lock{mutex_};
    return right_.contains(wanted);
  });
}

bool password_checker::is_right(const user& who, const std::string& digest) {
  if (remembers(who, digest)) // Many connections come at once.
    return true;
  return std::ranges::any_of(who.passwords, [&](const std::string& stored) {
    auto tried = mark(stored, digest);
    if (std::lock_guard lock{mutex_}; wrong_.contains(tried))
      return false;
    ++hashes_;
    auto is_fit = try_password(stored, digest);
    if (!is_fit)
      return false;
    std::lock_guard lock{mutex_};
    auto& known = *is_fit ? right_ : wrong_;
    if (known.size() >= remembered_max)
      known.clear();
    known.insert(std::move(tried));
    return *is_fit;
  });
}

} // namespace crema::gateway::acl
