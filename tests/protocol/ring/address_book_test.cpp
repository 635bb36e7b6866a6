// Where members are reached now: the newest that each has announced, and what is tried meanwhile.
#include "protocol/ring/address_book.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::address_book_test {
namespace {

constexpr node_id n1{0}, n2{1}, n3{2};

address at(const std::string& host, uint16_t port = 7101) { return {host, port, 6401}; }

struct AddressBook : ::testing::Test {
  AddressBook() {
    now.epoch = 2;
    for (const auto* name : {"n1", "n2", "n3"}) {
      member m;
      m.id = node_id(now.members.size());
      m.name = name;
      m.host = std::string{"old-"} + name;
      m.peer_port = 7101;
      m.resp_port = 6401;
      now.members.push_back(m);
      filed[name] = at(m.host);
    }
  }
  void start(address_book& book, node_id self) const {
    book.begin(now, self, filed.at(now.members[to_index(self)].name), filed);
  }
  std::vector<std::string> places(const address_book& book, node_id node) const {
    std::vector<std::string> hosts;
    for (const auto& x : book.places_of(now, now.members[to_index(node)]))
      hosts.push_back(x.host);
    return hosts;
  }
  using hosts = std::vector<std::string>;

  ring now;
  std::map<std::string, address> filed;
};

} // namespace

TEST_F(AddressBook, ANodeThatMovedIsFoundByAllThatHearOfIt) {
  address_book mover, other;
  start(mover, n3);
  start(other, n1);
  for (const auto& x : mover.announced())
    other.learn(x);
  filed["n3"] = at("new-n3");
  start(mover, n3);
  for (const auto& x : mover.announced())
    EXPECT_TRUE(other.learn(x));
  EXPECT_EQ(places(other, n3).front(), "new-n3");
  EXPECT_EQ(other.with_addresses(now).members[2].host, "new-n3");
  EXPECT_EQ(places(mover, n1), hosts{"old-n1"}) << "the others are where they were";
}

TEST_F(AddressBook, TheNewestOfWhatAMemberAnnouncedWinsInWhateverOrderItIsHeard) {
  std::vector<announced_address> said;
  for (uint64_t stamp = 1; stamp <= 6; ++stamp)
    said.push_back({n2, at("host-" + std::to_string(stamp)), stamp});
  said.push_back({n2, at("host-6-twin"), 6}); // It lost its disk in between.
  std::mt19937 random{1};
  for (int round = 0; round < 50; ++round) {
    std::shuffle(said.begin(), said.end(), random);
    address_book book;
    start(book, n1);
    for (const auto& x : said)
      book.learn(x);
    EXPECT_EQ(places(book, n2).front(), "host-6-twin");
    EXPECT_FALSE(book.learn(said.front())) << "no news: it is not passed on again";
  }
}

TEST_F(AddressBook, ANodeThatLostItsDiskIsHeardAllTheSame) {
  address_book book;
  start(book, n2);
  EXPECT_TRUE(book.learn({n2, at("once"), 9}));
  EXPECT_EQ(book.announced().front().stamp, 10U);
  EXPECT_EQ(book.announced().front().where, at("old-n2"));
  EXPECT_FALSE(book.learn({n2, at("once"), 9}));
}

TEST_F(AddressBook, WhatTheFileNewlySaysIsTriedFirstAndWhatIsRememberedNext) {
  address_book book;
  start(book, n1);
  filed["n2"] = at("new-n2");
  start(book, n1);
  EXPECT_EQ(places(book, n2), (hosts{"new-n2", "old-n2"}));
  EXPECT_TRUE(book.learn({n2, at("announced"), 1}));
  EXPECT_EQ(places(book, n2), (hosts{"announced", "new-n2"}));
  start(book, n1);
  EXPECT_EQ(places(book, n2), (hosts{"announced", "new-n2"})) << "the file says nothing new";
}

// The original may still live at the remembered addresses.
TEST_F(AddressBook, ACopyOfAClusterDoesNotLookForTheOriginal) {
  address_book book;
  start(book, n1);
  book.learn({n2, at("old-n2"), 4});
  for (auto& [name, where] : filed)
    where = at("new-" + name);
  filed.erase("n3"); // Joined later, and was never written into the file.
  auto copy = *address_book::decode(book.encode());
  for (int starts = 0; starts < 2; ++starts) {
    start(copy, n1);
    EXPECT_EQ(places(copy, n2), hosts{"new-n2"});
    EXPECT_EQ(places(copy, n3), hosts{});
    EXPECT_EQ(copy.with_addresses(now).members[2].host, "");
  }
  auto next = now;
  next.epoch = 3;
  next.members.push_back({node_id{3}, "n4", "new-n4", ""});
  EXPECT_EQ(copy.with_addresses(now, next).members[2].host, "") << "what follows is believed, so it must be true";
  EXPECT_EQ(copy.with_addresses(now, next).members[3].host, "new-n4");
  EXPECT_TRUE(copy.learn({n3, at("new-n3"), 2}));
  EXPECT_EQ(places(copy, n3), hosts{"new-n3"});
  now.epoch = 3; // Agreed on since: what it says of addresses is true again.
  now.members.push_back(now.members[1]);
  now.members[3].id = node_id{3};
  now.members[3].name = "n4";
  now.members[3].host = "new-n4";
  EXPECT_EQ(places(copy, node_id{3}), hosts{"new-n4"});
}

TEST_F(AddressBook, AFileThatWasNotKeptUpToDateIsNoMoveOfTheWholeCluster) {
  address_book book;
  start(book, n3);
  book.learn({n1, at("new-n1"), 2});
  book.learn({n2, at("new-n2"), 2});
  filed["n3"] = at("new-n3"); // The last one to move; its file still has the old places of the others.
  start(book, n3);
  EXPECT_EQ(places(book, n1), (hosts{"new-n1", "old-n1"}));
}

TEST_F(AddressBook, IsTheSameAfterItWasOnDisk) {
  address_book book;
  start(book, n1);
  book.learn({n2, at("new-n2", 7999), 300});
  auto bytes = book.encode();
  auto again = address_book::decode(bytes);
  ASSERT_TRUE(again);
  EXPECT_EQ(again->encode(), bytes);
  EXPECT_EQ(places(*again, n2), places(book, n2));
  for (size_t length = 0; length < bytes.size(); ++length)
    EXPECT_FALSE(address_book::decode(bytes.substr(0, length)));
}

} // namespace crema::protocol::address_book_test
