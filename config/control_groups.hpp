// What a control group (a container, a systemd unit) leaves this process.
#pragma once

#include <cstdint>
#include <string>

namespace crema::config {

/// @param root "" but in tests: the folder in which /proc/self/cgroup and /sys/fs/cgroup stand.
/// @returns bytes of memory; UINT64_MAX: no limit.
uint64_t container_limit(const std::string& root = {});

/// @returns its quota of processor time in cores, rounded up; UINT64_MAX: no limit.
uint64_t container_cores(const std::string& root = {});

} // namespace crema::config
