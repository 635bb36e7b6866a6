// redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], and rediss:// for TLS, as redis-cli and client libraries take them.
#pragma once

#include "base/result.hpp"
#include "config/address.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::cli {

struct redis_url {
  config::address where; ///< The port is 6379 unless the URL has one.
  bool tls = false;
  std::string user; ///< Empty: the default user.
  std::optional<std::string> password;
  std::optional<uint16_t> db;
};

/// True if the text has the form SCHEME://..., whatever the scheme.
inline bool is_url(std::string_view text) { return text.contains("://"); }

/// Decodes %XX in the user and the password. A single word before the '@' is the password, as for redis-cli.
/// A failure never repeats the URL, which may hold a password.
result<redis_url> parse_redis_url(std::string_view text);

/// Also takes unix://[[USER]:PASSWORD@]/PATH[?db=DB], and redis+unix:// for the same.
result<redis_url> parse_node_url(std::string_view text);

/// The URL that --address has named, if any. Its login and TLS apply to every node that this process connects to.
inline std::optional<redis_url>& url_of_cluster() {
  static std::optional<redis_url> url;
  return url;
}

/// The db in that URL, for a command without --bucket.
inline std::string db_of_url_or(const char* otherwise) {
  const auto& url = url_of_cluster();
  return url && url->db ? std::to_string(*url->db) : otherwise;
}

} // namespace crema::cli
