// Adds up the keys that a tool is about to write into one bucket, and estimates their size on disk from a sample.
#pragma once

#include "apps/transfer/footprint.hpp"

#include <string>

namespace crema::cli {

class data_volume {
public:
  void add(const incoming_key& x);

  /// A lower bound of what the keys count against maxmemory.
  uint64_t bytes() const { return bytes_; }
  /// A low estimate for one copy: zstd compresses the sample better than a node compresses its files.
  uint64_t bytes_on_disk() const;

private:
  void sample(std::string_view word);

  uint64_t bytes_ = 0;
  uint64_t text_bytes_ = 0;           // All keys, values and elements.
  uint64_t sampled_ = 0, packed_ = 0; // The finished samples, before and after compression.
  std::string sample_;
};

} // namespace crema::cli
