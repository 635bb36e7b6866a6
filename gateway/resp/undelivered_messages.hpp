// The messages of channels that a worker has yet to pass to its subscribers. A client that changes its subscriptions
// takes them first, so each message meets the subscriptions of the moment at which it was published.
#pragma once

#include "base/containers.hpp"
#include "gateway/context/server_hooks.hpp"

#include <deque>
#include <map>
#include <mutex>

namespace crema::gateway::resp {

/// Only add() may be called from another thread than the worker's.
class undelivered_messages {
public:
  using message = std::shared_ptr<const published>;

  void add(message x) {
    std::lock_guard lock{mutex_};
    waiting_.push_back(std::move(x));
  }
  /// @pre there is one.
  message take_first() {
    std::erase_if(taken_, [this](const auto& x) { return x.second <= delivered_; });
    ++delivered_;
    std::lock_guard lock{mutex_};
    auto first = std::move(waiting_.front());
    waiting_.pop_front();
    return first;
  }
  /// True if the client has already taken the message that take_first() has returned last.
  bool is_taken_by(uint64_t client) const { return taken_.contains(client); }
  /// The messages that this client has not taken yet.
  std::vector<message> take_for(uint64_t client) {
    std::lock_guard lock{mutex_};
    if (waiting_.empty())
      return {};
    auto taken = std::max(std::exchange(taken_[client], delivered_ + waiting_.size()), delivered_) - delivered_;
    return {waiting_.begin() + static_cast<std::ptrdiff_t>(taken), waiting_.end()};
  }

private:
  std::mutex mutex_;
  std::deque<message> waiting_;
  uint64_t delivered_ = 0;
  std::map<uint64_t, uint64_t> taken_; // By client: the number of the last message that it has taken.
};

} // namespace crema::gateway::resp
