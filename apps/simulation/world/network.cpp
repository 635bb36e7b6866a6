#include "apps/simulation/world/network.hpp"

#include "apps/simulation/world/message_kinds.hpp"
#include "messages/register.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>

#include <algorithm>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;

// As the production transport behaves (actors/link/caf_links.cpp).
constexpr milliseconds connection_timeout{60'000}; // A stopped process; its kernel goes on to confirm.
constexpr milliseconds user_timeout{5000};         // What is sent is not confirmed.
constexpr milliseconds watch_interval{500};
constexpr milliseconds redial_min{50}, redial_max{1000};

caf::node_id fake_node_id(size_t node) {
  caf::node_id::default_data::host_id_type host{};
  host[0] = 0x5e;
  host[1] = static_cast<uint8_t>(node);
  return caf::make_node_id(static_cast<uint32_t>(node + 1), host);
}

/// The network looks into batches, and reports those that are malformed.
bool unpack_batch_in(caf::message& m) {
  if (m.match_elements<relayed_batch>())
    return unpack(m.get_mutable_as<relayed_batch>(0).message);
  if (m.match_elements<replica_batch>())
    return unpack(m.get_mutable_as<replica_batch>(0));
  return !m.match_elements<answer_batch>() || unpack(m.get_mutable_as<answer_batch>(0));
}

/// No transport repeats a batch, and these operations rely on that. A second put would get a second dot. A run that has
/// changed nothing keeps no reply, so its twin could take effect. Coordinators number the copies that they send again.
bool must_arrive_once(const caf::message& m) {
  auto is_relayed = m.match_elements<relayed_batch>();
  if (!is_relayed && !m.match_elements<replica_batch>())
    return false;
  const auto& ops = is_relayed ? m.get_as<relayed_batch>(0).message.ops : m.get_as<replica_batch>(0).ops;
  return any_of(ops, [](const auto& op) {
    return op.gives() || op.what == replica_op::kind::run || op.what == replica_op::kind::piece;
  });
}

/// True for the messages that idle nodes repeat, unless their version leaves out some fields on the wire.
bool is_routine(const caf::message& m) {
  if (m.match_elements<lease_note>())
    return m.get_as<lease_note>(0).version == message_version_newest;
  return m.match_elements<heartbeat>() && m.get_as<heartbeat>(0).version == message_version_newest;
}

/// 0: the link of the node. Else that of a lane (actors/link/fast_path/lane_link.cpp); neighbouring actors are on
/// different ones.
size_t way_of(const caf::strong_actor_ptr& sender, const caf::message& m) {
  auto is_batch =
      m.match_elements<replica_batch>() || m.match_elements<answer_batch>() || m.match_elements<log_batch>();
  return is_batch && sender && version_of(m) >= first_with_lane_links ? 1 + sender->id() % 2 : 0;
}

} // namespace

proxy::proxy(caf::actor_config& cfg, network* net, size_t viewer, size_t home, uint64_t connection,
             caf::strong_actor_ptr real)
    : caf::actor_proxy(cfg), net_(net), viewer_(viewer), home_(home), connection_(connection), real_(std::move(real)) {}

void proxy::enqueue(caf::mailbox_element_ptr element, caf::execution_unit*) {
  if (real_ && element)
    net_->route(viewer_, home_, connection_, real_, std::move(element)); // A dead proxy drops silently, like BASP.
}

void proxy::kill_proxy(caf::execution_unit* ctx, caf::error why) {
  real_ = nullptr;
  cleanup(std::move(why), ctx);
}

network::network(network_host& host, caf::actor_system& system, random_stream random, size_t nodes)
    : host_(host), system_(system), random_(random), nodes_(nodes), directions_(nodes * nodes), loses_words_(nodes),
      pairs_(nodes * nodes) {}

network::~network() {
  for (auto& [key, entry] : proxies_)
    static_cast<proxy*>(caf::actor_cast<caf::abstract_actor*>(entry.second))
        ->kill_proxy(nullptr, caf::exit_reason::kill);
}

// -- Connections ------------------------------------------------------------------------------------------------------

void network::node_started(size_t node) {
  for (size_t other = 0; other < nodes_; ++other)
    if (other != node)
      dial_later(node, other, milliseconds{random_.between(1, 10)});
}

void network::node_died(size_t node) {
  for (size_t other = 0; other < nodes_; ++other) {
    if (other == node || pair(node, other).connection == 0)
      continue;
    if (in_reach(node, other) && host_.running(other))
      break_connection(node, other, "connection lost", link_loss::broken);
    else
      pair(node, other).half_open = true;
    // Cut off or stopped: the peer finds out by the connection timeout; what waits on the way is lost with the sockets.
    link(node, other).waiting.clear();
    link(other, node).waiting.clear();
  }
}

void network::dial_later(size_t a, size_t b, sim_time delay) {
  auto& p = pair(a, b);
  if (p.dialing || p.connection != 0)
    return;
  p.dialing = true;
  host_.after(delay, [this, a, b] {
    pair(a, b).dialing = false;
    dial(a, b);
  });
}

void network::dial(size_t a, size_t b) {
  auto& p = pair(a, b);
  if (p.connection != 0)
    return;
  if (!host_.running(a) && !host_.running(b))
    return; // Whoever starts dials.
  if (!host_.responsive(a) || !host_.responsive(b) || !in_reach(a, b) || !host_.acquainted(a, b))
    return dial_later(a, b, milliseconds{random_.between(redial_min.count(), redial_max.count())});
  p.connection = next_connection_++;
  p.half_open = false;
  p.silent_since = p.unconfirmed_since = host_.now();
  link(a, b).ways = link(b, a).ways = {};
  link(a, b).busy_until = link(b, a).busy_until = {};
  host_.on_link(a, b);
  host_.on_link(b, a);
  watch(a, b);
}

/// Who hears nothing for the connection timeout closes, as CAF's heartbeats make it; and TCP, when nothing comes
/// through.
void network::watch(size_t a, size_t b) {
  auto connection = pair(a, b).connection;
  host_.after(watch_interval, [this, a, b, connection] {
    auto& p = pair(a, b);
    if (p.connection != connection)
      return;
    if (p.half_open && in_reach(a, b))
      return break_connection(a, b, "connection reset", link_loss::other);
    auto alive = [this](size_t node) { return host_.responsive(node); };
    if (in_reach(a, b)) {
      p.unconfirmed_since = host_.now();
      if (alive(a) && alive(b))
        p.silent_since = host_.now();
    }
    // A stopped process closes nothing itself; its peer does.
    auto over = host_.now() - p.unconfirmed_since >= user_timeout || host_.now() - p.silent_since >= connection_timeout;
    if (over && (alive(a) || alive(b)))
      return break_connection(a, b, "connection timeout", link_loss::other);
    watch(a, b);
  });
}

void network::break_connection(size_t a, size_t b, const std::string& why, link_loss loss) {
  auto& p = pair(a, b);
  if (p.connection == 0)
    return;
  p.connection = 0;
  link(a, b).waiting.clear();
  link(b, a).waiting.clear();
  for (auto [viewer, peer] : {std::pair{a, b}, std::pair{b, a}}) {
    kill_proxies(viewer, peer);
    if (host_.running(viewer))
      host_.on_unlink(viewer, peer, why, loss);
  }
  dial_later(a, b, milliseconds{random_.between(redial_min.count(), redial_max.count())});
}

void network::kill_proxies(size_t viewer, size_t peer) {
  auto from = proxies_.lower_bound({viewer, peer, 0});
  auto to = from;
  for (; to != proxies_.end() && std::get<0>(to->first) == viewer && std::get<1>(to->first) == peer; ++to)
    static_cast<proxy*>(caf::actor_cast<caf::abstract_actor*>(to->second.second))
        ->kill_proxy(nullptr, caf::exit_reason::remote_link_unreachable);
  proxies_.erase(from, to);
}

void network::break_for_one(size_t node, size_t peer) {
  auto connection = pair(node, peer).connection;
  if (connection == 0 || pair(node, peer).half_open || !host_.running(node) || !in_reach(node, peer))
    return;
  kill_proxies(node, peer);
  link(node, peer).waiting.clear();
  ++link(node, peer).stream;
  host_.on_unlink(node, peer, "connection lost", link_loss::broken);
  host_.after(milliseconds{random_.between(redial_min.count(), redial_max.count())}, [this, node, peer, connection] {
    if (pair(node, peer).connection == connection && !pair(node, peer).half_open)
      host_.on_link(node, peer);
  });
}

void network::stall_lane(size_t from, size_t to, size_t lane, sim_time duration, bool lost) {
  auto& by = link(from, to).ways.at(1 + lane);
  auto& until = lost ? by.lost_until : by.last_delivery;
  until = std::max(until, host_.now() + duration);
}

void network::heal(size_t from, size_t to) {
  auto& d = link(from, to);
  d.cut = false;
  auto waiting = std::move(d.waiting);
  d.waiting.clear();
  for (auto& m : waiting)
    send(from, to, std::move(m)); // TCP sends again what was not acknowledged.
}

void network::heal_all() {
  for (size_t a = 0; a < nodes_; ++a)
    for (size_t b = 0; b < nodes_; ++b)
      if (a != b) {
        link(a, b).extra = {};
        heal(a, b);
      }
}

// -- Messages ---------------------------------------------------------------------------------------------------------

caf::strong_actor_ptr network::view(size_t viewer, size_t home, const caf::strong_actor_ptr& real) {
  if (viewer == home || !real)
    return real;
  auto connection = pair(viewer, home).connection;
  auto& entry = proxies_[{viewer, home, real->id()}];
  if (!entry.second || entry.first != connection) {
    caf::actor_config cfg;
    entry = {connection, caf::make_actor<proxy, caf::strong_actor_ptr>(real->id(), fake_node_id(home), &system_, cfg,
                                                                       this, viewer, home, connection, real)};
  }
  return entry.second;
}

sim_time network::delay() {
  using std::chrono::microseconds;
  if (random_.below(10000) < profile_.slow_per_10000)
    return microseconds{random_.between(profile_.delay_max.count(),
                                        std::chrono::duration_cast<microseconds>(profile_.slow_delay_max).count())};
  return microseconds{random_.between(profile_.delay_min.count(), profile_.delay_max.count())};
}

void network::route(size_t from, size_t to, uint64_t connection, const caf::strong_actor_ptr& real,
                    caf::mailbox_element_ptr element) {
  if (connection == 0 || pair(from, to).connection != connection || !host_.running(from))
    return;
  auto m = std::make_shared<in_flight>();
  m->receiver = real;
  m->sender = element->sender;
  m->id = element->mid;
  auto received = as_received(from, to, element->move_content_to_message(), m->bytes);
  if (!received)
    return;
  m->content = std::move(*received);
  m->connection = connection;
  m->stream = link(from, to).stream;
  if (random_.below(10000) < profile_.loss_per_10000 || (loses_words_[from] && random_.one_in(2)))
    return;
  if (random_.below(10000) < profile_.duplicates_per_10000 && !must_arrive_once(m->content))
    send(from, to, m);
  if (!hold_ || !hold_up(from, to, *m))
    send(from, to, std::move(m));
}

bool network::hold_up(size_t from, size_t to, const in_flight& whole) {
  auto parts = parts_of(whole.content);
  std::vector<sim_time> delays;
  delays.reserve(parts.size());
  for (const auto& part : parts)
    delays.push_back(hold_(from, to, part.kind));
  if (*std::max_element(delays.begin(), delays.end()) == sim_time{})
    return false;
  for (size_t i = 0; i < parts.size(); ++i) {
    auto m = std::make_shared<in_flight>(whole);
    m->content = std::move(parts[i].content);
    if (delays[i] == sim_time{})
      send(from, to, std::move(m));
    else
      host_.after(delays[i], [this, from, to, m] { send(from, to, m); });
  }
  return true;
}

std::optional<caf::message> network::as_received(size_t from, size_t to, const caf::message& sent, size_t& size) {
  auto needs_size = link(from, to).bytes_per_s > 0 || profile_.bytes_per_s > 0;
  if (samples_wire_ && !needs_size && is_routine(sent) && !random_.one_in(16))
    return sent;
  std::vector<char> bytes;
  caf::binary_serializer out{system_, bytes};
  auto error = out(sent);
  sent_bytes_ += bytes.size();
  size = bytes.size();
  caf::message received;
  if (!error) {
    caf::binary_deserializer in{system_, bytes};
    error = in(received);
  }
  if (!error && !unpack_batch_in(received))
    error = caf::sec::invalid_argument;
  if (!error)
    return received;
  host_.on_malformed(from, to, sent, system_.render(error));
  return std::nullopt;
}

void network::send(size_t from, size_t to, std::shared_ptr<in_flight> m) {
  auto& d = link(from, to);
  if (d.cut) {
    d.waiting.push_back(std::move(m));
    return;
  }
  auto& by = d.ways[way_of(m->sender, m->content)];
  if (host_.now() < by.lost_until)
    return;
  d.busy_until = std::max(d.busy_until, host_.now());
  if (auto rate = d.bytes_per_s > 0 ? d.bytes_per_s : profile_.bytes_per_s; rate > 0)
    d.busy_until += sim_time{m->bytes * std::nano::den / rate};
  auto at = d.busy_until + delay() + d.distance + d.extra;
  if (!profile_.reorder)
    at = std::max(at, by.last_delivery);
  by.last_delivery = std::max(at, by.last_delivery);
  host_.after(at - host_.now(), [this, from, to, m] { deliver(from, to, m); });
}

void network::deliver(size_t from, size_t to, const std::shared_ptr<in_flight>& m) {
  if (pair(from, to).connection != m->connection || link(from, to).stream != m->stream || !host_.running(to))
    return;
  if (link(from, to).cut) { // Cut while it was on its way.
    link(from, to).waiting.push_back(m);
    return;
  }
  ++delivered_;
  host_.on_delivery(from, to, m->receiver, m->content);
  m->receiver->enqueue(view(to, from, m->sender), m->id, m->content, nullptr);
}

} // namespace crema::simulation
