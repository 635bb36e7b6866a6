#include "apps/node/waiting_port.hpp"

#include "apps/node/process.hpp"

namespace crema {

namespace {

env_ptr env_for_links(const config::cluster_config& config, const std::string& name,
                      std::shared_ptr<spdlog::logger> log) {
  auto env = std::make_shared<node_env>();
  env->name = name;
  env->config = config;
  env->log = std::move(log);
  return env;
}

caf::behavior answer_as_newcomer(caf::event_based_actor* /*actor*/, const shared_value<protocol::newcomer>* self) {
  return {
      [self](const hello&) -> caf::result<welcome> { return newcomer_answer(self->get()); },
      [self](const join_request&) -> caf::result<join_answer> { return newcomer_answer(self->get()); },
  };
}

} // namespace

waiting_port::waiting_port(const config::cluster_config& config, const protocol::newcomer& self, peer_credentials own,
                           std::shared_ptr<spdlog::logger> log)
    : self_(self), links_(
                       system_, env_for_links(config, self.name, std::move(log)),
                       [](const std::string& /*why*/) { std::_Exit(node_failed); }, nullptr, std::move(own)),
      root_(system_.spawn(answer_as_newcomer, &self_)) {}

waiting_port::~waiting_port() {
  links_.stop();
  caf::anon_send_exit(root_, caf::exit_reason::user_shutdown);
}

result<void> waiting_port::open() {
  if (auto error = links_.publish(root_); !error.empty())
    return fail("cannot listen for other nodes: " + error);
  return {};
}

} // namespace crema
