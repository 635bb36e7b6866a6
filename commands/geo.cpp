// Commands on positions, which are the members of a sorted set (geohash.hpp).
#include "commands/collections/sorted_set.hpp"
#include "commands/geohash.hpp"
#include "commands/table.hpp"

#include <cmath>
#include <cstdio>

namespace crema::commands {

namespace {

/// The costs of decoding a position and measuring its distance, and of writing it in decimal digits.
constexpr uint64_t point_units = 200, point_text_units = 1500;

result<geo_point> parse_point(argument_reader& in) {
  CREMA_TRY(auto longitude, parse_double(in.next()));
  CREMA_TRY(auto latitude, parse_double(in.next()));
  if (std::abs(longitude) > geo_point::longitude_max || std::abs(latitude) > geo_point::latitude_max)
    return fail("ERR invalid longitude,latitude pair " + std::to_string(longitude) + "," + std::to_string(latitude));
  return geo_point{longitude, latitude};
}

/// @returns the length of the unit in meters.
result<double> parse_unit(std::string_view text) {
  constexpr std::pair<std::string_view, double> units[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
  for (auto [name, meters] : units)
    if (iequals(text, name))
      return meters;
  return fail("ERR unsupported unit provided. please use M, KM, FT, MI");
}

reply distance_reply(double distance) {
  char digits[64];
  return reply::bulk({digits, static_cast<size_t>(std::snprintf(digits, sizeof digits, "%.4f", distance))});
}

reply point_reply(geo_point x) {
  auto degrees = [](double value) { return reply{reply::kind::real, 0, to_text(value), {}}; };
  return reply::array_of(degrees(x.longitude), degrees(x.latitude));
}

result<reply> geoadd(const arguments& args, keyspace& keys) {
  argument_reader in{args, 2};
  auto if_absent = false, if_present = false;
  arguments zadd{"zadd", args[1]};
  zadd.reserve(args.size());
  while (in.take("nx") || in.take("xx") || in.take("ch")) {
    const auto& option = zadd.emplace_back(to_lower(args[in.position() - 1]));
    if_absent = if_absent || option == "nx";
    if_present = if_present || option == "xx";
  }
  if (in.left() % 3 != 0 || (if_absent && if_present))
    return syntax_error();
  while (in.more()) {
    CREMA_TRY(auto point, parse_point(in));
    zadd.push_back(std::to_string(point.score()));
    keys.meter().charge(2 * point_units + zadd.emplace_back(in.next()).size() / 2);
  }
  auto added = run(zadd, keys);
  metered_clear(keys.meter(), zadd);
  return added;
}

template <bool AsGeohash>
result<reply> geopos(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  reply_items positions{keys.meter()};
  for (size_t i = 2; i < args.size(); ++i) {
    auto score = zset.score_of(args[i]);
    keys.meter().charge(AsGeohash ? point_units : point_text_units);
    if (AsGeohash)
      positions.add(score ? reply::bulk(geo_point::from_score(*score).geohash()) : reply{});
    else
      positions.add(score ? point_reply(geo_point::from_score(*score)) : reply::nil_array());
  }
  return positions.take();
}

result<reply> geodist(const arguments& args, keyspace& keys) {
  if (args.size() > 5)
    return syntax_error();
  CREMA_TRY(auto unit, parse_unit(args.size() == 5 ? std::string_view{args[4]} : "m"));
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  auto from = zset.score_of(args[2]), to = zset.score_of(args[3]);
  return from && to ? distance_reply(geo_point::from_score(*from).meters_to(geo_point::from_score(*to)) / unit)
                    : reply{};
}

/// The arguments of GEOSEARCH, GEOSEARCHSTORE and the GEORADIUS commands.
class geo_query {
public:
  /// @param in is behind the source key.
  static result<geo_query> parse(argument_reader in) {
    geo_query query;
    auto name = to_lower(in.command());
    query.is_search_ = name.starts_with("geosearch");
    query.may_store_ = name == "georadius" || name == "georadiusbymember";
    query.store_at = name == "geosearchstore" ? 1 : 0;
    if (!query.is_search_) {
      CREMA_CHECK(query.take_centre(in, name.starts_with("georadiusbymember")));
      CREMA_CHECK(query.take_shape(in, false));
    }
    while (in.more())
      CREMA_CHECK(query.take_option(in));
    CREMA_CHECK(query.check(in.command()));
    return query;
  }

  geo_area area;
  std::optional<std::string_view> centre_member;
  double unit = 1;
  std::optional<bool> descending;
  int64_t count = 0; ///< 0: all.
  bool takes_any = false, with_distance = false, with_score = false, with_point = false, stores_distance = false;
  size_t store_at = 0; ///< The position of the destination key; 0: there is none.

private:
  result<void> take_centre(argument_reader& in, bool is_member) {
    has_point_ = !is_member;
    if (is_member) {
      centre_member = in.next();
    } else {
      CREMA_TRY(area.centre, parse_point(in));
    }
    return {};
  }

  result<void> take_shape(argument_reader& in, bool is_box) {
    has_box_ = is_box;
    CREMA_TRY(auto width, parse_double(in.next(), is_box ? "need numeric width" : "need numeric radius"));
    CREMA_TRY(auto height, parse_double(is_box ? in.next() : "0", "need numeric height"));
    if (width < 0 || height < 0)
      return fail(is_box ? "ERR height or width cannot be negative" : "ERR radius cannot be negative");
    CREMA_TRY(unit, parse_unit(in.next()));
    area = {area.centre, is_box ? std::nullopt : std::optional{width * unit}, width * unit, height * unit};
    return {};
  }

  result<void> take_option(argument_reader& in) {
    const std::pair<std::string_view, bool*> switches[] = {
        {"withdist", &with_distance}, {"withhash", &with_score}, {"withcoord", &with_point}, {"any", &takes_any}};
    for (auto [word, option] : switches)
      if (in.take(word)) {
        *option = true;
        return {};
      }
    if (auto is_descending = in.take("desc"); is_descending || in.take("asc")) {
      descending = is_descending;
    } else if (in.take_with_value("count")) {
      CREMA_TRY(count, parse_integer(in.next()));
      if (count <= 0)
        return fail("ERR COUNT must be > 0");
    } else if (auto plain = may_store_ && in.take_with_value("store");
               plain || (may_store_ && in.take_with_value("storedist"))) {
      stores_distance = !plain;
      store_at = in.position();
      in.skip(1);
    } else if (is_search_) {
      return take_search_option(in);
    } else {
      return syntax_error();
    }
    return {};
  }

  result<void> take_search_option(argument_reader& in) {
    if (!has_point_ && in.take_with_value("frommember"))
      return take_centre(in, true);
    if (!centre_member && in.take_with_value("fromlonlat", 2))
      return take_centre(in, false);
    if (!has_box_ && in.take_with_value("byradius", 2))
      return take_shape(in, false);
    if (!area.radius && in.take_with_value("bybox", 3))
      return take_shape(in, true);
    if (store_at == 0 || !in.take("storedist"))
      return syntax_error();
    stores_distance = true;
    return {};
  }

  result<void> check(std::string_view command) const {
    if (store_at > 0 && (with_distance || with_score || with_point))
      return fail(std::string{is_search_ ? "ERR GEOSEARCHSTORE" : "ERR STORE option in GEORADIUS"} +
                  " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    if (!has_point_ && !centre_member)
      return fail("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + std::string{command});
    if (!has_box_ && !area.radius)
      return fail("ERR exactly one of BYRADIUS and BYBOX can be specified for " + std::string{command});
    if (takes_any && count == 0)
      return fail("ERR the ANY argument requires COUNT argument");
    return {};
  }

  bool is_search_ = false, may_store_ = false, has_point_ = false, has_box_ = false;
};

std::pair<size_t, size_t> find_geo_destination(argument_reader in) {
  auto at = geo_query::parse(in).value_or(geo_query{}).store_at;
  return {at, at > 0 ? at + 1 : 0};
}

struct geo_match {
  scored_member found;
  double distance = 0; ///< In the unit of the query.
};

std::vector<geo_match> find_in_area(sorted_set& zset, const geo_query& query) {
  std::vector<geo_match> matches;
  work_bytes held{zset.meter()};
  auto wanted = query.count > 0 ? static_cast<size_t>(query.count) : SIZE_MAX;
  for (auto [first, end] : query.area.score_ranges()) {
    if (query.takes_any && matches.size() >= wanted)
      break;
    rank_range ranks{zset.count_below(static_cast<double>(first), false),
                     zset.count_below(static_cast<double>(end), false)};
    zset.visit(ranks, [&](std::string_view member, double score) {
      zset.meter().charge(point_units);
      auto distance = query.area.distance_if_inside(geo_point::from_score(score));
      if (!distance || (query.takes_any && matches.size() >= wanted))
        return;
      held.push(matches, {{std::string{member}, score}, *distance / query.unit}, member.size());
    });
  }
  if (query.descending || (query.count > 0 && !query.takes_any))
    metered_sort(zset.meter(), matches, 0, [&query](const auto& a, const auto& b) {
      return query.descending == true ? a.distance > b.distance : a.distance < b.distance;
    });
  for (; matches.size() > wanted; matches.pop_back())
    zset.meter().charge(move_units<geo_match>);
  return matches;
}

reply match_reply(geo_match x, const geo_query& query) {
  auto all = reply::array_of(reply::bulk(std::move(x.found.member)));
  if (query.with_distance)
    all.items.push_back(distance_reply(x.distance));
  if (query.with_score)
    all.items.push_back(reply::integer(static_cast<int64_t>(x.found.score)));
  if (query.with_point)
    all.items.push_back(point_reply(geo_point::from_score(x.found.score)));
  return std::move(all.items.size() == 1 ? all.items.front() : all);
}

template <size_t SourceAt>
result<reply> geosearch(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto zset, sorted_set::open(keys, args[SourceAt]));
  CREMA_TRY(auto query, geo_query::parse({args, SourceAt + 1}));
  if (query.centre_member && zset.exists()) {
    auto score = zset.score_of(*query.centre_member);
    if (!score)
      return fail("ERR could not decode requested zset member");
    query.area.centre = geo_point::from_score(*score);
  }
  reply_items items{keys.meter()};
  std::vector<scored_member> stored;
  for (auto& x : find_in_area(zset, query)) {
    keys.meter().charge((query.with_point ? point_text_units : 0) + (query.with_distance ? point_units : 0));
    if (query.store_at > 0)
      metered_push(keys.meter(), stored,
                   {std::move(x.found.member), query.stores_distance ? x.distance : x.found.score});
    else
      items.add(match_reply(std::move(x), query));
  }
  if (query.store_at == 0)
    return items.take();
  return sorted_set::store(keys, args[query.store_at], std::move(stored),
                           SourceAt == 2 ? "geosearchstore" : "georadiusstore");
}

} // namespace

void add_geo_commands(data_table& table) {
  using namespace row_terms;
  const auto source = key(1, read_value), may_store = source + found_keys(2, find_geo_destination, replace_value);
  // clang-format off
  table.add("geo", "geo", on_collections, {
    {"geoadd", -5, write | denyoom, key(1, modify_blindly), geoadd, "3.2.0", "Add members with their positions",
     on_scored_members(effect::assigns, 2)},
    {"geodist", -4, readonly, source, geodist, "3.2.0", "Get the distance between two members",
     on_members(effect::reads)},
    {"geohash", -2, readonly, source, geopos<true>, "3.2.0", "Get the positions of members as geohashes",
     on_members(effect::reads)},
    {"geopos", -2, readonly, source, geopos<false>, "3.2.0", "Get the longitudes and latitudes of members",
     on_members(effect::reads)},
    {"georadius", -6, write | denyoom, may_store, geosearch<1>, "3.2.0", "Find the members around a position",
     on_everything(effect::reads)},
    {"georadius_ro", -6, readonly, source, geosearch<1>, "3.2.10", "As GEORADIUS, without STORE"},
    {"georadiusbymember", -5, write | denyoom, may_store, geosearch<1>, "3.2.0", "Find the members around a member",
     on_everything(effect::reads)},
    {"georadiusbymember_ro", -5, readonly, source, geosearch<1>, "3.2.10", "As GEORADIUSBYMEMBER, without STORE"},
    {"geosearch", -7, readonly, source, geosearch<1>, "6.2.0", "Find the members in a circle or box"},
    {"geosearchstore", -8, write | denyoom, key(1, replace_value) + key(2, read_value), geosearch<2>, "6.2.0",
     "Store the result of GEOSEARCH"},
  });
  // clang-format on
}

} // namespace crema::commands
