#include "apps/dump/key_history.hpp"

#include <xxhash.h>

#include <utility>

#include <unistd.h>

namespace crema::cli {

namespace {

/// One half chooses the slot and the other is stored, so 84 bits tell keys apart.
XXH128_hash_t hash_of(const std::string& bucket, const std::string& key) {
  return XXH3_128bits_withSeed(key.data(), key.size(), XXH3_64bits(bucket.data(), bucket.size()));
}

} // namespace

void key_history::add(const std::string& bucket, const std::string& key) {
  if (!stored_)
    return;
  heads_.resize(slots);
  auto hash = hash_of(bucket, key);
  recent_.push_back({hash.high64, std::exchange(heads_[hash.low64 % slots], in_file_ + recent_.size() + 1)});
  if (recent_.size() < recent_max)
    return;
  stored_ = file_.append({reinterpret_cast<const char*>(recent_.data()), recent_.size() * sizeof(link)});
  in_file_ += recent_.size();
  recent_.clear();
}

result<bool> key_history::has(const std::string& bucket, const std::string& key) const {
  if (!stored_)
    return unexpected{stored_.error()};
  auto hash = hash_of(bucket, key);
  for (link x{0, heads_.empty() ? 0 : heads_[hash.low64 % slots]}; x.previous != 0;) {
    auto index = x.previous - 1;
    if (index >= in_file_)
      x = recent_[index - in_file_];
    else if (::pread(file_.fd(), &x, sizeof x, static_cast<off_t>(index * sizeof x)) != ssize_t{sizeof x})
      return fail("cannot read a temporary file");
    if (x.hash == hash.high64)
      return true;
  }
  return false;
}

} // namespace crema::cli
