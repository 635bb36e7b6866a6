#include "apps/node/certificate_watch.hpp"

#include <chrono>

namespace crema {

namespace {

constexpr std::chrono::seconds look_every{2};

} // namespace

certificate_watch::certificate_watch(std::shared_ptr<tls::credentials> watched, std::shared_ptr<spdlog::logger> log)
    : watched_(std::move(watched)), log_(std::move(log)) {
  if (watched_)
    thread_ = std::thread([this] { run(); });
}

certificate_watch::~certificate_watch() {
  {
    std::lock_guard lock{mutex_};
    over_ = true;
  }
  ended_.notify_one();
  if (thread_.joinable())
    thread_.join();
}

void certificate_watch::run() {
  std::unique_lock lock{mutex_};
  do {
    if (auto news = watched_->refresh())
      log_->log(news->bad ? spdlog::level::warn : spdlog::level::info, "{}", news->text);
  } while (!ended_.wait_for(lock, look_every, [this] { return over_; }));
}

} // namespace crema
