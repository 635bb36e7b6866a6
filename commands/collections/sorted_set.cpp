#include "commands/collections/sorted_set.hpp"

#include <cmath>
#include <cstring>

namespace crema::commands {

namespace {

constexpr uint64_t sign_bit = uint64_t{1} << 63;

uint64_t bits_of_score(double score) {
  uint64_t bits = 0;
  std::memcpy(&bits, &score, sizeof bits);
  return bits;
}

double score_of_bits(uint64_t bits) {
  double score = 0;
  std::memcpy(&score, &bits, sizeof score);
  return score;
}

/// Unsigned numbers in the order of the scores. Both zeros are the same number.
uint64_t sortable(double score) {
  auto bits = score == 0 ? 0 : bits_of_score(score);
  return (bits & sign_bit) != 0 ? ~bits : bits | sign_bit;
}

std::string index_key(uint64_t sortable_score, std::string_view member) {
  std::string key;
  key.reserve(sizeof sortable_score + member.size());
  protocol::byte_writer{key}.be64(sortable_score);
  return key += member;
}

void put_in_index(tree index, std::string_view member, double score) {
  auto [key, value] = sorted_set::index_element(member, score);
  index.put(key, value);
}

} // namespace

result<sorted_set> sorted_set::open(keyspace& keys, const std::string& key) {
  CREMA_TRY(auto opened, collection::open(keys, key, value_type::zset));
  return sorted_set{std::move(opened)};
}

/// Each tree is filled in its own order, which leaves its pages full.
reply sorted_set::store(keyspace& keys, const std::string& key, std::vector<scored_member> members,
                        std::string_view event) {
  collection stored{keys, key, value_type::zset};
  size_t bytes = 0;
  for (const auto& x : members)
    bytes += x.member.size();
  metered_sort(keys.meter(), members, bytes);
  for (auto& x : members) {
    put_in_index(stored.index(), x.member, x.score);
    x.member = member_key(x.member);
  }
  metered_sort(keys.meter(), members, 0, [](const auto& a, const auto& b) { return a.member < b.member; });
  for (const auto& x : members)
    stored.elements().put(x.member, stored_score(x.score));
  metered_clear(keys.meter(), members);
  stored.save(event);
  return reply::count(stored.size());
}

std::string sorted_set::stored_score(double score) {
  std::string bytes;
  protocol::byte_writer{bytes}.u64(bits_of_score(score));
  return bytes;
}

tree::element sorted_set::index_element(std::string_view member, double score) {
  return {index_key(sortable(score), member), score == 0 && std::signbit(score) ? "-" : ""};
}

double sorted_set::score_in(std::string_view stored) { return score_of_bits(protocol::byte_reader{stored}.u64()); }

std::optional<double> sorted_set::score_of(std::string_view member) {
  auto stored = elements().find(member_key(member));
  return stored ? std::optional{score_in(*stored)} : std::nullopt;
}

void sorted_set::put(std::string_view member, std::optional<double> old, double score) {
  elements().put(member_key(member), stored_score(score));
  if (old)
    index().erase(index_key(sortable(*old), member));
  put_in_index(index(), member, score);
}

bool sorted_set::erase(std::string_view member) {
  auto stored = elements().erase(member_key(member));
  if (stored)
    index().erase(index_key(sortable(score_in(*stored)), member));
  return stored.has_value();
}

void sorted_set::erase(rank_range ranks) {
  if (ranks.size() == size()) {
    elements().erase_range(0, size());
  } else {
    visit(ranks, [this](std::string_view member, double /*score*/) { elements().erase(member_key(member)); });
  }
  index().erase_range(ranks.first, ranks.end);
}

uint64_t sorted_set::rank_of(double score, std::string_view member) {
  return index().rank_of(index_key(sortable(score), member));
}

uint64_t sorted_set::count_below(double score, bool or_equal) {
  return index().rank_of(index_key(sortable(score) + (or_equal ? 1 : 0), {}));
}

void sorted_set::visit(rank_range ranks, const visitor& f, bool backwards) {
  auto decode = [&f](std::string_view key, std::string_view value) {
    protocol::byte_reader in{key};
    auto bits = in.be64();
    f(in.rest(), !value.empty() ? -0.0 : score_of_bits((bits & sign_bit) != 0 ? bits & ~sign_bit : ~bits));
    return true;
  };
  index().visit(ranks.first, ranks.end, decode, backwards);
}

std::vector<scored_member> sorted_set::members_in(rank_range ranks, bool backwards) {
  std::vector<scored_member> members;
  work_bytes held{meter()};
  auto add = [&](std::string_view member, double score) {
    held.push(members, {std::string{member}, score}, member.size());
  };
  visit(ranks, add, backwards);
  return members;
}

reply sorted_set::reply_for(rank_range ranks, bool backwards, bool with_scores) {
  reply_items items{meter()};
  items.reserve(ranks.size() * (with_scores ? 2 : 1));
  auto add = [&](std::string_view member, double score) {
    items.add(member);
    if (with_scores)
      items.add(double_reply(score));
  };
  visit(ranks, add, backwards);
  return items.take(with_scores ? reply::kind::pairs : reply::kind::array);
}

} // namespace crema::commands
