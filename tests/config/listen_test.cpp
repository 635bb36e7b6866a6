// Names that a test can count on are few: what the hosts file does to one is tried with a whole node
// (tests/cluster/test_addresses.py).
#include "config/listen.hpp"

#include "config/resolve.hpp"

#include <gtest/gtest.h>

using namespace crema::config;
using addresses_of_host = std::vector<std::string>;

TEST(Listen, AnAddressStaysAsItIs) {
  EXPECT_EQ(listening_addresses("127.0.0.1"), addresses_of_host{"127.0.0.1"});
  EXPECT_EQ(listening_addresses("0.0.0.0"), addresses_of_host{"0.0.0.0"});
  EXPECT_EQ(listening_addresses("::"), addresses_of_host{"::"});
  EXPECT_EQ(listening_addresses("192.0.2.1"), addresses_of_host{"192.0.2.1"}); // Of nobody (RFC 5737).
}

TEST(Listen, SeveralAddressesAreSeparatedBySpaces) {
  EXPECT_EQ(listening_addresses("0.0.0.0 ::1"), (addresses_of_host{"0.0.0.0", "::1"}));
  EXPECT_FALSE(is_local_only("0.0.0.0 ::1"));
  EXPECT_TRUE(is_local_only("127.0.0.1 ::1"));
}

TEST(Listen, LocalhostIsEveryLoopbackAddressThatTheMachineHas) {
  auto ipv6 = resolve("::1", "0", AI_NUMERICHOST | AI_NUMERICSERV, {});
  ASSERT_EQ(ipv6.error, 0);
  auto expected = try_bind(*ipv6.list) == 0 ? addresses_of_host{"127.0.0.1", "::1"} : addresses_of_host{"127.0.0.1"};
  EXPECT_EQ(listening_addresses("localhost"), expected);
}

TEST(Listen, LocalhostAndAddressesMisleadNobody) {
  for (const auto* host : {"localhost", "127.0.0.1", "127.0.1.1", "::1", "0.0.0.0"})
    EXPECT_EQ(misleading_name(host), "") << host;
}
