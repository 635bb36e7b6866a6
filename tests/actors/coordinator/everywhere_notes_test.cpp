#include "actors/coordinator/everywhere_notes.hpp"

#include "tests/protocol/ring_laws.hpp"

#include <gtest/gtest.h>

namespace crema::everywhere_notes_test {
namespace {

TEST(EverywhereNotes, ReachOtherCopysetsLaterWhileClientsGoToOwners) {
  protocol::ring ring;
  ring.members = protocol::members(4);
  ring.owners = {{node_id{0}, node_id{1}}, {node_id{2}, node_id{3}}};
  everywhere_notes notes;
  auto told_at = [&](int ms) {
    std::string told;
    notes.tell(
        ring, node_id{0}, std::chrono::milliseconds{ms}, [](node_id) { return size_t{1}; },
        [&told](node_id node, const replica_op&) { told += std::to_string(to_index(node)); });
    return told;
  };
  notes.add({0, 0}, {1, 1});
  EXPECT_EQ(told_at(5000), "0123");
  notes.add({0, 0}, {1, 2});
  EXPECT_EQ(told_at(5050), "01");
  EXPECT_EQ(told_at(6000), "23");
  EXPECT_TRUE(notes.empty());
  notes.add({0, 1}, {1, 1});
  EXPECT_EQ(told_at(6050), "0123");
}

} // namespace
} // namespace crema::everywhere_notes_test
