#include "config/tls/certificate.hpp"

#include "base/containers.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

namespace crema::tls {

namespace {

using file_ptr = std::unique_ptr<std::FILE, freed_by<std::fclose>>;
using names_ptr = std::unique_ptr<GENERAL_NAMES, freed_by<GENERAL_NAMES_free>>;

/// Keys with a password are refused: nobody is there to type it.
int no_password(char*, int, int, void*) { return -1; }

template <class T, class Read>
T read_pem(const std::string& file, const char* what, std::string& why, Read read) {
  // NOLINTNEXTLINE(clang-analyzer-unix.Stream): the analyzer does not look into std::unique_ptr.
  file_ptr in{std::fopen(file.c_str(), "re")};
  if (!in) {
    why = file + " cannot be read: " + std::strerror(errno);
    return nullptr;
  }
  ERR_clear_error();
  T result{read(in.get())};
  if (!result)
    why = file + " has no " + what;
  ERR_clear_error();
  return result;
}

std::string text_of(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)), static_cast<size_t>(ASN1_STRING_length(text))};
}

} // namespace

certificate_ptr read_certificate(const std::string& file, std::string& why) {
  return read_pem<certificate_ptr>(file, "certificate in PEM", why,
                                   [](std::FILE* in) { return PEM_read_X509(in, nullptr, no_password, nullptr); });
}

key_ptr read_key(const std::string& file, std::string& why) {
  return read_pem<key_ptr>(file, "private key in PEM without a password", why,
                           [](std::FILE* in) { return PEM_read_PrivateKey(in, nullptr, no_password, nullptr); });
}

std::vector<std::string> names_in(const X509* certificate) {
  std::vector<std::string> names;
  names_ptr all{static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr))};
  for (int i = 0; all && i < sk_GENERAL_NAME_num(all.get()); ++i)
    if (const auto* name = sk_GENERAL_NAME_value(all.get(), i); name->type == GEN_DNS)
      names.push_back(text_of(name->d.dNSName));
  return names;
}

std::string holder_of(const X509* certificate) {
  auto* subject = X509_get_subject_name(certificate);
  if (auto at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1); at >= 0)
    return text_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  auto names = names_in(certificate);
  return names.empty() ? "" : names.front();
}

std::string objection_to(const X509* certificate, const std::string& node) {
  if (certificate == nullptr)
    return "it shows no certificate";
  // A client's certificate is of the same authority, but not for servers.
  if (X509_check_purpose(const_cast<X509*>(certificate), X509_PURPOSE_SSL_SERVER, 0) != 1)
    return fmt::format("it shows the certificate of a client, {}", holder_of(certificate));
  auto names = names_in(certificate);
  if (node.empty() ? !names.empty() : contains(names, node))
    return {};
  return fmt::format("its certificate is for {}, not for {}", in_words(names), node.empty() ? "a node" : node);
}

std::string in_words(const std::vector<std::string>& names) {
  return names.empty() ? "no DNS name" : fmt::format("{}", fmt::join(names, ", "));
}

std::time_t end_of(const X509* certificate) {
  std::tm end{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 ? ::timegm(&end) : 0;
}

std::string date_of(std::time_t time) { return fmt::format("{:%Y-%m-%d}", fmt::gmtime(time)); }

std::string last_error() {
  auto code = ERR_peek_last_error();
  const auto* reason = ERR_reason_error_string(code);
  ERR_clear_error();
  return reason != nullptr ? reason : code != 0 ? "error " + std::to_string(code) : "the connection was closed";
}

} // namespace crema::tls
