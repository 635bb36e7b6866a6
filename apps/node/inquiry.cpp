#include "apps/node/inquiry.hpp"

#include "actors/errors.hpp"
#include "protocol/ring/ring_encoding.hpp"

namespace crema {

namespace {

/// Older releases accept no further element in the answer, so newcomer::data follows this mark in its text.
constexpr std::string_view newcomer_data_mark = ", and would load ";

std::optional<protocol::newcomer> newcomer_in(const caf::error& e) {
  using kind = protocol::newcomer::kind;
  const auto& x = e.context();
  if (!x.match_elements<std::string, std::string, uint64_t, uint8_t, std::string, bool>())
    return std::nullopt;
  auto state = std::min(static_cast<kind>(x.get_as<uint8_t>(3)), kind::returning); // An unknown one prevents founding.
  const auto& text = x.get_as<std::string>(0);
  auto mark = text.find(newcomer_data_mark);
  auto data = mark == std::string::npos ? "" : text.substr(mark + newcomer_data_mark.size());
  return protocol::newcomer{x.get_as<std::string>(1), x.get_as<uint64_t>(2), state,
                            x.get_as<std::string>(4), x.get_as<bool>(5),     data};
}

} // namespace

join_request request_of(const config::cluster_config& config, const config::node_config& me, uint64_t directory) {
  join_request x;
  x.version = config.peers.message_version;
  x.cluster = config.cluster;
  x.node = me.name;
  x.host = me.host;
  x.peer_port = me.peer_port;
  x.resp_port = me.resp_port;
  x.zone = me.zone;
  x.weight = me.weight;
  x.group = me.group;
  x.directory = directory;
  return x;
}

peer_credentials credentials_of(const config::cluster_config& config, const config::node_config& me) {
  return {tls::credentials::open(config, me.name).made, config::peer_secret::open(config).made};
}

caf::error newcomer_answer(const protocol::newcomer& self) {
  std::string text = "it has no cluster yet";
  if (self.has_files)
    text.append(newcomer_data_mark).append(self.data);
  return caf::make_error(caf::sec::runtime_error, text, self.name, self.incarnation, static_cast<uint8_t>(self.state),
                         self.view, self.has_files);
}

peer_reply inquiry::ask(const config::address& peer, const std::string& damage) {
  auto request = request_;
  request.damage = damage;
  auto ask_once = [&] { return ask_to_join(system_, peer.host, peer.port, request, timeout_, own_); };
  auto answer = ask_once();
  while (!answer && errc_of(answer.error()) == errc::unknown_version && request.version > message_version_oldest) {
    --request.version;
    answer = ask_once();
  }
  peer_reply reply;
  reply.from = peer;
  if (answer) {
    reply.what = peer_reply::kind::member;
    reply.member = std::move(answer->member);
    reply.shape = std::move(answer->shape);
    reply.copies = std::move(answer->copies);
    reply.ring = protocol::decode_ring(answer->ring);
    return reply;
  }
  reply.why = text_of(answer.error());
  if (errc_of(answer.error()) != errc::ok) {
    reply.what = peer_reply::kind::refusal;
  } else if (auto node = newcomer_in(answer.error())) {
    reply.what = peer_reply::kind::newcomer;
    reply.newcomer = std::move(*node);
  } else if (reply.why == secret_exchange::another_secret) {
    reply.what = peer_reply::kind::other_secret;
  }
  return reply;
}

} // namespace crema
