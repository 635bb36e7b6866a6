#include "apps/import/source_server.hpp"

#include "apps/client/client_tls.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "protocol/ring/slot.hpp"

#include <cstdlib>

namespace crema::cli::importer {

std::vector<bool> slots_in(const std::string& slots) {
  std::vector<bool> named(protocol::slot_count, slots.empty());
  for (auto range : split(slots)) {
    auto first = protocol::parse_whole<size_t>(range.substr(0, range.find('-'))).value_or(named.size());
    auto last = protocol::parse_whole<size_t>(range.substr(range.find('-') + 1)).value_or(0);
    for (auto slot = first; slot <= last && slot < named.size(); ++slot)
      named[slot] = true;
  }
  return named;
}

bool is_forbidden(const resp_reply& reply) {
  return reply.text.starts_with("NOPERM") || reply.text.starts_with("ERR unknown");
}

/// A line is "ID HOST:PORT@BUS FLAGS MASTER PING PONG EPOCH LINK SLOTS...". A moving slot stands in brackets.
result<std::vector<master>> masters_known_to(resp_client& node) {
  constexpr size_t first_slot_field = 8;
  auto told = node.call({"CLUSTER", "NODES"});
  if (!told || told->is_error())
    return fail(told ? "the source refuses CLUSTER NODES: " + without_code(told->text) : node.error());
  std::vector<master> masters;
  for (auto line : split(told->text, '\n')) {
    auto fields = split(line);
    if (fields.size() <= first_slot_field)
      continue;
    std::string slots{line.substr(static_cast<size_t>(fields[first_slot_field].data() - line.data()))};
    if (slots.contains('['))
      return fail(errc::busy, "slots are moving between the masters of the source: import it after the resharding");
    auto where = fields[1].substr(0, fields[1].find('@'));
    std::string host{where.substr(0, where.rfind(':'))};
    auto port = protocol::parse_whole<uint16_t>(where.substr(where.rfind(':') + 1)).value_or(0);
    auto is_asked = host.empty() || fields[2].contains("myself");
    masters.push_back({is_asked ? node.where() : address{host, port}, std::move(slots)});
  }
  if (masters.empty())
    return fail("the source is a Redis Cluster in which no master has slots");
  std::sort(masters.begin(), masters.end(), [](const auto& a, const auto& b) { return a.slots < b.slots; });
  return masters;
}

result<source_server> source_server::find(const redis_url& url, const tls::files& files) {
  source_server x;
  x.url_ = url;
  if (const auto* password = std::getenv("CREMA_SOURCE_PASSWORD"); password != nullptr && *password != '\0')
    x.url_.password = url.password.value_or("").empty() ? password : *url.password;
  if (std::string why; url.tls) {
    x.tls_ = context_for_other(files, why);
    if (!x.tls_)
      return fail("cannot use the TLS files for the source: " + why);
  }
  CREMA_TRY(auto client, x.connect(url.where));
  auto info = client->call({"INFO", "server"});
  auto probe = client->call({"PEXPIRETIME", "crema:probe"});
  if (!info || !probe)
    return fail(client->error() + (url.tls ? "" : " (a source with TLS needs rediss://)"));
  if (info->text.starts_with("NOAUTH"))
    return fail("the source needs a password: put it into CREMA_SOURCE_PASSWORD, or use redis://[USER]:PASSWORD@HOST");
  if (info->text.starts_with("DENIED"))
    return fail("the source refuses the connection: " + info->text);
  x.has_absolute_expiry_ = !probe->is_error() || probe->text.starts_with("MOVED");
  x.is_before_redis_7_ = probe->text.starts_with("ERR unknown");
  auto mode = info_field(info->text, "redis_mode") + info_field(info->text, "server_mode");
  if (mode == "sentinel")
    return fail("the source is a Sentinel: name its master, which SENTINEL GET-MASTER-ADDR-BY-NAME returns");
  x.masters_ = {{url.where, {}}};
  if (mode == "standalone")
    return x;
  auto masters = masters_known_to(*client); // If INFO is forbidden, only this tells whether the source is a cluster.
  if (masters)
    x.masters_ = std::move(*masters);
  else if (mode == "cluster" || masters.error().why == errc::busy || probe->text.starts_with("MOVED"))
    return unexpected{masters.error()};
  return x;
}

result<std::unique_ptr<resp_client>> source_server::connect(const address& where) const {
  auto client = std::make_unique<resp_client>(std::chrono::seconds{10});
  if (!client->connect_to_other(where, tls_.get()))
    return fail("the source: " + client->error());
  if (!url_.password)
    return client;
  auto reply = client->authenticate(url_.user, *url_.password);
  if (!reply)
    return fail("the source: " + client->error() + (url_.tls ? "" : " (a source with TLS needs rediss://)"));
  for (const auto* refusal : {"DENIED", "ERR max number of clients", "ERR this node takes clients by TLS only"})
    if (reply->text.starts_with(refusal))
      return fail("the source refuses the connection: " + without_code(reply->text));
  if (reply->is_error()) // A server without AUTH would repeat the password in its error.
    return fail("the source " + to_string(where) + " does not take the user and password");
  return client;
}

result<std::string_view> socket_source::peek() {
  if (!rest_.empty())
    return rest_;
  auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  while (rest_.empty()) {
    CREMA_CHECK(before_wait_());
    auto bytes = client_.receive_bytes(std::chrono::milliseconds{50});
    if (!bytes)
      return fail(client_.error());
    rest_ = *bytes;
    if (rest_.empty() && std::chrono::steady_clock::now() > deadline)
      return fail(to_string(client_.where()) + " has been silent for a minute");
  }
  if (copy_)
    CREMA_CHECK(copy_(rest_));
  return rest_;
}

result<void> socket_source::tee(std::function<result<void>(std::string_view)> copy) {
  copy_ = std::move(copy);
  return copy_(rest_);
}

} // namespace crema::cli::importer
