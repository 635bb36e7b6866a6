// Where an S3 target is, and how requests to it are signed. The values come from the URL, the AWS_* variables and the
// two files of the AWS tools, and from nowhere else. No error quotes a value, since errors end up in logs.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace crema::cli {

struct s3_settings {
  std::string bucket;
  std::string prefix;     ///< Empty, or ends with a slash.
  std::string bucket_url; ///< "https://host/bucket" or "https://bucket.host"
  std::string region;
  std::string key_id, secret, session_token;
  std::string ca_bundle;      ///< Empty: the system's certificates.
  uint32_t attempts_max = 10; ///< For each request. The pauses between ten add up to about 20 seconds.

  /// "s3://bucket/prefix/name"
  std::string url_of(const std::string& name) const;
};

/// @param place what follows "s3://".
result<s3_settings> read_s3_settings(std::string_view place);

} // namespace crema::cli
