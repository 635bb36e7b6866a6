// The member tree of hashes, sets and sorted sets. Its key is a 32-bit hash of the member, followed by the member.
// The hash is the cursor of HSCAN, SSCAN and ZSCAN, so a cursor stays valid on every node and after a failover.
#pragma once

#include "commands/arguments.hpp"
#include "commands/collections/collection.hpp"
#include "commands/reply.hpp"

namespace crema::commands {

std::string member_key(std::string_view member);
inline std::string_view member_of(std::string_view key) { return key.substr(sizeof(uint32_t)); }

/// Adds members to a set. They are collected and sorted first, which makes a large batch several times faster.
class member_batch {
public:
  explicit member_batch(collection& set) : set_(set) {}
  void add(std::string_view member);
  /// Must be called after the last member.
  void flush();

private:
  collection& set_;
  std::vector<std::string> keys_;
  size_t bytes_ = 0;
};

/// Visits all members but the expired fields of a hash.
void visit_live_members(collection& members, const tree::visitor& f);

/// A member and what the tree holds for it.
struct member_item {
  std::string member, value;
};

/// Redis keeps collections up to this size in an order on which applications rely.
constexpr uint64_t ordered_size_max = 512;
/// True if Redis 7.0 would keep the collection as a listpack or intset, which it scans in one step.
bool is_compact_in_redis(collection& members);

struct member_page {
  uint64_t cursor = 0;
  std::vector<member_item> items;
  bool is_everything = false; ///< The page covers the whole collection.
  bool with_values = true;
};

/// Runs the arguments KEY CURSOR [MATCH pattern] [COUNT n], and [NOVALUES] for a hash.
result<member_page> scan_members(const arguments& args, keyspace& keys, value_type type);
reply scan_reply(uint64_t cursor, reply_items items);

/// The count and the option of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
struct random_options {
  int64_t count = 1; ///< Negative: members may repeat.
  bool with_values = false;
  bool has_count = false; ///< Otherwise the reply is one member and not an array.
};
/// @param option the name of the option that asks for values.
result<random_options> parse_random_options(const arguments& args, std::string_view option);
/// Chooses members uniformly. @param to_value converts a value of the tree, if the options ask for values.
reply random_members(collection& from, const random_options& options,
                     const std::function<reply(std::string_view stored)>& to_value);

} // namespace crema::commands
