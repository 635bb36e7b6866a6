// The bytes of each kind of operation and answer, as the encoders of the released versions wrote them. A round trip
// through today's code would not notice a mistake that the writer and the reader share.
#include "messages/replica.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>

namespace crema::replica_encoding_test {
namespace {

using op = replica_op;
using answer = replica_answer;

/// The newest message version of each release, and today's.
constexpr uint16_t pinned_versions[] = {13, 20, 24, 30, 31, message_version_newest};

op sample(op::kind what) {
  op x;
  x.what = what;
  x.request = 1;
  x.bucket = 2;
  x.partition = 300;
  x.key = "k";
  x.data = what == op::kind::get ? "" : "d";
  x.context = "c";
  x.past = "p";
  x.ttl_ms = 3;
  x.dot_replica = 4;
  x.dot_counter = 5;
  x.time = 6;
  x.expires_at = 7;
  x.settled_below = 8;
  x.sole_source = 9;
  return x;
}

answer sample(answer::kind what) {
  answer x;
  x.what = what;
  x.request = 1;
  x.status = errc::timeout;
  x.data = "d";
  x.dot_replica = 4;
  x.dot_counter = 5;
  x.time = 6;
  x.digest = 7;
  return x;
}

template <class Item, class Field, class Value = bool>
Item sample(typename Item::kind what, Field Item::* field, Value value = true) {
  auto x = sample(what);
  x.*field = value;
  return x;
}

template <class Item>
struct pinned {
  Item item;
  std::map<uint16_t, std::string> hex_since; ///< By the first released version that wrote these bytes.
};

std::string hex_of(const std::string& bytes) {
  std::string hex;
  for (unsigned char byte : bytes)
    hex += fmt::format("{:02x}", byte);
  return hex;
}

template <class Item>
void expect_released_bytes(const std::vector<pinned<Item>>& all) {
  for (const auto& [item, hex_since] : all)
    for (auto version : pinned_versions) {
      auto later = hex_since.upper_bound(version);
      if (later == hex_since.begin())
        continue;
      auto batch = "01" + std::prev(later)->second;
      SCOPED_TRACE(fmt::format("version {}: {}", version, batch));
      auto bytes = encode(std::vector{item}, version);
      EXPECT_EQ(hex_of(bytes), batch);
      std::vector<Item> decoded;
      ASSERT_TRUE(decode(bytes, decoded, version));
      EXPECT_EQ(hex_of(encode(decoded, version)), batch); // All fields differ, so each was read into its own place.
    }
}

TEST(ReplicaEncoding, OperationsHaveTheBytesOfEveryRelease) {
  expect_released_bytes<op>({
      {sample(op::kind::put),
       {{13, "000102ac02016b01640306"}, {20, "000102ac02016b01640306070170"}, {31, "000102ac02016b0164030607017009"}}},
      {sample(op::kind::put, &op::remove),
       {{13, "100102ac02016b01640306"}, {20, "100102ac02016b01640306070170"}, {31, "100102ac02016b0164030607017009"}}},
      {sample(op::kind::put, &op::has_context),
       {{13, "200102ac02016b016403060163"},
        {20, "200102ac02016b016403060701700163"},
        {31, "200102ac02016b01640306070170016309"},
        {32, "200102ac02016b0164030607017001630900"}}},
      {sample(op::kind::put, &op::any_time),
       {{13, "400102ac02016b01640306"}, {20, "400102ac02016b01640306070170"}, {31, "400102ac02016b0164030607017009"}}},
      {sample(op::kind::put, &op::fallback),
       {{13, "800102ac02016b01640306"}, {20, "800102ac02016b01640306070170"}, {31, "800102ac02016b0164030607017009"}}},
      {sample(op::kind::apply), {{13, "010102ac02016b01640400000000000000050600000000000000"}}},
      {sample(op::kind::apply, &op::any_time), {{13, "410102ac02016b01640400000000000000050600000000000000"}}},
      {sample(op::kind::apply, &op::only_in_order), {{31, "110102ac02016b01640400000000000000050600000000000000"}}},
      {sample(op::kind::apply, &op::may_be_held), {{31, "210102ac02016b01640400000000000000050600000000000000"}}},
      {sample(op::kind::get), {{13, "020102ac02016b"}}},
      {sample(op::kind::get, &op::has_context),
       {{20, "220102ac02016b0163"}, {24, "220102ac02016b01630170"}, {31, "220102ac02016b016301700906"}}},
      {sample(op::kind::get, &op::by_clock), {{20, "420102ac02016b"}}},
      {sample(op::kind::get, &op::data, "s"), {{13, "020102ac02016b"}, {30, "120102ac02016b0173"}}},
      {sample(op::kind::digest), {{13, "030102ac02016b"}}},
      {sample(op::kind::digest, &op::has_context),
       {{20, "230102ac02016b0163"}, {24, "230102ac02016b01630170"}, {31, "230102ac02016b016301700906"}}},
      {sample(op::kind::digest, &op::by_clock), {{20, "430102ac02016b"}}},
      {sample(op::kind::outline), {{20, "040102ac02016b"}}},
      {sample(op::kind::outline, &op::has_context),
       {{20, "240102ac02016b0163"}, {24, "240102ac02016b01630170"}, {31, "240102ac02016b016301700906"}}},
      {sample(op::kind::outline, &op::by_clock), {{20, "440102ac02016b"}}},
      {sample(op::kind::run),
       {{20, "050102ac02016b0164040000000000000005"},
        {24, "050102ac02016b016404000000000000000506"},
        {30, "050102ac02016b01640400000000000000050608"}}},
      {sample(op::kind::run, &op::takes_pieces), {{30, "450102ac02016b01640400000000000000050608"}}},
      {sample(op::kind::everywhere), {{20, "060102ac02016b0164"}}},
      {sample(op::kind::everywhere, &op::has_context), {{31, "260102ac02016b016401630600000000000000"}}},
      {sample(op::kind::follower_read), {{20, "070102ac02016b01640405"}}},
      {sample(op::kind::amend), {{20, "080102ac02016b01640306070170"}, {31, "080102ac02016b0164030607017009"}}},
      {sample(op::kind::amend, &op::any_time),
       {{20, "480102ac02016b01640306070170"}, {31, "480102ac02016b0164030607017009"}}},
      {sample(op::kind::pause), {{20, "090102ac02016b03"}}},
      {sample(op::kind::probe), {{30, "0a0102ac02016b04000000000000000506"}}},
      {sample(op::kind::piece), {{30, "0b0102ac02016b0164"}}},
      {sample(op::kind::round_read), {{31, "0c0102ac02016b0164"}}},
      {sample(op::kind::range), {{32, "0d0102ac02016b0164"}}},
      {sample(op::kind::range, &op::has_context), {{32, "2d0102ac02016b0164016301700906"}}},
  });
}

TEST(ReplicaEncoding, AnswersHaveTheBytesOfEveryRelease) {
  expect_released_bytes<answer>({
      {sample(answer::kind::given), {{13, "000104000000000000000506000000000000000164"}}},
      {sample(answer::kind::given, &answer::durable), {{13, "800104000000000000000506000000000000000164"}}},
      {sample(answer::kind::given, &answer::fresh), {{20, "400104000000000000000506000000000000000164"}}},
      {sample(answer::kind::given, &answer::sole_source, 9),
       {{31, "1001090000000000000004000000000000000506000000000000000164"}}},
      {sample(answer::kind::given, &answer::has_cut_off_mark), {{31, "200104000000000000000506000000000000000164"}}},
      {sample(answer::kind::written), {{13, "010106"}}},
      {sample(answer::kind::written, &answer::fresh), {{20, "410106"}}},
      {sample(answer::kind::written, &answer::clock_lead, 10), {{31, "2101060a"}}},
      {sample(answer::kind::written, &answer::has_cut_off_mark), {{31, "110106"}}},
      {sample(answer::kind::object), {{13, "020107000000000000000164"}}},
      {sample(answer::kind::object, &answer::fresh), {{20, "420107000000000000000164"}}},
      {sample(answer::kind::object, &answer::clock, 8), {{20, "2201070000000000000008000000000000000164"}}},
      {sample(answer::kind::object, &answer::sole_source, 9), {{31, "1201090000000000000007000000000000000164"}}},
      {sample(answer::kind::digest), {{13, "03010700000000000000"}}},
      {sample(answer::kind::digest, &answer::clock, 8), {{20, "230107000000000000000800000000000000"}}},
      {sample(answer::kind::digest, &answer::sole_source, 9), {{31, "130109000000000000000700000000000000"}}},
      {sample(answer::kind::refused), {{13, "04010106000000000000000164"}}},
      {sample(answer::kind::refused, &answer::not_run), {{30, "14010106000000000000000164"}}},
      {sample(answer::kind::outline), {{20, "050107000000000000000164"}}},
      {sample(answer::kind::outline, &answer::fresh), {{20, "450107000000000000000164"}}},
      {sample(answer::kind::outline, &answer::clock, 8), {{20, "2501070000000000000008000000000000000164"}}},
      {sample(answer::kind::outline, &answer::sole_source, 9), {{31, "1501090000000000000007000000000000000164"}}},
      {sample(answer::kind::ran), {{20, "06010604050164"}}},
      {sample(answer::kind::ran, &answer::has_crossed), {{30, "16010604050164"}}},
      {sample(answer::kind::ran, &answer::hot_key, 11), {{31, "260106040501640b00000000000000"}}},
      {sample(answer::kind::ran, &answer::time, 0), {{20, "0601000164"}}},
      {sample(answer::kind::progress), {{30, "070106"}}},
      {sample(answer::kind::progress, &answer::durable), {{30, "870106"}}},
      {sample(answer::kind::progress, &answer::is_long), {{30, "170106"}}},
      {sample(answer::kind::piece), {{30, "08010164"}}},
      {sample(answer::kind::page), {{32, "090107000000000000000164"}}},
      {sample(answer::kind::page, &answer::sole_source, 9), {{32, "1901090000000000000007000000000000000164"}}},
  });
}

} // namespace
} // namespace crema::replica_encoding_test
