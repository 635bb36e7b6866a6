#include "apps/import/field_expiry.hpp"

#include "base/text.hpp"

#include <gtest/gtest.h>

namespace crema::cli::importer::field_expiry_test {
namespace {

/// The fields that have expired at the time 10, after the field f of hash h got the time 5 and the lines have followed.
std::string expired_after(std::initializer_list<std::string_view> lines) {
  field_expiry fields;
  auto follow = [&fields](std::string_view line) {
    auto words = split(line);
    fields.on_write(0, effect_of({words.begin(), words.end()}, {0, [](uint64_t at) { return at; }}));
  };
  follow("HPEXPIREAT h 5 FIELDS 1 f");
  for (auto line : lines)
    follow(line);
  auto deletions = fields.take_deletions(10);
  return joined(deletions[0], " ", [](const auto& command) { return command[1] + "." + command[2]; });
}

TEST(FieldExpiry, KeepsATimeThatTheCommandLeavesAlone) {
  for (const auto* line : {"HINCRBY h f 1", "HSET h g f", "HSETEX h KEEPTTL FIELDS 1 f v", "PERSIST h", "RENAME h h",
                           "HPEXPIREAT h 20 NX FIELDS 2 f g", "HPEXPIREAT h 20 FIELDS 2 f g LT"})
    EXPECT_EQ(expired_after({line}), "h.f") << line;
}

TEST(FieldExpiry, ForgetsATimeThatIsExtendedOrRemoved) {
  for (const auto* line : {"HPEXPIREAT h 20 GT FIELDS 1 f", "HPERSIST h FIELDS 1 f", "HSET h f v", "HDEL h g f",
                           "DEL g h", "SET h v", "RENAME other h", "SUNIONSTORE h s"})
    EXPECT_EQ(expired_after({line}), "") << line;
}

TEST(FieldExpiry, FollowsTheHashToOtherKeys) { EXPECT_EQ(expired_after({"COPY h a", "RENAME h b"}), "a.f b.f"); }

} // namespace
} // namespace crema::cli::importer::field_expiry_test
