// Work that a tool starts at each member and then polls.
#pragma once

#include "apps/ctl/ctl_client.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

namespace crema::cli {

/// One member's part of a sync point or a repair: a connection to the member, and the state that it reported last.
class member_task {
public:
  /// Connects, and sends the first command.
  member_task(const member& m, const std::vector<std::string>& words) : name_(m.name) {
    if (client_.connect(m.where))
      update(words);
    else
      error_ = client_.error();
  }

  /// @returns false, and error() says why, if the member cannot be asked or refuses.
  bool update(const std::vector<std::string>& words) {
    auto told = ask(client_, words, error_);
    if (told && told->tree.contains("error"))
      error_ = text_in(told->tree, "error");
    if (!told || !error_.empty())
      return false;
    state_ = std::move(told->tree);
    return true;
  }
  void fail(std::string why) { error_ = std::move(why); }

  const std::string& name() const { return name_; }
  const std::string& error() const { return error_; }
  const nlohmann::json& state() const { return state_; }
  std::string text(const char* field) const { return text_in(state_, field); }
  uint64_t number(const char* field) const { return number_in(state_, field); }

private:
  std::string name_, error_;
  resp_client client_{call_timeout};
  nlohmann::json state_ = nlohmann::json::object();
};
using member_tasks = std::vector<member_task>;

inline bool is_syncing(const member_task& m) { return m.text("reached") != "true"; }

/// Polls the members until all have reached their sync points, one fails, or `goes_on` returns false.
/// @returns the member that has failed, or null.
template <class GoesOn>
const member_task* await_sync_points(member_tasks& members, GoesOn goes_on) {
  constexpr std::chrono::milliseconds between{200};
  while (any_of(members, is_syncing) && goes_on()) {
    std::this_thread::sleep_for(between);
    for (auto& m : members)
      if (is_syncing(m) && !m.update({"KV.SYNCPOINT", m.text("id")}))
        return &m;
  }
  return nullptr;
}

} // namespace crema::cli
