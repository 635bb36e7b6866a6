// How long the commands of one connection have waited to be begun, and which of them are refused for it.
//
// A node reads no more than it can do, so TCP slows down a client that loads data. Many clients that send at a pace of
// their own are not helped by that: each answer would come later than the one before. So what has waited is refused if
//  - the oldest command has waited for the limit, and its client has gone on sending: a pipeline that is sent and then
//    waited for may take longer;
//  - and many connections are behind, so that the node is overloaded, not one connection.
// From then on each look refuses what has waited since the one before, until nothing was refused for as long as the
// limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace crema::gateway::resp {

class backlog {
public:
  static constexpr uint32_t crowd = 8;                  ///< So many connections of a node are many.
  static constexpr size_t bytes_min = size_t{64} << 10; ///< With less a connection is not behind.

  /// @param limit_us 0: nothing is ever refused.
  explicit backlog(uint64_t limit_us) : limit_us_(limit_us) {}

  /// So many more bytes of its input are done with.
  void consumed(size_t bytes) { consumed_ += bytes; }
  bool wants_look(uint64_t now_us) const { return limit_us_ > 0 && now_us >= next_look_us_; }
  /// @param waiting bytes that have reached this host and are not consumed. @param behind connections of the node.
  void look(size_t waiting, uint32_t behind, uint64_t now_us);
  /// What waits does so for another reason than load.
  void excuse() { arrivals_.clear(); }

  bool is_behind() const { return !arrivals_.empty() && arrivals_.back().upto > consumed_; }
  bool refuses(uint64_t now_us) const { return now_us < refuses_until_us_; }
  /// Commands within so many of the next bytes are refused.
  size_t overdue() const { return refused_upto_ > consumed_ ? refused_upto_ - consumed_ : 0; }

private:
  struct arrival {
    uint64_t upto, by_us;
  };
  uint64_t limit_us_;
  uint64_t consumed_ = 0, refused_upto_ = 0; // Bytes since the connection began.
  uint64_t next_look_us_ = 0, refuses_until_us_ = 0;
  std::vector<arrival> arrivals_;
};

} // namespace crema::gateway::resp
