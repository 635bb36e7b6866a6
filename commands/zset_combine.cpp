// Unions, intersections and differences of sorted sets. A plain set counts as one in which every score is 1.
#include "commands/collections/sorted_set.hpp"
#include "commands/table.hpp"

#include <cmath>
#include <map>

namespace crema::commands {

namespace {

enum class zset_operation : uint8_t { intersection, union_of, difference };
enum class zset_output : uint8_t { members, stored, count };

double zero_if_nan(double x) { return std::isnan(x) ? 0 : x; }

struct weighted_source {
  collection members;
  double weight = 1;

  double score_in(std::string_view stored) const {
    return weight * (members.type() == value_type::set ? 1 : sorted_set::score_in(stored));
  }
};

class zset_combination {
public:
  zset_combination(zset_operation what, zset_output output, work_meter& meter)
      : what_(what), output_(output), meter_(meter) {}

  result<void> parse(const arguments& args, keyspace& keys) {
    argument_reader in{args, output_ == zset_output::stored ? 2U : 1U};
    CREMA_TRY(auto count, parse_integer(in.next()));
    if (count < 1)
      return fail("ERR at least 1 input key is needed for '" + to_lower(args[0]) + "' command");
    if (static_cast<uint64_t>(count) > in.left())
      return syntax_error();
    for (; count > 0; --count) {
      std::string key{in.next()};
      const auto* found = keys.find(key);
      auto type = found != nullptr && found->type == value_type::set ? value_type::set : value_type::zset;
      CREMA_TRY(auto members, collection::open(keys, key, type));
      metered_push(meter_, sources_, {std::move(members)});
    }
    while (in.more())
      CREMA_CHECK(parse_option(in));
    if (what_ != zset_operation::difference) // Redis adds the scores in this order.
      metered_sort(meter_, sources_, 0,
                   [](const auto& a, const auto& b) { return a.members.size() < b.members.size(); });
    return {};
  }

  reply run(const arguments& args, keyspace& keys) {
    what_ == zset_operation::union_of ? unite() : filter();
    metered_clear(meter_, sources_);
    if (output_ == zset_output::count)
      return reply::integer(count_);
    if (output_ == zset_output::stored)
      return sorted_set::store(keys, args[1], std::move(result_), to_lower(args[0]));
    metered_sort(meter_, result_, held_.total());
    reply_items items{keys.meter()};
    for (const auto& x : result_) {
      items.add(x.member);
      if (with_scores_)
        items.add(double_reply(x.score));
    }
    metered_clear(meter_, result_);
    return items.take(with_scores_ ? reply::kind::pairs : reply::kind::array);
  }

private:
  result<void> parse_option(argument_reader& in) {
    auto has_scores = what_ != zset_operation::difference && output_ != zset_output::count;
    if (has_scores && in.take_with_value("weights", sources_.size())) {
      for (auto& x : sources_) {
        meter_.charge_items();
        CREMA_TRY(x.weight, parse_double(in.next(), "weight value is not a float"));
      }
    } else if (has_scores && in.take_with_value("aggregate")) {
      aggregate_ = to_lower(in.next());
      if (aggregate_ != "sum" && aggregate_ != "min" && aggregate_ != "max")
        return syntax_error();
    } else if (output_ == zset_output::members && in.take("withscores")) {
      with_scores_ = true;
    } else if (output_ == zset_output::count && in.take_with_value("limit")) {
      CREMA_TRY(limit_, parse_in_range(in.next(), 0, INT64_MAX, "LIMIT can't be negative"));
    } else {
      return syntax_error();
    }
    return {};
  }

  double aggregate(double total, double score) const {
    return aggregate_ == "sum"   ? zero_if_nan(total + score)
           : aggregate_ == "min" ? std::min(total, score)
                                 : std::max(total, score);
  }

  void unite() {
    std::map<std::string, double> scores; // By the key in the tree, in whose order each source is read.
    for (auto& x : sources_)
      x.members.elements().visit_all([&](std::string_view key, std::string_view stored) {
        auto score = zero_if_nan(x.score_in(stored));
        meter_.charge_items();
        auto [known, is_new] = scores.try_emplace(std::string{key}, score);
        if (is_new)
          held_.add(key.size());
        else
          known->second = aggregate(known->second, score);
        return true;
      });
    for (; !scores.empty(); scores.erase(scores.begin())) {
      const auto& [key, score] = *scores.begin();
      meter_.charge(100 + key.size() / 4);
      metered_push(meter_, result_, {std::string{member_of(key)}, score});
    }
  }

  /// Keeps the members of the first source that all other sources have, or that none of them has.
  void filter() {
    sources_.front().members.elements().visit_all([this](std::string_view key, std::string_view stored) {
      auto score = zero_if_nan(sources_.front().score_in(stored));
      for (auto x = sources_.begin() + 1; x != sources_.end(); ++x) {
        auto found = x->members.elements().find(key);
        if (found.has_value() != (what_ == zset_operation::intersection))
          return true;
        score = found ? aggregate(score, x->score_in(*found)) : score;
      }
      if (output_ != zset_output::count)
        held_.push(result_, {std::string{member_of(key)}, score}, key.size());
      return ++count_ != limit_;
    });
  }

  zset_operation what_;
  zset_output output_;
  work_meter& meter_;
  std::vector<weighted_source> sources_;
  std::string aggregate_ = "sum";
  bool with_scores_ = false;
  int64_t limit_ = 0, count_ = 0;
  std::vector<scored_member> result_;
  work_bytes held_{meter_};
};

template <zset_operation What, zset_output Output>
result<reply> combine_zsets(const arguments& args, keyspace& keys) {
  zset_combination combination{What, Output, keys.meter()};
  CREMA_CHECK(combination.parse(args, keys));
  return combination.run(args, keys);
}

} // namespace

void add_zset_combine_commands(data_table& table) {
  using namespace row_terms;
  using op = zset_operation;
  using out = zset_output;
  const auto sources = counted_keys(1, read_value), stored = key(1, replace_value) + counted_keys(2, read_value);
  // clang-format off
  table.add("sorted-set", "sortedset", on_collections, {
    {"zdiff", -3, readonly, sources, combine_zsets<op::difference, out::members>, "6.2.0",
     "Get the members of the first sorted set that no other has"},
    {"zdiffstore", -4, write | denyoom, stored, combine_zsets<op::difference, out::stored>, "6.2.0",
     "Store the result of ZDIFF"},
    {"zinter", -3, readonly, sources, combine_zsets<op::intersection, out::members>, "6.2.0",
     "Get the intersection of sorted sets"},
    {"zintercard", -3, readonly, sources, combine_zsets<op::intersection, out::count>, "7.0.0",
     "Count the members of an intersection"},
    {"zinterstore", -4, write | denyoom, stored, combine_zsets<op::intersection, out::stored>, "2.0.0",
     "Store the intersection of sorted sets"},
    {"zunion", -3, readonly, sources, combine_zsets<op::union_of, out::members>, "6.2.0",
     "Get the union of sorted sets"},
    {"zunionstore", -4, write | denyoom, stored, combine_zsets<op::union_of, out::stored>, "2.0.0",
     "Store the union of sorted sets"},
  });
  // clang-format on
}

} // namespace crema::commands
