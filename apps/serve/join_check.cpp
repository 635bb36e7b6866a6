#include "apps/serve/join_check.hpp"

#include <algorithm>

namespace crema::cli::serving {

void join_check::begin(const serve_options& options, config::cluster_config config, const protocol::ring& ring) {
  constexpr std::chrono::milliseconds answers_take{500}, links_take{2000};
  auto& me = config.nodes.front();
  if (const auto* known = ring.find(me.name);
      known == nullptr || known->host != me.host || known->peer_port != me.peer_port)
    me.peer_port = 0; // Members refuse a request that claims a known name for another address.
  const config::address own{me.host, me.resp_port};
  asked_ = std::async(std::launch::async, [&options, own, asking = std::move(config)] {
    return ask_places(options, asking, listed_places(options, options.join, own));
  });
  asked_.wait_for(answers_take);
  // A member that was away when this node joined does not know it either, but links with it soon.
  due_ = std::chrono::steady_clock::now() + links_take;
}

void join_check::poll(const node_hooks::node_view& node, spdlog::logger& log) {
  auto has_answers = asked_.valid() && std::chrono::steady_clock::now() >= due_ &&
                     asked_.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  if (has_answers)
    strangers_ = asked_.get();
  auto is_harmless = [&node](const peer_reply& x) {
    const auto* member = node.ring->find(x.member);
    return x.what != peer_reply::kind::member || (x.ring && x.ring->origin == node.origin) ||
           (member != nullptr && node.is_up(member->id));
  };
  strangers_.erase(std::remove_if(strangers_.begin(), strangers_.end(), is_harmless), strangers_.end());
  if (has_answers && !strangers_.empty())
    log.warn("--join: {0} has answered for another cluster, but this node serves the data in its own --dir. If that "
             "data is outdated, as after a trial, stop this node now and empty its --dir. See also the log of {0}, "
             "which may have stopped",
             strangers_.front().member);
}

std::string join_check::difference() const {
  if (strangers_.empty())
    return {};
  return "--join (" + strangers_.front().member + " has answered for another cluster, which may hold newer data)";
}

} // namespace crema::cli::serving
