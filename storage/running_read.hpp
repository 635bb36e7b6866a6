// The reads of table and blob files that wait for the disk, in all threads of the process.
#pragma once

#include <chrono>
#include <list>
#include <mutex>

namespace crema::storage {

/// Lives for the time of one read.
class running_read {
public:
  using clock = std::chrono::steady_clock;

  running_read() {
    std::lock_guard lock{all().mutex};
    own_ = all().began.insert(all().began.end(), clock::now());
  }
  ~running_read() {
    std::lock_guard lock{all().mutex};
    all().began.erase(own_);
  }
  running_read(const running_read&) = delete;
  running_read& operator=(const running_read&) = delete;

  /// The age of the oldest read that has not returned; zero without one.
  static clock::duration longest() {
    std::lock_guard lock{all().mutex};
    return all().began.empty() ? clock::duration{} : clock::now() - all().began.front();
  }

private:
  struct registry {
    std::mutex mutex;
    std::list<clock::time_point> began;
  };
  /// Never destroyed, because RocksDB's threads outlive static objects.
  static registry& all() {
    static auto* one = new registry;
    return *one;
  }

  std::list<clock::time_point>::iterator own_;
};

} // namespace crema::storage
