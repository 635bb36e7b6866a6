#include "config/address.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"
#include "config/rules.hpp"

namespace crema::config {

namespace {

bool all_digits(const std::string& text) {
  return !text.empty() && all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

/// @returns 0 if it is none.
uint16_t read_port(const std::string& text) { return protocol::parse_whole<uint16_t>(text).value_or(0); }

struct host_and_port {
  std::string host;
  std::string port;
  bool has_port = false;
};

/// The colons of an IPv6 address without brackets separate no port, unless there has to be one.
host_and_port split(const std::string& text, bool port_required) {
  auto colon = text.rfind(':');
  auto behind_brackets = colon != std::string::npos && colon > 0 && text[colon - 1] == ']';
  auto has_port = colon != std::string::npos && (behind_brackets || port_required || text.find(':') == colon);
  host_and_port result{text.substr(0, has_port ? colon : text.size()), has_port ? text.substr(colon + 1) : "",
                       has_port};
  if (auto& host = result.host; host.size() > 1 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  return result;
}

} // namespace

std::string to_string(const address& where) {
  auto is_socket = where.port == 0 && where.host.starts_with('/');
  return is_socket ? where.host : address_text(where.host, where.port);
}

std::string read_address(const std::string& text, address& result, uint16_t port_if_missing) {
  auto example = port_if_missing != 0 ? port_if_missing : uint16_t{7101};
  auto wrong = [&](const std::string& what) {
    return quoted(text) + " " + what + " (allowed: HOST:PORT, as in " + to_string({"127.0.0.1", example}) + ")";
  };
  if (text.empty())
    return wrong("is not an address");
  auto given = split(text, port_if_missing == 0);
  if (given.host.empty())
    return wrong("has no host");
  if (!given.has_port && all_digits(given.host)) {
    auto port = read_port(given.host);
    example = port != 0 ? port : example;
    return wrong(port != 0 ? "is a port without a host" : "is a number, not a host");
  }
  if (auto why = check_host(given.host); !why.empty())
    return wrong(given.host == text ? why : "has a host that " + why);
  if (!given.has_port && port_if_missing == 0)
    return wrong("has no port");
  auto port = given.has_port ? read_port(given.port) : port_if_missing;
  if (port == 0)
    return wrong("has no port from 1 to 65535");
  result = {given.host, port};
  return {};
}

std::string read_addresses(const std::string& text, std::vector<address>& result) {
  for (size_t at = 0, comma = 0; comma != std::string::npos; at = comma + 1) {
    comma = text.find(',', at);
    auto part = text.substr(at, comma == std::string::npos ? comma : comma - at);
    part.erase(0, part.find_first_not_of(' '));
    address one;
    if (auto why = read_address(part, one); !why.empty())
      return why;
    if (!contains(result, one))
      result.push_back(std::move(one));
  }
  return {};
}

} // namespace crema::config
