#include "apps/serve/cluster_search.hpp"

#include "apps/serve/redis/redis_files.hpp"
#include "base/text.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <thread>

namespace crema::cli::serving {

result<std::optional<config::address>> cluster_search::look(const std::shared_ptr<spdlog::logger>& log) {
  constexpr int rounds_to_found = 4;
  constexpr std::chrono::milliseconds between_rounds{300}; // Members dial as often.
  if (!port_) {
    std::random_device random;
    self_.name = config_.nodes.front().name;
    self_.incarnation = std::uniform_int_distribution<uint64_t>{}(random);
    if (options_.founds_together()) {
      auto files = files_to_load(options_);
      self_.data = files ? digest_of_file(files->loaded) : "unreadable"; // The founder gives the reason.
      self_.has_files = !self_.data.empty();
    }
    founding_ = protocol::joint_founding{options_.founders};
    update_self();
    port_.emplace(config_, self_, credentials_of(config_, config_.nodes.front()), log);
    if (auto opened = port_->open(); !opened) {
      port_.reset();
      return unexpected{opened.error()};
    }
  }
  auto found = look_once();
  for (auto round = 1; !found && founding_.founders() > 0 && round < rounds_to_found; ++round) {
    std::this_thread::sleep_for(between_rounds);
    found = look_once();
  }
  if (found)
    port_.reset();
  return found;
}

void cluster_search::update_self() {
  using kind = protocol::newcomer::kind;
  constexpr std::chrono::seconds call_counts_for{5};
  for (auto x = calls_.begin(); x != calls_.end();)
    x = clock::now() - x->second > call_counts_for ? calls_.erase(x) : std::next(x);
  if (port_)
    for (const auto& call : port_->take_calls())
      calls_[call] = clock::now();
  auto is_called = std::any_of(calls_.begin(), calls_.end(), [](const auto& x) { return !x.first.node.empty(); });
  auto has_directory = storage::read_identity(config_.nodes.front().data_dir).record.has_value();
  self_.state = is_called || !record_.members.empty() ? kind::returning : has_directory ? kind::candidate : kind::empty;
  self_.view = founding_.view();
  if (port_)
    port_->describe(self_);
}

std::vector<join_place> cluster_search::places() const {
  const auto& me = config_.nodes.front();
  auto entries = options_.join.empty() && record_.join ? std::vector{*record_.join} : options_.join;
  auto all = listed_places(options_, entries, {me.host, me.resp_port});
  for (const auto& where : record_.members)
    all.push_back({join_place::kind::peer, where, config::to_string(where), {}});
  std::set<peer_call> calls;
  for (const auto& [call, when] : calls_)
    calls.insert(call);
  for (auto& place : places_of_callers(options_, calls))
    all.push_back(std::move(place));
  return all;
}

result<std::optional<config::address>> cluster_search::look_once() {
  update_self();
  auto asked = places();
  auto replies = ask_places(options_, config_, asked);
  // A single --join that has another secret ends the node (join_client). Nodes of a list must not end each other.
  auto rank = [this](const peer_reply& x) {
    auto is_fatal = x.what == peer_reply::kind::other_secret && !options_.founds_together();
    return std::tuple{x.ring.has_value(), x.what == peer_reply::kind::member, x.is_of_cluster(), is_fatal};
  };
  auto best = std::max_element(replies.begin(), replies.end(),
                               [&rank](const auto& a, const auto& b) { return rank(a) < rank(b); });
  if (best != replies.end() && rank(*best) > rank({})) {
    is_found_at_join_ = asked[static_cast<size_t>(best - replies.begin())].what == join_place::kind::listed;
    ring_ = best->ring;
    return best->from;
  }
  update_self();
  if (!options_.founds_together())
    return fail(why_no_member(replies));
  std::vector<protocol::sighting> round;
  for (size_t i = 0; i < asked.size(); ++i) {
    auto& x = round.emplace_back(protocol::sighting{asked[i].label, std::nullopt, replies[i].why});
    if (asked[i].what == join_place::kind::own)
      x.node = self_;
    else if (replies[i].what == peer_reply::kind::newcomer)
      x.node = replies[i].newcomer;
    else if (replies[i].what == peer_reply::kind::other_secret)
      x.failure = x.place + " has another cluster secret";
  }
  auto waits_for = founding_.on_round(self_.incarnation, round);
  founders_ = std::max(founders_, founding_.founders());
  update_self();
  if (waits_for)
    return fail(*waits_for);
  return std::nullopt;
}

std::string cluster_search::why_no_member(const std::vector<peer_reply>& replies) const {
  std::set<std::string> failures;
  for (const auto& x : replies)
    if (x.what == peer_reply::kind::newcomer)
      failures.insert(config::to_string(x.from) + " has no cluster yet");
    else if (!x.why.empty())
      failures.insert(x.why);
  for (const auto& [call, when] : calls_)
    if (call.node.empty())
      failures.insert("a node at " + call.host + " calls with another cluster secret or certificate");
  if (failures.empty())
    return "no member of the cluster is known, and none calls: start this node with --join";
  return joined(std::vector<std::string>{failures.begin(), failures.end()}, "; ");
}

result<std::optional<peer_call>> listen_for_members(const config::cluster_config& config, const std::string& secret) {
  // Members dial every 300 ms, or every 1.3 s while the machine was down. A start without a secret is most likely a
  // single node, which should come up fast.
  const std::chrono::milliseconds listen_for{secret.empty() ? 700 : 2000}, look_every{10};
  const auto& me = config.nodes.front();
  CREMA_TRY(auto secrets, config::peer_secret::parse(secret.empty() ? config::peer_secret::generate() : secret));
  peer_credentials own{tls::credentials::open(config, me.name).made,
                       std::make_shared<const config::peer_secret>(std::move(secrets), true)};
  waiting_port port{config,
                    {me.name, 0, protocol::newcomer::kind::empty, {}},
                    std::move(own),
                    std::make_shared<spdlog::logger>(me.name)};
  CREMA_CHECK(port.open());
  std::optional<peer_call> found;
  for (auto end = std::chrono::steady_clock::now() + listen_for; std::chrono::steady_clock::now() < end;) {
    std::this_thread::sleep_for(look_every);
    for (const auto& call : port.take_calls())
      if (found = call; !call.node.empty())
        return found;
  }
  return found;
}

} // namespace crema::cli::serving
