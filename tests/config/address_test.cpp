#include "config/address.hpp"

#include <gtest/gtest.h>

using crema::config::address;
using crema::config::read_address;
using crema::config::read_addresses;

namespace {

std::string read_back(const std::string& text, uint16_t port_if_missing = 6401) {
  address where;
  auto why = read_address(text, where, port_if_missing);
  return why.empty() ? to_string(where) : why;
}

void expect_refused(const std::string& text, const std::string& cause, uint16_t port_if_missing = 6401) {
  auto told = read_back(text, port_if_missing);
  EXPECT_NE(told.find(cause), std::string::npos) << text << ": " << told;
  EXPECT_NE(told.find("(allowed: HOST:PORT"), std::string::npos) << text << ": " << told;
}

} // namespace

TEST(Address, HasAHostAndPerhapsAPort) {
  EXPECT_EQ(read_back("127.0.0.1:6402"), "127.0.0.1:6402");
  EXPECT_EQ(read_back("db-1.example.org"), "db-1.example.org:6401");
  EXPECT_EQ(read_back("[::1]:6402"), "[::1]:6402");
  EXPECT_EQ(read_back("::1"), "[::1]:6401");
  EXPECT_EQ(read_back("[::1]"), "[::1]:6401");
}

TEST(Address, APortAloneIsRefusedAndShownWithAHost) {
  expect_refused("23001", "\"23001\" is a port without a host (allowed: HOST:PORT, as in 127.0.0.1:23001)");
  expect_refused("2130706433", "is a number, not a host");
}

TEST(Address, WhatIsWrongIsSaidWithWhatIsAllowed) {
  expect_refused("", "is not an address");
  expect_refused(":6401", "has no host");
  expect_refused("n1:", "has no port from 1 to 65535");
  expect_refused("n1:0", "has no port from 1 to 65535");
  expect_refused("n1:70000", "has no port from 1 to 65535");
  expect_refused("n1:64O1", "has no port from 1 to 65535");
  expect_refused("n 1", "has a space");
  expect_refused("n 1:6401", "has a host that has a space");
  expect_refused("http://n1:6401", "has a character that is not allowed");
}

TEST(Address, APortMayBeRequired) {
  EXPECT_EQ(read_back("10.0.0.1:7101", 0), "10.0.0.1:7101");
  EXPECT_EQ(read_back("::1:7101", 0), "[::1]:7101");
  expect_refused("10.0.0.1", "has no port", 0);
  expect_refused("7101", "is a port without a host", 0);
}

TEST(Address, SeveralHaveCommasBetweenThem) {
  std::vector<address> found;
  EXPECT_EQ(read_addresses("n1, n2:6402,n1:6401,[::1]:6403", found), "");
  EXPECT_EQ(found, (std::vector<address>{{"n1", 6401}, {"n2", 6402}, {"::1", 6403}}));
  EXPECT_NE(read_addresses("n1,,n2", found).find("\"\" is not an address"), std::string::npos);
  EXPECT_NE(read_addresses("n1,6402", found).find("\"6402\" is a port without a host"), std::string::npos);
}
