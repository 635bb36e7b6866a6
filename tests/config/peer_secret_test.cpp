#include "config/peer_secret.hpp"

#include <gtest/gtest.h>

namespace crema::config::peer_secret_test {

using texts = std::vector<std::string>;

const std::string first = "0123456789abcdef", second = "fedcba9876543210", comment = "# Managed by a tool";

TEST(PeerSecret, ACommentIsOnlyAFormerKeyAndIsNeverOffered) {
  auto keys = peer_secret::parse(comment + "\r\n" + first + " \r\n# short\r\n" + second).value();
  EXPECT_EQ(keys.secrets, (texts{first, second}));
  EXPECT_EQ(keys.former, texts{comment});
  peer_secret secret{keys, true};
  EXPECT_EQ(secret.count(false), 2U);
  EXPECT_EQ(secret.offered(), std::vector<size_t>{0});
}

TEST(PeerSecret, TheFirstSecretIsAlsoOfferedAsOlderReleasesReadIt) {
  for (const auto& line : {"\xef\xbb\xbf" + first, "  " + first}) {
    peer_secret secret{peer_secret::parse(line + "\n").value(), true}, older{{{line}, {}}, true};
    ASSERT_EQ(secret.offered(), (std::vector<size_t>{0, 1}));
    EXPECT_EQ(secret.proof(0, "x"), (peer_secret{{{first}, {}}, true}.proof(0, "x")));
    EXPECT_EQ(secret.proof(1, "x"), older.proof(0, "x"));
  }
}

TEST(PeerSecret, AFileWithoutAGoodSecretIsRefused) {
  EXPECT_EQ(peer_secret::parse(comment + "\n").error().text, "holds no secret: it is empty, or has only comments");
  EXPECT_EQ(peer_secret::parse(comment + "\nshort\n").error().text,
            "has a secret of fewer than 16 characters in line 2");
}

} // namespace crema::config::peer_secret_test
