#include "apps/serve/redis/frequent_keys.hpp"

#include "apps/import/source_files.hpp"
#include "apps/transfer/interrupt.hpp"

namespace crema::cli::serving {

namespace {

class key_toucher final : public importer::source_handler {
public:
  explicit key_toucher(importer::marked_target& target) : target_(target) {}

  /// Redis' counter is logarithmic, so each step doubles the uses.
  result<void> on_part(importer::key_part&& part) override {
    constexpr int of_new_key = 5, doublings_max = 4;
    constexpr size_t batch_bytes = size_t{256} << 10, bytes_per_word = 16;
    const auto* bucket = target_.bucket_with_db(part.db);
    if (part.frequency <= of_new_key || !part.content.last || part.content.cancelled || bucket == nullptr)
      return {};
    if (bucket != bucket_ || bytes_ >= batch_bytes)
      CREMA_CHECK(send());
    auto uses = size_t{1} << std::min(part.frequency - of_new_key, doublings_max);
    batch_.emplace_back(1 + uses, part.key).front() = "TOUCH";
    bucket_ = bucket;
    bytes_ += uses * (part.key.size() + bytes_per_word);
    return {};
  }

  result<void> send() {
    if (std::exchange(bytes_, 0) > 0)
      CREMA_CHECK(target_.ask(bucket_, std::exchange(batch_, {})));
    return {};
  }

private:
  importer::marked_target& target_;
  const bucket_facts* bucket_ = nullptr;
  std::vector<command_words> batch_;
  size_t bytes_ = 0;
};

} // namespace

result<void> touch_frequent_keys(const importer::byte_file& dump, importer::marked_target& target) {
  key_toucher toucher{target};
  auto goes_on = [](uint64_t /*offset*/) {
    return interrupted() ? fail(errc::shutting_down, "interrupted") : result<void>{};
  };
  CREMA_CHECK(importer::read_source_file(dump, toucher, goes_on));
  return toucher.send();
}

} // namespace crema::cli::serving
