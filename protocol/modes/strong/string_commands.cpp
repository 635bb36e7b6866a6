#include "base/types.hpp"
#include "protocol/modes/strong/command_list.hpp"
#include "protocol/modes/strong/numbers.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

/// What may follow the value of SET, or the key of GETEX.
struct write_options {
  enum class expiry : uint8_t { none, ex, px, exat, pxat, keep, persist };
  bool if_absent = false, if_present = false, returns_old = false;
  expiry how = expiry::none;
  const std::string* number = nullptr;

  bool needs_old() const { return if_absent || if_present || returns_old || how == expiry::keep; }
};

/// One expiry at most, though the same one may be said twice. @returns nothing: a syntax error.
std::optional<write_options> read_options(const arguments& args, size_t first, bool of_set) {
  using expiry = write_options::expiry;
  write_options x;
  auto take = [&x](expiry how) {
    auto fits = x.how == expiry::none || x.how == how;
    x.how = how;
    return fits;
  };
  for (auto i = first; i < args.size(); ++i) {
    auto word = in_small_letters(args[i]);
    auto how = word == "ex" ? expiry::ex : word == "px" ? expiry::px : word == "exat" ? expiry::exat : expiry::pxat;
    auto fits = false;
    if (of_set && word == "nx")
      fits = x.if_absent = !x.if_present;
    else if (of_set && word == "xx")
      fits = x.if_present = !x.if_absent;
    else if (of_set && word == "get")
      fits = x.returns_old = true;
    else if (of_set && word == "keepttl")
      fits = take(expiry::keep);
    else if (!of_set && word == "persist")
      fits = take(expiry::persist);
    else if ((how != expiry::pxat || word == "pxat") && i + 1 < args.size()) {
      fits = take(how);
      x.number = &args[++i];
    }
    if (!fits)
      return std::nullopt;
  }
  return x;
}

/// @param error if there is none.
expiry_ms expiry_of(const write_options& x, const std::string& command, uint64_t now_ms, std::optional<reply>& error) {
  using expiry = write_options::expiry;
  if (x.number == nullptr)
    return 0;
  auto number = to_integer(*x.number);
  auto seconds = x.how == expiry::ex || x.how == expiry::exat;
  auto from_now = x.how == expiry::ex || x.how == expiry::px;
  auto moment = number ? moment_of(*number, seconds, from_now ? now_ms : 0) : std::nullopt;
  if (!moment)
    error = number ? invalid_expiry(command) : not_an_integer();
  return moment.value_or(0);
}

reply value_or_nil(const entry* x) { return x != nullptr ? reply::bulk(x->value) : reply{}; }

reply set_with_expiry(const arguments& args, key_changes& keys, bool seconds) {
  auto number = to_integer(args[2]);
  if (!number)
    return not_an_integer();
  auto moment = moment_of(*number, seconds, keys.now_ms());
  if (!moment)
    return invalid_expiry(args[0]);
  keys.put(args[1], {args[3], *moment});
  return ok();
}

reply wrong_pairs(const char* command) {
  return reply::error(std::string{"ERR wrong number of arguments for '"} + command + "' command");
}

} // namespace

reply get(const arguments& args, key_changes& keys) { return value_or_nil(keys.find(args[1])); }

reply mget(const arguments& args, key_changes& keys) {
  std::vector<reply> values;
  for (size_t i = 1, bytes = 0; i < args.size(); ++i) {
    bytes += values.emplace_back(value_or_nil(keys.find(args[i]))).bytes();
    if (bytes > exchange_bytes_max)
      return too_large_a_reply();
  }
  return reply::array(std::move(values));
}

reply set(const arguments& args, key_changes& keys) {
  auto options = read_options(args, 3, true);
  if (!options)
    return syntax_error();
  std::optional<reply> error;
  auto expires_at = expiry_of(*options, args[0], keys.now_ms(), error);
  if (error)
    return *error;
  if (!options->needs_old()) { // So nothing has to be read.
    keys.put(args[1], {args[2], expires_at});
    return ok();
  }
  const auto* old = keys.find(args[1]);
  auto result = options->returns_old ? value_or_nil(old) : ok();
  if ((options->if_absent && old != nullptr) || (options->if_present && old == nullptr))
    return options->returns_old ? result : reply{};
  if (options->how == write_options::expiry::keep && old != nullptr)
    expires_at = old->expires_at;
  keys.put(args[1], {args[2], expires_at});
  return result;
}

reply setnx(const arguments& args, key_changes& keys) {
  if (keys.find(args[1]) != nullptr)
    return reply::integer(0);
  keys.put(args[1], {args[2]});
  return reply::integer(1);
}

reply setex(const arguments& args, key_changes& keys) { return set_with_expiry(args, keys, true); }
reply psetex(const arguments& args, key_changes& keys) { return set_with_expiry(args, keys, false); }

reply mset(const arguments& args, key_changes& keys) {
  if (args.size() % 2 == 0)
    return wrong_pairs("mset");
  for (size_t i = 1; i < args.size(); i += 2)
    keys.put(args[i], {args[i + 1]});
  return ok();
}

reply msetnx(const arguments& args, key_changes& keys) {
  if (args.size() % 2 == 0)
    return wrong_pairs("msetnx");
  for (size_t i = 1; i < args.size(); i += 2)
    if (keys.find(args[i]) != nullptr)
      return reply::integer(0);
  mset(args, keys);
  return reply::integer(1);
}

reply getset(const arguments& args, key_changes& keys) {
  auto old = value_or_nil(keys.find(args[1]));
  keys.put(args[1], {args[2]});
  return old;
}

reply getdel(const arguments& args, key_changes& keys) {
  auto old = value_or_nil(keys.find(args[1]));
  keys.erase(args[1]);
  return old;
}

reply getex(const arguments& args, key_changes& keys) {
  auto options = read_options(args, 2, false);
  if (!options)
    return syntax_error();
  const auto* old = keys.find(args[1]);
  if (old == nullptr)
    return {};
  std::optional<reply> error;
  auto expires_at = expiry_of(*options, args[0], keys.now_ms(), error);
  if (error)
    return *error;
  auto result = value_or_nil(old);
  if (options->how != write_options::expiry::none && expires_at != old->expires_at)
    keys.put(args[1], {old->value, expires_at});
  return result;
}

reply append(const arguments& args, key_changes& keys) {
  const auto* old = keys.find(args[1]);
  auto changed = old != nullptr ? *old : entry{};
  if (changed.value.size() + args[2].size() > value_bytes_max)
    return too_long();
  changed.value += args[2];
  auto size = static_cast<int64_t>(changed.value.size());
  keys.put(args[1], std::move(changed));
  return reply::integer(size);
}

reply strlen(const arguments& args, key_changes& keys) {
  const auto* x = keys.find(args[1]);
  return reply::integer(x != nullptr ? static_cast<int64_t>(x->value.size()) : 0);
}

reply setrange(const arguments& args, key_changes& keys) {
  auto offset = to_integer(args[2]);
  if (!offset)
    return not_an_integer();
  if (*offset < 0)
    return reply::error("ERR offset is out of range");
  const auto& part = args[3];
  const auto* old = keys.find(args[1]);
  if (part.empty())
    return strlen(args, keys);
  if (static_cast<uint64_t>(*offset) > value_bytes_max || static_cast<size_t>(*offset) + part.size() > value_bytes_max)
    return too_long();
  auto changed = old != nullptr ? *old : entry{};
  auto at = static_cast<size_t>(*offset);
  changed.value.resize(std::max(changed.value.size(), at + part.size()));
  changed.value.replace(at, part.size(), part);
  auto size = static_cast<int64_t>(changed.value.size());
  keys.put(args[1], std::move(changed));
  return reply::integer(size);
}

reply getrange(const arguments& args, key_changes& keys) {
  auto first = to_integer(args[2]), last = to_integer(args[3]);
  if (!first || !last)
    return not_an_integer();
  const auto* x = keys.find(args[1]);
  if (x == nullptr || (*first < 0 && *last < 0 && *first > *last))
    return reply::bulk({});
  auto size = static_cast<int64_t>(x->value.size());
  auto from = std::max<int64_t>(*first < 0 ? *first + size : *first, 0);
  auto to = std::min(std::max<int64_t>(*last < 0 ? *last + size : *last, 0), size - 1);
  if (from > to)
    return reply::bulk({});
  return reply::bulk(x->value.substr(static_cast<size_t>(from), static_cast<size_t>(to - from + 1)));
}

/// KV.CAS key expected new: sets the key if it holds the expected value, and keeps its expiry.
reply compare_and_set(const arguments& args, key_changes& keys) {
  const auto* x = keys.find(args[1]);
  if (x == nullptr || x->value != args[2])
    return {};
  keys.put(args[1], {args[3], x->expires_at});
  return ok();
}

} // namespace crema::protocol::strong
