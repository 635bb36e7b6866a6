#include "gateway/acl/passwords.hpp"

#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <crypt.h>
#include <memory>
#include <system_error>

namespace crema::gateway::acl {

namespace {

constexpr std::string_view method = "$y$"; // yescrypt

std::string hashed(const std::string& digest, const char* setting) {
  auto data = std::make_unique<crypt_data>();
  const auto* result = ::crypt_r(digest.c_str(), setting, data.get());
  return result != nullptr && result[0] != '*' ? result : "";
}

} // namespace

std::string digest_of(std::string_view password) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), digest.data());
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

bool is_digest(std::string_view text) {
  return text.size() == size_t{2} * SHA256_DIGEST_LENGTH &&
         std::all_of(text.begin(), text.end(), [](char x) { return (x >= '0' && x <= '9') || (x >= 'a' && x <= 'f'); });
}

std::string stored_password(const std::string& digest) {
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  if (::crypt_gensalt_rn(method.data(), 0, nullptr, 0, setting.data(), setting.size()) == nullptr)
    throw std::system_error(errno, std::generic_category(), "a password cannot be hashed");
  auto result = hashed(digest, setting.data());
  if (result.empty())
    throw std::system_error(errno, std::generic_category(), "a password cannot be hashed");
  return result;
}

bool is_stored_password(const std::string& text) {
  return text.starts_with(method) && ::crypt_checksalt(text.c_str()) == CRYPT_SALT_OK;
}

std::optional<bool> try_password(const std::string& stored, const std::string& digest) {
  auto result = hashed(digest, stored.c_str());
  if (result.empty())
    return std::nullopt;
  return result.size() == stored.size() && CRYPTO_memcmp(result.data(), stored.data(), stored.size()) == 0;
}

bool fits(const std::string& stored, const std::string& digest) { return try_password(stored, digest).value_or(false); }

} // namespace crema::gateway::acl
