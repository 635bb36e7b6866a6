#include "config/peer_secret.hpp"

#include "base/hex.hpp"
#include "base/saved_text.hpp"
#include "base/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <stdexcept>

namespace crema::config {

namespace {

std::string_view without_trailing_blanks(std::string_view line) {
  return line.substr(0, line.find_last_not_of(" \t\r") + 1);
}

} // namespace

peer_secret::opened peer_secret::open(const cluster_config& config) {
  if (config.peers.secret_file.empty())
    return {};
  auto secrets = read(file_of(config));
  if (!secrets)
    return {nullptr,
            {{"peers.secret_file", secrets.error().text,
              "the same file on all hosts, readable by the node's user; `crema config secret FILE` writes one"}}};
  return {std::make_shared<const peer_secret>(std::move(*secrets), config.peers.secret_required), {}};
}

std::string peer_secret::file_of(const cluster_config& config) {
  const auto& name = config.peers.secret_file;
  return name.empty() ? "" : (std::filesystem::path{config.file}.parent_path() / name).string();
}

result<peer_secret::keys> peer_secret::read(const std::string& path) {
  std::ifstream in{path};
  if (!in)
    return fail(path + " cannot be read: " + std::strerror(errno));
  std::ostringstream text;
  text << in.rdbuf();
  auto secrets = parse(text.str());
  return secrets ? secrets : fail(path + " " + secrets.error().text);
}

std::vector<std::string> peer_secret::fingerprints() const {
  constexpr size_t bytes = 8;
  std::vector<std::string> all;
  all.reserve(keys_.secrets.size());
  for (size_t i = 0; i < keys_.secrets.size(); ++i)
    all.push_back(hex_of(proof(i, "fingerprint").substr(0, bytes)));
  return all;
}

result<peer_secret::keys> peer_secret::parse(std::string_view text) {
  keys x;
  CREMA_TRY(auto lines, secret_lines(text));
  for (const auto& line : lines) {
    if (without_trailing_blanks(line.text).size() < bytes_min)
      return fail(fmt::format("has a secret of fewer than {} characters in line {}", bytes_min, line.number));
    x.secrets.emplace_back(without_blanks(line.text));
  }
  if (x.secrets.empty())
    return fail("holds no secret: it is empty, or has only comments");
  for (auto line : crema::split(text, '\n'))
    if (line = without_trailing_blanks(line); line.size() >= bytes_min && !contains(x.secrets, line))
      x.former.emplace_back(line);
  return x;
}

std::vector<size_t> peer_secret::offered() const {
  auto has_first = [this](const std::string& key) { return key.contains(keys_.secrets.front()); };
  auto found = std::find_if(keys_.former.begin(), keys_.former.end(), has_first);
  if (found == keys_.former.end())
    return {0};
  return {0, keys_.secrets.size() + static_cast<size_t>(found - keys_.former.begin())};
}

std::string peer_secret::generate() {
  auto bytes = random_bytes(proof_bytes);
  return fmt::format("{:02x}", fmt::join(std::vector<unsigned char>(bytes.begin(), bytes.end()), ""));
}

std::string peer_secret::proof(size_t which, std::string_view challenge) const {
  const auto& key = which < count(false) ? keys_.secrets[which] : keys_.former.at(which - count(false));
  std::string digest(proof_bytes, '\0');
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(challenge.data()), challenge.size(),
           reinterpret_cast<unsigned char*>(digest.data()), nullptr) == nullptr)
    throw std::runtime_error{"HMAC-SHA256 is not available"};
  return digest;
}

std::string random_bytes(size_t count) {
  std::string bytes(count, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) != 1)
    throw std::runtime_error{"the system has no random numbers: check that /dev/urandom is readable"};
  return bytes;
}

} // namespace crema::config
