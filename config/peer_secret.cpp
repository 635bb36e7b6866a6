#include "config/peer_secret.hpp"

#include <fmt/format.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <stdexcept>

namespace crema::config {

peer_secret::opened peer_secret::open(const cluster_config& config) {
  if (config.peers.secret_file.empty())
    return {};
  auto path = (std::filesystem::path{config.file}.parent_path() / config.peers.secret_file).string();
  auto refuse = [&path](const std::string& why) {
    return opened{nullptr,
                  {{"peers.secret_file", path + " " + why,
                    "the same file on all hosts, readable by the node's user; `crema config secret FILE` writes one"}}};
  };
  std::ifstream in{path};
  if (!in)
    return refuse(std::string{"cannot be read: "} + std::strerror(errno));
  std::vector<std::string> secrets;
  for (std::string line; std::getline(in, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.size() >= bytes_min)
      secrets.push_back(line);
    else if (!line.empty())
      return refuse(fmt::format("has a secret of fewer than {} characters", bytes_min));
  }
  if (secrets.empty())
    return refuse("holds no secret");
  return {std::make_shared<const peer_secret>(std::move(secrets), config.peers.secret_required), {}};
}

std::string peer_secret::proof(size_t which, std::string_view challenge) const {
  const auto& key = secrets_.at(which);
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
