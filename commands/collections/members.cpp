#include "commands/collections/members.hpp"

#include "base/glob.hpp"
#include "commands/collections/hash_fields.hpp"
#include "commands/numbers.hpp"

#include <xxhash.h>

#include <map>

namespace crema::commands {

namespace {

constexpr size_t scanned_bytes_max = size_t{1} << 20;

std::string hash_prefix(uint64_t hash) {
  return {static_cast<char>(hash >> 24), static_cast<char>(hash >> 16), static_cast<char>(hash >> 8),
          static_cast<char>(hash)};
}

uint64_t hash_in(std::string_view key) {
  protocol::byte_reader in{key};
  uint64_t high = in.be16();
  return high << 16 | in.be16();
}

/// Reads the members once, for a request that wants each of them several times.
void visit_often(collection& from, uint64_t wanted, bool with_values, const tree::visitor& f) {
  std::vector<std::pair<std::string, std::string>> all;
  work_bytes held{from.meter()};
  visit_live_members(from, [&](std::string_view key, std::string_view stored) {
    auto value = with_values ? stored : "";
    held.push(all, {std::string{key}, std::string{value}}, key.size() + value.size());
    return true;
  });
  for (uint64_t i = 0; i < wanted; ++i) {
    const auto& [key, value] = all[from.keys().random_below(all.size())];
    f(key, value);
  }
  metered_clear(from.meter(), all);
}

/// The ranks of the fields that have not expired. Empty if it is cheaper to draw from all fields until enough are live.
std::vector<uint64_t> live_ranks(collection& from, uint64_t live, uint64_t wanted) {
  constexpr uint64_t visits_per_draw = 32;
  std::vector<uint64_t> ranks;
  if (live == from.size() || live / visits_per_draw > wanted)
    return ranks;
  deadline_cursor deadlines{from};
  uint64_t rank = 0;
  from.elements().visit_all([&](std::string_view key, std::string_view /*stored*/) {
    if (deadlines.is_live(key))
      metered_push(from.meter(), ranks, rank);
    ++rank;
    return true;
  });
  return ranks;
}

void visit_random(collection& from, const random_options& options, const tree::visitor& f) {
  auto live = field_count(from);
  auto count = options.count;
  if (live == 0)
    return;
  if (count >= 0 && static_cast<uint64_t>(count) >= live)
    return visit_live_members(from, f);
  auto wanted = static_cast<uint64_t>(std::abs(count));
  reply_items::check_count(wanted);
  if (wanted / 4 >= live)
    return visit_often(from, wanted, options.with_values, f);
  auto ranks = live_ranks(from, live, wanted);
  auto size = ranks.empty() ? from.size() : ranks.size();
  auto is_live = true;
  tree::visitor take_if_live = [&](std::string_view key, std::string_view stored) {
    is_live = size == live || field_deadline(from, member_of(key));
    return is_live && f(key, stored);
  };
  std::map<uint64_t, uint64_t> moved; // A Fisher-Yates shuffle of the ranks, of which only changes are kept.
  auto rank_at = [&moved](uint64_t i) { return moved.try_emplace(i, i).first->second; };
  for (uint64_t i = 0; wanted > 0; ++i) {
    auto place = count < 0 ? from.keys().random_below(size) : i + from.keys().random_below(size - i);
    auto rank = count < 0 ? place : rank_at(place);
    if (count > 0) {
      moved[place] = rank_at(i);
      moved.erase(i);
    }
    rank = ranks.empty() ? rank : ranks[rank];
    from.elements().visit(rank, rank + 1, take_if_live);
    wanted -= is_live ? 1 : 0;
  }
  for (; !moved.empty(); moved.erase(moved.begin()))
    from.meter().charge_items();
}

} // namespace

std::string member_key(std::string_view member) {
  return hash_prefix(XXH3_64bits(member.data(), member.size()) >> 32).append(member);
}

void visit_live_members(collection& members, const tree::visitor& f) {
  if (field_count(members) == members.size())
    return members.elements().visit_all(f);
  deadline_cursor deadlines{members};
  members.elements().visit_all([&](auto key, auto stored) { return !deadlines.is_live(key) || f(key, stored); });
}

void member_batch::add(std::string_view member) {
  constexpr size_t held_bytes_max = size_t{64} << 20;
  set_.meter().charge(50 + member.size() / 2);
  metered_push(set_.meter(), keys_, member_key(member));
  if (bytes_ += sizeof(std::string) + member.size(); bytes_ > held_bytes_max)
    flush();
}

void member_batch::flush() {
  constexpr size_t appended_min = 1000;
  auto& meter = set_.meter();
  if (keys_.size() >= appended_min)
    metered_sort(meter, keys_, bytes_);
  auto are_equal = [&meter](const std::string& a, const std::string& b) {
    meter.charge(20 + a.size() / 8);
    return a == b;
  };
  if (keys_.size() >= appended_min && set_.size() == 0 &&
      std::adjacent_find(keys_.begin(), keys_.end(), are_equal) == keys_.end())
    set_.elements().append_keys(keys_);
  else
    for (const auto& key : keys_)
      set_.elements().put(key, {});
  metered_clear(meter, keys_);
  bytes_ = 0;
}

bool is_compact_in_redis(collection& members) {
  constexpr size_t zset_size_max = 128, element_bytes_max = 64;
  auto type = members.type();
  auto is_compact = members.size() <= (type == value_type::zset ? zset_size_max : ordered_size_max);
  members.elements().visit(0, is_compact ? members.size() : 0, [&](std::string_view stored, std::string_view value) {
    auto member = member_of(stored);
    auto longest = std::max(member.size(), type == value_type::hash ? field_value(value).size() : 0);
    return is_compact = type == value_type::set ? to_integer(member).has_value() : longest <= element_bytes_max;
  });
  return is_compact;
}

result<member_page> scan_members(const arguments& args, keyspace& keys, value_type type) {
  CREMA_TRY(auto cursor, parse_cursor(args[2]));
  CREMA_TRY(auto all, collection::open(keys, args[1], type));
  member_page page;
  if (!all.exists())
    return page;
  std::optional<std::string_view> pattern;
  int64_t wanted = 10;
  for (argument_reader in{args, 3}; in.more();) {
    if (in.take_with_value("match")) {
      pattern = in.next();
    } else if (in.take_with_value("count")) {
      CREMA_TRY(wanted, parse_integer(in.next()));
    } else if (in.take("novalues")) {
      if (type != value_type::hash)
        return fail("ERR NOVALUES option can only be used in HSCAN");
      page.with_values = false;
    } else {
      return syntax_error();
    }
    if (wanted < 1)
      return syntax_error();
  }
  if (cursor > UINT32_MAX)
    return page;
  if (cursor == 0 && is_compact_in_redis(all))
    wanted = ordered_size_max;
  deadline_cursor deadlines{all};
  uint64_t last_hash = 0;
  size_t bytes = 0;
  all.elements().visit(all.elements().rank_of(hash_prefix(cursor)), all.size(), [&](auto key, auto value) {
    auto hash = hash_in(key);
    if ((wanted <= 0 || bytes > scanned_bytes_max) && hash != last_hash) { // Members with one hash stay together.
      page.cursor = hash;
      return false;
    }
    last_hash = hash;
    --wanted;
    bytes += key.size() + value.size();
    if (deadlines.is_live(key) && (!pattern || protocol::glob_matches(*pattern, member_of(key), keys.meter())))
      page.items.push_back({std::string{member_of(key)}, std::string{value}});
    return true;
  });
  page.is_everything = cursor == 0 && page.cursor == 0;
  return page;
}

reply scan_reply(uint64_t cursor, reply_items items) {
  return reply::array_of(reply::bulk(std::to_string(cursor)), items.take());
}

result<random_options> parse_random_options(const arguments& args, std::string_view option) {
  random_options options;
  options.has_count = args.size() > 2;
  if (!options.has_count)
    return options;
  CREMA_TRY(options.count, parse_in_range(args[2], -INT64_MAX, INT64_MAX));
  options.with_values = args.size() == 4 && iequals(args[3], option);
  if (args.size() > 3 && !options.with_values)
    return syntax_error();
  if (options.with_values && std::abs(options.count) > INT64_MAX / 2)
    return fail("ERR value is out of range");
  return options;
}

reply random_members(collection& from, const random_options& options,
                     const std::function<reply(std::string_view stored)>& to_value) {
  reply_items items{from.meter()};
  visit_random(from, options, [&](std::string_view key, std::string_view stored) {
    items.add(member_of(key));
    if (options.with_values)
      items.add(to_value(stored));
    return true;
  });
  auto all = items.take(options.with_values ? reply::kind::pairs : reply::kind::array);
  if (options.has_count)
    return all;
  return all.items.empty() ? reply{} : std::move(all.items.front());
}

} // namespace crema::commands
