#include "apps/transfer/staged_collection.hpp"

#include "apps/transfer/interrupt.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

#include <random>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

constexpr std::string_view staged_prefix = "crema:partial:{";
constexpr const char* staging_lifetime_ms = "3600000"; // Each step renews it.

/// Not every key can be a hash tag, so the tag is the first number that has the same slot.
std::string temporary_key_for(const std::string& key, const std::string& suffix) {
  static const auto tags = [] {
    std::vector<uint32_t> by_slot(protocol::slot_count);
    for (uint32_t number = 1, found = 0; found < protocol::slot_count; ++number)
      if (auto& tag = by_slot[protocol::slot_of(std::to_string(number))]; tag == 0) {
        tag = number;
        ++found;
      }
    return by_slot;
  }();
  return fmt::format("{}{}}}:{}", staged_prefix, tags[protocol::slot_of(key)], suffix);
}

std::string random_suffix() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}", random(), random());
}

std::string suffix_of(const std::string& key) { return fmt::format("{:016x}", std::hash<std::string>{}(key)); }

} // namespace

bool is_staged_key(std::string_view key) { return key.starts_with(staged_prefix); }

result<void> check_transaction(const std::vector<resp_reply>& replies) {
  for (const auto* list : {&replies, &replies.back().elements})
    for (const auto& reply : *list)
      if (reply.is_error())
        return fail(without_code(reply.text));
  return {};
}

staged_collection::staged_collection(pipeline& nodes, std::string key, bool keeps_existing, bool expires)
    : nodes_(nodes), attempt_(random_suffix()), key_(std::move(key)),
      temporary_(temporary_key_for(key_, expires ? attempt_ : suffix_of(key_))), counter_(temporary_ + ":step"),
      keeps_existing_(keeps_existing), expires_(expires) {
  if (!expires)
    gathered_.push_back({"DEL", temporary_});
}

result<void> staged_collection::add(std::vector<command_words> commands) {
  for (auto& command : commands) {
    if (deadline_set_by(command) != 0 && !std::exchange(has_placeholder_, true))
      gathered_.push_back({"HSET", temporary_, temporary_, ""});
    auto words = with_key(std::move(command), temporary_);
    auto weight = weight_of(words);
    if (gathered_weight_ > 0 && gathered_weight_ + weight > transaction_weight_max)
      CREMA_CHECK(run_gathered());
    gathered_weight_ += weight;
    gathered_.push_back(std::move(words));
  }
  return {};
}

result<void> staged_collection::run_gathered() {
  if (expires_)
    gathered_.push_back({"PEXPIRE", temporary_, staging_lifetime_ms});
  gathered_weight_ = 0;
  return run_step(std::exchange(gathered_, {}));
}

result<void> staged_collection::attach(uint64_t expires_at) {
  CREMA_CHECK(run_gathered());
  std::vector<command_words> commands{{"RENAME", temporary_, key_}, expiry_command(key_, expires_at)};
  if (has_placeholder_)
    commands.push_back({"HDEL", key_, temporary_});
  return run_step(std::move(commands));
}

void staged_collection::clean_up() {
  if (!lost_cluster_)
    lost_cluster_ = !exchange({{"UNWATCH"}, {"DEL", temporary_, counter_}}, true);
}

result<void> staged_collection::run_step(std::vector<command_words> commands) {
  constexpr std::chrono::milliseconds pause{50};
  commands.insert(commands.begin(), command_words{"MULTI"});
  commands.push_back({"SET", counter_, counter_at(++step_)});
  if (expires_)
    commands.back().insert(commands.back().end(), {"PX", staging_lifetime_ms});
  commands.push_back({"EXEC"});
  // The pipeline's own deadline does not end this loop if reads succeed and writes do not.
  auto deadline = std::chrono::steady_clock::now() + nodes_.patience();
  for (;; std::this_thread::sleep_for(pause)) {
    CREMA_TRY(auto has_run, watch_step());
    if (has_run)
      return {};
    CREMA_TRY(auto replies, exchange(commands, false));
    if (!replies.empty() && replies.back().what != resp_reply::kind::nil)
      return check_transaction(replies);
    lost_cluster_ = interrupted() || std::chrono::steady_clock::now() > deadline;
    if (lost_cluster_)
      return fail(nodes_.why());
  }
}

result<bool> staged_collection::watch_step() {
  if (has_kept_key_)
    return true;
  std::vector<command_words> commands{
      {"UNWATCH"}, {"WATCH", counter_, temporary_}, {"GET", counter_}, {"EXISTS", temporary_}};
  if (keeps_existing_) {
    commands[1].push_back(key_);
    commands.push_back({"EXISTS", key_});
  }
  CREMA_TRY(auto replies, exchange(std::move(commands), true));
  CREMA_CHECK(check_transaction(replies));
  const auto& counter = replies[2].text;
  if (counter == counter_at(step_))
    return true;
  if (step_ > 1 && (counter != counter_at(step_ - 1) || replies[3].integer == 0))
    return fail("the temporary key " + temporary_ + " has expired or was deleted");
  has_kept_key_ = keeps_existing_ && replies.back().integer > 0;
  return has_kept_key_;
}

/// @returns no replies if the commands are not repeatable and their outcome is unknown.
result<std::vector<resp_reply>> staged_collection::exchange(std::vector<command_words> commands, bool repeatable) {
  auto replies = nodes_.ask_all(std::move(commands), repeatable);
  lost_cluster_ = !replies;
  if (!replies)
    return fail(nodes_.why());
  return std::move(*replies);
}

} // namespace crema::cli
