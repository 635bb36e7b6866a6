#include "storage/database_health.hpp"

namespace crema::storage {

status database_health::failure() const {
  if (!has_failed())
    return {};
  std::lock_guard<std::mutex> lock{mutex_};
  return {failure_};
}

status database_health::fail(const std::string& action, const std::string& why) {
  std::lock_guard<std::mutex> lock{mutex_};
  if (failure_.empty())
    failure_ = path_ + ": cannot " + action + ": " + why;
  failed_.store(true, std::memory_order_release);
  return {failure_};
}

void database_health::note(const rocksdb::Status& outcome) {
  if (!outcome.IsCorruption() && !outcome.IsPathNotFound())
    return;
  std::lock_guard<std::mutex> lock{mutex_};
  if (!is_damaged())
    failure_ = damage_error(path_, outcome.ToString() + advice_in_use);
  failed_.store(true, std::memory_order_release);
  damaged_.store(true, std::memory_order_release);
}

} // namespace crema::storage
