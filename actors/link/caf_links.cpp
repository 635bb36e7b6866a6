#include "actors/link/caf_links.hpp"

#include "actors/errors.hpp"
#include "actors/link/connector.hpp"
#include "actors/link/peer_admission.hpp"
#include "actors/loop/links_loop.hpp"
#include "config/listen.hpp"
#include "messages/local.hpp"
#include "messages/register.hpp"

#include <caf/io/basp_broker.hpp>

#include <random>
#include <thread>

namespace crema {

namespace {

/// CAF has heard of a peer when a message is whole, and the largest need this long over a slow link (16 MiB: 280 KB/s).
/// For processes that stand still, and for cuts behind something that confirms; our own detector has long decided who
/// is down.
constexpr std::chrono::seconds connection_timeout{60};

/// CAF's node id is a hash of the machine and the pid; two containers, or two lives of one, may share it.
struct node_id_module final : caf::actor_system::module {
  explicit node_id_module(caf::actor_system& s) : system(s) {}
  void start() override {}
  void stop() override {}
  void init(caf::actor_system_config&) override {
    caf::node_id::default_data::host_id_type host;
    std::random_device random;
    for (auto& byte : host)
      byte = static_cast<uint8_t>(random());
    const_cast<caf::node_id&>(system.node()) = caf::make_node_id(random() | 1U, host);
  }
  id_t id() const override { return network_manager; } // A slot that 0.17 does not use.
  void* subtype_ptr() override { return this; }
  static caf::actor_system::module* make(caf::actor_system& s, caf::detail::type_list<>) {
    return new node_id_module(s); // NOLINT: the system owns it.
  }
  caf::actor_system& system;
};

} // namespace

void configure_caf(caf::actor_system_config& cfg, config::transport transport, unsigned replicas) {
  caf::put(cfg.content, direct_transport_key, transport == config::transport::direct);
  register_messages(cfg);
  cfg.load<caf::io::middleman, links_loop>();
  cfg.load<node_id_module>();
  cfg.set("scheduler.policy", caf::atom("sharing"));
  // The gossiper and the node actor need a thread while all replicas, the ring manager and anti-entropy wait for the
  // disk.
  cfg.set("scheduler.max-threads", size_t{3} + std::max(replicas, std::thread::hardware_concurrency()));
  cfg.set("scheduler.max-throughput", size_t{100});
  cfg.set("middleman.heartbeat-interval", caf::timespan{std::chrono::milliseconds{500}});
  cfg.set("middleman.connection-timeout", caf::timespan{connection_timeout});
  cfg.set("middleman.max-consecutive-reads", size_t{10});
  cfg.set("middleman.workers", size_t{0});
  cfg.set("middleman.app-identifiers", std::vector<std::string>{"crema"});
}

caf_links::caf_links(caf::actor_system& system, env_ptr env, std::function<void(const std::string&)> fatal,
                     std::function<void(const std::string&)> removed, peer_credentials own, lane_loops lanes)
    : system_(system), env_(std::move(env)), fatal_(std::move(fatal)), removed_(std::move(removed)),
      pending_peers_(std::make_shared<pending_peers>(env_->log)), own_(std::move(own)), lanes_(std::move(lanes)) {
  if (own_.tls || own_.secret)
    acceptor_ = std::make_shared<peer_acceptor>(own_, pending_peers_, env_->config.peers.connect_timeout);
  // It reads from all sockets and writes to them: without it this node reaches nobody, and never will again.
  watched(system_.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP")), "broker of all links", stopping_);
}

caf::actor caf_links::watched(caf::actor a, const char* what, const flag& over) const {
  a->attach_functor([what, over, log = env_->log, fatal = fatal_](const caf::error& why) {
    if (*over || why == caf::exit_reason::user_shutdown)
      return;
    log->critical("the {} has ended: {}", what, text_of(why));
    fatal(what);
  });
  return a;
}

caf::actor caf_links::connector(const flag& over, const std::string& peer) {
  return watched(
      spawn_connector(system_, env_->config.peers.connect_timeout, over, pending_peers_, {own_, acceptor_, peer}),
      "connector", over);
}

lanes_to_link caf_links::lanes_for(const flag& over, const std::string& peer) const {
  auto limit = env_->config.peers.connect_timeout;
  link_trust trust{own_, nullptr, peer};
  return {lanes_, [limit, over, told = pending_peers_, trust](const std::string& host, uint16_t port) {
            return connect_to_peer(host, port, limit, *over, *told, trust);
          }};
}

std::string caf_links::publish(const caf::actor& root) {
  auto me = env_->config.find_node(env_->name)->listening();
  if (auto misleading = config::misleading_name(me.host); !misleading.empty())
    env_->log->warn("host: {}", misleading);
  if (!own_.requires_proof() && !config::is_local_only(me.host))
    env_->log->warn("whoever reaches {}:{} is trusted as a node: set peers.secret_file, or tls.peers to \"require\"",
                    me.host, me.peer_port);
  auto door = caf::actor_cast<caf::strong_actor_ptr>(
      watched(spawn_peer_admission(system_, root, pending_peers_, env_, lanes_), "peer_admission", stopping_));
  publisher_ = connector(stopping_, "");
  caf::scoped_actor self{system_};
  std::string error;
  for (const auto& address : config::listening_addresses(me.host))
    self->request(publisher_, caf::infinite, caf::publish_atom_v, me.peer_port, door, std::set<std::string>{}, address,
                  true)
        .receive([](uint16_t) {}, [&](const caf::error& e) { error = text_of(e); });
  return error;
}

void caf_links::follow(const caf::actor& root, const protocol::ring& ring) {
  std::lock_guard lock{mutex_};
  *epoch_ = ring.epoch;
  for (auto l = links_.begin(); l != links_.end();) {
    if (ring.find(l->first) != nullptr) {
      ++l;
      continue;
    }
    end(l->second);
    caf::anon_send(root, peer_unlinked{l->first, "no member any more"});
    moved_.erase(l->first);
    l = links_.erase(l);
  }
  for (auto m : ring.members) {
    if (*stopping_ || m.id == env_->self || links_.contains(m.id))
      continue;
    if (auto moved = moved_.find(m.id); moved != moved_.end()) {
      m.host = moved->second.host;
      m.peer_port = moved->second.port;
    }
    auto& l = links_[m.id];
    l.dialer = watched(
        spawn_dialer(system_, env_, root, connector(l.over, m.name), m, removed_, epoch_, lanes_for(l.over, m.name)),
        "dialer", l.over);
  }
  if (ring.find(env_->self) == nullptr)
    for (const auto& [node, l] : links_)
      caf::anon_send(l.dialer, ask_to_leave{});
}

void caf_links::nudge(node_id peer) const {
  std::lock_guard lock{mutex_};
  auto found = links_.find(peer);
  if (found != links_.end())
    caf::anon_send(found->second.dialer, dial_now{});
}

void caf_links::move(node_id peer, const std::string& host, uint16_t port) {
  std::lock_guard lock{mutex_};
  moved_[peer] = {host, port};
  auto found = links_.find(peer);
  if (found != links_.end())
    caf::anon_send(found->second.dialer, dial_at{host, port});
}

/// An older member proves the first line of its file, which may be a comment. It has proved a real secret before,
/// because a link begins with a call of this node.
void caf_links::set_oldest_version(uint16_t version) const {
  if (acceptor_)
    acceptor_->take_former_keys(version < config::peer_secret::first_without_former_keys);
}

void caf_links::end(const link& l) {
  *l.over = true;
  caf::anon_send_exit(l.dialer, caf::exit_reason::user_shutdown);
}

void caf_links::stop() {
  std::lock_guard lock{mutex_};
  *stopping_ = true;
  for (auto& [id, l] : links_)
    end(l);
  links_.clear();
  if (publisher_)
    caf::anon_send_exit(publisher_, caf::exit_reason::kill);
  publisher_ = nullptr;
  if (acceptor_)
    acceptor_->stop();
}

caf::expected<join_answer> ask_to_join(caf::actor_system& system, const std::string& host, uint16_t port,
                                       const join_request& request, std::chrono::milliseconds connect_timeout,
                                       peer_credentials own) {
  auto stopping = std::make_shared<std::atomic<bool>>(false);
  auto connector = spawn_connector(system, connect_timeout, stopping, std::make_shared<pending_peers>(nullptr),
                                   {std::move(own), nullptr, ""});
  caf::scoped_actor self{system};
  caf::expected<join_answer> result{caf::sec::cannot_connect_to_node};
  caf::actor remote;
  self->request(connector, 2 * connect_timeout + hello_timeout_max, caf::connect_atom_v, host, port)
      .receive([&](const caf::node_id&, const caf::strong_actor_ptr& there,
                   const std::set<std::string>&) { remote = caf::actor_cast<caf::actor>(there); },
               [&](const caf::error& e) { result = e; });
  if (remote)
    self->request(remote, hello_timeout_max, request)
        .receive([&](const join_answer& answer) { result = answer; }, [&](const caf::error& e) { result = e; });
  caf::anon_send_exit(connector, caf::exit_reason::kill);
  return result;
}

} // namespace crema
