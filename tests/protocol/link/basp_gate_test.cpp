// Frames made by hand; those that CAF itself makes pass in tests/actors/link/links_test.cpp, or no link would come
// about.
#include "protocol/link/basp_gate.hpp"

#include "base/bytes.hpp"
#include "base/types.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::basp_gate_test {
namespace {

using verdict = basp_gate::verdict;

std::string id(char machine) { return std::string("\0\0\x3e\x9a\xab\x9b\xac\x79", 8) + std::string(24, machine); }
const std::string self = id('s'), peer = id('p'), other = id('o');

struct frame {
  uint8_t operation = 0;
  std::string payload{};
  uint64_t data = 0, source = 0, target = 0;
  uint8_t flags = 0;
};

std::string header_of(const frame& f, uint32_t size) {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(f.operation);
  out.be16(0);
  out.u8(f.flags);
  out.be16(static_cast<uint16_t>(size >> 16));
  out.be16(static_cast<uint16_t>(size));
  out.be64(f.data);
  out.be64(f.source);
  out.be64(f.target);
  return bytes;
}

/// What the gate lets happen to a frame, as its caller goes about it.
verdict show(basp_gate& gate, const frame& f) {
  auto size = gate.begin(header_of(f, static_cast<uint32_t>(f.payload.size())));
  if (!size)
    return verdict::close;
  EXPECT_EQ(*size, f.payload.size());
  return gate.known() ? verdict::pass : gate.judge(f.payload);
}

/// A message for an actor: through `stages` others, of that type, with these bytes as its values.
frame message(const std::string& type, const std::string& values = {}, uint8_t stages = 0) {
  std::string payload;
  byte_writer out{payload};
  out.u8(stages);
  out.be16(0);
  out.bytes(type);
  out.raw(values);
  return {2, payload, 0, 7, 8};
}

std::string server_greeting(const std::string& from, uint8_t applications = 1) {
  std::string payload = from;
  byte_writer out{payload};
  out.u8(applications);
  out.bytes("crema");
  out.be64(9);
  out.u8(0);
  return payload;
}

/// Somebody has dialled this node, and said who he is.
basp_gate greeted() {
  basp_gate gate{basp_gate::side::accepted, self};
  EXPECT_EQ(show(gate, {1, peer}), verdict::pass);
  EXPECT_EQ(gate.peer(), peer);
  EXPECT_FALSE(gate.known());
  return gate;
}

} // namespace

TEST(BaspGate, AUnauthenticatedMaySayHelloAndAskToJoinAndNothingElse) {
  auto gate = greeted();
  EXPECT_EQ(show(gate, message("@<>+crema::hello", "anything")), verdict::pass);
  EXPECT_EQ(show(gate, message("@<>+crema::join_request")), verdict::pass);
  EXPECT_EQ(gate.words(), 2U);
  for (const auto* type :
       {"@<>", "@<>+crema::heartbeat", "@<>+crema::hello+@message", "@<>+@message", "@<>+@error", ""})
    EXPECT_EQ(show(gate, message(type, std::string(1000, '\0'))), verdict::skip) << type;
  EXPECT_EQ(gate.words(), 2U);
}

TEST(BaspGate, AUnauthenticatedWordsGoStraightToAnActorHere) {
  auto gate = greeted();
  EXPECT_EQ(show(gate, message("@<>+crema::hello", "", 1)), verdict::skip);
  auto by_name = message("@<>+crema::hello");
  by_name.flags = 1;
  EXPECT_EQ(show(gate, by_name), verdict::skip);
  auto routed = message("@<>+crema::hello");
  routed.operation = 3;
  routed.payload = peer + self + routed.payload;
  EXPECT_EQ(show(gate, routed), verdict::skip);
}

TEST(BaspGate, AConnectionBeginsWithAWholeNodeId) {
  for (const auto& first :
       {frame{1, peer + "x"}, frame{1, peer.substr(1)}, frame{1, std::string(32, 'x')}, frame{0, peer, 3},
        frame{0, server_greeting(peer), 3}, frame{6}, message("@<>+crema::hello"), frame{4, peer + self}}) {
    basp_gate gate{basp_gate::side::accepted, self};
    EXPECT_EQ(show(gate, first), verdict::close) << int{first.operation} << ' ' << first.payload.size();
  }
}

TEST(BaspGate, WhoeverWasDialledIsKnownByItsGreeting) {
  basp_gate gate{basp_gate::side::dialled, self};
  EXPECT_EQ(show(gate, {0, server_greeting(peer), 3}), verdict::pass);
  EXPECT_TRUE(gate.known());
  EXPECT_EQ(gate.peer(), peer);
}

TEST(BaspGate, AGreetingWhoseLengthsLieIsRefused) {
  for (const auto& payload : {server_greeting(peer, 2), server_greeting(peer, 0x7f), server_greeting(peer) + "x",
                              peer + std::string("\xff\xff\xff\xff\x0f", 5) + std::string(20, '\0'), peer}) {
    basp_gate gate{basp_gate::side::dialled, self};
    EXPECT_EQ(show(gate, {0, payload, 3}), verdict::close) << payload.size();
  }
}

TEST(BaspGate, NobodyBecomesSomebodyElse) {
  auto gate = greeted();
  EXPECT_EQ(show(gate, {1, peer, 0, 0, 0, 2}), verdict::pass); // Chosen among several connections.
  EXPECT_EQ(show(gate, {1, other}), verdict::close);
}

TEST(BaspGate, ActorsAreWatchedForTheConnectionsOwnEndsOnly) {
  auto gate = greeted();
  EXPECT_EQ(show(gate, {4, peer + self, 0, 0, 8}), verdict::pass);
  EXPECT_EQ(show(gate, {4, other + self, 0, 0, 8}), verdict::skip);
  EXPECT_EQ(show(gate, {4, peer + other, 0, 0, 8}), verdict::skip);
  EXPECT_EQ(show(gate, {5, peer + self + std::string(14, '\0'), 0, 7, 0}), verdict::skip);
  EXPECT_EQ(show(gate, {6}), verdict::pass);
}

TEST(BaspGate, HeadersAreCheckedForPeersToo) {
  auto gate = greeted();
  constexpr auto object = static_cast<uint32_t>(object_bytes_max);
  auto long_message = message("@<>+crema::replica_batch");
  EXPECT_FALSE(gate.begin(header_of(long_message, basp_gate::unauthenticated_bytes_max + 1)));
  gate.recognise();
  EXPECT_EQ(gate.begin(header_of(long_message, object)), object);
  EXPECT_FALSE(gate.begin(header_of(long_message, 3 * object)));
  EXPECT_FALSE(gate.begin(header_of({1}, object))); // A handshake.
  EXPECT_FALSE(gate.begin(header_of({1}, 0)));      // CAF would look at what is not there.
  EXPECT_FALSE(gate.begin(header_of({7}, 0)));
  EXPECT_FALSE(gate.begin("too short"));
}

TEST(BaspGate, HelloIsNotSaidForEverOnOneConnection) {
  auto gate = greeted();
  for (size_t i = 0; i < basp_gate::words_max; ++i)
    ASSERT_EQ(show(gate, message("@<>+crema::hello")), verdict::pass);
  EXPECT_EQ(show(gate, message("@<>+crema::hello")), verdict::close);
}

TEST(BaspGate, TakesATicketOnlyAsTheWholeFirstFrameOfWhoHasDialled) {
  auto ticket = basp_gate::ticket_frame(77);
  EXPECT_EQ(ticket, header_of({'L', {}, 77}, 0));
  basp_gate gate{basp_gate::side::accepted, self};
  EXPECT_EQ(gate.begin(ticket), 0U);
  EXPECT_EQ(gate.ticket(), 77U);
  EXPECT_EQ(gate.begin(basp_gate::heartbeat_frame()), 0U);
  EXPECT_FALSE(gate.ticket());
  EXPECT_FALSE(gate.begin(header_of({'L', {}, 77}, 1)));
  EXPECT_FALSE(greeted().begin(ticket));
  EXPECT_FALSE(basp_gate(basp_gate::side::dialled, self).begin(ticket));
}

} // namespace crema::protocol::basp_gate_test
