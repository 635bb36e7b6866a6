#include "apps/backup/target/s3_client.hpp"

#include "apps/backup/target/s3_text.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"

#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/evp.h>

#include <random>
#include <set>
#include <thread>

namespace crema::cli {

namespace {

std::vector<unsigned char> digest_of(std::string_view bytes, const EVP_MD* kind) {
  std::vector<unsigned char> digest(EVP_MAX_MD_SIZE);
  unsigned int size = 0;
  EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, kind, nullptr);
  digest.resize(size);
  return digest;
}

/// The server should refuse a body that does not match its checksums. Some servers verify only one of the two.
std::vector<std::string> headers_of(const s3_request& x, const s3_settings& settings) {
  auto headers = x.headers;
  headers.push_back(fmt::format("x-amz-content-sha256: {:02x}", fmt::join(digest_of(x.body, EVP_sha256()), "")));
  if (x.former_etag)
    headers.push_back(x.former_etag->empty() ? "If-None-Match: *" : "If-Match: " + *x.former_etag);
  if (!settings.session_token.empty())
    headers.push_back("x-amz-security-token: " + settings.session_token);
  if (x.method == "PUT" || x.method == "POST")
    headers.emplace_back(x.method == "POST" && !x.body.empty() ? "Content-Type: application/xml"
                                                               : "Content-Type: application/octet-stream");
  if (auto md5 = digest_of(x.body, EVP_md5()); x.method == "PUT" && !md5.empty()) { // FIPS mode has no MD5.
    unsigned char base64[32] = {};
    auto size = EVP_EncodeBlock(base64, md5.data(), static_cast<int>(md5.size()));
    headers.push_back("Content-MD5: " + std::string(base64, base64 + size));
  }
  return headers;
}

/// The URL is in the canonical form of Signature Version 4, in which a parameter without a value has its "=" too.
std::string request_url(const s3_request& x, const s3_settings& settings) {
  auto url = settings.bucket_url + "/" + (x.name ? percent_encoded(settings.prefix + *x.name, "/") : "");
  auto query = joined(x.query, "&", [](const auto& p) { return p.first + "=" + percent_encoded(p.second); });
  return query.empty() ? url : url + "?" + query;
}

size_t on_body(char* bytes, size_t /*one*/, size_t size, void* reply) {
  auto& body = static_cast<s3_reply*>(reply)->body;
  if (body.size() + size > s3_reply_bytes_max)
    return 0;
  body.append(bytes, size);
  return size;
}

size_t on_header(char* bytes, size_t /*one*/, size_t size, void* reply) {
  std::string_view line{bytes, size};
  line = line.substr(0, line.find_last_not_of(" \r\n") + 1);
  if (auto colon = line.find(':'); colon != std::string_view::npos)
    static_cast<s3_reply*>(reply)->headers[to_lower(line.substr(0, colon))] =
        line.substr(std::min(line.find_first_not_of(' ', colon + 1), line.size()));
  return size;
}

int on_progress(void* is_cancelled, curl_off_t /*unused*/, curl_off_t /*unused*/, curl_off_t /*unused*/,
                curl_off_t /*unused*/) {
  return *static_cast<std::atomic<bool>*>(is_cancelled) ? 1 : 0;
}

bool is_passing_error(long status, const std::string& code) {
  static const std::set<std::string> codes{"BadDigest",
                                           "ConditionalRequestConflict",
                                           "IncompleteBody",
                                           "InternalError",
                                           "OperationAborted",
                                           "RequestTimeout",
                                           "ServiceUnavailable",
                                           "SlowDown",
                                           "XAmzContentSHA256Mismatch"};
  return (status >= 500 && status != 501) || status == 408 || status == 429 || codes.contains(code);
}

const char* advice_for(long status, const std::string& code) {
  if (status / 100 == 3 || code == "AuthorizationHeaderMalformed")
    return " (check AWS_REGION and AWS_ENDPOINT_URL)";
  return code == "NoSuchBucket" ? " (create the bucket first)" : "";
}

} // namespace

s3_client::s3_client(s3_settings settings, std::chrono::seconds silence_max)
    : settings_(std::move(settings)), silence_max_(silence_max), curl_(curl_easy_init(), curl_easy_cleanup) {}

result<s3_reply> s3_client::send(s3_request x) {
  for (uint32_t attempts = 1;; ++attempts) {
    if (auto allowed = x.guard ? x.guard() : result<void>{}; !allowed) {
      is_down_ = true;
      return unexpected{allowed.error()};
    }
    auto reply = attempt(x);
    auto may_pass = !reply && reply.error().is_passing;
    if (may_pass && !is_down_ && attempts < settings_.attempts_max && pause_after(attempts))
      continue;
    is_down_ = may_pass;
    if (reply)
      return std::move(*reply);
    return fail(fmt::format("{}: {} failed{}: {}", settings_.url_of(x.name.value_or("")), x.name ? x.method : "listing",
                            attempts > 1 ? fmt::format(" {} times", attempts) : "", reply.error().text));
  }
}

/// @returns false if the user has interrupted the pause.
bool s3_client::pause_after(uint32_t attempts) const {
  constexpr std::chrono::milliseconds step{25};
  std::random_device random;
  auto steps = std::min(4U << std::min(attempts - 1, 6U), 200U); // From 100 ms to 5 s, give or take a quarter.
  for (auto left = steps * 3 / 4 + random() % (steps / 2 + 1); left > 0; --left) {
    if (interrupted() || is_cancelled_)
      return false;
    std::this_thread::sleep_for(step);
  }
  return true;
}

std::expected<s3_reply, s3_client::attempt_failure> s3_client::attempt(s3_request& x) {
  auto reply = transfer(x);
  if (!reply)
    return reply;
  if (x.method == "PUT" && reply->is_success() && has_stored_other_bytes(x, *reply)) {
    if (x.former_etag)
      x.former_etag = reply->headers["etag"];
    return std::unexpected(attempt_failure{"the server has stored other bytes than were sent", true});
  }
  const auto& expected = x.expected_errors;
  // The completion of an upload can report an error after the status 200.
  if (reply->is_success() ? x.root.empty() || reply->body.contains("</" + x.root + ">")
                          : contains(expected, reply->status))
    return reply;
  auto code = xml_text(reply->body, "Code"), message = xml_text(reply->body, "Message");
  auto text = !code.empty() ? " " + code + ": " + message : reply->is_success() ? ", but no whole reply of S3" : "";
  return std::unexpected(
      attempt_failure{fmt::format("HTTP {}{}{}", reply->status, harmless(without_secrets(text).substr(0, 400)),
                                  advice_for(reply->status, code)),
                      is_passing_error(reply->status, code) || (reply->is_success() && code.empty())});
}

/// Some servers verify no checksum, but reply with the MD5 of what they have got. The first PUT of a run, which is that
/// of its lock, shows whether this server does. Encryption with managed keys makes the ETag something else.
bool s3_client::has_stored_other_bytes(const s3_request& x, s3_reply& reply) {
  auto md5 = fmt::format("\"{:02x}\"", fmt::join(digest_of(x.body, EVP_md5()), ""));
  auto etag = to_lower(reply.headers["etag"]);
  const auto& encryption = reply.headers["x-amz-server-side-encryption"];
  has_md5_etags_ = has_md5_etags_ || etag == md5;
  return has_md5_etags_ && (encryption.empty() || encryption == "AES256") && etag.size() == md5.size() && etag != md5;
}

/// A server may quote the request in its error.
std::string s3_client::without_secrets(std::string text) const {
  constexpr std::string_view mask = "***";
  for (const auto* secret : {&settings_.session_token, &settings_.secret, &settings_.key_id})
    for (auto at = text.find(*secret); !secret->empty() && at != std::string::npos;
         at = text.find(*secret, at + mask.size()))
      text.replace(at, secret->size(), mask);
  return text;
}

/// Follows no redirect, so that the credentials reach only the configured server.
std::expected<s3_reply, s3_client::attempt_failure> s3_client::transfer(const s3_request& x) {
  constexpr long transfer_s_max = 900;
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers{nullptr, curl_slist_free_all};
  for (const auto& line : headers_of(x, settings_))
    headers.reset(curl_slist_append(headers.release(), line.c_str()));
  s3_reply reply;
  auto code = curl_ ? CURLE_OK : CURLE_FAILED_INIT;
  auto set = [&](CURLoption option, auto value) {
    code = code != CURLE_OK ? code : curl_easy_setopt(curl_.get(), option, value);
  };
  if (curl_)
    curl_easy_reset(curl_.get()); // The connection stays.
  set(CURLOPT_URL, request_url(x, settings_).c_str());
  set(CURLOPT_CUSTOMREQUEST, x.method.c_str());
  set(CURLOPT_NOBODY, x.method == "HEAD" ? 1L : 0L);
  if (x.method == "PUT" || x.method == "POST") {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(x.body.size()));
    set(CURLOPT_POSTFIELDS, x.body.empty() ? "" : x.body.data());
  }
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(CURLOPT_USERAGENT, "crema/" CREMA_VERSION);
  set(CURLOPT_AWS_SIGV4, ("aws:amz:" + settings_.region + ":s3").c_str());
  set(CURLOPT_USERNAME, settings_.key_id.c_str());
  set(CURLOPT_PASSWORD, settings_.secret.c_str());
  if (settings_.bucket_url.starts_with("http://")) // The proxy of http_proxy could read the backup and the token.
    set(CURLOPT_PROXY, "");
  if (!settings_.ca_bundle.empty())
    set(CURLOPT_CAINFO, settings_.ca_bundle.c_str());
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_CONNECTTIMEOUT, long{silence_max_.count()});
  set(CURLOPT_LOW_SPEED_TIME, long{silence_max_.count()});
  set(CURLOPT_LOW_SPEED_LIMIT, 1L);
  set(CURLOPT_TIMEOUT, transfer_s_max);
  set(CURLOPT_WRITEFUNCTION, on_body);
  set(CURLOPT_WRITEDATA, &reply);
  set(CURLOPT_HEADERFUNCTION, on_header);
  set(CURLOPT_HEADERDATA, &reply);
  set(CURLOPT_XFERINFOFUNCTION, on_progress);
  set(CURLOPT_XFERINFODATA, &is_cancelled_);
  set(CURLOPT_NOPROGRESS, 0L);
  if (code == CURLE_OK)
    code = curl_easy_perform(curl_.get());
  if (code == CURLE_OK)
    code = curl_easy_getinfo(curl_.get(), CURLINFO_RESPONSE_CODE, &reply.status);
  if (code == CURLE_OK)
    return reply;
  if (code == CURLE_WRITE_ERROR)
    return std::unexpected(attempt_failure{"the reply is too long", false});
  if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
    return std::unexpected(attempt_failure{
        "the server's certificate cannot be verified (AWS_CA_BUNDLE names a file of trusted certificates)", false});
  return std::unexpected(attempt_failure{curl_easy_strerror(code), code != CURLE_URL_MALFORMAT});
}

result<void> s3_client::for_each_page(s3_request x, const std::map<std::string, std::string>& markers,
                                      const std::function<void(std::string_view page)>& visit) {
  for (std::set<decltype(x.query)> asked; asked.insert(x.query).second;) {
    CREMA_TRY(auto page, send(x));
    if (!page.is_success())
      return {};
    visit(page.body);
    if (xml_text(page.body, "IsTruncated") != "true")
      return {};
    for (const auto& [element, parameter] : markers)
      if (auto marker = xml_text(page.body, element); !marker.empty())
        x.query[parameter] = marker;
  }
  return fail(settings_.url_of("") + ": listing failed: the server does not advance to the next page");
}

result<std::vector<s3_entry>> s3_client::list(const std::string& folder) {
  auto prefix = settings_.prefix + (folder.empty() ? "" : folder + "/");
  s3_request request{"GET", std::nullopt, {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}}};
  request.root = "ListBucketResult";
  std::vector<s3_entry> entries;
  CREMA_CHECK(for_each_page(request, {{"NextContinuationToken", "continuation-token"}}, [&](std::string_view page) {
    for (auto [element, field] : {std::pair{"Contents", "Key"}, std::pair{"CommonPrefixes", "Prefix"}})
      for (auto x : xml_elements(page, element))
        if (auto key = xml_text(x, field); key.size() > prefix.size()) // Some tools store the folder as an object.
          entries.push_back(
              {key.substr(prefix.size(), key.find('/', prefix.size()) - prefix.size()), xml_text(x, "LastModified")});
  }));
  return entries;
}

result<void> s3_client::remove(const std::string& name, std::function<result<void>()> guard) {
  s3_request request{"DELETE", name};
  request.expected_errors = {404};
  request.guard = std::move(guard);
  CREMA_CHECK(send(request));
  return {};
}

} // namespace crema::cli
