// For speed only. Of hundreds of partitions none is in the processor's cache when its next request comes, and to wait
// for one line of memory after the other takes longer than the request itself.
#pragma once

#include <cstddef>

namespace crema::protocol {

/// Has the processor load all of it side by side. Named "prefetch", it would be called by Boost's flat maps of
/// this namespace's types in place of their own.
template <class T>
void prefetch_whole(const T& x) {
  constexpr size_t line_bytes = 64;
  for (size_t at = 0; at < sizeof(T); at += line_bytes)
    __builtin_prefetch(reinterpret_cast<const char*>(&x) + at);
}

} // namespace crema::protocol
