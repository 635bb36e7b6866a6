// How the system's scheduler treats the threads of a node.
#pragma once

#include <spdlog/logger.h>

namespace crema {

/// Threads that are woken wait for their turn on a busy core, and do not interrupt the one that runs (SCHED_BATCH). So
/// more work has come together when they begin, and a request costs less. On a core that is free they begin at once.
/// To be called before other threads are started: they inherit it. A policy that somebody chose (chrt) stays.
void prefer_batches(spdlog::logger& log);

} // namespace crema
