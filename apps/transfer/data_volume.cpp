#include "apps/transfer/data_volume.hpp"

#include <zstd.h>

namespace crema::cli {

void data_volume::add(const incoming_key& x) {
  bytes_ += footprint_of(x).least;
  sample(x.begins() ? x.key : "");
  sample(x.value);
  if (x.part != nullptr)
    for (const auto& command : x.part->commands)
      for (size_t i = 1; i < command.size(); ++i)
        sample(command[i]);
}

void data_volume::sample(std::string_view word) {
  constexpr size_t sample_bytes = size_t{64} << 10, sampled_one_in = 32;
  text_bytes_ += word.size();
  if (sampled_ > text_bytes_ / sampled_one_in)
    return;
  sample_ += word.substr(0, sample_bytes - sample_.size());
  if (sample_.size() < sample_bytes)
    return;
  std::string packed(ZSTD_compressBound(sample_bytes), '\0');
  auto size = ZSTD_compress(packed.data(), packed.size(), sample_.data(), sample_bytes, 1);
  sampled_ += sample_bytes;
  packed_ += ZSTD_isError(size) != 0 ? 0 : size; // The estimate may only be too low.
  sample_.clear();
}

uint64_t data_volume::bytes_on_disk() const {
  auto share = sampled_ == 0 ? 0 : static_cast<double>(packed_) / static_cast<double>(sampled_);
  return static_cast<uint64_t>(share * static_cast<double>(text_bytes_));
}

} // namespace crema::cli
