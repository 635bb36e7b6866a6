#include "apps/client/client_tls.hpp"

#include "apps/client/redis_url.hpp"
#include "config/tls/credentials.hpp"

#include <CLI/CLI.hpp>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <csignal>
#include <cstring>

#include <unistd.h>

namespace crema::cli {

namespace {

/// Empty authority: no TLS, or the system's authorities for a rediss:// URL.
/// Set while the command line is read, or at the beginning of a command.
tls::files& chosen() {
  static tls::files files;
  return files;
}

/// OpenSSL reports a missing file as "system lib".
std::string tls_file_error(const char* option, const std::string& file) {
  auto error = tls::last_error();
  return option + (" " + file) + ": " + (::access(file.c_str(), R_OK) != 0 ? std::strerror(errno) : error);
}

tls::context_ptr make_context(const tls::files& files, std::string& why) {
  std::signal(SIGPIPE, SIG_IGN); // OpenSSL writes to sockets as to files.
  ERR_clear_error();
  tls::context_ptr context{SSL_CTX_new(TLS_client_method())};
  auto* c = context.get();
  if (c == nullptr || (files.authority.empty() && SSL_CTX_set_default_verify_paths(c) != 1))
    why = "cannot set up TLS: " + tls::last_error();
  else if (!files.authority.empty() && SSL_CTX_load_verify_file(c, files.authority.c_str()) != 1)
    why = tls_file_error("--cacert", files.authority);
  else if (!files.certificate.empty() && SSL_CTX_use_certificate_chain_file(c, files.certificate.c_str()) != 1)
    why = tls_file_error("--cert", files.certificate);
  else if (!files.certificate.empty() && SSL_CTX_use_PrivateKey_file(c, files.key.c_str(), SSL_FILETYPE_PEM) != 1)
    why = tls_file_error("--key", files.key);
  if (!why.empty())
    return nullptr;
  SSL_CTX_set_min_proto_version(c, TLS1_2_VERSION);
  SSL_CTX_set_verify(c, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_mode(c, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(c), X509_V_FLAG_PARTIAL_CHAIN);
  return context;
}

} // namespace

void add_tls_options(CLI::App& command) {
  auto& files = chosen();
  auto* authority = command
                        .add_option("--cacert", files.authority,
                                    "Connect with TLS, and trust this certificate authority (a PEM file)")
                        ->envname("CREMA_CACERT");
  auto* certificate = command.add_option("--cert", files.certificate, "The client certificate")->envname("CREMA_CERT");
  auto* key = command.add_option("--key", files.key, "Private key of the client certificate")->envname("CREMA_KEY");
  certificate->needs(authority)->needs(key);
  key->needs(certificate);
}

void use_tls_of(const config::cluster_config& config) {
  if (uses_tls() || !config.tls || config.tls->clients != tls::use::require)
    return;
  for (const auto& node : config.nodes) {
    auto files = tls::files_of(config, node.name);
    if (::access(files.authority.c_str(), R_OK) != 0)
      continue;
    chosen() = {files.authority, "", ""};
    if (::access(files.key.c_str(), R_OK) != 0)
      continue;
    chosen() = std::move(files);
    return;
  }
}

void forget_tls_options() { chosen() = {}; }

bool uses_tls() { return !chosen().authority.empty() || (url_of_cluster() && url_of_cluster()->tls); }

tls::ssl_ptr connection_by_tls(const std::string& host, std::string& why) {
  static std::string failure;
  static auto context = make_context(chosen(), failure);
  why = failure;
  return context ? connection_in(*context, host) : nullptr;
}

std::string with_tls_cure(const std::string& error, bool is_source) {
  auto says = [&error](const char* words) { return error.contains(words); };
  const std::string option = is_source ? "--source-" : "--";
  if (says("alert certificate required"))
    return "it requires a client certificate: pass one with " + option + "cert and " + option + "key";
  if (says("alert unknown ca") || says("alert bad certificate") || says("alert certificate") ||
      says("alert decrypt error"))
    return "it refuses the client certificate in " + option + "cert: " + error;
  if (says("mismatch"))
    return error + " (use a host name or address that its certificate names)";
  if (says("issuer") || says("self-signed") || says("signature failure"))
    return error + " (" + option + "cacert must name the authority that signed it)";
  return error;
}

tls::context_ptr context_for_other(const tls::files& files, std::string& why) { return make_context(files, why); }

tls::ssl_ptr connection_in(SSL_CTX& context, const std::string& host) {
  tls::ssl_ptr ssl{SSL_new(&context)};
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), host.c_str()) != 1) {
    SSL_set1_host(ssl.get(), host.c_str());
    SSL_set_tlsext_host_name(ssl.get(), host.c_str());
  }
  ERR_clear_error();
  return ssl;
}

} // namespace crema::cli
