#include "gateway/http/guard.hpp"

#include <boost/asio/ip/address.hpp>

#include <algorithm>
#include <cctype>

namespace crema::gateway::http {

namespace {

std::string to_lower(std::string_view text) {
  std::string result{text};
  for (auto& c : result)
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return result;
}

/// "[::1]:8101" -> "::1", "Host:80" -> "host"
std::string host_in(std::string_view authority) {
  if (!authority.empty() && authority.front() == '[')
    return std::string{authority.substr(1, authority.find(']') - 1)};
  auto name = to_lower(authority.substr(0, authority.find(':')));
  if (!name.empty() && name.back() == '.')
    name.pop_back();
  return name;
}

bool is_address(const std::string& host) {
  boost::system::error_code e;
  boost::asio::ip::make_address(host, e);
  return !e;
}

bool is_local_name(const std::string& host) {
  constexpr std::string_view suffix = ".localhost";
  return host == "localhost" ||
         (host.size() > suffix.size() && host.compare(host.size() - suffix.size(), suffix.size(), suffix) == 0);
}

bool is_known(const std::string& host, const options& opts, const cluster_view& view) {
  if (is_address(host) || is_local_name(host) || host == to_lower(opts.http.host))
    return true;
  for (const auto& name : opts.http_names)
    if (name == "*" || host == to_lower(name))
      return true;
  return std::any_of(view.nodes.begin(), view.nodes.end(), [&host](const cluster_view::node& n) {
    return host == to_lower(n.host) || host == to_lower(n.name);
  });
}

} // namespace

std::optional<problem> guard(std::string_view host, std::string_view origin, const options& opts,
                             const cluster_view& view) {
  auto name = host_in(host);
  if (!is_known(name, opts, view))
    return make_problem("bad_host", "this node is not known as '" + name.substr(0, 128) + "'");
  if (origin.empty())
    return std::nullopt;
  auto scheme = origin.find("://");
  auto asked_from = scheme == std::string_view::npos ? std::string_view{} : origin.substr(scheme + 3);
  if (asked_from.empty() || to_lower(asked_from) != to_lower(host))
    return make_problem("foreign_origin", "a page of '" + std::string(origin.substr(0, 128)) + "' asks");
  return std::nullopt;
}

} // namespace crema::gateway::http
