// Finds out whether the disk of a directory answers, by writing and syncing one byte of a file without a name. It does
// not use the store, so it adds no syncs of the store's log, and a write stall does not look like a hung disk.
#pragma once

#include "config/worker_pool.hpp"
#include "storage/files.hpp"

#include <functional>
#include <string>

namespace crema {

class disk_probe {
public:
  explicit disk_probe(const std::string& directory) : path_(directory + "/probe") {}

  /// Returns at once. `done` is called on the probe's thread, with an error of the disk or an empty text.
  void start(std::function<void(std::string error)> done);

private:
  std::string run();

  std::string path_;
  storage::descriptor file_;
  config::worker_pool thread_{"crema-probe"}; // Last, because it uses the other members.
};

} // namespace crema
