// Signed requests to one bucket of an S3 server, repeated with growing pauses after a passing failure. A request may
// therefore arrive more than once. One thread at a time may use a client.
#pragma once

#include "apps/backup/target/s3_settings.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace crema::cli {

/// The most bytes of a reply.
constexpr size_t s3_reply_bytes_max = size_t{64} << 20;

struct s3_request {
  std::string method;
  std::optional<std::string> name;            ///< Below the prefix. Nothing: the request is about the bucket.
  std::map<std::string, std::string> query{}; ///< Sorted, because libcurl before 8.3 signs it as it is.
  std::string_view body{};
  std::vector<std::string> headers{};
  /// The ETag that the object must have before a PUT; empty: it must not exist. Nothing: no condition.
  std::optional<std::string> former_etag{};
  std::vector<long> expected_errors{}; ///< HTTP statuses that the caller handles.
  std::string root{};                  ///< The element that a whole reply ends with. Empty: the reply is no XML.
  /// Called before each attempt, which is not made if it fails.
  std::function<result<void>()> guard{};
};

struct s3_reply {
  long status = 0;
  std::map<std::string, std::string> headers; ///< With names in lower case.
  std::string body;

  bool is_success() const { return status / 100 == 2; }
};

struct s3_entry {
  std::string name; ///< Within the listed folder.
  std::string modified;
};

class s3_client {
public:
  /// @param silence_max an attempt fails if no byte moves for so long.
  s3_client(s3_settings settings, std::chrono::seconds silence_max);

  const s3_settings& settings() const { return settings_; }

  /// @returns a success, or one of the expected errors.
  result<s3_reply> send(s3_request x);
  /// Sends a request for each page of a listing. @param markers the elements of a truncated page that say where the
  /// next one begins, each with its query parameter.
  result<void> for_each_page(s3_request x, const std::map<std::string, std::string>& markers,
                             const std::function<void(std::string_view page)>& visit);
  /// The objects and folders directly in a folder.
  result<std::vector<s3_entry>> list(const std::string& folder);
  /// A missing object is no error.
  result<void> remove(const std::string& name, std::function<result<void>()> guard = {});

  /// Fails the current request and all later ones. Any thread may call it.
  void cancel() { is_cancelled_ = true; }

private:
  struct attempt_failure {
    std::string text;
    bool is_passing;
  };
  std::expected<s3_reply, attempt_failure> attempt(s3_request& x);
  bool has_stored_other_bytes(const s3_request& x, s3_reply& reply);
  std::expected<s3_reply, attempt_failure> transfer(const s3_request& x);
  bool pause_after(uint32_t attempts) const;
  std::string without_secrets(std::string text) const;

  s3_settings settings_;
  std::chrono::seconds silence_max_;
  std::unique_ptr<void, void (*)(void*)> curl_;
  std::atomic<bool> is_cancelled_{false};
  /// The last request was given up. The next gets only one, so that cleaning up does not wait again.
  bool is_down_ = false;
  bool has_md5_etags_ = false; ///< The ETag of an earlier PUT was the MD5 of its body.
};

} // namespace crema::cli
