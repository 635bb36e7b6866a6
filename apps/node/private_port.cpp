#include "apps/node/private_port.hpp"

#include "config/peer_secret.hpp"

namespace crema {

namespace {

gateway::cluster_view without_users(gateway::cluster_view view) {
  view.stored = {{std::string{gateway::acl::user_table::default_name}, "off"}};
  return view;
}

gateway::options private_options(const gateway::options& of_node, const std::string& password) {
  gateway::options x;
  x.cluster = of_node.cluster;
  x.origin = of_node.origin;
  x.node = of_node.node;
  x.self = of_node.self;
  x.partitions = of_node.partitions;
  x.facts = of_node.facts;
  x.log = of_node.log;
  x.cluster_now = without_users(of_node.cluster_now);
  x.recovery_password = password;
  return x;
}

} // namespace

private_port::private_port(const gateway::options& of_node, client_backend& backend)
    : password_(config::peer_secret::generate()), gateway_(private_options(of_node, password_), backend) {}

result<cli::redis_url> private_port::open() {
  if (auto error = gateway_.start())
    return fail(std::move(*error));
  cli::redis_url url;
  url.where = {gateway::options{}.resp.host, gateway_.resp_port()};
  url.user = gateway::acl::user_table::recovery_name;
  url.password = password_;
  return url;
}

void private_port::follow(const protocol::ring& ring) {
  if (std::exchange(epoch_, ring.epoch) != ring.epoch)
    gateway_.set_view(without_users(gateway::view_of(ring)));
}

} // namespace crema
