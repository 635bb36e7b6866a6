#include "protocol/link/pieces.hpp"

#include "base/bytes.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

void piece_queue::add(message x) {
  queued_bytes_ += x.bytes.size();
  ++by_partition_[x.partition];
  queued_.push_back(std::move(x));
}

std::optional<piece_queue::message> piece_queue::take(monotonic now) {
  if (queued_.empty())
    return std::nullopt;
  auto& first = queued_.front();
  auto size = first.bytes.size();
  message next{first.partition, {}};
  if (size <= piece_bytes_) {
    next.bytes = std::move(first.bytes);
  } else {
    if (now >= last_piece_ + receipt_wait_max)
      unconfirmed_ = 0;
    if (has_receipts_ && unconfirmed_ >= window_pieces() && queued_bytes_ <= queued_bytes_max())
      return std::nullopt;
    ++unconfirmed_;
    last_piece_ = now;
    next.bytes = next_piece(first.bytes);
    if (offset_ < size)
      return next;
  }
  offset_ = 0;
  queued_bytes_ -= size;
  if (--by_partition_[next.partition] == 0)
    by_partition_.erase(next.partition);
  queued_.pop_front();
  return next;
}

std::string piece_queue::next_piece(const std::string& all) {
  if (offset_ == 0)
    hash_ = XXH3_64bits(all.data(), all.size());
  std::string piece;
  byte_writer out{piece};
  out.u8(0);
  out.u64(hash_);
  out.varint(all.size());
  out.varint(offset_);
  out.raw(std::string_view{all}.substr(offset_, piece_bytes_));
  offset_ += piece_bytes_;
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
  constexpr uint64_t reserved_max = uint64_t{64} << 20; // Only the sender vouches for the size.
  if (offset == 0)
    bytes.reserve(std::min(size, reserved_max));
  bytes.append(in.rest());
  if (bytes.size() >= size)
    return bytes;
  begun_.emplace(hash, std::move(bytes));
  return std::nullopt;
}

} // namespace crema::protocol
