#pragma once

#include <mutex>
#include <utility>

namespace crema {

/// Written by one thread, read by another.
template <class T>
class shared_value {
public:
  explicit shared_value(T first = {}) : value_(std::move(first)) {}

  void set(T value) {
    std::lock_guard lock{mutex_};
    value_ = std::move(value);
  }
  T get() const {
    std::lock_guard lock{mutex_};
    return value_;
  }

private:
  mutable std::mutex mutex_;
  T value_;
};

} // namespace crema
