#include "config/tls/credentials.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <array>
#include <filesystem>
#include <utility>

#include <sys/stat.h>

namespace crema::tls {

namespace {

constexpr std::time_t warn_every_s = 86'400;

std::string path_of(const std::filesystem::path& directory, std::string path, const std::string& node) {
  constexpr std::string_view placeholder = "{node}";
  for (size_t at = 0; (at = path.find(placeholder, at)) != std::string::npos; at += node.size())
    path.replace(at, placeholder.size(), node);
  return (directory / path).lexically_normal().string();
}

/// @returns null, and why, if the files cannot be used.
context_ptr make_context(const files& which, std::string& why) {
  ERR_clear_error();
  context_ptr context{SSL_CTX_new(TLS_method())};
  if (!context || SSL_CTX_use_certificate_chain_file(context.get(), which.certificate.c_str()) != 1 ||
      SSL_CTX_use_PrivateKey_file(context.get(), which.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_load_verify_file(context.get(), which.authority.c_str()) != 1) {
    why = last_error();
    return nullptr;
  }
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_TICKET |
                                         SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(context.get(), 0); // A resumed session would not be checked against today's certificates.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context.get(), 1); // One system call for many records.
  // The file says who is trusted, also if that is no root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  return context;
}

using verification_ptr = std::unique_ptr<X509_STORE_CTX, freed_by<X509_STORE_CTX_free>>;

/// Why nodes that trust the same authority would not accept the certificate; empty: they would.
std::string refusal_by_peers(const files& which) {
  std::string why;
  auto context = make_context(which, why);
  if (!context)
    return why;
  for (auto purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    STACK_OF(X509)* chain = nullptr;
    SSL_CTX_get0_chain_certs(context.get(), static_cast<void*>(&chain));
    verification_ptr verification{X509_STORE_CTX_new()};
    auto* v = verification.get();
    if (v == nullptr || X509_STORE_CTX_init(v, SSL_CTX_get_cert_store(context.get()),
                                            SSL_CTX_get0_certificate(context.get()), chain) != 1)
      return last_error();
    X509_STORE_CTX_set_purpose(v, purpose);
    X509_STORE_CTX_set_flags(v, X509_V_FLAG_PARTIAL_CHAIN);
    if (X509_verify_cert(v) != 1)
      why = X509_verify_cert_error_string(X509_STORE_CTX_get_error(v));
    ERR_clear_error();
  }
  return why;
}

/// Takes over a list that OpenSSL has made.
std::vector<certificate_ptr> owned(STACK_OF(X509) * list) {
  std::vector<certificate_ptr> all;
  while (auto* x = sk_X509_shift(list))
    all.emplace_back(x);
  sk_X509_free(list);
  return all;
}

/// The node's certificate and as many authorities above it as are known, whether or not they are valid.
std::vector<certificate_ptr> chain_of(SSL_CTX* context) {
  STACK_OF(X509)* sent = nullptr;
  SSL_CTX_get0_chain_certs(context, static_cast<void*>(&sent));
  verification_ptr verification{X509_STORE_CTX_new()};
  if (!verification || X509_STORE_CTX_init(verification.get(), SSL_CTX_get_cert_store(context),
                                           SSL_CTX_get0_certificate(context), sent) != 1)
    return {};
  X509_verify_cert(verification.get());
  ERR_clear_error();
  return owned(X509_STORE_CTX_get1_chain(verification.get()));
}

/// Of the node's certificate and the authorities above it, the one that ends first.
chain_end first_end(SSL_CTX* context, const files& which) {
  auto* own = SSL_CTX_get0_certificate(context);
  chain_end first{end_of(own), fmt::format("{} ends on {}: renew it (crema tls add --force)", which.certificate,
                                           date_of(end_of(own)))};
  for (const auto& x : chain_of(context))
    if (auto end = end_of(x.get()); end < first.at)
      first = {end, fmt::format("the authority '{}' above {} ends on {}: replace it", holder_of(x.get()),
                                which.certificate, date_of(end))};
  return first;
}

/// Empty if a hash cannot be computed.
std::vector<std::string> hashes_of_keys(const std::vector<certificate_ptr>& certificates) {
  constexpr size_t kept_bytes = 8;
  std::vector<std::string> all;
  for (const auto& x : certificates) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
    if (X509_pubkey_digest(x.get(), EVP_sha256(), hash.data(), nullptr) != 1)
      return {};
    all.push_back(fmt::format("{:02x}", fmt::join(hash.begin(), hash.begin() + kept_bytes, "")));
  }
  return all;
}

peer_trust trust_of(SSL_CTX* context) {
  constexpr size_t trusted_max = 32; // The lists go to all members.
  peer_trust x;
  if (auto chain = chain_of(context); !chain.empty() && X509_self_signed(chain.back().get(), 0) == 1)
    x.chain = hashes_of_keys(chain);
  if (auto trusted = owned(X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context))); trusted.size() <= trusted_max)
    x.trusted = hashes_of_keys(trusted);
  return x;
}

std::string warning_of(const chain_end& end) { return std::time(nullptr) + renew_before_s < end.at ? "" : end.warning; }

} // namespace

files files_of(const config::cluster_config& config, const std::string& node) {
  auto directory = std::filesystem::path{config.file}.parent_path();
  const auto& s = *config.tls;
  return {path_of(directory, s.authority, node), path_of(directory, s.certificate, node),
          path_of(directory, s.key, node)};
}

check_result check(const settings& how, const files& which, const std::string& node) {
  check_result result;
  auto report = [&result](const char* field, std::string what, std::string allowed) {
    result.problems.push_back({std::string{"tls."} + field, std::move(what), std::move(allowed)});
  };
  std::string why;
  auto authority = read_certificate(which.authority, why);
  if (!authority)
    report("authority", why, "a file with the certificate of the authority; crema tls init makes one");
  auto key = read_key(which.key, why);
  if (!key)
    report("key", why, "the key of tls.certificate, in a file that the node's user can read");
  auto certificate = read_certificate(which.certificate, why);
  if (!certificate) {
    report("certificate", why, "the node's certificate; crema tls init makes one for each node");
    return result;
  }
  if (key && X509_check_private_key(certificate.get(), key.get()) != 1)
    report("key", which.key + " does not fit " + which.certificate, "the key that the certificate was made for");
  ERR_clear_error();
  if (X509_cmp_current_time(X509_get0_notAfter(certificate.get())) < 0)
    report("certificate", fmt::format("{} ended on {}", which.certificate, date_of(end_of(certificate.get()))),
           "one that is valid; crema tls add --force makes a new one");
  else if (X509_cmp_current_time(X509_get0_notBefore(certificate.get())) > 0)
    report("certificate", which.certificate + " is not valid yet", "a valid one; check this machine's clock");
  auto names = names_in(certificate.get());
  if (how.peers != use::off && !contains(names, node))
    report("certificate", fmt::format("{} is for {}, not for {}", which.certificate, in_words(names), node),
           "one with the node's name among its DNS names");
  if (result.problems.empty() && how.peers != use::off)
    if (auto refusal = refusal_by_peers(which); !refusal.empty())
      report("certificate", fmt::format("other nodes would refuse {}: {}", which.certificate, refusal),
             "one that the authority of tls.authority has signed, for servers and clients");
  if (auto context = result.problems.empty() ? make_context(which, why) : nullptr)
    result.warning = warning_of(first_end(context.get(), which));
  return result;
}

credentials::credentials(const settings& how, files which, std::string node)
    : how_(how), files_(std::move(which)), node_(std::move(node)) {}

credentials::opened credentials::open(const config::cluster_config& config, const std::string& node) {
  if (!config.tls || !config.tls->is_on())
    return {nullptr, {}};
  std::shared_ptr<credentials> result{new credentials{*config.tls, files_of(config, node), node}};
  auto found = check(result->how_, result->files_, result->node_);
  if (found.problems.empty())
    if (auto why = result->read(); !why.empty())
      found.problems.push_back({"tls", why, "a matching certificate, key and authority"});
  if (!found.problems.empty())
    return {nullptr, std::move(found.problems)};
  return {std::move(result), {}};
}

std::string credentials::read() {
  seen_ = state_of_files();
  std::string why;
  auto peers = make_context(files_, why);
  auto clients = make_context(files_, why);
  if (!peers || !clients)
    return why;
  SSL_CTX_set_min_proto_version(peers.get(), TLS1_3_VERSION);
  SSL_CTX_set_verify(peers.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  if (how_.client_certificates != use::off) {
    SSL_CTX_set_verify(
        clients.get(),
        SSL_VERIFY_PEER | (how_.client_certificates == use::require ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
    SSL_CTX_set_client_CA_list(clients.get(), SSL_load_client_CA_file(files_.authority.c_str()));
  }
  auto end = first_end(peers.get(), files_);
  auto trust = how_.peers != use::off ? trust_of(peers.get()) : peer_trust{};
  std::lock_guard lock{mutex_};
  end_ = std::move(end);
  trust_ = std::move(trust);
  peers_ = std::move(peers);
  clients_ = std::move(clients);
  return {};
}

ssl_ptr credentials::connection(role other) const {
  std::lock_guard lock{mutex_};
  return ssl_ptr{SSL_new((other == role::peer ? peers_ : clients_).get())};
}

std::time_t credentials::ends_at() const {
  std::lock_guard lock{mutex_};
  return end_.at;
}

peer_trust credentials::trust() const {
  std::lock_guard lock{mutex_};
  return trust_;
}

std::vector<std::string> credentials::state_of_files() const {
  std::vector<std::string> result;
  for (const auto& file : {files_.authority, files_.certificate, files_.key}) {
    struct stat s{};
    result.push_back(::stat(file.c_str(), &s) != 0
                         ? ""
                         : fmt::format("{} {} {}.{}", s.st_ino, s.st_size, s.st_mtim.tv_sec, s.st_mtim.tv_nsec));
  }
  return result;
}

std::optional<credentials::news> credentials::refresh() {
  auto state = state_of_files();
  auto settled = std::exchange(last_look_, state) == state; // Else somebody may be writing the second of three files.
  if (state != seen_) {
    if (!settled)
      return std::nullopt;
    auto found = check(how_, files_, node_);
    auto why = found.problems.empty() ? read() : config::to_string("tls", found.problems.front());
    seen_ = std::move(state); // Told once.
    has_unusable_files_ = !why.empty();
    if (!why.empty())
      return news{"the new certificate cannot be used, and the old one stays: " + why, true};
    warned_ = 0;
    return news{fmt::format("{} was read again", files_.certificate)};
  }
  auto now = std::time(nullptr);
  if (now - warned_ < warn_every_s)
    return std::nullopt;
  warned_ = now;
  auto warning = warning_of(end_);
  return warning.empty() ? std::nullopt : std::optional{news{std::move(warning), true}};
}

} // namespace crema::tls
