#include "apps/node/scheduling.hpp"

#include <sched.h>

#include <cerrno>
#include <cstring>

namespace crema {

void prefer_batches(spdlog::logger& log) {
  if (::sched_getscheduler(0) != SCHED_OTHER)
    return;
  sched_param priority{};
  if (::sched_setscheduler(0, SCHED_BATCH, &priority) != 0)
    log.info("threads interrupt each other (the system refuses SCHED_BATCH: {}): requests cost more on busy cores",
             std::strerror(errno));
}

} // namespace crema
