#include "protocol/link/pieces.hpp"

#include "base/bytes.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

uint64_t whole_size_of(const std::string& piece) {
  if (!is_piece(piece))
    return piece.size();
  byte_reader in{piece};
  in.u8();
  in.u64();
  return in.varint();
}

piece_queue::piece_queue(size_t piece_bytes, bool has_receipts)
    : piece_bytes_(piece_bytes), has_receipts_(has_receipts) {
  auto window_of = [piece_bytes](size_t bytes_min) {
    constexpr size_t bytes_max = size_t{32} << 20;
    return std::make_shared<copy_window>(2 * std::min(piece_bytes, bytes_min / 2), bytes_max);
  };
  foreground_ = window_of(size_t{256} << 10); // Leases survive this queue on a link of 1 MB/s.
  background_ = window_of(size_t{32} << 10);
}

void piece_queue::on_receipt(lease_instant now, std::chrono::microseconds wall_time) {
  if (unconfirmed_.empty())
    return;
  foreground_->set_wall_offset(wall_time - now.time_since_epoch());
  background_->set_wall_offset(wall_time - now.time_since_epoch());
  unconfirmed_.front()->confirm(now.time_since_epoch());
  unconfirmed_.pop_front();
}

void piece_queue::add(message x) {
  queued_bytes_ += x.bytes.size();
  ++by_partition_[x.partition];
  queued_.push_back(std::move(x));
}

std::optional<piece_queue::message> piece_queue::take(lease_instant now) {
  if (queued_.empty())
    return std::nullopt;
  auto& first = queued_.front();
  auto size = first.bytes.size();
  message next{first.partition, {}};
  if (size <= whole_bytes_max(first.is_background)) {
    next.bytes = std::move(first.bytes);
  } else {
    if (now >= last_piece_ + receipt_wait_max) {
      unconfirmed_.clear();
      backlog_since_.reset(); // The receiver may be an actor of a dead process, which says nothing about the link.
    }
    auto waits = has_receipts_ && queued_bytes_ <= queued_bytes_max();
    auto& window = first.is_background ? *background_ : *foreground_;
    if (waits && !window.has_room()) {
      backlog_since_ = backlog_since_.value_or(now);
      return std::nullopt;
    }
    constexpr size_t bytes_min = size_t{4} << 10, pieces_per_window = 8;
    auto bytes =
        std::min({piece_bytes_, size - offset_, waits ? std::max(window.size() / pieces_per_window, bytes_min) : size});
    last_piece_ = now;
    if (!first.is_background && now >= backlog_since_.value_or(now) + std::chrono::milliseconds{500})
      backlog_bytes_ += bytes;
    next.bytes = next_piece(first.bytes, bytes);
    if (has_receipts_)
      unconfirmed_.push_back(std::make_shared<copy_window::page>(window, bytes, now.time_since_epoch()));
    if (offset_ < size)
      return next;
  }
  offset_ = 0;
  queued_bytes_ -= size;
  if (--by_partition_[next.partition] == 0)
    by_partition_.erase(next.partition);
  queued_.pop_front();
  if (queued_.empty())
    backlog_since_.reset();
  return next;
}

std::string piece_queue::next_piece(const std::string& all, size_t bytes) {
  if (offset_ == 0)
    hash_ = XXH3_64bits(all.data(), all.size());
  std::string piece;
  byte_writer out{piece};
  out.u8(0);
  out.u64(hash_);
  out.varint(all.size());
  out.varint(offset_);
  out.raw(std::string_view{all}.substr(offset_, bytes));
  offset_ += bytes;
  return piece;
}

std::optional<std::string> joined_pieces::add(std::string piece) {
  byte_reader in{piece};
  if (in.u8() != 0)
    return piece;
  auto hash = in.u64();
  auto size = in.varint();
  auto offset = in.varint();
  auto begun = begun_.extract(hash);
  auto bytes = begun && offset > 0 ? std::move(begun.mapped()) : std::string{};
  if (!in.ok() || offset != bytes.size())
    return std::nullopt;
  // Only the sender vouches for the size. The buffer still gets its final size early, while moving it is cheap.
  constexpr uint64_t proven_bytes = uint64_t{1} << 20, first_reserved_max = uint64_t{64} << 20,
                     reserved_max = uint64_t{1} << 30;
  if (auto wanted = std::min(size, offset < proven_bytes ? first_reserved_max : reserved_max);
      wanted > bytes.capacity())
    bytes.reserve(wanted);
  bytes.append(in.rest());
  if (bytes.size() >= size)
    return bytes;
  begun_.emplace(hash, std::move(bytes));
  return std::nullopt;
}

} // namespace crema::protocol
