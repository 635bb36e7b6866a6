#include "apps/client/redis_url.hpp"

#include "apps/client/socket_address.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"

namespace crema::cli {

namespace {

constexpr uint16_t port_of_redis = 6379;

unexpected bad_url(const std::string& why) {
  return fail("the URL " + why + " (allowed: redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS)");
}

result<std::string> percent_decoded(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      plain += text[i];
      continue;
    }
    auto byte = i + 2 < text.size() ? protocol::parse_whole<uint8_t>(text.substr(i + 1, 2), 16) : std::nullopt;
    if (!byte)
      return bad_url("has a '%' without two hexadecimal digits: write it as %25");
    plain += static_cast<char>(*byte);
    i += 2;
  }
  return plain;
}

result<void> read_url_login(std::string_view text, redis_url& url) {
  if (auto colon = text.find(':'); colon != std::string_view::npos) {
    CREMA_TRY(url.user, percent_decoded(text.substr(0, colon)));
    text.remove_prefix(colon + 1);
  }
  if (!text.empty() || !url.user.empty()) {
    CREMA_TRY(url.password, percent_decoded(text));
  }
  return {};
}

/// @param text "/5", "?db=5", "/" or nothing.
result<void> read_url_db(std::string_view text, redis_url& url) {
  if (text.starts_with("/"))
    text.remove_prefix(1);
  if (text.empty())
    return {};
  if (text.starts_with("?db="))
    text.remove_prefix(4);
  if (text.find_first_of("?&") != std::string_view::npos)
    return bad_url("has options: remove them");
  url.db = protocol::parse_whole<uint16_t>(text);
  return url.db ? result<void>{} : bad_url("does not end with the number of a db");
}

} // namespace

result<redis_url> parse_redis_url(std::string_view text) {
  redis_url url;
  auto scheme = to_lower(text.substr(0, text.find("://")));
  url.tls = scheme == "rediss" || scheme == "valkeys";
  if (!is_url(text) || (!url.tls && scheme != "redis" && scheme != "valkey"))
    return bad_url("does not begin with redis:// or rediss://");
  text.remove_prefix(scheme.size() + 3);
  if (auto at = text.rfind('@'); at != std::string_view::npos) { // The last one: passwords are often pasted unencoded.
    CREMA_CHECK(read_url_login(text.substr(0, at), url));
    text.remove_prefix(at + 1);
  }
  auto host = text.substr(0, text.find_first_of("/?"));
  if (!config::read_address(std::string{host}, url.where, port_of_redis).empty())
    return bad_url("has no valid host, or no port from 1 to 65535");
  CREMA_CHECK(read_url_db(text.substr(host.size()), url));
  return url;
}

result<redis_url> parse_node_url(std::string_view text) {
  auto scheme = to_lower(text.substr(0, text.find("://")));
  if (!is_url(text) || (scheme != "unix" && scheme != "redis+unix"))
    return parse_redis_url(text);
  redis_url url;
  text.remove_prefix(scheme.size() + 3);
  if (auto at = text.rfind("@/"); at != std::string_view::npos && text.front() != '/') {
    CREMA_CHECK(read_url_login(text.substr(0, at), url));
    text.remove_prefix(at + 1);
  }
  auto path = text.substr(0, text.find('?'));
  if (!path.starts_with("/"))
    return fail("the URL has no absolute path (allowed: unix://[[USER]:PASSWORD@]/PATH[?db=DB])");
  CREMA_TRY(url.where, socket_at(path));
  CREMA_CHECK(read_url_db(text.substr(path.size()), url));
  return url;
}

} // namespace crema::cli
