// How much a request may do at a primary before others are served. Whoever runs the request derives from this class,
// and may pause the request or end it with an exception. A request that ends in this way has had no effect.
#pragma once

#include "base/work_meter.hpp"

#include <chrono>

namespace crema::protocol::strong {

class read_ahead;

/// By itself it has no limit.
class request_budget : public work_meter {
public:
  using work_meter::work_meter;

  /// Called before each read from the store.
  virtual void before_read() {}
  /// The same for a reader that asks lacks_record() afterwards. A cold record may then look absent, which is cheaper
  /// than an exception.
  virtual void before_checked_read() { before_read(); }
  virtual bool lacks_record() const { return false; }
  /// True if the request runs in slices.
  virtual bool may_pause() const { return false; }
  /// Lets others run until the request's next slice. @returns false if the request cannot be paused.
  virtual bool suspend() { return false; }
  /// The time since the request began, if it may have been paused.
  virtual std::chrono::nanoseconds duration() const { return {}; }
  /// The request begins to take effect, so on_work() is not called again.
  void close() {
    if (!std::exchange(is_closed_, true))
      on_close();
  }

  read_ahead* ahead = nullptr; ///< Knows the further reads of the running request. May be null.

protected:
  virtual void on_work(uint64_t /*units*/) {}
  virtual void on_close() {}

private:
  void on_step(uint64_t units) final {
    if (!is_closed_)
      on_work(units);
  }

  bool is_closed_ = false;
};

} // namespace crema::protocol::strong
