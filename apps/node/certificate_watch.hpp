// Has a node's certificate read again when its files change, and says when it ends soon.
#pragma once

#include "config/tls/credentials.hpp"

#include <spdlog/logger.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>

namespace crema {

class certificate_watch {
public:
  /// @param watched null: there is nothing to do.
  certificate_watch(std::shared_ptr<tls::credentials> watched, std::shared_ptr<spdlog::logger> log);
  ~certificate_watch();
  certificate_watch(const certificate_watch&) = delete;
  certificate_watch& operator=(const certificate_watch&) = delete;

private:
  void run();

  std::shared_ptr<tls::credentials> watched_;
  std::shared_ptr<spdlog::logger> log_;
  std::mutex mutex_;
  std::condition_variable ended_;
  bool over_ = false;
  std::thread thread_;
};

} // namespace crema
