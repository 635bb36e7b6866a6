#include "gateway/http/server.hpp"

#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/context/node_status.hpp"
#include "gateway/context/protected_mode.hpp"
#include "gateway/http/data_service.hpp"
#include "gateway/http/guard.hpp"
#include "gateway/http/history.hpp"
#include "gateway/http/listener.hpp"
#include "gateway/http/login.hpp"
#include "gateway/http/openapi.hpp"
#include "gateway/http/slow_requests.hpp"
#include "gateway/http/web_page.hpp"
#include "protocol/health/node_condition.hpp"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>

#include <utility>

namespace crema::gateway::http {

namespace asio = boost::asio;
using asio::ip::tcp;
using error = boost::system::error_code;

namespace {

constexpr std::chrono::seconds status_timeout{5};

/// To a client that is not let in, whatever it asks for.
std::string forbidden(const std::string& why) {
  auto body = json_text(to_json(make_problem("protected_mode", why))) + "\n";
  return fmt::format("HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Type: application/json\r\n"
                     "Content-Length: {}\r\n\r\n{}",
                     body.size(), body);
}

} // namespace

struct server::implementation {
  implementation(resp::environment& e, client_backend& backend, pages x)
      : env(e), shown(std::move(x)), node(backend, port.loop()), data(env, node), users(env, node) {
    host.check = [this](const route& r, const exchange& of) { return check(r, of); };
    port.refusal = [this](const tcp::socket& client) {
      auto why = refusal_of(env, client, env.opts().http);
      return why.empty() ? why : forbidden(why);
    };
    host.tls = env.opts().tls;
    host.to_redis =
        fmt::format("-ERR this port speaks HTTP; Redis clients connect to port {}\r\n", env.opts().resp.port);
    host.serve = [this](const route& r, const exchange_ptr& to) { serve(r, to); };
  }

  std::optional<problem> check(const route& r, const exchange& of) const {
    const auto& asked = of.asked();
    auto who = r.open ? std::nullopt : users.known(of);
    if (who && std::holds_alternative<problem>(*who))
      return std::get<problem>(*who);
    if (!r.guarded)
      return std::nullopt;
    auto named = of.where().authority.empty() ? header(asked, field::host) : std::string_view(of.where().authority);
    if (auto wrong = guard(named, header(asked, field::origin), env.opts(), env.view()))
      return wrong;
    if (!r.of_data)
      return std::nullopt;
    if (env.drained())
      return make_problem("drained", env.drained_text());
    return env.ready() ? std::nullopt : std::optional{make_problem("starting", "the node is starting")};
  }

  void serve(const route& r, const exchange_ptr& to) {
    if (r.open)
      return serve_to(nullptr, r, to);
    users.identify(*to, [this, &r, to](const client& found) {
      const auto* wrong = std::get_if<problem>(&found);
      auto denied = wrong != nullptr ? std::optional{*wrong} : may_see(*std::get<acl::user_ptr>(found), r.what);
      denied ? to->answer(refuse(to->asked(), *denied)) : serve_to(std::get<acl::user_ptr>(found), r, to);
    });
  }

  /// @param who null for pages that are open.
  void serve_to(const acl::user_ptr& who, const route& r, const exchange_ptr& to) {
    const auto& asked = to->asked();
    switch (r.what) {
    case page::home:
      return to->answer(web_page_for(asked));
    case page::health:
      return tell_ok_unless(to, not_ready(to->where(), env.condition()->why_not_healthy()));
    case page::ready:
      return tell_ok_unless(to, not_ready(to->where(), env.condition()->why_not_ready()));
    case page::live:
      return tell_ok_unless(to, env.condition()->why_not_live());
    case page::ok_to_stop:
      return tell_stop_check(to, "cluster");
    case page::ok_to_stop_node:
      return tell_stop_check(to, "node");
    case page::status:
      return tell_status(to);
    case page::metrics:
      return tell_metrics(to);
    case page::topology:
      return tell_topology(to);
    case page::slow:
      return to->answer(make_response(asked, status::ok, "application/json", slow_requests(env, *who)));
    case page::events:
      return to->answer(make_response(asked, status::ok, "application/json", env.opts().events->json() + "\n"));
    case page::history:
      return to->answer(history_for(env, *to));
    case page::replicas:
      return data.tell_replicas(to, who);
    case page::largest:
      return data.find_largest(to, who);
    case page::busiest:
      return data.tell_busiest(to, *who);
    case page::openapi:
      return to->answer(make_response(asked, status::ok, "application/json", std::string(openapi_text)));
    case page::buckets:
      return data.tell_buckets(to, *who);
    case page::range:
      return data.read_range(to, who);
    case page::changes:
      return data.read_changes(to, who);
    case page::keys:
      return asked.method() == beast_http::verb::post ? data.many_keys(to, who) : data.list_keys(to, who);
    case page::key:
      return data.one_key(to, who);
    }
  }

  /// @param of_node the answer if no bucket is named.
  std::string not_ready(const target& where, const std::string& of_node) const {
    auto named = false;
    for (const auto& [name, value] : where.parameters)
      if (name == "bucket") {
        named = true;
        if (auto why = env.not_ready_for(value); !why.empty())
          return why.substr(why.find(' ') + 1);
      }
    return named ? "" : of_node;
  }

  static void tell_ok_unless(const exchange_ptr& to, const std::string& fault) {
    to->answer(make_response(to->asked(), fault.empty() ? status::ok : status::service_unavailable, "text/plain",
                             fault.empty() ? "ok" : fault));
  }

  /// `then` gets the first of answer and deadline; at the deadline the text is empty.
  void ask(void (node_calls::*question)(node_calls::on_reply), std::function<void(std::string json)> then) {
    struct asking {
      explicit asking(asio::io_context& l) : deadline(l) {}
      asio::steady_timer deadline;
      bool answered = false;
    };
    auto state = std::make_shared<asking>(port.loop());
    auto answer = [state, then = std::move(then)](std::string json) {
      if (std::exchange(state->answered, true))
        return;
      state->deadline.cancel();
      then(std::move(json));
    };
    state->deadline.expires_after(status_timeout);
    state->deadline.async_wait([answer](const error& cancelled) {
      if (!cancelled)
        answer({});
    });
    (node.*question)([answer](size_t, client_reply&& reply) { answer(std::move(reply.values.front().value)); });
  }

  void tell_status(const exchange_ptr& to) {
    ask(&node_calls::status, [this, to](std::string json) {
      json = status_completer(env)(std::move(json));
      auto known = !json.empty();
      to->answer(make_response(to->asked(), known ? status::ok : status::service_unavailable, "application/json",
                               known ? std::move(json) : R"({"error":"the status timed out"})"));
    });
  }

  /// It needs no login, so concurrent requests share one status query.
  void tell_stop_check(const exchange_ptr& to, std::string scope) {
    stop_checks.emplace_back(to, std::move(scope));
    if (stop_checks.size() > 1)
      return;
    ask(&node_calls::status, [this](const std::string& json) {
      auto waiting = std::exchange(stop_checks, {});
      auto tree = nlohmann::json::parse(json, nullptr, false);
      const auto& found = config::field_in(tree, "stop_check");
      for (const auto& [asker, part] : waiting)
        tell_ok_unless(asker, found.contains(part) ? config::text_in(found, part.c_str()) : "the status timed out");
    });
  }

  void tell_metrics(const exchange_ptr& to) {
    ask(&node_calls::status, [this, to](const std::string& json) {
      to->answer(make_response(to->asked(), status::ok, "text/plain; version=0.0.4; charset=utf-8",
                               shown.metrics(env.opts().events->with_backup(json))));
    });
  }

  void tell_topology(const exchange_ptr& to) {
    ask(&node_calls::topology, [to](std::string json) {
      to->answer(json.empty() ? refuse(to->asked(), make_problem("timeout", "the node does not tell its topology"))
                              : make_response(to->asked(), status::ok, "application/json", std::move(json)));
    });
  }

  resp::environment& env;
  pages shown;
  connection_host host; // Outlives the connections, which go with the listener.
  listener port{host, http_connections_max(env.opts().max_clients), env.opts().log};
  node_calls node;
  data_service data;
  login users;
  std::vector<std::pair<exchange_ptr, std::string>> stop_checks; // With their scopes. At most one per connection.
};

server::server(resp::environment& env, client_backend& backend, pages shown)
    : implementation_(std::make_unique<implementation>(env, backend, std::move(shown))) {}

server::~server() { stop(); }

std::optional<std::string> server::start(const std::string& host, uint16_t port) {
  if (auto failure = implementation_->port.start(host, port))
    return failure;
  port_ = implementation_->port.port();
  return {};
}

void server::stop() {
  if (!implementation_)
    return;
  implementation_->port.stop();
  implementation_.reset(); // With the loop go the connections.
}

} // namespace crema::gateway::http
