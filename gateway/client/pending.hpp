// Commands whose replies are not written yet, in the order in which they came.
#pragma once

#include "gateway/client/recent_peak.hpp"
#include "gateway/client/reply_steps.hpp"
#include "gateway/stats/command_head.hpp"
#include "gateway/wire/command_table.hpp"

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace crema::gateway::resp {

class route;
struct completion;
struct quorum_choice;

/// Takes a reply of the backend. @returns true if it has written the reply to the client, false if it awaits more.
using completion_fn = std::function<bool(completion&)>;

struct pending_command {
  const command* spec = nullptr;
  const route* via = nullptr; ///< The route of the bucket that was selected when the command arrived.
  completion_fn complete;     ///< Empty if the reply was ready from the start.
  uint64_t began_us = 0;      ///< By environment::steady_us().
  bool resp3 = false;
  bool write = false;
  bool explained = false; ///< The reply is a pair: the command's own reply and the explanation.
  bool locked = false;
  bool done = false;        ///< `text` and `rest` are the whole reply.
  bool counted = false;     ///< The statistics include the command.
  bool muted = false;       ///< The client does not want the reply.
  bool sizes_reads = false; ///< `complete` itself tells the pipeline how large the values are.
  uint16_t timed_as = 0;    ///< The place of the bucket in bucket_times.
  size_t bytes = 0;         ///< The length of the command, for the limit on bytes in flight.
  uint64_t hash = 0;        ///< The hash of the first key.
  std::vector<uint64_t> more_hashes{};
  std::shared_ptr<const quorum_choice> quorums{}; ///< The connection's KV.QUORUM at arrival. Null: none was set.
  std::string text;
  std::unique_ptr<reply_steps> rest{}; ///< Follows `text`. Null unless the reply is longer than one step.

  size_t rest_bytes() const { return rest ? rest->bytes() : 0; }
};

/// A ring of pending commands by sequence number, which counts from 1 and is never reused.
class command_queue {
public:
  bool empty() const { return head_ == tail_; }
  size_t size() const { return tail_ - head_; }
  size_t capacity() const { return ring_.size(); }
  uint64_t head() const { return head_; }
  pending_command& front() { return at(head_); }
  pending_command& back() { return at(tail_ - 1); }
  pending_command& at(uint64_t sequence) {
    assert(sequence - head_ < size());
    return ring_[sequence & (ring_.size() - 1)];
  }
  command_head& head_of(uint64_t sequence) { return heads_[sequence & (heads_.size() - 1)]; }
  uint64_t push(pending_command&& command) {
    if (size() == ring_.size())
      resize(ring_.empty() ? 2 : 2 * ring_.size());
    else if (peak_.fits_half(size() + 1, ring_.size()))
      resize(ring_.size() / 2);
    ring_[tail_ & (ring_.size() - 1)] = std::move(command);
    return tail_++;
  }
  void pop() {
    std::string().swap(front().text); // An assignment would keep its memory.
    front() = {};
    ++head_;
  }
  void clear() {
    while (!empty())
      pop();
  }

private:
  void resize(size_t room) {
    std::vector<pending_command> ring(room);
    std::vector<command_head> heads(room);
    for (auto i = head_; i != tail_; ++i) {
      ring[i & (room - 1)] = std::move(at(i));
      heads[i & (room - 1)] = head_of(i);
    }
    ring_ = std::move(ring);
    heads_ = std::move(heads);
  }

  std::vector<pending_command> ring_; // A power of two.
  std::vector<command_head> heads_;   // Beside it: commands are moved, and these need not be.
  uint64_t head_ = 1;
  uint64_t tail_ = 1;
  recent_peak peak_;
};

} // namespace crema::gateway::resp
