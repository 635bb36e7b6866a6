// For speed only. Of hundreds of partitions none is in the processor's cache when its next request comes, and to wait
// for one line of memory after the other takes longer than the request itself.
#pragma once

#include <cstddef>

namespace crema::protocol {

/// Has the processor load all of it side by side.
template <class T>
void prefetch(const T& x) {
  constexpr size_t line_bytes = 64;
  for (size_t at = 0; at < sizeof(T); at += line_bytes)
    __builtin_prefetch(reinterpret_cast<const char*>(&x) + at);
}

} // namespace crema::protocol
