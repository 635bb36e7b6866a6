#include "base/tunable.hpp"

#include <xxhash.h>

namespace crema::protocol {

uint64_t drawn_limits::draw(uint64_t usual, uint64_t least, uint64_t most) const {
  const uint64_t which[] = {usual, least, most};
  auto dice = XXH3_64bits_withSeed(which, sizeof(which), seed);
  return dice % 2 == 0 ? usual : least + dice / 2 % (most - least + 1);
}

} // namespace crema::protocol
