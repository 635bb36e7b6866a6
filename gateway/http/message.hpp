// Requests and responses, as the HTTP server hands them around.
#pragma once

#include <cstdint> // Boost 1.83 uses it without including it.

#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

#include <string>
#include <string_view>

namespace crema::gateway::http {

namespace beast_http = boost::beast::http;
using request = beast_http::request<beast_http::string_body>;
using response = beast_http::response<beast_http::string_body>;
using beast_http::field;
using beast_http::status;

/// Headers of our own.
constexpr boost::beast::string_view session_header{"Crema-Session"}; ///< What a client has seen in causal buckets.
constexpr boost::beast::string_view ttl_header{"Crema-TTL-Ms"};      ///< What is left until a value expires.
constexpr boost::beast::string_view time_header{"Crema-Time-Us"};    ///< When a sibling was written.

/// Empty: there is none.
inline std::string_view header(const request& asked, field name) {
  auto text = asked[name];
  return {text.data(), text.size()};
}

/// With the headers that every response has. To HEAD the size of the body is told, and the body left out.
response make_response(const request& to, status what, std::string_view type, std::string body);

/// Now, as in "Sun, 06 Nov 1994 08:49:37 GMT".
std::string http_date();

} // namespace crema::gateway::http
