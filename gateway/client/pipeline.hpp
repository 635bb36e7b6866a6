// The commands of one connection that are in flight, and their replies, which leave in the order of the commands.
//
// Commands run concurrently unless one writes a key that another reads or writes. Then the later one waits, and so do
// all behind it. A pipelined "SET k 1, GET k" therefore returns 1.
#pragma once

#include "gateway/client/key_locks.hpp"
#include "gateway/client/pending.hpp"
#include "gateway/client/unsent_pops.hpp"

#include <string>
#include <string_view>

namespace crema::gateway::resp {

/// A client that exceeds one of these limits starts no further command until it is below them again.
constexpr size_t unsent_bytes_max = size_t{1024} * 1024;
constexpr size_t commands_in_flight_max = 1024;
constexpr size_t bytes_in_flight_max = size_t{32} * 1024 * 1024;
/// The number of reads in flight is limited so that, judging by recent replies, their total size stays below this.
constexpr size_t read_bytes_expected_max = size_t{4} * 1024 * 1024;

class pipeline {
public:
  // Flow control and order.
  /// True if the next command may start. @param window how many commands may be in flight.
  bool has_room(size_t window) const;
  bool empty() const { return queue_.empty(); }
  /// These three block the next command, until resume(), and return whether it has to wait.
  bool wait_for_all();
  bool wait_for_key(uint64_t hash, bool write);
  bool wait_for_barrier() { return barrier_ && wait_for_all(); }
  void resume() { blocked_ = blocked::no; }
  /// Later commands wait until everything that is in flight now has been answered.
  void raise_barrier() { barrier_ = true; }
  bool has_barrier() const { return barrier_; }
  size_t read_window() const { return read_window_; }
  void note_read_size(size_t bytes);

  // Commands in flight.
  /// @param text the command as the client sent it. @returns its sequence number.
  uint64_t push(pending_command&& command, std::string_view text);
  pending_command& at(uint64_t sequence) { return queue_.at(sequence); }
  uint64_t first() const { return queue_.head(); }
  size_t size() const { return queue_.size(); }
  const command_head& head_of(uint64_t sequence) { return queue_.head_of(sequence); }
  void lock(pending_command& command);
  void unlock(pending_command& command);
  bool conflicts(const pending_command& command) const;
  bool has_locks() const { return !locks_.empty(); }
  /// The buffer to which the reply of this command is appended.
  std::string& buffer_of(uint64_t sequence) { return sequence == queue_.head() ? out_ : at(sequence).text; }
  /// The reply has been appended. @param bytes its length, even if it was dropped again.
  void finish(uint64_t sequence, size_t bytes);
  /// Drops the reply of a finished read that still waits for its turn, because the read is repeated.
  void reopen(uint64_t sequence);
  void abandon() { queue_.clear(); }
  /// The command that was pushed last pops. A client that has turned replies off discards its elements on purpose.
  void expect_pop(unsent_pops::pop what) {
    if (!queue_.back().muted)
      pops_.expect(first() + size() - 1, std::move(what));
  }
  unsent_pops& pops() { return pops_; }

  // Replies that need no backend. One is appended to begin_reply(), and end_reply() puts it behind all earlier ones.
  std::string& begin_reply();
  void end_reply();
  /// Appends several copies of an error. Consecutive errors take one place of the window.
  void add_errors(std::string_view error, size_t times);

  // Output.
  /// Text that is appended here leaves before all replies that have not begun to leave.
  std::string& output() { return is_amid_reply() ? after_reply_ : out_; }
  std::string_view unsent() const { return std::string_view(out_).substr(sent_); }
  /// When everything has been sent, unsent() becomes the next step of a long reply.
  void sent(size_t size);
  /// The client is taken to have all that the socket has taken, except for the last `unreceived` bytes.
  void confirm_sent(size_t unreceived) { pops_.on_sent(sent_in_all_ - std::min<uint64_t>(unreceived, sent_in_all_)); }
  /// True if the socket has taken the whole reply to a pop, and that reply is not confirmed yet.
  bool has_written_pop() const { return pops_.has_reply_before(sent_in_all_); }
  size_t output_memory() const { return out_.capacity(); }
  /// Replies that wait for an earlier one.
  size_t waiting_bytes() const { return bytes_ready_ + after_reply_.size(); }

private:
  void account(const pending_command& command);
  bool is_amid_reply() { return !empty() && queue_.front().rest != nullptr; }
  /// Removes the first command, whose text is in the output, and the finished ones behind it. Stops at a long reply.
  void pop_answered();
  void write_next_step();

  command_queue queue_;
  key_locks locks_;
  size_t bytes_in_flight_ = 0, bytes_ready_ = 0, reads_in_flight_ = 0;
  size_t read_window_ = 4; // Grows with small replies and shrinks with large ones.
  bool barrier_ = false;

  enum class blocked : uint8_t { no, by_key, until_empty };
  blocked blocked_ = blocked::no;
  bool blocked_write_ = false;
  uint64_t blocked_hash_ = 0;

  std::string out_, scratch_, after_reply_;
  size_t sent_ = 0; // Bytes at the front of out_.
  uint64_t sent_in_all_ = 0;
  unsent_pops pops_;
};

} // namespace crema::gateway::resp
