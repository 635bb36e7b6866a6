// A hash is a tree of members (members.hpp), each with the value: varint serial number | the field's value. The serial
// numbers give a small hash its order of insertion. The second tree has two elements for each field that expires:
//
//   by time   key: 0 | be64 deadline | member key     no value
//   by field  key: 1 | member key                     value: varint deadline
//
// An expired field stays in the trees until it is freed. The functions here hide it, so use them and not the trees.
#pragma once

#include "commands/collections/hash_meta.hpp"
#include "commands/collections/members.hpp"

namespace crema::commands {

/// The time by which fields expire: that of the request, unless an earlier primary has logged a later one.
uint64_t hash_time_ms(collection& hash);
/// For any other type of collection, this is its size.
uint64_t field_count(collection& hash);
/// The earliest deadline of a field. 0: no field has one.
expiry_ms earliest_field_deadline(collection& hash);

/// Nothing: there is no such field.
std::optional<size_t> field_length(collection& hash, std::string_view field);
std::optional<std::string> find_field(collection& hash, std::string_view field);
/// Nothing: there is no such field. 0: it does not expire.
std::optional<expiry_ms> field_deadline(collection& hash, std::string_view field);

constexpr std::optional<expiry_ms> keep_deadline;
/// @param deadline 0: never. One that has passed removes the field. @returns true if the field did not exist.
bool put_field(collection& hash, std::string_view field, std::string_view value, std::optional<expiry_ms> deadline = 0);
/// @param deadline as in put_field(). @pre The field exists.
void set_field_deadline(collection& hash, std::string_view field, expiry_ms deadline);
/// @returns whether the field existed.
bool erase_field(collection& hash, std::string_view field);

/// Finds the deadlines for a walk through hash.elements(), many per descent. The hash must not change meanwhile.
class deadline_cursor {
public:
  /// Any other type of collection has no deadlines.
  explicit deadline_cursor(collection& hash);
  /// Nothing: the field has expired. 0: it never does. @param key the tree's key, greater than in the last call.
  std::optional<expiry_ms> deadline_of(std::string_view key);
  /// The same, but reads nothing if no field has expired.
  bool is_live(std::string_view key) { return !has_expired_ || deadline_of(key).has_value(); }

private:
  void read_from(std::string_view key);

  collection& hash_;
  bool has_more_, has_expired_;
  uint64_t now_ms_;
  std::vector<std::pair<std::string, expiry_ms>> batch_;
  size_t at_ = 0;
};

/// Moves the horizon past the fields that are due, so that no clock brings them back. It changes only the head.
/// @returns the number of these fields.
uint64_t advance_horizon(collection& hash);
/// Frees at most `fields_max` fields behind the horizon, and fewer if they are large. @returns their number.
size_t free_expired_fields(collection& hash, size_t fields_max);

/// The field's value within a value of the tree.
std::string_view field_value(std::string_view stored);
std::string stored_field(uint64_t serial, std::string_view value);
void sort_by_insertion(std::vector<member_item>& fields);

} // namespace crema::commands
