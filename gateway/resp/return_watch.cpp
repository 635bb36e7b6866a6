#include "gateway/resp/return_watch.hpp"

#include "gateway/resp/node_requests.hpp"

namespace crema::gateway::resp {

namespace {

uint64_t suspect_after_us(const environment& env) {
  return static_cast<uint64_t>(std::chrono::microseconds{env.opts().suspect_after}.count());
}

} // namespace

void return_watch::start() {
  is_running_ = true;
  ticked_us_ = env_.steady_us();
  tick();
}

void return_watch::doubt() {
  if (!is_running_)
    return trust_until(UINT64_MAX);
  if (env_.users()->stored().empty())
    return;
  env_.users_trusted_until_us = 0;
  env_.users_trusted.heard(0);
  ticked_us_ = env_.steady_us();
  gives_up_at_us_ = ticked_us_ + suspect_after_us(env_);
  is_answered_ = std::make_shared<std::atomic<bool>>(false);
  ask_node(env_, backend_, roll_call{topology_order::kind::confirm},
           [flag = is_answered_](const client_reply&) { *flag = true; });
  tick();
}

void return_watch::stop() {
  is_running_ = false;
  timer_.cancel();
  trust_until(UINT64_MAX);
}

/// Peers wait for this node until it has been silent for suspect_after, so half of that is safe.
void return_watch::tick() {
  constexpr uint64_t poll_us = 2000;
  auto now_us = env_.steady_us(), trust_us = suspect_after_us(env_) / 2;
  if (now_us > std::exchange(ticked_us_, now_us) + trust_us && !env_.users()->stored().empty())
    return doubt();
  if (!is_answered_ || *is_answered_ || now_us > gives_up_at_us_) {
    is_answered_ = nullptr;
    trust_until(now_us + trust_us);
  }
  timer_.expires_after(std::chrono::microseconds{is_answered_ ? poll_us : trust_us / 4});
  timer_.async_wait([this](const boost::system::error_code& e) {
    if (!e && is_running_)
      tick();
  });
}

void return_watch::trust_until(uint64_t until_us) {
  auto before_us = env_.users_trusted_until_us.exchange(until_us);
  env_.users_trusted.heard(until_us);
  if (env_.steady_us() > before_us) // Read last: a client may have begun to wait just before the exchange.
    resume_();
}

} // namespace crema::gateway::resp
