// Buffers of many megabytes. A copy into new memory takes about a millisecond per megabyte, mostly for page faults.
#pragma once

#include "base/pause_point.hpp"
#include "base/tunable.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace crema {

/// A lane does not copy a buffer of this size in one step.
constexpr size_t large_buffer_bytes = size_t{8} << 20;
/// An actor leaves its lane for a request or an answer of this size.
constexpr protocol::tunable<size_t> off_lane_bytes{large_buffer_bytes, 10, 100};

/// Makes room for `more` bytes of a request. A large buffer gets room for the largest request at once, so that it does
/// not move again. The part that is never written takes only address space.
inline void reserve_for_request(std::string& buffer, size_t more) {
  constexpr size_t request_bytes_max = size_t{80} << 20; // With the framing of RESP.
  if (auto size = buffer.size() + more; size > buffer.capacity())
    buffer.reserve(std::max(size, size < large_buffer_bytes ? 2 * buffer.size() : request_bytes_max));
}

/// Has a pause point after each megabyte.
inline void append_with_pauses(std::string& to, std::string_view bytes) {
  constexpr size_t piece_bytes = size_t{1} << 20;
  if (bytes.size() > piece_bytes && to.size() + bytes.size() > to.capacity())
    to.reserve(to.size() + bytes.size());
  for (; bytes.size() > piece_bytes; bytes.remove_prefix(piece_bytes)) {
    to.append(bytes.substr(0, piece_bytes));
    pause_point(piece_bytes);
  }
  to.append(bytes);
}

inline std::string copy_with_pauses(std::string_view bytes) {
  std::string copy;
  append_with_pauses(copy, bytes);
  return copy;
}

/// Immutable bytes. Copies share them if they are long. Short ones need no further allocation.
class shared_bytes {
public:
  shared_bytes& operator=(std::string bytes) {
    constexpr size_t copied_bytes_max = size_t{64} << 10;
    own_ = std::move(bytes);
    shared_ = own_.size() > copied_bytes_max ? std::make_shared<const std::string>(std::exchange(own_, {})) : nullptr;
    return *this;
  }

  const std::string& get() const { return shared_ ? *shared_ : own_; }
  size_t size() const { return get().size(); }
  bool empty() const { return get().empty(); }
  /// May pause.
  std::string take() { return shared_ ? copy_with_pauses(*shared_) : std::move(own_); }

private:
  std::string own_;
  std::shared_ptr<const std::string> shared_;
};

} // namespace crema
