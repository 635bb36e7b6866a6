// SCAN, KEYS, DBSIZE, RANDOMKEY, FLUSHDB and FLUSHALL.
#include "gateway/resp/commands.hpp"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

namespace crema::gateway::resp {

namespace {

std::unique_ptr<key_walk> walk(call& c, key_walk::kind what) {
  return std::make_unique<key_walk>(walk_of(c.self.bucket(), c.self.env().opts().partitions, what));
}

/// @returns false with the error written.
bool take_scan_option(call& c, std::string_view option, std::string_view value, key_walk& x) {
  int64_t count = 0;
  if (same_word(option, "match")) {
    x.pattern = value;
  } else if (same_word(option, "type")) {
    x.nothing = !same_word(value, "string");
  } else if (same_word(option, "group")) {
    if (auto why = c.self.env().view().check_group(value); !why.empty())
      return c.reply.error("ERR " + why), false;
    x.scope.group = value;
  } else if (same_word(option, "count") && !parse_integer(c, value, count)) {
    return false;
  } else if (count < 1) { // Or another word.
    return syntax_error(c), false;
  } else {
    x.enough = static_cast<size_t>(count);
  }
  return true;
}

void write_left_out(writer& out, const key_walk& x) {
  out.array(x.left_out.size());
  for (const auto& [partition, why] : x.left_out) {
    out.array(2);
    out.integer(partition);
    out.bulk(why);
  }
}

} // namespace

void run_keys(call& c) {
  auto x = walk(c, key_walk::kind::keys);
  x->pattern = c.args[1];
  if (c.self.bucket().has_sessions())
    x->versions.emplace();
  c.self.ask(std::move(x));
}

/// Only a primary with its leases knows which keys there are.
void run_dbsize(call& c) {
  if (c.self.bucket().has_primaries())
    return c.self.ask(walk(c, key_walk::kind::count));
  c.self.ask_count();
}

void run_scan(call& c) {
  auto x = walk(c, key_walk::kind::scan);
  uint64_t cursor = 0;
  auto [end, error] = std::from_chars(c.args[1].data(), c.args[1].data() + c.args[1].size(), cursor);
  if (error != std::errc{} || end != c.args[1].data() + c.args[1].size())
    return c.reply.error("ERR invalid cursor");
  x->enough = 10;
  for (size_t i = 2; i < c.args.size(); ++i) {
    auto option = c.args[i];
    if (same_word(option, "reachable"))
      x->scope.reachable = true;
    else if (++i == c.args.size())
      return syntax_error(c);
    else if (!take_scan_option(c, option, c.args[i], *x))
      return;
  }
  if (cursor != 0 && !go_on_at(*x, c.self.bucket(), c.self.env().cursors, cursor))
    return c.reply.error("ERR invalid cursor");
  c.self.ask(std::move(x));
}

void run_randomkey(call& c) {
  auto x = walk(c, key_walk::kind::random);
  x->random = std::hash<uint64_t>{}(c.self.env().total(&statistics::commands) * 0x9E3779B97F4A7C15U + c.self.info().id);
  if (x->left > 1) // From there on all around.
    x->next = static_cast<partition_id>((x->random >> 32) % x->partitions);
  c.self.ask(std::move(x));
}

void run_flush(call& c) {
  if (c.args.size() > 2 || (c.args.size() == 2 && !same_word(c.args[1], "async") && !same_word(c.args[1], "sync")))
    return syntax_error(c);
  c.self.ask(walk(c, key_walk::kind::flush));
}

void write_walk(writer& out, key_walk& x, scan_cursors& cursors) {
  auto write_keys = [&] {
    out.array(x.found.size());
    for (const auto& key : x.found)
      out.bulk(key);
  };
  switch (x.what) {
  case key_walk::kind::flush:
    return out.ok();
  case key_walk::kind::random:
    return x.found.empty() ? out.null() : out.bulk(x.found[x.random % x.found.size()]);
  case key_walk::kind::count:
    return out.integer(static_cast<int64_t>(x.counted));
  case key_walk::kind::keys:
    x.found.resize(std::min(x.found.size(), x.enough));
    return write_keys();
  case key_walk::kind::scan:
    out.array(x.scope.is_limited() ? 3 : 2);
    out.bulk(std::to_string(x.left == 0 ? 0 : cursors.keep({x.bucket, x.next, x.after, false})));
    write_keys();
    if (x.scope.is_limited())
      write_left_out(out, x);
  }
}

} // namespace crema::gateway::resp
