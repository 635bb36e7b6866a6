// A configuration for TLS with its authority and certificates, in a directory of its own.
#pragma once

#include "config/cluster_config.hpp"
#include "config/tls/authority.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

namespace crema::test {

class certificates {
public:
  certificates() : path_(::testing::TempDir() + "crema-tls-XXXXXX"), authority_(tls::authority::create("test", 1000)) {
    if (::mkdtemp(path_.data()) == nullptr)
      std::abort();
    std::filesystem::create_directory(path_ + "/tls");
    write("ca", authority_.to_pem());
  }
  certificates(const certificates&) = delete;
  certificates& operator=(const certificates&) = delete;
  ~certificates() {
    std::error_code code;
    std::filesystem::remove_all(path_, code);
  }

  tls::issued issue(const tls::holder& whom, int days = 100) const { return authority_.issue(whom, days); }
  void add(const std::string& node, int days = 100) const { write(node, issue({node, {"127.0.0.1"}}, days)); }
  void add_client(const std::string& name) const { write(name, issue({name, {}, false})); }
  tls::issued read(const std::string& name) const {
    std::ostringstream certificate, key;
    certificate << std::ifstream{file(name, ".crt")}.rdbuf();
    key << std::ifstream{file(name, ".key")}.rdbuf();
    return {certificate.str(), key.str()};
  }
  void write(const std::string& name, const tls::issued& x) const {
    std::ofstream{file(name, ".crt")} << x.certificate;
    std::ofstream{file(name, ".key")} << x.key;
  }
  std::string file(const std::string& name, const char* extension) const { return path_ + "/tls/" + name + extension; }

  /// Lets the configuration use them.
  config::cluster_config used_in(config::cluster_config config, const tls::settings& how = {}) const {
    config.file = path_ + "/cluster.json";
    config.tls = how;
    return config;
  }

private:
  std::string path_;
  tls::authority authority_;
};

} // namespace crema::test
