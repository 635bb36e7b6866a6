// Commands on all types, as clients get them right and wrong, from a seed. None has a random or time-dependent effect.
#pragma once

#include "commands/table.hpp"

#include <random>

namespace crema::commands {

/// The forms of commands, each ended by a semicolon. A capital letter is filled in by fill(). A word that ends in "..."
/// is repeated, together with the rest.
namespace forms {

constexpr const char* of_redis_7_0 =
    "lpush L V...;rpush L V...;rpush L V...;lpushx L V;rpushx L V V;lpop L;rpop L;lpop L N;rpop L N;llen L;"
    "lindex L I;lset L I V;lrange L I I;lrange L 0 -1;ltrim L N -1;ltrim L I I;linsert L before|after|x V V;"
    "lrem L I V;lpos L V;lpos L V rank I count N;lpos L V maxlen N count 0;lmove L L D D;rpoplpush L L;"
    "lmpop 2 L L D;lmpop N L D count N;sort L alpha;sort_ro L|S|Z alpha desc limit I I;sort L|S|Z;"
    "rpush queue V;sort queue|names by nosort asc|desc limit N I get # get *->a;sort L|S|Z alpha store L;"
    "hset H M... V;hset H M... V;hmset H M V;hsetnx H M V;hget H M;hmget H M M;hdel H M...;hlen H;hexists H M;"
    "hstrlen H M;hincrby H M I;hincrbyfloat H M F;hgetall H;hkeys H;hvals H;"
    "sadd S M...;sadd S M...;sadd S I...;srem S M...;scard S;sismember S M;smismember S M M;smembers S;smove S S M;"
    "sinter S S;sunion S S S;sdiff S S;sinterstore S S S;sunionstore S S S;sdiffstore S S S;"
    "sintercard 2 S S limit N;"
    "zadd Z F... M;zadd Z F... M;zadd Z nx|xx|gt|lt ch|incr|gt F M;zincrby Z F M;zrem Z M...;zcard Z;zscore Z M;"
    "zmscore Z M M;zrank Z M;zrevrank Z M;zcount Z B B;zrange Z I I withscores;zrange Z 0 -1 withscores;"
    "zrange Z I I rev;zrange Z B B byscore rev|withscores limit I I;zrevrange Z I I withscores;"
    "zrangebyscore Z B B withscores limit N I;zrevrangebyscore Z B B limit I N;zrangestore Z Z I I;"
    "zrangestore Z Z B B byscore rev limit N I;zremrangebyrank Z I I;zremrangebyscore Z B B;zpopmin Z;"
    "zpopmax Z N;zmpop 2 Z Z min|max count N;zunion 2 Z Z|S weights F F aggregate min|max|sum withscores;"
    "zinter 2 Z|S Z withscores;zdiff 2 Z Z withscores;zunionstore Z 2 Z Z;zinterstore Z 2 Z S aggregate max;"
    "zdiffstore Z 2 Z Z;zintercard 2 Z Z limit N;"
    "zadd names 0 M;zadd names 0... M;zrangebylex names W W limit N I;zrevrangebylex names W W;zlexcount names W W;"
    "zremrangebylex names W W;zrange names W W bylex rev;"
    "xadd X A M V;xadd X A M V;xadd X A M... V;xadd X maxlen|minid J A M V;xadd X nomkstream A M V;xlen X;"
    "xrange X E E;xrevrange X E E count I;xrange X - +;xdel X T T;xtrim X maxlen J;xtrim X minid T;"
    "xread count N streams X X T T;xgroup create X G T|$|0 mkstream;xgroup setid X G T entriesread N;"
    "xgroup destroy X G;xgroup createconsumer X G C;xgroup delconsumer X G C;"
    "xreadgroup group G C count N streams X >;xreadgroup group G C count N streams X >;"
    "xreadgroup group G C noack count 1 streams X >;xreadgroup group G C streams X T|0;xack X G T T T;"
    "xpending X G;xpending X G E E N;xpending X G - + 100 C;xclaim X G C 0 T T force|justid;"
    "xclaim X G C 0 T retrycount N lastid T;xautoclaim X G C 0 E count N;xinfo groups X;xinfo consumers X G;"
    "xinfo stream X;xinfo stream X full count N;"
    "geoadd places O P M;geoadd places nx|xx|ch O... P M;geopos places M M;geohash places M;geodist places M M km;"
    "geosearch places fromlonlat O P byradius R km asc withdist withhash;"
    "geosearch places fromlonlat O P bybox R R km desc withcoord;georadius places O P R mi store Z;"
    "pfadd counter M...;pfadd other V...;pfcount counter other;pfmerge counter|other counter other;"
    "set K V;append text V;append text V;setrange text N V;getrange text I I;get text;strlen K;setbit text J 0|1;"
    "bitcount text;bitfield text overflow wrap|sat|fail incrby U J Y set U J Y get U J;"
    "del K;type K;rename K K;copy K K replace;expire K 10000;persist K;exists K K;";

constexpr const char* of_redis_7_4 =
    "zrank|zrevrank Z M withscore;xread count N streams X X + +|T;xreadgroup group G C streams X +;";

/// Deadlines are past or days apart, so no reply depends on the moment at which a server gets the command.
constexpr const char* of_field_deadlines =
    "hset H Q V Q V;hset H Q V Q V;hset H M... V;hsetnx H Q V;hdel H Q;hincrby H Q I;hincrbyfloat H Q 1.5;hgetall "
    "H;hlen H;"
    "hexpire H 0|500000|900000|-1|x fields 2 Q Q;hpexpire H 0|700000000|9000000000000000 nx|xx fields 1 Q;"
    "hexpireat H 1|5000000000|6000000000 nx|xx|gt|lt fields 2 Q Q;hexpireat H 7000000000 fields 3 M M M;"
    "hpexpireat H 1|5000000000000|5500000000000 nx|xx|gt|lt fields 2 Q Q;hpersist H fields 2 Q Q;"
    "httl|hpttl H fields 3 Q Q M;hexpiretime|hpexpiretime H fields 3 Q Q M;copy H H replace;rename K K;set text V;del "
    "K;"
    "hset small Q 1;hscan small 0 match f1 novalues;";

constexpr const char* of_redis_8 =
    "hgetdel H fields 2 Q Q;hgetex H fields 2 Q Q;hgetex H persist fields 1 Q;hgetex H ex|px 0|300000000 fields 2 Q Q;"
    "hgetex H exat|pxat 1|5000000000 fields 2 Q Q;hsetex H fields 2 Q V Q V;hsetex H fnx|fxx|keepttl fields 2 Q V Q V;"
    "hsetex H ex|px 0|300000000 fields 1 Q V;hsetex H fnx|fxx exat|pxat 1|5000000000 fields 2 Q V Q V;"
    "set Q|K 1|2 ifne 1|2;set Q|K 1|2 ifdeq|ifdne 65cd25028f98f158|65CD25028F98F158|1;digest Q|K;delex Q|K;"
    "delex Q|K ifeq|ifne|ifdeq|ifdne|if 1|2|65cd25028f98f158;msetex N Q 1 Q 2;";

constexpr const char* of_redis_8_and_valkey =
    "set Q 1|2;set Q|K 1|2 ifeq 1|2;set Q|K 1|2 get|keepttl|nx|xx ifeq 1|2;set Q 1|2 ifeq 1|2 ex 0|500000;"
    "msetex 2 Q 1 Q|K 2 nx|xx|keepttl|get;msetex 2 Q 1 Q 2 nx|xx|keepttl ex|px|exat|pxat 0|5000000000;"
    "mget Q Q K;ttl Q;del Q;rpush L V;";

constexpr const char* of_valkey = "delifeq Q|K 1|2;";

} // namespace forms

class random_collection_commands {
public:
  /// @param all_forms outlives the object.
  explicit random_collection_commands(uint32_t seed, std::string_view all_forms = forms::of_redis_7_0)
      : random_(seed), forms_(split(all_forms.substr(0, all_forms.size() - 1), ';')) {}

  arguments next() {
    auto words = split(forms_[random_() % forms_.size()]);
    arguments args;
    for (size_t i = 0; i < words.size(); ++i) {
      auto repeats = words[i].size() > 3 && words[i].substr(words[i].size() - 3) == "...";
      for (auto times = repeats ? random_() % 20 : 0; times > 0; --times)
        for (size_t j = i; j < words.size(); ++j)
          args.push_back(fill(words[j].substr(0, j == i ? words[j].size() - 3 : words[j].size()), true));
      args.push_back(fill(words[i].substr(0, words[i].size() - (repeats ? 3 : 0)), false));
    }
    if (random_() % 100 == 0 && args.size() > 2)
      args.pop_back();
    if (random_() % 100 == 0)
      args.emplace_back("surplus");
    return args;
  }

private:
  std::string one_of(std::string_view choices, char separator = ' ') {
    auto all = split(choices, separator);
    return std::string{all[random_() % all.size()]};
  }
  std::string below(uint64_t bound) { return std::to_string(random_() % bound); }
  std::string key_of(const char* usual) { return random_() % 40 == 0 ? fill("K", false) : one_of(usual); }
  /// Some are longer than a page, and share a long prefix.
  std::string text(uint64_t variety) {
    return std::string(random_() % 12 == 0 ? 300 : 0, 'x') + one_of("a b \xff") + below(variety);
  }
  std::string recent_id() { return std::to_string(clock_ - std::min<uint64_t>(clock_, random_() % 30)); }

  std::string fill(std::string_view form, bool is_valid) {
    auto word = one_of(form, '|');
    if (word.size() > 1)
      return word;
    auto errs = !is_valid && random_() % 30 == 0;
    switch (word.front()) {
    case 'K':
      return one_of("l1 l2 h1 h2 s1 s2 z1 z2 x1 x2 text");
    case 'L':
      return key_of("l1 l2");
    case 'H':
      return key_of("h1 h2");
    case 'S':
      return key_of("s1 s2");
    case 'Z':
      return key_of("z1 z2");
    case 'X':
      return key_of("x1 x1 x2");
    case 'M':
      return text(40);
    case 'Q':
      return "f" + below(5);
    case 'V':
      return random_() % 3 == 0 ? below(5) : text(5);
    case 'N':
      return errs ? one_of("-1 x") : below(6);
    case 'J':
      return below(200);
    case 'I':
      return errs                                            ? one_of("x 9223372036854775807")
             : one_of("- +").substr(0, random_() % 2) == "-" ? "-1" + below(9)
                                                             : one_of("0 1 -1 -2 5 17 60 200");
    case 'Y':
      return one_of("1 -1 100 -200 70000 4611686018427387904");
    case 'U':
      return errs ? "u64" : one_of("u1 u8 i5 i16 u33 i62");
    case 'F':
      return errs                 ? one_of("nan x")
             : random_() % 2 == 0 ? below(30)
                                  : one_of("0.1 -2.5 1e3 inf -inf 9007199254740992 -7");
    case 'B':
      return errs ? "x" : one_of("( ").substr(0, random_() % 2) + one_of("-inf +inf 0.1 3 10 20 -7");
    case 'W':
      return random_() % 4 == 0 ? one_of("- + a") : one_of("[ (") + text(40);
    case 'D':
      return errs ? "up" : one_of("left RIGHT");
    case 'A':
      return errs ? one_of("0-0 x 1-1") : std::to_string(clock_ += random_() % 2) + one_of("-* -* -0");
    case 'T':
      return errs ? "x" : recent_id() + "-" + below(2);
    case 'E':
      return random_() % 3 == 0 ? one_of("- +") : one_of("( ").substr(0, random_() % 2) + recent_id();
    case 'G':
      return one_of("g1 g1 g2");
    case 'C':
      return one_of("c1 c2 c3");
    case 'O':
      return errs ? "181" : std::to_string(static_cast<double>(random_() % 359'000) / 1000 - 179.5);
    case 'P':
      return std::to_string(static_cast<double>(random_() % 120'000) / 1000 - 60);
    case 'R':
      return one_of("10 500 1500 3000");
    default:
      return word;
    }
  }

  std::mt19937 random_;
  std::vector<std::string_view> forms_;
  uint64_t clock_ = 1;
};

} // namespace crema::commands
