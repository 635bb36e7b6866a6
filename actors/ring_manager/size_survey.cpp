#include "actors/ring_manager/size_survey.hpp"

#include "actors/ring_manager/ring_manager_state.hpp"

#include <numeric>

namespace crema {

size_survey::size_survey(ring_manager_state& manager, const ring_manager_options& options)
    : manager_(manager), parts_(options.replicas), sampler_(options.sample_sizes) {
  parts_.insert(parts_.end(), options.coordinators.begin(), options.coordinators.end());
}

size_survey::~size_survey() { address_->set(nullptr); }

void size_survey::survey(std::function<void()> then) {
  if (members_.is_fresh(manager_.now()) && known_epoch_ == manager_.ring().epoch)
    return then();
  waiting_for_members_.push_back(std::move(then));
  if (members_.is_running())
    return;
  std::map<uint32_t, ring_manager_state::peer> managers{
      {to_index(manager_.env->self), {caf::actor_cast<caf::actor>(manager_.self), manager_.env->speaks.newest}}};
  std::vector<uint32_t> sources{to_index(manager_.env->self)};
  for (const auto& [node, peer] : manager_.peers)
    if (peer.version >= first_with_sizes) {
      managers.emplace(to_index(node), peer);
      sources.push_back(to_index(node));
    }
  for (auto source : members_.begin(sources, manager_.now()))
    ask(members_, source, managers[source].ring_manager, managers[source].version);
}

bool size_survey::ensure_recent() {
  auto is_recent = manager_.now() < recent_until_;
  if (!is_recent)
    survey([] {});
  return is_recent;
}

void size_survey::measure(std::function<void(const protocol::size_report&)> then) {
  waiting_for_own_.push_back(std::move(then));
  if (own_.is_running())
    return;
  std::vector<uint32_t> sources(parts_.size() + (sampler_ ? 1 : 0));
  std::iota(sources.begin(), sources.end(), 0);
  for (auto source : own_.begin(sources, manager_.now()))
    if (source < parts_.size())
      ask(own_, source, parts_[source], message_version_newest);
    else
      ask_sampler();
}

void size_survey::ask(protocol::report_round& round, uint32_t source, const caf::actor& whom, uint16_t version) {
  constexpr std::chrono::seconds answer_timeout{3};
  auto answered = [this, &round, source](std::optional<protocol::size_report> report) {
    round.on_answer(source, std::move(report), manager_.now());
    advance();
  };
  manager_.self->request(whom, answer_timeout, sizes_request{version})
      .then([answered](sizes_reply& x) { answered(std::move(x.report)); },
            [answered](const caf::error&) { answered(std::nullopt); });
}

void size_survey::ask_sampler() {
  std::set<bucket_id> leaderless;
  for (const auto& b : manager_.ring().buckets)
    if (!b.has_primaries())
      leaderless.insert(b.id);
  address_->set(caf::actor_cast<caf::actor>(manager_.self));
  sampler_(std::move(leaderless), [address = address_](std::vector<protocol::vnode_size> sample) {
    address->answer(sizes_reply{message_version_newest, {std::move(sample), {}}});
  });
}

void size_survey::on_sample(protocol::size_report sample) {
  own_.on_answer(static_cast<uint32_t>(parts_.size()), std::move(sample), manager_.now());
  advance();
}

void size_survey::on_unlinked(node_id peer) {
  members_.on_answer(to_index(peer), std::nullopt, manager_.now());
  advance();
}

void size_survey::advance() {
  constexpr std::chrono::seconds recent_for{1};
  if (own_.try_end(manager_.now())) {
    protocol::size_report whole;
    for (const auto& [source, part] : own_.reports())
      whole.add(part);
    whole.epoch_voted = manager_.agreed->number() + (manager_.agreed->half_done() ? 1 : 0);
    for (const auto& then : std::exchange(waiting_for_own_, {}))
      then(whole);
  }
  if (members_.try_end(manager_.now())) {
    known_ = std::make_shared<protocol::cluster_sizes>(protocol::combine_reports(manager_.ring(), members_.reports()));
    known_epoch_ = manager_.ring().epoch;
    recent_until_ = manager_.now() + recent_for;
    for (const auto& then : std::exchange(waiting_for_members_, {}))
      then();
  }
}

} // namespace crema
