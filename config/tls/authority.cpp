#include "config/tls/authority.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>
#include <stdexcept>

#include <arpa/inet.h>

namespace crema::tls {

namespace {

using bio_ptr = std::unique_ptr<BIO, freed_by<BIO_free_all>>;
using extension_ptr = std::unique_ptr<X509_EXTENSION, freed_by<X509_EXTENSION_free>>;

constexpr long clock_slack_s = 3600; // Between machines whose clocks differ.

/// Nothing here depends on what a user gives: a failure is one of the machine, such as no memory.
void expect(bool done) {
  if (!done)
    throw std::runtime_error("OpenSSL cannot make a certificate: " + last_error());
}

key_ptr new_key() {
  key_ptr key{EVP_EC_gen("P-256")};
  expect(key != nullptr);
  return key;
}

certificate_ptr begin_certificate(const std::string& name, int days, EVP_PKEY* key) {
  certificate_ptr result{X509_new()};
  auto* x = result.get();
  std::array<unsigned char, 16> serial{};
  expect(x != nullptr && RAND_bytes(serial.data(), serial.size()) == 1);
  serial[0] &= 0x7f; // Positive.
  std::unique_ptr<BIGNUM, freed_by<BN_free>> number{BN_bin2bn(serial.data(), serial.size(), nullptr)};
  expect(number && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(x)) != nullptr);
  expect(X509_set_version(x, X509_VERSION_3) == 1 && X509_set_pubkey(x, key) == 1 &&
         X509_gmtime_adj(X509_getm_notBefore(x), -clock_slack_s) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(x), days, 0, nullptr) != nullptr &&
         X509_NAME_add_entry_by_NID(X509_get_subject_name(x), NID_commonName, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(name.data()), static_cast<int>(name.size()),
                                    -1, 0) == 1);
  return result;
}

void add(X509* x, X509* issuer, int what, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, x, nullptr, nullptr, 0);
  extension_ptr extension{X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str())};
  expect(extension && X509_add_ext(x, extension.get(), -1) == 1);
}

bool is_address(const std::string& host) {
  std::array<unsigned char, 16> bytes{};
  return ::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1;
}

std::string alternative_names(const holder& whom) {
  std::vector<std::string> all{"DNS:" + whom.name};
  for (const auto& host : whom.hosts)
    if (auto name = (is_address(host) ? "IP:" : "DNS:") + host; !contains(all, name))
      all.push_back(std::move(name));
  return joined(all, ",");
}

template <class Write>
std::string in_pem(Write write) {
  bio_ptr out{BIO_new(BIO_s_mem())};
  expect(out && write(out.get()) == 1);
  char* text = nullptr;
  auto size = BIO_get_mem_data(out.get(), &text);
  return {text, static_cast<size_t>(size)};
}

issued to_pem(X509* certificate, EVP_PKEY* key) {
  return {in_pem([&](BIO* out) { return PEM_write_bio_X509(out, certificate); }),
          in_pem([&](BIO* out) { return PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr); })};
}

} // namespace

authority authority::create(const std::string& name, int days) {
  auto key = new_key();
  auto certificate = begin_certificate(name, days, key.get());
  auto* x = certificate.get();
  expect(X509_set_issuer_name(x, X509_get_subject_name(x)) == 1);
  add(x, x, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  add(x, x, NID_key_usage, "critical,keyCertSign,cRLSign");
  add(x, x, NID_subject_key_identifier, "hash");
  expect(X509_sign(x, key.get(), EVP_sha256()) > 0);
  return {std::move(certificate), std::move(key)};
}

std::optional<authority> authority::load(const std::string& certificate, const std::string& key, std::string& why) {
  auto x = read_certificate(certificate, why);
  auto k = x ? read_key(key, why) : nullptr;
  if (!k)
    return std::nullopt;
  if (X509_check_private_key(x.get(), k.get()) != 1 || X509_check_ca(x.get()) == 0) {
    ERR_clear_error();
    why = key + " and " + certificate + " are not an authority: the key does not match, or the certificate is not a CA";
    return std::nullopt;
  }
  return authority{std::move(x), std::move(k)};
}

issued authority::to_pem() const { return tls::to_pem(certificate_.get(), key_.get()); }

issued authority::issue(const holder& whom, int days) const {
  auto key = new_key();
  auto certificate = begin_certificate(whom.name, days, key.get());
  auto* x = certificate.get();
  expect(X509_set_issuer_name(x, X509_get_subject_name(certificate_.get())) == 1);
  add(x, certificate_.get(), NID_basic_constraints, "critical,CA:FALSE");
  add(x, certificate_.get(), NID_key_usage, "critical,digitalSignature");
  add(x, certificate_.get(), NID_ext_key_usage, whom.is_node ? "serverAuth,clientAuth" : "clientAuth");
  if (whom.is_node)
    add(x, certificate_.get(), NID_subject_alt_name, alternative_names(whom));
  add(x, certificate_.get(), NID_subject_key_identifier, "hash");
  add(x, certificate_.get(), NID_authority_key_identifier, "keyid");
  expect(X509_sign(x, key_.get(), EVP_sha256()) > 0);
  return tls::to_pem(x, key.get());
}

} // namespace crema::tls
