// A hash is a tree of members (members.hpp), each with the value: varint serial number | the field's value. The serial
// numbers give a small hash its order of insertion. The meta is the next serial number, as a varint.
#pragma once

#include "commands/collections/members.hpp"

namespace crema::commands {

std::optional<std::string> find_field(collection& hash, std::string_view field);
/// @returns true if the field is new.
bool put_field(collection& hash, std::string_view field, std::string_view value);
/// The field's value within a value of the tree.
std::string_view field_value(std::string_view stored);
void sort_by_insertion(std::vector<member_item>& fields);

} // namespace crema::commands
