// Costly uses of every data command, and the data that they run on. Both are made to a scale.
#pragma once

#include "base/text.hpp"
#include "commands/table.hpp"

#include <cmath>
#include <map>
#include <stdexcept>

namespace crema::commands::metering {

// The words in braces stand for:
//   {n}        the scale                      {large}    a text of 64 bytes per unit of the scale
//   {a b ...}  these words, n times; # is their number     {pattern}  a pattern that fails slowly on {large}
//   {dump key} the payload of a key
// Keys that begin with "wide" hold one large element. The others hold n elements.

/// The work of these commands grows with the scale.
constexpr std::string_view growing_cases[] = {
    "append text {large}",
    "bitcount text",
    "bitfield text {incrby u8 # 1}",
    "bitfield_ro text {get u8 #}",
    "bitop xor new text zeros",
    "bitop not new text",
    "bitpos zeros 1",
    "get text",
    "getdel text",
    "delex text ifdne 0123456789abcdef",
    "delifeq text v",
    "digest text",
    "msetex 1 new {large} ex 9",
    "getex text",
    "getrange text 0 -1",
    "getset text {large}",
    "kv.cas text {large} x",
    "lcs left right idx",
    "mget {k#}",
    "mset {k# v}",
    "msetnx {new# v}",
    "psetex new 9 {large}",
    "set new {large}",
    "setex new 9 {large}",
    "setnx new {large}",
    "setrange text 1 {large}",
    "substr text 0 -1",

    "copy hash new",
    "del {k#}",
    "exists {new#}",
    "touch {k#}",
    "unlink {k#}",
    "echo {large}",
    "ping {large}",
    "dump hash",
    "kv.dump hash valkey",
    "dump stream",
    "dump text",
    "dump widestream",
    "restore new 0 {dump set}",
    "restore new 0 {dump list}",
    "restore new 0 {dump zset}",
    "restore new 0 {dump stream}",
    "restore new 0 {dump text}",
    "dbsize",
    "flushall",
    "flushdb",
    "keys *[x]*",
    "scan 0 match *?x*",

    "pfadd sketch {m#}",
    "pfcount {new#}",
    "pfmerge sketch {new#}",

    "hdel hash {m#}",
    "hget widehash f",
    "hgetall hash",
    "hkeys hash",
    "hpexpireat hash 9000 fields {n} {m#}",
    "hmget hash {m#}",
    "hmset hash {m# new}",
    "hrandfield hash -{n} withvalues",
    "hrandfield widehash -{n}",
    "hscan hash 0 count {n}",
    "hset new {m# v}",
    "hsetnx hash new {large}",
    "hvals widehash",

    "blmove widelist list left left 0",
    "blmpop 0 1 list left count {n}",
    "blpop {new#} 0",
    "brpop widelist 0",
    "brpoplpush widelist list 0",
    "lindex widelist 0",
    "linsert list before none x",
    "lmove widelist list left left",
    "lmpop 1 list right count {n}",
    "lpop list {n}",
    "lpos list x count 0",
    "lpush list {m#}",
    "lpushx list {large}",
    "lrange list 0 -1",
    "lrem list 0 x",
    "lset list 5 {large}",
    "rpop list {n}",
    "rpoplpush widelist list",
    "rpush new {m#}",
    "rpushx list {m#}",

    "sadd new {m#}",
    "sdiff set none",
    "sdiffstore new set none",
    "sinter set set",
    "sinter {none}",
    "sintercard 2 set set",
    "sinterstore new set set",
    "sismember wideset {large}",
    "smembers set",
    "smismember set {m#}",
    "smove wideset set {large}",
    "spop set {n}",
    "srandmember set -{n}",
    "srem set {m#}",
    "sscan wideset 0 match {pattern}",
    "sunion set wideset",
    "sunionstore new set wideset",
    "sort set alpha store new",
    "sort list by k* get # get hash->m1",
    "sort_ro zset alpha limit 0 1",

    "bzmpop 0 1 zset min count {n}",
    "bzpopmax widezset 0",
    "bzpopmin {new#} 0",
    "zadd new {# m#}",
    "zdiff 2 zset none",
    "zdiffstore new 2 zset none",
    "zincrby widezset 1 {large}",
    "zinter 2 zset set withscores",
    "zintercard 2 zset set",
    "zinterstore new 2 zset set",
    "zmpop 1 zset max count {n}",
    "zmscore zset {m#}",
    "zpopmax zset {n}",
    "zpopmin zset {n}",
    "zrandmember zset {n} withscores",
    "zrange zset 0 -1 withscores",
    "zrangebylex zset - +",
    "zrangebyscore zset -inf inf",
    "zrangestore new zset 0 -1",
    "zrank widezset {large}",
    "zrem zset {m#}",
    "zremrangebylex widezset - [b",
    "zremrangebyrank zset 1 -1",
    "zremrangebyscore zset 1 inf",
    "zrevrange zset 0 -1",
    "zrevrangebylex zset + -",
    "zrevrangebyscore zset inf -inf",
    "zrevrank widezset {large}",
    "zscan widezset 0 match {pattern}",
    "zscore widezset {large}",
    "zunion 2 zset set",
    "zunionstore new 2 zset set",

    "geoadd new {1.# 2.# m#}",
    "geodist widezset {large} {large}",
    "geohash places {m#}",
    "geopos places {m#}",
    "georadius places 1 2 900 km store new",
    "georadius_ro places 1 2 900 km withcoord withdist",
    "georadiusbymember places m1 900 km asc",
    "georadiusbymember_ro places m1 900 km count 1",
    "geosearch places frommember m1 bybox 900 900 km desc",
    "geosearchstore new places frommember m1 byradius 900 km",

    "kv.xpending stream g {large} 1-1 1 1",
    "xack stream g {#-1}",
    "xadd stream * {f# v}",
    "xautoclaim stream g other 0 - count {n}",
    "xclaim stream g other 0 {#-1} justid",
    "xdel stream {#-1}",
    "xgroup create stream {large} $",
    "xgroup createconsumer stream g {large}",
    "xgroup delconsumer stream g c",
    "xinfo consumers widestream g",
    "xinfo stream stream full count 0",
    "xinfo stream widestream",
    "xpending stream g - + {n}",
    "xrange stream - +",
    "xread streams stream 0",
    "xreadgroup group g c streams stream 0",
    "xreadgroup group idle c streams stream >",
    "xrevrange widestream + -",
};

/// The work of these commands must hardly depend on the size of their key.
constexpr std::string_view flat_cases[] = {
    "decr number",
    "decrby number 2",
    "incr number",
    "incrby number 2",
    "incrbyfloat number 0.5",
    "getbit paged 9",
    "setbit paged 9 1",
    "strlen paged",
    "expire list 9",
    "expireat list 9",
    "expiretime list",
    "persist list",
    "pexpire list 9",
    "pexpireat list 9",
    "pexpiretime list",
    "pttl list",
    "ttl list",
    "rename list set",
    "renamenx list new",
    "type list",
    "time",
    "object",
    "object encoding hash",
    "object freq hash",
    "object help",
    "object idletime hash",
    "object refcount hash",
    "hexists hash m1",
    "hincrby hash new 1",
    "hincrbyfloat hash new 1",
    "hlen hash",
    "hexpire timed 1 fields 1 m1",
    "hexpireat timed 99 fields 1 m1",
    "hexpiretime timed fields 1 m1",
    "hgetdel timed fields 1 m1",
    "hgetex timed ex 1 fields 1 m1",
    "hpersist timed fields 1 m1",
    "hpexpire timed 0 fields 1 m1",
    "hpexpiretime timed fields 1 m1",
    "hpttl timed fields 1 m1",
    "hsetex timed ex 1 fields 1 m1 v",
    "httl timed fields 1 m1",
    "hstrlen hash m1",
    "llen list",
    "ltrim list 5 9",
    "scard set",
    "zcard zset",
    "zcount zset 1 inf",
    "zlexcount zset - +",
    "xgroup",
    "xgroup destroy stream g",
    "xgroup help",
    "xgroup setid stream g 0",
    "xinfo",
    "xinfo groups stream",
    "xinfo help",
    "xlen stream",
    "xsetid stream 999999999-0",
    "xtrim stream maxlen 5",
};

constexpr std::string_view setup_commands[] = {
    "set text {large}",
    "setrange paged 2000000 x",
    "set zeros {zeros}",
    "set number 1",
    "set left {root}",
    "set right {root}",
    "mset {k# #}",
    "pfadd sketch {m#}",
    "hset hash {m# #}",
    "hsetex timed ex 9 fields {n} {m# #}",
    "hset widehash f {large}",
    "rpush list {x}",
    "rpush widelist {large}",
    "sadd set {m#}",
    "sadd wideset {large}",
    "zadd zset {# m#}",
    "zadd widezset 1 {large}",
    "geoadd places {1.# 2.# m#}",
    "xgroup create stream g 0 mkstream",
    "xgroup create stream idle 0",
    "xadd widestream 1 {f# v}",
    "xgroup create widestream g 0",
    "xgroup createconsumer widestream g {large}",
};

/// Keys and pages in memory, with the meter that a test chooses.
class scaled_store final : public stored_keys {
public:
  explicit scaled_store(size_t scale) : scale_(scale) {
    for (auto line : setup_commands)
      commit({expand(line)});
    std::vector<arguments> entries;
    entries.reserve(scale);
    for (size_t i = 0; i < scale; ++i)
      entries.push_back({"xadd", "stream", std::to_string(i) + "-1", "f", "v"});
    entries.push_back(expand("xreadgroup group g c count {n} streams stream >"));
    commit(entries);
  }

  /// The commands run as one transaction whose changes are dropped. @returns the last reply.
  reply attempt(const std::vector<arguments>& commands, work_meter& meter) {
    meter_ = &meter;
    keyspace keys{*this, 1, {collection_support::enabled}};
    reply last;
    for (const auto& args : commands)
      last = run(args, keys);
    return last;
  }

  arguments expand(std::string_view line) {
    arguments args;
    while (!line.empty()) {
      auto word = line.substr(0, line.find(' ', line[0] == '{' ? line.find('}') : 0));
      line.remove_prefix(std::min(word.size() + 1, line.size()));
      expand_word(word, args);
    }
    return args;
  }

  std::optional<entry> read(const std::string& key) override {
    auto found = keys_.find(key);
    return found != keys_.end() ? std::optional{found->second} : std::nullopt;
  }
  bool is_whole_bucket() override { return true; }
  listed_page list(const listed_range& range, size_t count) override {
    listed_page page;
    for (auto x = keys_.upper_bound(range.after); x != keys_.end() && !range.ends_before(x->first) && !page.ended;
         ++x) {
      meter().charge_items();
      page.keys.push_back(x->first);
      if (page.keys.size() == count)
        page.ended = x->first;
    }
    return page;
  }
  bool may_have_pages(const std::string& /*key*/) override { return true; }
  std::string read_page(const std::string& name) override { return pages_.at(name); }
  std::string new_tree_id() override { return std::to_string(++trees_) + ":"; }
  work_meter& meter() override { return *meter_; }

private:
  void expand_word(std::string_view word, arguments& args) {
    auto large_bytes = std::min(64 * scale_, value_bytes_max / 2);
    if (word == "{n}" || word == "-{n}")
      args.push_back(std::string{word.substr(0, word.size() - 3)} + std::to_string(scale_));
    else if (word == "{large}" || word == "{zeros}")
      args.emplace_back(large_bytes, word == "{large}" ? 'a' : '\0');
    else if (word == "{root}")
      args.emplace_back(std::min(static_cast<size_t>(8 * std::sqrt(scale_)), size_t{4096}), 'a');
    else if (word == "{pattern}")
      args.push_back("*" + std::string(8, '?') + "b*" + std::string(8000, 'a') + "*");
    else if (word.starts_with("{dump "))
      args.push_back(attempt({{"dump", std::string{word.substr(6, word.size() - 7)}}}, counter_).text);
    else if (word[0] == '{')
      repeat(split(word.substr(1, word.size() - 2)), args);
    else
      args.emplace_back(word);
  }

  void repeat(const std::vector<std::string_view>& words, arguments& args) const {
    for (size_t i = 0; i < scale_; ++i)
      for (auto word : words)
        if (auto at = args.emplace_back(word).find('#'); at != std::string::npos)
          args.back().replace(at, 1, std::to_string(i));
  }

  void commit(const std::vector<arguments>& commands) {
    meter_ = &counter_;
    keyspace keys{*this, 1, {collection_support::enabled}};
    for (const auto& args : commands)
      if (auto answer = run(args, keys); answer.what == reply::kind::error)
        throw std::logic_error{args[0] + ": " + answer.text};
    for (auto& [key, holds] : keys.take())
      keys_[key] = std::move(holds.value());
    for (auto& [name, change] : keys.pages().take_changes())
      pages_[name] = std::move(change.bytes);
  }

  size_t scale_;
  std::map<std::string, entry> keys_;
  std::map<std::string, std::string> pages_;
  uint64_t trees_ = 0;
  work_meter counter_;
  work_meter* meter_ = &counter_;
};

} // namespace crema::commands::metering
