// An unfinished import postpones expiry by adding a constant to the time (apps/import/held_expiry.hpp). These held
// times lie 200 million years ahead. They are the only deadlines of hash fields that may exceed Redis' limit.
#pragma once

#include <algorithm>
#include <cstdint>

namespace crema::commands {

/// A time after the year 4199 needs no holding. Redis allows no such deadline for a field.
constexpr uint64_t held_base = uint64_t{0x5A} << 56, held_span = uint64_t{1} << 46;

constexpr bool is_held(uint64_t time) { return time > held_base && time < held_base + held_span; }
/// The time that a stored one stands for, whether it is held or not.
constexpr uint64_t real_expiry(uint64_t stored) { return is_held(stored) ? stored - held_base : stored; }
/// Valkey has no limit for the deadline of a field, so a later one than Redis allows becomes the latest.
constexpr uint64_t limited_deadline(uint64_t time) { return std::min(time, held_span - 1); }

} // namespace crema::commands
