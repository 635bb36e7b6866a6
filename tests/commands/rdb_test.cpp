// The RDB reader on encodings that redis-server 7.0 does not write, and on damaged input. tests/cluster/test_rdb.py
// exchanges files and payloads with a real server.
#include "commands/rdb/format.hpp"
#include "tests/commands/rdb_properties.hpp"

#include <gtest/gtest.h>

namespace crema::commands::rdb_test {
namespace {

using namespace rdb_properties;

/// Pairs of hexadecimal digits, and text between single quotes, which is preceded by its length if a # stands before
/// it.
std::string bytes_of(std::string_view notation) {
  std::string out;
  for (size_t i = 0; i < notation.size(); ++i) {
    if (notation[i] == '\'') {
      auto text = notation.substr(i + 1, notation.find('\'', i + 1) - i - 1);
      if (i > 0 && notation[i - 1] == '#')
        rdb::append_length(out, text.size());
      out += text;
      i += text.size() + 1;
    } else if (notation[i] != ' ' && notation[i] != '#') {
      out += static_cast<char>(protocol::parse_whole<uint8_t>(notation.substr(i++, 2), 16).value());
    }
  }
  return out;
}

/// As an RDB string. Texts that are numbers are stored as numbers.
std::string listpack_of(const std::vector<std::string>& elements) {
  rdb::listpack_writer pack;
  for (const auto& x : elements)
    if (auto number = to_integer(x))
      pack.add(*number);
    else
      pack.add(x);
  std::string out;
  rdb::append_string(out, pack.finish());
  return out;
}

std::string file_of(const std::string& records, const std::string& header = "REDIS0012") {
  return header + records + rdb::file_end(rdb::checksum(header + records));
}

std::string told_of_file(std::string_view bytes) {
  rdb::memory_source in{bytes};
  transcript out;
  auto end = rdb::read_file(in, out);
  return end ? out.text : end.error().text;
}

std::string told_of_body(const std::string& body) {
  transcript out;
  auto read = rdb::read_payload(sealed(body), out);
  return read ? out.text : read.error().text;
}

const std::string id_1 = "0000000000000001 0000000000000000", id_2 = "0000000000000002 0000000000000000";
/// 1-0 has the node's fields, 2-0 has others, and 3-0 is deleted.
const std::string stream_node =
    bytes_of("01 10" + id_1) + listpack_of({"2", "1", "1", "f", "0", "2", "0", "0", "a", "4", "0",
                                            "1", "0", "1", "g", "b", "6", "3", "2", "0", "c", "4"});
const std::string stream_counters = stream_node + bytes_of("02 0300 0100 0300 03");
const std::string pending_1 = id_1 + "0700000000000000 02";

/// The body of a payload, and what it means.
const std::vector<std::pair<std::string, std::string>> bodies{
    {bytes_of("00 c0 ff"), "0: string -1 ; "},
    {bytes_of("00 c2 00000080"), "0: string -2147483648 ; "},
    {bytes_of("00 81 0000000000000002 'ab'"), "0: string ab ; "},
    {bytes_of("00 c3 06 0c 01 'ab' e0 01 01"), "0: string abababababab ; "},
    {bytes_of("01 02 #'a' #'a'"), "0: list a a ; "},
    {bytes_of("02 02 #'a' c1 0001"), "0: set a 256 ; "},
    {bytes_of("03 03 #'a' #'1.5' #'b' fe #'c' ff"), "0: zset a 1.5 b inf c -inf ; "},
    {bytes_of("04 01 #'f' #'v'"), "0: hash f v ; "},
    {bytes_of("05 01 #'a' 000000000000f83f"), "0: zset a 1.5 ; "},
    {bytes_of("09 09 01 #'f' 01 02 'v' 0000 ff"), "0: hash f v ; "},
    {bytes_of("0a 1c 1c000000 18000000 0500 00 #'a' 03 fd 02 c0 00ff 04 f0 000080 05 fe 80 ff"),
     "0: list a 12 -256 -8388608 -128 ; "},
    {bytes_of("0b 0c 02000000 02000000 ffff 0500"), "0: set -1 5 ; "},
    {bytes_of("0c 10 10000000 0d000000 0200 00 #'a' 03 f3 ff"), "0: zset a 2 ; "},
    {bytes_of("0d 11 11000000 0d000000 0200 00 #'f' 03 #'v' ff"), "0: hash f v ; "},
    {bytes_of("0e 02 0b 0b000000 0a000000 0000 ff 0e 0e000000 0a000000 0100 00 #'a' ff"), "0: list a ; "},
    {bytes_of("10") + listpack_of({"f", "-4096", "g", "9223372036854775807"}),
     "0: hash f -4096 g 9223372036854775807 ; "},
    {bytes_of("11") + listpack_of({"a", "-inf", "b", "70000"}), "0: zset a -inf b 70000 ; "},
    {bytes_of("12 02 01 #'plain' 02") + listpack_of({"a"}), "0: list plain a ; "},
    {bytes_of("14") + listpack_of({"a", "1"}), "0: set a 1 ; "},
    {bytes_of("18 6400000000000000 02 00 #'f' #'v' 06 #'g' #'w'"), "0: hash f v g w @105 ; "},
    {bytes_of("19 0000000000000000") + listpack_of({"f", "v", "0"}), "0: hash f v ; "},
    {bytes_of("1d 00") + listpack_of({"f"}) + listpack_of({"7", "v"}), "0: hash f v ; "},
    {bytes_of("1f 01 01 #'f' #'v'"), "0: hash f v ; "},
    {bytes_of("0f") + stream_node + bytes_of("02 0300 01 #'g' 0100 00 00"),
     "0: stream 1-0 f a 2-0 g b last 3-0 added 2 group g 1-0 1 ; "},
    {bytes_of("15") + stream_counters +
         bytes_of("01 #'g' 0200 02 01" + pending_1 + "01 #'c' 0800000000000000 0900000000000000 01" + id_1),
     "0: stream 1-0 f a 2-0 g b last 3-0 added 3 group g 2-0 2 consumer c 8 pending 1-0 7 2 ; "},
    {bytes_of("1b") + stream_counters + bytes_of("01 #'g' 0200 02 01" + pending_1 + "00 01" + id_1 + "0a 0a 00 00 00"),
     "0: stream 1-0 f a 2-0 g b last 3-0 added 3 group g 2-0 2 ! - a consumer group with entries that XNACK has "
     "released ; "},
    {bytes_of("1a 00 00 0000 0000 0000 00 00 0a 0a 01 #'p' 01 #'m' 0100 01 00"),
     "0: stream last 0-0 added 0 ! - a stream with the message ids of idempotent producers ; "},
    {bytes_of("07 81 45e25238df912c03 02 05 05 #'x' 04 0000000000000000 00"),
     "! - a value of the module type ReJSON-RL "},
};

const std::string mixed_records = bytes_of(
    "fa #'redis-ver' #'7.4.0' f5 #'code' f7 81 45e25238df912c03 02 01 00 f2 05 01 #'f' fe 03 fb 02 01 f4 01 02 03"
    "fc e803000000000000 f8 09 00 #'a' #'1' 02 #'empty' 00 fd 02000000 f9 05 f3 01 'meta' 02 01 00 00 #'b' #'2'"
    "20 #'c' 05 #'v' fe 04 07 #'json' 81 45e25238df912c03 00 01 #'d' 01 #'x'");

TEST(Rdb, HasTheChecksumOfRedis) { EXPECT_EQ(rdb::checksum("123456789"), 0xE9C6D914C4B8D9CA); }

TEST(Rdb, ReadsEveryEncoding) {
  for (const auto& [body, meaning] : bodies)
    EXPECT_EQ(told_of_body(body), meaning);
}

TEST(Rdb, ReadsBothFormsOfTheSizeAtALimitOfAListpack) {
  std::string member(16378, 'x');
  auto meaning = "0: set " + member.substr(0, 100) + " ; ";
  EXPECT_EQ(told_of_body(bytes_of("14") + listpack_of({member})), meaning);
  EXPECT_EQ(told_of_body(bytes_of("14 80 00004008 08400000 0100 f0 fa3f0000") + member + bytes_of("7fff ff")), meaning);
}

TEST(Rdb, RefusesInconsistentValues) {
  auto group = bytes_of("13") + stream_counters + bytes_of("01 #'g' 0200 02");
  const std::vector<std::string> bodies{
      bytes_of("00 #'a' 00"),
      bytes_of("08 00"),
      bytes_of("01 00"),
      bytes_of("01 81 7fffffffffffffff #'a'"),
      bytes_of("00 c3 02 80 01000000 00 'a'"),
      bytes_of("00 c3 02 03 20 05"),
      bytes_of("02 02 #'1' c0 01"),
      bytes_of("04 02 #'f' #'v' #'f' #'w'"),
      bytes_of("03 01 #'a' fd"),
      bytes_of("05 01 #'a' 000000000000f87f"),
      bytes_of("0b 0c 02000000 02000000 0500 0500"),
      bytes_of("10") + listpack_of({"f"}),
      bytes_of("11") + listpack_of({"a", "nan"}),
      bytes_of("14") + listpack_of({}),
      bytes_of("20 05 #'v'"),
      bytes_of("13") + stream_node + bytes_of("03 0300 0100 0300 03 00"),
      bytes_of("13") + stream_node + bytes_of("02 0100 0100 0000 03 00"),
      group + bytes_of("01" + pending_1 + "00"),
      group + bytes_of("01" + pending_1 + "01 #'c' 0800000000000000 01" + id_2),
      group + bytes_of("02" + pending_1 + pending_1 + "01 #'c' 0800000000000000 02" + id_1 + id_1)};
  for (const auto& body : bodies)
    EXPECT_EQ(told_of_body(body), "ERR Bad data format") << testing::PrintToString(body);
  EXPECT_EQ(told_of_body(bytes_of("00 81 7fffffffffffffff")).substr(0, 6), "TOOBIG");
}

TEST(Rdb, ReadsTheRecordsOfAFileAndStepsOverWhatCremaLacks) {
  EXPECT_EQ(told_of_file(file_of(mixed_records)),
            "aux redis-ver 7.4.0 function code ! - global data of the module type ReJSON-RL "
            "aux key-idle 9 3:a@1000 string 1 ; aux key-frequency 5 "
            "! b data that a module has attached to a key 3:b@2000 string 2 ; 3:c hash f v ; "
            "! json a value of the module type ReJSON-RL 4:d list x ; ");
  EXPECT_EQ(told_of_file(
                file_of(bytes_of("f3 #'job' 01 00 05 16 #'h' 02 #'f' #'v' ffffffffffffffff #'g' #'w' 0900000000000000"),
                        "VALKEY080")),
            "! - an unfinished import of slots 0:h hash f v g w @9 ; ");
}

TEST(Rdb, WritesDeadlinesForRedisAndValkeyAndLeavesExpiredFieldsOut) {
  scratch_keys stored;
  keyspace keys{stored, 102, {collection_support::enabled}};
  auto store = [&keys](std::string_view body) { return rdb::store_payload(sealed(bytes_of(body)), keys, "h", 0); };
  auto dumped = [&keys](rdb::dialect format) {
    auto payload = rdb::payload_of(keys, "h", format);
    return payload.substr(0, payload.size() - sizeof(uint64_t));
  };
  ASSERT_TRUE(store("18 6400000000000000 03 00 #'f' #'v' 01 #'over' #'x' 06 #'g' #'w'"));
  EXPECT_EQ(dumped(rdb::dialect::redis_7_0), bytes_of("18 6900000000000000 02 00 #'f' #'v' 01 #'g' #'w' 0c00"));
  EXPECT_EQ(dumped(rdb::dialect::valkey_9),
            bytes_of("16 02 #'f' #'v' ffffffffffffffff #'g' #'w' 6900000000000000 5000"));
  ASSERT_TRUE(store("18 6400000000000000 02 00 #'f' #'v' 01 #'over' #'x'"));
  EXPECT_EQ(dumped(rdb::dialect::redis_7_0), bytes_of("04 01 #'f' #'v' 0a00"));
  ASSERT_TRUE(store("18 6400000000000000 01 01 #'over' #'x'"));
  EXPECT_EQ(keys.find("h"), nullptr);
}

TEST(Rdb, NamesTheCauseAndThePlaceOfDamage) {
  auto file = file_of(bytes_of("00 #'k' #'value'"));
  EXPECT_EQ(told_of_file(file.substr(0, 15)),
            "the RDB is truncated: it ends within a record (at byte 15, in key \"k\" of db 0)");
  file[15] = 'X';
  EXPECT_EQ(told_of_file(file), "the RDB is damaged: its checksum is wrong (at byte 27)");
  EXPECT_EQ(told_of_file(file.replace(19, 8, 8, '\0')), "0:k string vaXue ; "); // The server wrote no checksum.
  EXPECT_EQ(told_of_file(file_of("", "REDIS0050")).substr(0, 22), "the RDB has version 50");
}

TEST(Rdb, ResumesAfterAKeyAndLeavesWhatFollowsTheEnd) {
  auto file = file_of(bytes_of("fe 02 00 #'a' #'1' fc e803000000000000 01 #'b' 01 #'x' 00 #'c' #'3'")) + "*1\r\n";
  rdb::memory_source whole{file};
  transcript all;
  ASSERT_TRUE(rdb::read_file(whole, all));
  ASSERT_EQ(all.key_ends.size(), 3U);
  for (const auto& [after, told] : all.key_ends) {
    trickle rest{std::string_view{file}.substr(after.offset)};
    transcript out;
    rdb::read_options options;
    options.resume_at = after;
    EXPECT_TRUE(rdb::read_file(rest, out, options));
    EXPECT_EQ(out.text, all.text.substr(told));
    EXPECT_EQ(rest.rest(), "*1\r\n");
  }
}

template <class Check>
void for_each_mutation(const std::string& bytes, const Check& check) {
  for (size_t i = 0; i < bytes.size(); ++i)
    for (int changed : {0, 0x3F, 0x80, 0x81, 0xC3, 0xF0, 0xFE, 0xFF, bytes[i] + 1, bytes[i] - 1})
      check(std::string{bytes}.replace(i, 1, 1, static_cast<char>(changed)));
}

TEST(Rdb, RefusesEveryTruncatedPayloadAndSurvivesEveryChangedByte) {
  for (const auto& [body, meaning] : bodies) {
    EXPECT_TRUE(holds_for_payload(sealed(body))) << meaning;
    for (size_t size = 0; size < body.size(); ++size)
      EXPECT_EQ(told_of_body(body.substr(0, size)), "ERR Bad data format") << meaning << size;
    for_each_mutation(
        body, [](const std::string& x) { EXPECT_TRUE(holds_for_payload(sealed(x))) << testing::PrintToString(x); });
  }
}

TEST(Rdb, RefusesEveryTruncatedOrChangedFile) {
  auto file = file_of(mixed_records, "REDIS0015"); // No change of one digit gives a version without a checksum.
  auto meaning = told_of_file(file);
  for (size_t size = 0; size < file.size(); ++size)
    EXPECT_EQ(told_of_file(file.substr(0, size)).substr(0, 20), "the RDB is truncated") << size;
  for_each_mutation(file, [&](const std::string& x) {
    EXPECT_TRUE(holds_for_file(x)) << testing::PrintToString(x);
    EXPECT_TRUE(x == file || told_of_file(x).substr(0, 4) != meaning.substr(0, 4)) << testing::PrintToString(x);
  });
}

} // namespace
} // namespace crema::commands::rdb_test
