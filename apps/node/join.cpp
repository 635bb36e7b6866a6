#include "apps/node/join.hpp"

#include "actors/errors.hpp"
#include "actors/node/node_setup.hpp"
#include "apps/node/inquiry.hpp"
#include "apps/node/node_hooks.hpp"
#include "apps/node/start_checks.hpp"
#include "apps/node/stop_signals.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <filesystem>

namespace crema {

namespace {

std::string shape_file(const std::string& data_dir) { return data_dir + "/joined.json"; }

} // namespace

shape_result kept_shape(const std::string& data_dir) {
  auto file = storage::read_file(shape_file(data_dir));
  return {std::move(file.bytes), file.what.error};
}

std::string keep_shape(const std::string& data_dir, const std::string& shape) {
  return storage::write_file_atomically(shape_file(data_dir), shape).error;
}

std::string take_shape(config::cluster_config& config, const std::string& shape, const std::string& from) {
  auto parsed = config::parse_shape(shape, from);
  if (!parsed.config)
    return config::to_string(from, parsed.problems.front());
  if (parsed.config->cluster != config.cluster)
    return fmt::format("{}: cluster: \"{}\" is not the name of the running cluster (allowed: \"{}\")", config.file,
                       config.cluster, parsed.config->cluster);
  config.partitions = parsed.config->partitions;
  config.buckets = parsed.config->buckets;
  config.read_timeout = parsed.config->read_timeout;
  config.write_timeout = parsed.config->write_timeout;
  config.durability_interval = parsed.config->durability_interval;
  if (config.vacate_after.count() == 0)
    config.vacate_after = parsed.config->vacate_after;
  config.slots_by_owner = config.slots_by_owner || parsed.config->slots_by_owner;
  return {};
}

std::optional<running_cluster> find_running_cluster(const config::cluster_config& config,
                                                    const config::node_config& me) {
  inquiry asking{config, me};
  for (const auto& other : config.nodes) {
    if (other.name == me.name)
      continue;
    // A member that refuses this node says so again when they link.
    if (auto reply = asking.ask({other.host, other.peer_port}); reply.what == peer_reply::kind::member) {
      if (reply.ring && reply.ring->find(me.name) == nullptr)
        reply.ring.reset();
      return running_cluster{reply.from, std::move(reply.shape), std::move(reply.ring)};
    }
  }
  return std::nullopt;
}

join_end wait_for_running_cluster(const config::cluster_config& config, const config::node_config& me,
                                  spdlog::logger& log, const sigset_t& signals, running_cluster& found) {
  constexpr timespec between{1, 0};
  if (config.nodes.size() == 1) {
    log.critical("{} has asked cluster {} to let it in, and {} names no other node to ask again: start it with --join",
                 me.name, config.cluster, config.file);
    return join_end::refused;
  }
  for (auto told = false;;) {
    if (auto running = find_running_cluster(config, me)) {
      found = std::move(*running);
      return join_end::done;
    }
    if (!std::exchange(told, true))
      log.warn("{} waits to become a member of cluster {}, and no other node of {} answers: trying again", me.name,
               config.cluster, config.file);
    if (sigtimedwait(&signals, nullptr, &between) > 0)
      return join_end::stopped;
  }
}

bool join_client::find_member() {
  if (hooks_ == nullptr || has_member_)
    return true;
  auto found = hooks_->find_member();
  founds_ = found && !found->has_value();
  if (found)
    member_ = found->value_or(member_);
  else if (std::exchange(told_, found.error().text) != found.error().text)
    log_->warn("cannot join yet: {}; trying again", told_);
  return has_member_ = found.has_value();
}

/// @returns false if asking again is useless.
bool join_client::note_silence(const std::string& why) {
  constexpr size_t wrong_secrets_max = 3;
  has_member_ = false;
  wrong_secrets_ = hooks_ != nullptr && why == secret_exchange::another_secret ? wrong_secrets_ + 1 : 0;
  if (wrong_secrets_ == wrong_secrets_max)
    log_->critical("wrong cluster secret: the node at {} has another one. Pass the content of the file cluster-secret "
                   "in that node's --dir as --secret",
                   config::to_string(member_));
  else if (wrong_secrets_ == 0 && std::exchange(told_, why) != why)
    log_->warn("no answer from {}:{}: {}; trying again{}", member_.host, member_.port, why,
               hooks_ != nullptr ? ". That is the peer port of a `crema serve` there: check that no firewall blocks "
                                   "it. If that node has --peer-port, name that port in --join"
                                 : "");
  return wrong_secrets_ < wrong_secrets_max;
}

/// Until `done` with an answer, or refused, or told to stop.
template <class Done>
join_end join_client::ask(uint64_t directory, Done done) {
  constexpr timespec between{1, 0}, at_once{0, 0};
  constexpr std::chrono::milliseconds held_least{500};
  asking_config settings;
  caf::actor_system system{settings};
  auto own = credentials_of(config_, me_);
  auto request = request_of(config_, me_, directory);
  for (;;) {
    std::error_code error;
    auto space = std::filesystem::space(me_.data_dir, error); // It is there once it asks for more than the shape.
    request.disk_free = error ? 0 : space.available;
    while (!find_member())
      if (sigtimedwait(&signals_, nullptr, &between) > 0)
        return join_end::stopped;
    if (founds_)
      return join_end::founds;
    auto asked = std::chrono::steady_clock::now();
    auto answer = ask_to_join(system, member_.host, member_.port, request, config_.peers.connect_timeout, own);
    if (answer) {
      wrong_secrets_ = 0;
      if (hooks_ != nullptr)
        hooks_->on_answer(answer->member);
      if (done(*answer))
        return join_end::done;
    } else if (errc_of(answer.error()) == errc::unknown_version && request.version > message_version_oldest) {
      --request.version;
      continue;
    } else if (errc_of(answer.error()) != errc::ok) {
      log_->critical("{}:{} refuses: {}", member_.host, member_.port, text_of(answer.error()));
      return join_end::refused;
    } else if (!note_silence(text_of(answer.error()))) {
      return join_end::refused;
    }
    // A member that holds its answer back gives it as soon as there is something to say: it is asked again at once.
    auto held = answer && std::chrono::steady_clock::now() - asked >= held_least;
    if (sigtimedwait(&signals_, nullptr, held ? &at_once : &between) > 0)
      return join_end::stopped;
  }
}

join_end join_client::fetch_shape(std::string& shape) {
  return ask(0, [&shape](const join_answer& answer) {
    shape = answer.shape;
    return true;
  });
}

/// The others would drop sound copies for a member whose disk is full, and which therefore takes none.
bool join_client::wait_for_room() {
  for (auto is_first = true;; is_first = false) {
    std::error_code error;
    auto space = std::filesystem::space(me_.data_dir, error);
    auto reserve = reserve_on(config_, space.capacity);
    if (error || space.capacity == 0 || space.available >= reserve)
      return true;
    if (is_first)
      log_->error("this node asks to join only when its disk has more room than its reserve of {} MiB", reserve >> 20);
    if (wait_for_signal(signals_, std::chrono::seconds{1}) != 0)
      return false;
  }
}

join_end join_client::become_member(storage::store& store, uint64_t directory) {
  if (!wait_for_room())
    return join_end::stopped;
  auto waits = false;
  std::string error;
  auto end = ask(directory, [&](const join_answer& answer) {
    if (answer.ring.empty()) {
      if (std::exchange(waits, true))
        return false;
      if (hooks_ != nullptr)
        log_->info("joining through {}. That needs a majority of the members", answer.member);
      else
        log_->info("waiting to become a member of cluster {}. At {}: crema ctl plan join {}, then crema ctl commit",
                   config_.cluster, member_.host, me_.name);
      return false;
    }
    auto ring = protocol::decode_ring(answer.ring);
    error = ring ? adopt_ring(store, *ring) : "the ring that it sent cannot be decoded";
    return true;
  });
  if (error.empty())
    return end;
  log_->critical("{}:{}: {}", member_.host, member_.port, error);
  return join_end::refused;
}

} // namespace crema
