// Commands on all keys, as a part of a transaction or a script. By themselves they go page by page
// (partition_pages.cpp).
#include "base/glob.hpp"
#include "protocol/modes/strong/command_list.hpp"
#include "protocol/modes/strong/numbers.hpp"

#include <iterator>

namespace crema::protocol::strong {

namespace {

template <class Use>
reply with_all_keys(const arguments& args, key_changes& keys, Use use) {
  if (auto all = keys.names())
    return use(*all);
  return reply::error("ERR " + in_small_letters(args.front()) +
                      " in a transaction or script needs a bucket in one partition with at most " +
                      std::to_string(stored_keys::names_max) + " keys");
}

reply those_matching(const key_names& all, std::string_view pattern) {
  std::vector<reply> found;
  for (const auto& key : all)
    if (glob_matches(pattern, key, false))
      found.push_back(reply::bulk(key));
  return reply::array(std::move(found));
}

} // namespace

reply dbsize(const arguments& args, key_changes& keys) {
  return with_all_keys(args, keys, [](const auto& all) { return reply::integer(static_cast<int64_t>(all.size())); });
}

reply flushdb(const arguments& args, key_changes& keys) {
  if (args.size() > 2 || (args.size() == 2 && !is_word(args[1], "async") && !is_word(args[1], "sync")))
    return syntax_error();
  return with_all_keys(args, keys, [&keys](const auto& all) {
    for (const auto& key : all)
      keys.erase(key);
    return ok();
  });
}

reply matching_keys(const arguments& args, key_changes& keys) {
  return with_all_keys(args, keys, [&args](const auto& all) { return those_matching(all, args[1]); });
}

reply randomkey(const arguments& args, key_changes& keys) {
  return with_all_keys(args, keys, [random = keys.now_ms() * 0x9E3779B97F4A7C15U >> 32](const auto& all) {
    return all.empty() ? reply{} : reply::bulk(*std::next(all.begin(), static_cast<ptrdiff_t>(random % all.size())));
  });
}

/// Everything at once, whatever the cursor: COUNT is a hint, and a key may come twice.
reply scan(const arguments& args, key_changes& keys) {
  if (!to_integer(args[1]))
    return reply::error("ERR invalid cursor");
  std::string_view pattern = "*";
  auto strings = true;
  for (size_t i = 2; i < args.size(); i += 2) {
    if (i + 1 == args.size())
      return syntax_error();
    auto count = is_word(args[i], "count") ? to_integer(args[i + 1]) : 0;
    if (is_word(args[i], "match"))
      pattern = args[i + 1];
    else if (is_word(args[i], "type"))
      strings = is_word(args[i + 1], "string");
    else if (!count || *count < 1) // Or another word.
      return count ? syntax_error() : not_an_integer();
  }
  return with_all_keys(args, keys, [&](const auto& all) {
    return reply::array({reply::bulk("0"), strings ? those_matching(all, pattern) : reply::array({})});
  });
}

} // namespace crema::protocol::strong
