// Commands on the key "k", and their replies, as lines of text.
#pragma once

#include "protocol/modes/strong/request.hpp"

#include <iterator>
#include <sstream>

namespace crema::protocol::convergent {

/// @param line commands without their key. Commas join those of a transaction.
inline std::vector<commands::arguments> commands_in(const std::string& line) {
  std::vector<commands::arguments> all;
  std::istringstream in{line};
  for (std::string part; std::getline(in, part, ',');) {
    std::istringstream words{part};
    auto& args = all.emplace_back(std::istream_iterator<std::string>{words}, std::istream_iterator<std::string>{});
    args.insert(args.begin() + 1, "k");
  }
  return all;
}

inline std::string text_of(const commands::reply& x) {
  auto text = x.what == commands::reply::kind::integer ? std::to_string(x.number) : x.text;
  for (const auto& item : x.items)
    text += (text.empty() ? "" : " ") + text_of(item);
  return text;
}

/// Each number from 0 on, after `prefix`.
inline std::string numbers(uint64_t count, const std::string& prefix = " ") {
  std::string all;
  for (uint64_t i = 0; i < count; ++i)
    all += prefix + std::to_string(i);
  return all;
}

} // namespace crema::protocol::convergent
