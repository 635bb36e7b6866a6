#include "protocol/ring/ring_settings.hpp"

#include "base/bytes.hpp"
#include "protocol/topology/user_change.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol {
namespace {

TEST(RingSettings, FollowAMapAndSurviveEncoding) {
  for (uint32_t seed = 0; seed < 10; ++seed) {
    std::mt19937 random{seed};
    ring_settings settings;
    std::map<std::string, std::string> model;
    for (int step = 0; step < 30; ++step) {
      setting_changes changes;
      for (auto count = random() % 5; count > 0; --count) {
        auto name = std::to_string(random() % 12);
        model[name] = changes[name] = std::string(random() % 3 * 100, 'x');
      }
      settings = settings.with(changes);
      for (const auto& [name, text] : model)
        ASSERT_EQ(settings.text_of(name), text);
      std::string bytes;
      byte_writer out{bytes};
      settings.write(out);
      byte_reader in{bytes};
      ASSERT_TRUE(ring_settings::read(in) == ring_settings{}.with(model));
      ASSERT_TRUE(in.finished());
    }
  }
}

TEST(RingSettings, NeedWholeEntriesInOrder) {
  auto is_read = [](std::string_view bytes) {
    byte_reader in{bytes};
    return ring_settings::read(in).size() == 2 && in.finished();
  };
  EXPECT_TRUE(is_read("\2\1a\1x\1b\1y"));
  EXPECT_FALSE(is_read("\2\1b\1x\1a\1y"));
  EXPECT_FALSE(is_read("\2\1a\1x\1a\1y"));
  EXPECT_FALSE(is_read("\2\1a\1x\1b\2y"));
}

TEST(RingSettings, FullLibrariesLeaveRoomForStoredFormats) {
  ring full;
  full.settings = full.settings.with({{"library/a", std::string((1U << 20) - 9, 'x')}});
  EXPECT_TRUE(std::holds_alternative<refused>(with_users(full, {{"library/b", "", "x", true}})));
  EXPECT_TRUE(std::holds_alternative<ring>(with_users(full, {{stored_formats[0].setting, "", "on", true}})));
}

} // namespace
} // namespace crema::protocol
