#include "base/work_limit.hpp"
#include "commands/script_call.hpp"
#include "commands/scripting/script_runner.hpp"
#include "protocol/modes/strong/request.hpp"
#include "tests/commands/redis_process.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <lua5.1/lua.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <random>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace crema::script_runner_test {
namespace {

using commands::arguments;
using commands::entry;
using commands::keyspace;
using commands::reply;

struct memory final : commands::stored_keys {
  std::optional<entry> read(const std::string& key) override {
    if (key == "unreadable")
      throw std::runtime_error{"the disk is gone"};
    auto found = keys.find(key);
    return found != keys.end() ? std::optional{found->second} : std::nullopt;
  }
  work_meter& meter() override { return chosen_meter != nullptr ? *chosen_meter : stored_keys::meter(); }

  std::map<std::string, entry> keys;
  work_meter* chosen_meter = nullptr;
};

class ScriptRunner : public testing::Test {
protected:
  reply run(const arguments& args) {
    keyspace changes{store, now_ms};
    auto result = args.front().starts_with("eval") ? runner->run(args, changes) : commands::run(args, changes);
    for (auto& [key, x] : changes.take())
      if (x)
        store.keys[key] = *x;
      else
        store.keys.erase(key);
    return result;
  }
  reply eval(const std::string& script) { return run({"eval", script, "0"}); }
  /// @returns whether the command is refused for lack of space.
  bool is_refused(commands::free_space space, const arguments& args) {
    commands::keyspace_options options{commands::collection_support::enabled};
    options.space = space;
    keyspace changes{store, now_ms, options};
    try {
      auto result = commands::script_call_of(args.front()) ? runner->run(args, changes) : commands::run(args, changes);
      EXPECT_NE(result.what, reply::kind::error) << result.text;
      return false;
    } catch (const commands::out_of_space& refused) {
      EXPECT_EQ(refused.error.substr(0, 4), "OOM ");
      return true;
    }
  }
  reply eval_inline(const std::string& script) {
    keyspace changes{store, now_ms};
    return runner->run({"eval", script, "0"}, changes, true);
  }

  memory store;
  uint64_t now_ms = 1'700'000'000'123;
  script_limits limits{1'000'000'000, size_t{128} << 20, std::chrono::hours{1},
                       std::chrono::hours{1}}; // Slow machines take their time.
  std::unique_ptr<script_runner> runner = std::make_unique<script_runner>(limits);
};

TEST_F(ScriptRunner, AddsDataAtTheReserveOnlyAfterAnotherWriteOrWithAllowOom) {
  using commands::free_space;
  std::string set = "redis.call('SET', 'k', 'v')";
  EXPECT_FALSE(is_refused(free_space::enough, {"eval", set, "0"}));
  EXPECT_TRUE(is_refused(free_space::reserve, {"eval", "redis.call('GET', 'k') " + set, "0"}));
  for (std::string first :
       {"#!lua flags=allow-oom\n", "redis.call('DEL', 'k') ", "redis.call('RPOPLPUSH', 'a', 'b') "}) {
    EXPECT_FALSE(is_refused(free_space::reserve, {"eval", first + set, "0"})) << first;
    EXPECT_TRUE(is_refused(free_space::none, {"eval", first + set, "0"})) << first;
  }
  EXPECT_FALSE(is_refused(free_space::none, {"eval", "redis.call('DEL', 'k')", "0"}));
}

TEST_F(ScriptRunner, AddsDataAboveTheBudgetOnlyAfterAnotherWriteOrWithAllowOom) {
  auto gets_oom = [this](const std::string& script) {
    commands::keyspace_options options;
    options.is_over_budget = true;
    keyspace changes{store, now_ms, options};
    return runner->run({"eval", script, "0"}, changes).text.starts_with(commands::over_budget_error);
  };
  std::string set = "redis.call('SET', 'k', 'v')";
  EXPECT_TRUE(gets_oom(set));
  EXPECT_TRUE(gets_oom("redis.pcall('SET', 'k', 'v') " + set));
  EXPECT_TRUE(gets_oom("#!lua\nreturn 1"));
  EXPECT_FALSE(gets_oom("redis.pcall('SET', 'k', 'v') return 1"));
  EXPECT_FALSE(gets_oom("redis.call('DEL', 'k') " + set));
  EXPECT_FALSE(gets_oom("#!lua flags=allow-oom\n" + set));
  EXPECT_FALSE(gets_oom("#!lua flags=no-writes\nreturn 1"));
}

/// Between two parts: |
std::vector<std::string> parts_of(const std::string& text) {
  std::vector<std::string> result;
  std::istringstream in{text};
  for (std::string part; std::getline(in, part, '|');) {
    part.erase(part.find_last_not_of(" \n") + 1);
    result.push_back(part.substr(std::min(part.find_first_not_of(" \n"), part.size())));
  }
  return result;
}

/// Each value in place of the @.
const auto uses = parts_of(R"(return @ | return {1, @, 2} | local x = @
return type(x) | local x = @

return redis.call('set', KEYS[2], x) | local function f()
  return @
end
return {pcall(f)})");

const auto values = parts_of(R"(
nil | true | false | 0 | -1 | 3.99 | -3.99 | 1e15 | 2^53 | 2^63 | -2^63 | 1e300 | 0/0 | 1/0 | 'text' | '' | 'a\0b' |
'two\r\nlines\n' | '12' | '0x10' | KEYS | ARGV | KEYS[1] | ARGV[9] | #ARGV | {} | {1, 2, nil, 4} | {false, nil, 1} |
{1, {2, {3, {}}}, 'x'} | {ok = 'fine'} | {ok = 'two\nlines'} | {err = 'BAD thing'} | {err = 'bad'} | {ok = 1} | {a = 1} |
{1, a = 2} | {{ok = 'a'}, {err = 'B b'}, false, true} |

redis.call('get', 'text') | redis.call('get', 'missing') | redis.call('incr', 'counter') | redis.call('incr', 'text') |
redis.pcall('incr', 'text') | redis.pcall('incr', 'text').err | redis.call('set', 'missing', 1) |
redis.call('set', 'missing', 1).ok | redis.call('set', 'text', 1, 'NX') | redis.call('set', 'text', 'x', 'EX', 0) |
redis.call('mget', 'text', 'missing', 'counter') | redis.call('DEL', 'text', 'counter', 'missing') |
redis.call('exists', unpack(KEYS)) | redis.call('type', 'text') | redis.call('set', 'missing', 0.1) |
redis.call('incrbyfloat', 'counter', 0.1) | redis.call('append', 'text', 1e20) | redis.call('ttl', 'text') |
redis.call('setrange', 'text', 3, 'XY') | redis.call('bitcount', 'text') | redis.call() | redis.pcall() |
redis.call('get') | redis.pcall('get') | redis.call('get', 'text', 'more') | redis.call('mset', 'a', 'b', 'c') |
redis.call('mset', 'a') | redis.call('exec') | redis.call('get', {}) |
redis.pcall('get', nil) | redis.call('get', true) |

redis.error_reply('My own') | redis.error_reply('single') | redis.error_reply('-DENIED no') | redis.error_reply() |
redis.status_reply('FINE') | redis.status_reply(1) | redis.sha1hex('') | redis.sha1hex('text') | redis.sha1hex() |
redis.replicate_commands() | redis.LOG_WARNING | redis.log(7, 'x') | redis.log('x', 'y') | redis.log(1) |
redis.nothing | redis.nothing() | undefined | undefined() |

pcall(error, 'x') | select(2, pcall(error, {err = 'E x'})) | select(2, pcall(redis.call, 'incr', 'text')) |
select(2, pcall(error)) | type(select(2, pcall(error, {}))) | select('#', pcall(function() return 1, nil, nil end)) |
xpcall(function() error('x') end, function(e) return e end) | select(2, xpcall(undefined, tostring)) |
(function() local x = nil; return x.y end)() | 1 + {} | #5 | 'a' < 1 |

cjson.encode({1, 2, {a = {}}}) | cjson.encode({[1] = 1, [2] = 2, [5] = 5}) | cjson.encode({[1] = 1, [100] = 2}) |
cjson.encode({'/', '"', '\\', '\1\127', 'ü'}) | cjson.encode({1/3, 2^53, 1e100, -0.5, 100}) | cjson.encode(1/0) |
cjson.encode({cjson.null, true}) | cjson.encode({[1.5] = 1}) | cjson.encode({[true] = 1}) | cjson.encode(pcall) |
cjson.encode() | cjson.encode(cjson.decode(ARGV[3])) | cjson.decode(ARGV[3]) | cjson.decode(ARGV[3]).list |
cjson.decode(ARGV[3]).none == cjson.null | cjson.decode('[12345678901234567890, 1.5e3, -0]') |
tostring(cjson.decode('[12345678901234567890]')[1]) | cjson.decode('{"a":') | cjson.decode('[1, 2') |
cjson.decode('nope') | cjson.decode('') | cjson.decode('"\\u00fc\\ud83d\\ude00"') | cjson.decode({}) |
cjson.decode(('['):rep(1001)) | #cjson.decode(('['):rep(900) .. (']'):rep(900)) | type(cjson.null) | cjson._VERSION |

bit.tobit(2^32 + 5) | bit.tohex(255) | bit.tohex(-1, 4) | bit.tohex(48879, -4) | bit.tohex(1, -2147483648) | bit.tohex(171, '3') | bit.tohex(171, 2^32 - 3) |
 bit.bnot(0) |
bit.band(0xff, 0x0f, 6) | bit.bor(1, 2, 4) | bit.bxor(5, 3) | bit.lshift(1, 33) | bit.rshift(-1, 28) |
bit.arshift(-16, 2) | bit.rol(0x12345678, 12) | bit.ror(0x12345678, 12) | bit.bswap(0x12345678) | bit.band('x') |

string.format('%5.2f %s %q %d', 1.005, 'a', 'b\n', 3) | ('a,b,c'):gsub(',', ';') | ('key:12'):match('(%a+):(%d+)') |
(' x '):find('x', 1, true) | string.rep('ab', 3) | ('x'):rep(-1) | tostring(12345678901234567890) | tostring(0.1) |
tonumber('0x1F') | tonumber('z', 36) | tonumber('') | table.concat({1, 2, 'x'}, '-') | table.concat({{}}) |
math.floor(-1.5) | math.max() | math.huge | math.fmod(7, 3) | unpack({1, 2, 3}) | unpack({}, 0, 2147483647) | next({}) |

io | require | dofile | print | getfenv | debug | package | newproxy | loadstring('return 1 + 1')() |
select(2, loadstring('return +')) | select(2, loadstring('\27Lua')) | loadstring(string.dump(function() end)) |
load(function() return nil end) | load(5) | select(2, load(function() return {} end)) | _G == _G._G | _G.KEYS[1] |
rawget(_G, 'nothing') | type(rawget(_G, 'redis')) | getmetatable('').__index == string |
getmetatable('').__index.len('abc') | coroutine.wrap(function() coroutine.yield(7) end)() |
coroutine.wrap(function() return redis.call('get', 'text') end)() |
select(2, coroutine.resume(coroutine.create(function() error('x') end))))");

/// What clients' packages send, and what people get wrong.
const auto scripts = parts_of(R"(
if redis.call('get', KEYS[2]) == ARGV[1] then return redis.call('del', KEYS[2]) else return 0 end |
if redis.call('get', KEYS[2]) == 'hello' then return redis.call('del', KEYS[2]) else return 0 end |
if redis.call('get', KEYS[2]) == 'hello' then return redis.call('pexpire', KEYS[2], ARGV[2] * 100000) else return 0 end |
if redis.call('set', KEYS[3], ARGV[1], 'NX', 'PX', 30000) then return 1 end return redis.call('ttl', KEYS[3]) |

local n = redis.call('INCR', KEYS[1]) if tonumber(n) == 6 then redis.call('EXPIRE', KEYS[1], 60) end return n |
local n = redis.call('INCR', KEYS[3])
if n == 1 then redis.call('EXPIRE', KEYS[3], ARGV[2] * 100) end
return {n, redis.call('TTL', KEYS[3])} |
local current = tonumber(redis.call('get', KEYS[1]) or '0')
if current + 1 > tonumber(ARGV[2]) then return 0 end
redis.call('incrby', KEYS[1], 1)
return 1 |

redis.call('set', KEYS[3], ARGV[3])
local x = cjson.decode(redis.call('get', KEYS[3]))
x.count = (x.count or 0) + 1
redis.call('set', KEYS[3], cjson.encode({x.count, x.list}))
return redis.call('get', KEYS[3]) |
for i, x in ipairs(ARGV) do redis.call('append', KEYS[2], x) end return redis.call('get', KEYS[2]) |
local t = setmetatable({}, {__index = function(t, k) return k * 2 end}) return {t[1], t[2]} |
math.randomseed(7) return {math.random(100), math.random(5, 9), tostring(math.random())} |
math.randomseed(7) return math.random(0) | math.randomseed(7) return math.random(1, 2, 3) |
local n = 0 for name in pairs(_G) do if name == 'redis' then n = n + 1 end end return n |
local n = 0 for name in pairs(bit) do n = n + 1 end return n |

this is no Lua | return | -- | return 'a | local x <const> = 1 | goto done | return ... | x = 1 | function f() end | _G.x = 1 |
string.x = 1 | redis.call = nil | KEYS = {} | KEYS[1] = 'x' return KEYS | table.insert(KEYS, 'x') return KEYS |
rawset(_G, 'x', 1) | rawset(redis, 'x', 1) | table.insert(string, 1) | table.remove(redis) | table.sort(redis) |
setmetatable(_G, {}) | setmetatable(string, nil) | getmetatable('').x = 1 | getmetatable('').__index.len = 1 |

error('raised') | error('raised', 0) | error('raised', 2) | error() | error(5) | error(false) | error({err = 'MINE own'}) |
error({err = 'word'}) | return error('tail') | assert(false) | assert(nil, 'why') | loadstring('error("inner")')() |
return assert(redis.pcall('incr', 'text').err) | loadstring('x = 1')() | assert(loadstring('return +')) | --

error('third line') | local function f() return 1 + f() end return f() |
redis.call('set', 'a', 1) error('later') | redis.call('set', 'a', 1) redis.call('incr', 'text') |

#!lua
return 1 | #!lua flags=no-writes
return redis.call('set', 'a', 1) | #!lua flags=no-writes,allow-stale
error('x') | #!lua flags=odd
return 1 | #!lua name=x
return 1 | #!js
return 1 | #!lua)");

TEST_F(ScriptRunner, AnswersAsRedisDoes) {
  commands::redis_process redis;
  if (!redis.connected())
    return;
  runner->know_client_commands([](std::string_view name, bool) { return name == "exec"; });
  auto all = scripts;
  for (const auto& use : uses)
    for (const auto& value : values)
      all.push_back(std::string{use}.replace(use.find('@'), 1, value));
  for (const auto& script : all)
    for (const auto* command : {"eval", "eval_ro"}) {
      for (const arguments& args :
           std::vector<arguments>{{"del", "missing", "a"}, {"mset", "counter", "5", "text", "hello"}}) {
        run(args);
        redis.ask(args);
      }
      arguments args{command,   script, "3",
                     "counter", "text", "missing",
                     "one",     "2",    R"({"list":[1,2.5,"x"],"none":null,"count":4})"};
      EXPECT_EQ(run(args), redis.ask(args)) << command << " " << script;
      arguments look{"mget", "counter", "text", "missing", "a"};
      EXPECT_EQ(run(look), redis.ask(look)) << "after " << command << " " << script;
    }
}

/// Each is a list of Lua values. Texts are compared byte by byte.
const auto binary_values = parts_of(R"lua(
m.pack() | m.pack(nil, true, false, type) | m.pack(0, 127, 128, 255, 256, 65535, 65536, 2^32 - 1, 2^32, 2^53, 2^63) |
m.pack(-1, -32, -33, -128, -129, -32768, -32769, -2^31, -2^31 - 1, -2^63) | m.pack(0.5, 0.1, 1e300, 1/0, -1/0) |
m.pack('', ('x'):rep(31), ('x'):rep(32), ('x'):rep(256), ('x'):rep(65536)) | m.pack({}, {{}}, {[2] = 1}, {[0.5] = 1}) |
m.pack({a = {1, 2}}, {('x'):rep(16):byte(1, -1)}) | m.pack((function() local t = {} t[1] = t return t end)()) |
m.unpack(m.pack(1, -1, -200, 70000, -2^40, 2^40, 0.5, 0.1, 'a', ('b'):rep(300), nil, true, false)) | m.unpack('') |
cjson.encode(m.unpack(m.pack({a = {1, {b = false}}}))) | m.unpack('\207' .. ('\255'):rep(8)) | m.unpack('\193') |
m.unpack('\196\1x') | m.unpack('\219\255\255\255\255x') | m.unpack('\221\255\255\255\255\1') | m.unpack('\205\1') |
m.unpack('\222\0\1\1') | m.unpack('\129\192\1') | m.unpack(('\1'):rep(9000)) | m.unpack({}) | m.unpack_one('\1\2\3') |
m.unpack_one('\1\2\3', 2) | m.unpack_one('\1', 1) | m.unpack_one('\1', 2) | m.unpack_one('\1', -1) |
m.unpack_limit('\1\2\3', 2) | m.unpack_limit('\1\2\3', 0) | m.unpack_limit('\1\2\3', 0, 1) | m.unpack_limit('\1', -1) |

s.pack('bBhHlLTiI', -1, 255, -2, 65535, -3, 2^63, 5, -6, 7) | s.pack('>i3<i3 i16>I16', -2, -2, -2, 258) |
s.pack('>fd<fd', 0.1, 0.1, -2, 1/0) | s.pack('c3c0sxc', 'abcd', 'ef', 'gh', 'ij') | s.pack('!4bibd!bd', 1, 2, 3, 4, 5, 6) |
s.pack('') | s.pack('c3', 'a') | s.pack('i') | s.pack('ii', 1) | s.pack('z') | s.pack('!3') | s.pack('i33', 1) |
s.pack('c99999999999') | s.unpack('>hHi3', '\255\254\255\254\255\255\253') | s.unpack('<fd', s.pack('<fd', 0.5, 0.1)) |
s.unpack('Bc0s', '\2abcd\0') | s.unpack('bc0', '\255a') | s.unpack('Bc0', '\9a') | s.unpack('c0', 'a', 1) |
s.unpack('s', 'a') | s.unpack('b', 'ab', 2) | s.unpack('b', 'ab', 3) | s.unpack('b', 'ab', 0) | s.unpack('b', 'ab', -1) |
s.unpack('!4bxi', 'abcdefgh') | s.unpack('!4bi', 'ab') | s.unpack('L', ('\255'):rep(8)) | s.unpack('', 'a', 5) |
s.size('!8bdc5h') | s.size('s') | s.size('c0') | s.size('>i2 x'))lua");

TEST_F(ScriptRunner, PacksAndUnpacksAsRedisDoes) {
  commands::redis_process redis;
  for (const auto& value : redis.connected() ? binary_values : std::vector<std::string>{}) {
    auto script = "local m, s = cmsgpack, struct local function texts(...) local t = {...} "
                  "for i = 1, select('#', ...) do t[i] = tostring(t[i]) end return t end return texts(" +
                  value + ")";
    EXPECT_EQ(eval(script), redis.ask({"eval", script, "0"})) << value;
  }
}

TEST_F(ScriptRunner, RefusesMessagePackThatIsNestedTooDeeply) {
  EXPECT_EQ(eval(R"(return #cmsgpack.unpack(('\145'):rep(1000) .. '\1'))"), reply::integer(1));
  EXPECT_EQ(eval(R"(return select(2, pcall(cmsgpack.unpack, ('\145'):rep(1000000))))"),
            reply::bulk("Input is nested too deeply."));
}

TEST_F(ScriptRunner, ConvertsRepliesToResp3UntilTheScriptEnds) {
  EXPECT_EQ(eval("redis.setresp(3) return false"), (reply{reply::kind::boolean, 0, {}, {}}));
  EXPECT_EQ(eval("return false"), reply{});
  EXPECT_EQ(eval("redis.setresp(3) return type(redis.call('get', 'missing'))"), reply::bulk("nil"));
  EXPECT_EQ(eval("redis.setresp(4)").text.rfind("ERR RESP version must be 2 or 3.", 0), 0U);
}

TEST_F(ScriptRunner, TellsAScriptWhatItsUserMayRun) {
  keyspace changes{store, now_ms};
  auto permits = [&](const std::string& command) {
    auto name = name_of(commands::script_call{commands::script_call::reach::declared, false, {"hset"}});
    return runner->run({name, "return redis.acl_check_cmd(" + command + ")", "1", "mine"}, changes);
  };
  EXPECT_EQ(permits("'set', 'mine', 1"), reply::integer(1));
  for (const auto* command : {"'set', 'other', 1", "'hset', 'mine', 1, 2", "'keys', '*'", "'get'"})
    EXPECT_EQ(permits(command), reply{}) << command;
  EXPECT_EQ(permits("'no.such'").what, reply::kind::error);
}

TEST_F(ScriptRunner, CallsAFunctionWithoutTheArgumentsOfAnEarlierScript) {
  std::string code = "#!lua name=x\nredis.register_function('Both', function(keys, args) return {keys, args} end)\n"
                     "redis.register_function('peek', function() return ARGV end)";
  EXPECT_EQ(run({"eval  both", code, "1", "k", "a"}),
            reply::array_of(reply::array_of(reply::bulk("k")), reply::array_of(reply::bulk("a"))));
  run({"eval", "return 1", "0", "secret"});
  EXPECT_NE(run({"eval  peek", code, "0"}).text.find("nonexistent global variable 'ARGV'"), std::string::npos);
  EXPECT_EQ(run({"eval  other", code, "0"}), reply::error("ERR Function not found"));
}

TEST(CompileLibrary, RefusesDescriptionsThatTheRingCannotHold) {
  auto library = compile_library("#!lua name=x\nlocal text = ('x'):rep(100000) for i = 1, 1000 do "
                                 "redis.register_function{function_name = i, callback = function() end, "
                                 "description = text} end");
  ASSERT_FALSE(library);
  EXPECT_EQ(library.error().text, commands::function_library::too_large);
}

TEST_F(ScriptRunner, NamesAnUnknownCommand) {
  EXPECT_EQ(eval("return redis.pcall('no.such')"),
            reply::error("ERR Unknown Redis command called from script: 'no.such'"));
}

TEST_F(ScriptRunner, RefusesTheCommandsThatWriteToScriptsThatOnlyRead) {
  commands::redis_process redis;
  if (!redis.connected())
    return;
  auto refused = reply::error("ERR Write commands are not allowed from read-only scripts.");
  for (const auto& name : redis.ask({"command", "list"}).items)
    if (commands::data_commands().find(name.text) != nullptr && name.text != "pfcount") { // Redis' stores its count.
      auto arity = redis.ask({"command", "info", name.text}).items[0].items[1].number;
      arguments args{"eval_ro", "return redis.pcall(unpack(ARGV))", "0", name.text};
      args.resize(static_cast<size_t>(3 + std::abs(arity)), "1");
      auto theirs = redis.ask(args);
      auto is_blocking_pop = theirs.text.contains("not allowed from script"); // Before Redis 7.2.
      EXPECT_EQ(run(args) == refused, theirs == refused || is_blocking_pop) << name.text;
    }
}

TEST_F(ScriptRunner, KeepsWhatAScriptHadChangedBeforeItsError) {
  EXPECT_EQ(eval("redis.call('set', 'a', 1) error('later')").what, reply::kind::error);
  EXPECT_EQ(run({"get", "a"}), reply::bulk("1"));
}

TEST_F(ScriptRunner, GivesEveryScriptTheSameStart) {
  auto probe = "return {tostring(pcall(cjson.encode, {[1] = 1, [100] = 2})), collectgarbage('step')}";
  auto first = eval(probe);
  for (const auto* script : {"cjson.encode_sparse_array(true)", "collectgarbage('stop')"}) {
    EXPECT_EQ(eval(script), reply{}) << script;
    EXPECT_EQ(eval(probe), first) << "after " << script;
  }
}

TEST_F(ScriptRunner, GivesEveryScriptOtherRandomNumbers) {
  auto after_a_seed = [this] {
    eval("math.randomseed(9)");
    return eval("return {math.random(1000000000), math.random(1000000000)}");
  };
  EXPECT_NE(after_a_seed(), after_a_seed());
}

TEST_F(ScriptRunner, TellsTheTimeOfTheRequest) {
  EXPECT_EQ(eval("return redis.call('TIME')"), reply::array({reply::bulk("1700000000"), reply::bulk("123000")}));
  EXPECT_EQ(eval("return {type(os.clock()), next(os, 'clock')}"), reply::array({reply::bulk("number")}));
}

TEST_F(ScriptRunner, HandsOnWhatScriptsLog) {
  std::string heard;
  runner->on_log([&](int level, const std::string& text) { heard += std::to_string(level) + " " + text + "\n"; });
  eval("redis.log(redis.LOG_WARNING, 'low', 5, {}, 'stock') redis.log(redis.LOG_DEBUG, '')");
  EXPECT_EQ(heard, "3 low 5 stock\n0 \n");
}

TEST_F(ScriptRunner, ThrowsWhatTheKeysThrow) {
  EXPECT_THROW(eval("redis.call('set', 'a', 1) return pcall(redis.call, 'get', 'unreadable')"), std::runtime_error);
  EXPECT_TRUE(store.keys.empty());
  EXPECT_EQ(eval("return redis.call('get', 'a')"), reply{});
}

TEST_F(ScriptRunner, CompilesAnyNumberOfScripts) {
  for (int i = 0; i < 2500; ++i)
    EXPECT_EQ(eval("return " + std::to_string(i)), reply::integer(i));
}

TEST_F(ScriptRunner, AnswersWithListsThatOtherNodesCanRead) {
  auto result = eval("local t = {} t[1] = t return t");
  EXPECT_EQ(protocol::strong::decode_reply(protocol::strong::encode(result)), result);
}

TEST_F(ScriptRunner, CanBeEndedWhileItsResultIsConverted) {
  for (const std::string table : {"t[1], t[2] = t, t", "for i = 1, 30 do t = {t, t} end", "t.map = {t, t}"}) {
    auto convert = [&](work_meter& meter) {
      store.chosen_meter = &meter;
      eval("local t = {} " + table + " return t");
    };
    EXPECT_FALSE(within_work_limit(convert, 1'000'000)) << table;
    store.chosen_meter = nullptr;
    EXPECT_EQ(eval("return 1"), reply::integer(1));
  }
}

TEST_F(ScriptRunner, DoesNotCountKeysThatItOnlyReadsAsMemory) {
  limits.memory_bytes_max = size_t{4} << 20;
  runner = std::make_unique<script_runner>(limits);
  EXPECT_EQ(eval("for i = 1, 1e5 do redis.call('del', 'missing' .. i) end return 1"), reply::integer(1));
}

class ScriptLimits : public ScriptRunner {
protected:
  /// Each script is stopped, nothing of it stays, and the next one runs as if it had not been there.
  void expect_stopped(const std::vector<std::string>& endless, const std::string& why) {
    runner = std::make_unique<script_runner>(limits);
    for (const auto& script : endless) {
      EXPECT_EQ(eval("redis.call('set', 'a', 1) " + script),
                reply::error("ERR the script " + why + " and was stopped; nothing was changed"))
          << script;
      EXPECT_TRUE(store.keys.empty()) << script;
      EXPECT_EQ(eval("return #redis.sha1hex('x')"), reply::integer(40)) << script;
    }
  }

  const std::vector<std::string> busy{
      "while true do end",
      "while true do pcall(function() while true do end end) end",
      "local function f() while true do end end while true do pcall(f) end",
      "xpcall(function() while true do end end, function() while true do end end)",
      "while true do coroutine.wrap(function() while true do end end)() end",
      "local function f() while true do end end while true do coroutine.resume(coroutine.create(f)) end",
      "while true do redis.pcall('get', 'a') end"};
};

TEST_F(ScriptLimits, HoldForInstructions) {
  limits.instructions_max = 100'000;
  expect_stopped(busy, "ran more than 100000 instructions");
}

TEST_F(ScriptLimits, HoldForPatterns) {
  limits.instructions_max = 100'000;
  expect_stopped(
      {"string.find(('a'):rep(60), ('a?'):rep(60) .. 'b')", "pcall(string.match, ('a'):rep(999), '.-.-.-.-.-b')",
       "for x in ('a'):rep(999):gmatch('(a*)a*a*a*%1b') do end", "string.gsub(('a'):rep(999), '^a+a+a+a+a+b', '')",
       "string.find(('a'):rep(1e4), ('a'):rep(1e3) .. 'b', 1, true)"},
      "ran more than 100000 instructions");
}

TEST_F(ScriptRunner, MatchesPatternsAsLuaDoes) {
  const std::string script = R"(
    local text, pattern, number = ARGV[1], ARGV[2], tonumber(ARGV[3])
    local out = {}
    local function add(...)
      for i = 1, select('#', ...) do out[#out + 1] = type((select(i, ...))) .. tostring((select(i, ...))) end
    end
    add(pcall(string.find, text, pattern, number))
    add(pcall(string.find, text, pattern, number, true))
    add(pcall(string.match, text, pattern, number))
    add(pcall(string.gsub, text, pattern, '<%1>', number))
    for _, with in ipairs({'', '%0%%x%', '%2', 7, {a = 1, b = false, ab = {}}, function(...) add(...) return (...) end}) do
      add(pcall(string.gsub, text, pattern, with))
    end
    local next_match = string.gmatch(text, pattern)
    for i = 1, 5 do add(pcall(next_match)) end
    return table.concat(out, ' '))";
  const std::unique_ptr<lua_State, void (*)(lua_State*)> plain{luaL_newstate(), lua_close};
  luaL_openlibs(plain.get());
  ASSERT_EQ(luaL_loadstring(plain.get(), ("local ARGV = {...} " + script).c_str()), 0);
  const std::vector<std::string> parts{"a",     "b", ".",  "%d", "%A", "[a-b]", "[^a]", "[]%d-]", "*",
                                       "+",     "-", "?",  "(",  ")",  "(.)",   "()",   "%1",     "%bab",
                                       "%f[a]", "$", "%-", "^",  "%",  "[",     "%z",   {'\0'}};
  std::mt19937 random{1};
  for (int i = 0; i < 20'000; ++i) {
    std::string text, pattern, number = std::to_string(static_cast<int>(random() % 12) - 4);
    for (auto count = random() % 12; count > 0; --count)
      text += "aabb1-]"[random() % 8];
    for (auto count = random() % 6; count > 0; --count)
      pattern += parts[random() % parts.size()];
    lua_settop(plain.get(), 1);
    lua_pushvalue(plain.get(), 1);
    for (const auto& word : {text, pattern, number})
      lua_pushlstring(plain.get(), word.data(), word.size());
    ASSERT_EQ(lua_pcall(plain.get(), 3, 1, 0), 0);
    ASSERT_EQ(run({"eval", script, "0", text, pattern, number}).text,
              std::string(lua_tostring(plain.get(), -1), lua_objlen(plain.get(), -1)))
        << pattern << " in " << text;
  }
}

TEST_F(ScriptLimits, HoldForTime) {
  limits.time_max = std::chrono::milliseconds{0};
  runner = std::make_unique<script_runner>(limits);
  for (const auto& script : busy)
    EXPECT_EQ(eval(script), reply::error("ERR the script ran for more than 0 ms and was stopped; nothing was changed"));
}

TEST_F(ScriptLimits, HoldForFewInstructionsThatTakeLong) {
  limits.time_max = limits.inline_time_max = std::chrono::milliseconds{0};
  runner = std::make_unique<script_runner>(limits);
  const arguments hashes{"eval", "for i = 1, 30 do redis.sha1hex(ARGV[1]) end", "0", std::string(size_t{4} << 20, 'x')};
  EXPECT_EQ(run(hashes), reply::error("ERR the script ran for more than 0 ms and was stopped; nothing was changed"));
  keyspace changes{store, now_ms};
  EXPECT_THROW(runner->run(hashes, changes, true), script_runner::too_long);
  EXPECT_FALSE(runner->is_slow(hashes[1])) << "the machine may have been busy";
  EXPECT_EQ(eval("for i = 1, 100 do string.rep('', 2^31 - 1) end return 1"), reply::integer(1));
  EXPECT_EQ(eval("table.insert({}, -2^31, 1)").what, reply::kind::error);
}

TEST_F(ScriptLimits, HoldInsideLibraryFunctions) {
  limits.time_max = std::chrono::milliseconds{100};
  const std::string sparse = "local t = {} for i = 29, 0, -1 do t[2^i] = 1 end ";
  expect_stopped({"local s, t = ('\\0'):rep(1e5), {} for i = 1, 1e4 do t[i] = s end table.sort(t)",
                  "local s = ('x'):rep(1e5):gsub('(y*)', ('%1'):rep(1e5))",
                  sparse + "table.foreachi(t, math.randomseed)",
                  "loadstring(('x = a' .. (' and a'):rep(3e4) .. ' '):rep(50))",
                  "load(function() return ('x = a' .. (' and a'):rep(3e4) .. ' '):rep(50) end)"},
                 "ran for more than 100 ms");
  for (std::string call : {"table.insert(t, 1, 1)", "table.remove(t, 1)"})
    EXPECT_NE(eval(sparse + call).text.find("position out of bounds"), std::string::npos);
  std::string slow_to_compile;
  for (int i = 0; i < 1'500'000; ++i)
    slow_to_compile += i % 30'000 == 0 ? " local x = a" : " and a";
  EXPECT_NE(eval(slow_to_compile).text.find("ran for more than 100 ms"), std::string::npos);
}

TEST_F(ScriptLimits, HoldWhilePackingAndUnpacking) {
  limits.memory_bytes_max = 1'000'000;
  const std::string cycles = "for i = 1, 9 do t[i] = t end cmsgpack.pack(t)";
  expect_stopped({"local t = {} " + cycles, R"(cmsgpack.unpack('\221\0\9\0\0' .. ('\144'):rep(1e5)))",
                  "local s = ('x'):rep(1e5) struct.pack(('s'):rep(10), s, s, s, s, s, s, s, s, s, s)"},
                 "used more than 1000000 bytes of memory");
  limits.memory_bytes_max = size_t{128} << 20;
  limits.time_max = std::chrono::milliseconds{100};
  expect_stopped({"local t = {} for i = 1, 1e5 do t[-i] = 1 end for i = 1, 1e5 do t[-i] = nil end " + cycles},
                 "ran for more than 100 ms");
}

TEST_F(ScriptRunner, WritesEightDigitsForTheSmallestCountHoweverItIsGiven) {
  for (std::string count : {"2^31", "'-2147483648'", "2^31 + 2^40", "2^31 - 0.25"})
    EXPECT_EQ(eval("return bit.tohex(65535, " + count + ")"), reply::bulk("0000FFFF")) << count;
}

TEST_F(ScriptRunner, TakesAJsonDocumentOfEightMegabytes) {
  std::string text = "[";
  while (text.size() < 8'000'000)
    text += fmt::format(R"({{"id":{0},"name":"user {0}","ok":true,"n":1}},)", text.size());
  text.back() = ']';
  EXPECT_EQ(run({"eval", "return #cjson.encode(cjson.decode(ARGV[1]))", "0", text}),
            reply::integer(static_cast<int64_t>(text.size())));
}

TEST_F(ScriptRunner, HandsOnWhatAScriptPublishes) {
  auto told = eval("redis.call('publish', 'news', 1) return 'done'");
  EXPECT_EQ(told, (reply{reply::kind::published, 0, {}, {reply::bulk("done"), reply::bulk("news"), reply::bulk("1")}}));
  EXPECT_EQ(protocol::strong::decode_reply(protocol::strong::encode(told)), told);
  EXPECT_EQ(run({"eval_ro", "return redis.call('publish', 'news', 1)", "0"}).what, reply::kind::error);
}

TEST_F(ScriptLimits, HoldForMemory) {
  limits.memory_bytes_max = size_t{4} << 20;
  expect_stopped(
      {
          "local t = {} while true do t[#t + 1] = {} end",
          "local s = 'x' while true do s = s .. s end",
          "pcall(string.rep, 'x', 1e9) return 1",
          "while true do pcall(string.rep, 'x', 1e9) end",
          "local t = {1} for i = 1, 100 do t = {t, t} end return cjson.encode(t)",
          "local t = {1} for i = 1, 30 do t = {t, t} end return t",
          "local t = {1} for i = 1, 15 do t = {map = {t, t, t, t}} end return t",
          "for i = 1, 1e6 do redis.call('publish', 'news', i) end",
          "return #cjson.decode('[' .. ('[],'):rep(1e5) .. '1]')",
          "return #cjson.decode('[' .. ('1,'):rep(5e5) .. '1]')",
          "cjson.encode_sparse_array(false, 0) return #cjson.encode({[5e8] = 1})",
          "cjson.encode_sparse_array(false, 2, 6e8) return #cjson.encode({[5e8] = 1})",
          "local s = ('x'):rep(1e6) redis.call('exists', s, s, s, s, s)",
          "for i = 1, 1e6 do redis.call('set', i, '') end",
          "for i = 1, 1e6 do redis.call('setrange', i, 1e6, 'x') end",
          "redis.call('setrange', 'a', 1e6, 'x') for i = 1, 1e6 do redis.call('copy', 'a', i) end",
      },
      "used more than 4194304 bytes of memory");
}

TEST_F(ScriptLimits, LetGarbageGo) {
  limits.memory_bytes_max = size_t{4} << 20;
  runner = std::make_unique<script_runner>(limits);
  EXPECT_EQ(eval("local n = 0 for i = 1, 1000 do n = n + #(('x'):rep(1e5) .. i) end return n"),
            reply::integer(100'002'893));
  EXPECT_EQ(eval("for i = 1, 1000 do redis.call('set', 'a', ('x'):rep(1e5) .. i) end return 1"), reply::integer(1));
}

TEST_F(ScriptRunner, PutsOffWhatTakesLongWhileOthersWait) {
  const std::string sum = "local n = 0 for i = 1, tonumber('%') do n = n + i end redis.call('set', 'k', n) return n";
  auto slow = std::string{sum}.replace(sum.find('%'), 1, "3000000"),
       fast = std::string{sum}.replace(sum.find('%'), 1, "3");
  EXPECT_EQ(eval_inline(fast), reply::integer(6));
  EXPECT_THROW(eval_inline(slow), script_runner::too_long);
  EXPECT_TRUE(runner->is_slow(slow));
  EXPECT_FALSE(runner->is_slow(fast));
  EXPECT_EQ(eval_inline("return string.find('ax', '.-.-.-x')"), reply::integer(1));
  EXPECT_THROW(eval_inline("return string.find(('a'):rep(1000), '.-.-.-x')"), script_runner::too_long);
  EXPECT_TRUE(store.keys.empty());
  EXPECT_EQ(eval(slow), reply::integer(4500001500000));
  EXPECT_EQ(eval_inline(fast), reply::integer(6));
}

} // namespace
} // namespace crema::script_runner_test
