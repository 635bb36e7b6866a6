// Bytes of any length over a link whose messages have a limit. On the wire:
//
//   all of them   as they are
//   a piece       u8 0 | u64 hash of all | varint size of all | varint offset | its bytes
//   a receipt     u8 0
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/link/copy_window.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol {

/// A node closes the link on which a larger message arrives.
constexpr size_t link_message_bytes_max = size_t{64} << 20;
/// True if one message can carry an item of this size, beside the others of its batch or page.
constexpr bool fits_one_message(size_t bytes) { return bytes + (size_t{2} << 20) <= link_message_bytes_max; }

/// The pieces of a message are dropped after this time without use. Its request has timed out by then.
constexpr std::chrono::seconds pieces_unused_max{30};

/// The answer to each piece.
inline const std::string piece_receipt(1, '\0');
inline bool is_piece(const std::string& bytes) { return bytes.size() > 1 && bytes.front() == '\0'; }
/// The size of the message that these bytes are, or are a piece of.
uint64_t whole_size_of(const std::string& piece);

/// The large messages for one link, and those that must not overtake them. A window limits the pieces on their
/// way, because leases and heartbeats on the same link have to wait for them. It starts larger if clients wait.
class piece_queue {
public:
  /// Pieces and receipts can be lost, so the next pieces leave after this time.
  static constexpr std::chrono::seconds receipt_wait_max{2};
  /// Above this, the pieces leave without waiting.
  static constexpr tunable<size_t> queued_bytes_max{size_t{256} << 20, 2000, 20'000};

  struct message {
    uint32_t partition = 0;
    std::string bytes;
    bool is_background = false; ///< No client waits for it.
  };

  /// @param has_receipts false for a peer that sends none.
  piece_queue(size_t piece_bytes, bool has_receipts);

  /// @pre there is a first byte, and it is not 0.
  void add(message x);
  /// The next message or piece that may leave.
  std::optional<message> take(lease_instant now);
  void on_receipt(lease_instant now, std::chrono::microseconds wall_time = {});
  /// The bytes that have left since the last call, after clients had waited for the window for half a second.
  uint64_t take_backlog_bytes() { return std::exchange(backlog_bytes_, 0); }
  bool empty() const { return queued_.empty(); }
  size_t size() const { return queued_.size(); }
  /// True while pieces wait to leave, or their receipts may still come.
  bool is_delivering(lease_instant now) const {
    return !empty() || (!unconfirmed_.empty() && now < last_piece_ + receipt_wait_max);
  }
  /// From now on, pieces leave without waiting for receipts.
  void ignore_window() { has_receipts_ = false; }
  /// False if a message of this size and partition can be sent without the queue.
  bool is_needed_for(uint32_t partition, size_t bytes, bool is_background = false) const {
    return bytes > whole_bytes_max(is_background) || by_partition_.contains(partition);
  }

private:
  size_t whole_bytes_max(bool is_background) const { return is_background ? piece_bytes_ / 5 : piece_bytes_; }
  std::string next_piece(const std::string& all, size_t bytes);

  size_t piece_bytes_;
  bool has_receipts_;
  std::deque<message> queued_;
  std::map<uint32_t, size_t> by_partition_; // How many of them each partition has.
  std::shared_ptr<copy_window> foreground_, background_;
  std::deque<std::shared_ptr<copy_window::page>> unconfirmed_;
  size_t queued_bytes_ = 0;
  size_t offset_ = 0; // In the first message.
  uint64_t hash_ = 0; // Of the first message, once a piece of it has left.
  lease_instant last_piece_{};
  std::optional<lease_instant> backlog_since_;
  uint64_t backlog_bytes_ = 0;
};

/// What has come over one link. Pieces of several senders may take turns. If one is lost, so is its whole.
class joined_pieces {
public:
  /// @returns the whole, if this was the last piece of it.
  std::optional<std::string> add(std::string piece);

private:
  std::map<uint64_t, std::string> begun_; // By their hashes.
};

} // namespace crema::protocol
