// The error that has failed an open database. Nothing is written after it: a failed sync may have dropped what the
// kernel held, and a later one would succeed without it. After damage nothing is read either. Thread-safe.
#pragma once

#include "storage/damage.hpp"
#include "storage/store.hpp"

#include <rocksdb/listener.h>

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>

namespace crema::storage {

class database_health final : public rocksdb::EventListener {
public:
  explicit database_health(std::string path) : path_(std::move(path)) {}

  bool has_failed() const { return failed_.load(std::memory_order_acquire); }
  bool is_damaged() const { return damaged_.load(std::memory_order_acquire); }
  /// The first damage, or else the first other failure.
  status failure() const;

  /// Fails the database. @returns failure().
  status fail(const std::string& action, const std::string& why);
  /// Fails the database if `outcome` means damage.
  void note(const rocksdb::Status& outcome);

  void OnBackgroundError(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status* error) override { note(*error); }

private:
  std::string path_;
  std::atomic<bool> failed_{false}, damaged_{false};
  mutable std::mutex mutex_;
  std::string failure_;
};

} // namespace crema::storage
