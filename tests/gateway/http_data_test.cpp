// The data over HTTP, in front of a backend in memory. What buckets of each mode answer is in
// tests/cluster/test_http.py.
#include "gateway/acl/passwords.hpp"
#include "gateway/gateway.hpp"
#include "gateway/http/guard.hpp"
#include "gateway/http/openapi.hpp"
#include "gateway/http/problem.hpp"
#include "gateway/http/routes.hpp"
#include "tests/gateway/conditions.hpp"

#include "dialogue.hpp"
#include "memory_backend.hpp"
#include "test_client.hpp"
#include "tests/support/source_file.hpp"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <fstream>
#include <set>
#include <sstream>

namespace crema::gateway::http_data_test {
namespace {

using nlohmann::json;

class HttpData : public testing::Test {
protected:
  struct answer {
    int status = 0;
    std::string head, body;
    json parsed() const { return json::parse(body, nullptr, false); }
    std::string header(const std::string& name) const {
      auto at = head.find("\r\n" + name + ": ");
      return at == std::string::npos
                 ? ""
                 : head.substr(at + name.size() + 4, head.find('\r', at + 2) - at - name.size() - 4);
    }
  };

  void SetUp() override { start(resp::test_options()); }
  void start(options opts) {
    gateway_.reset();
    gateway_.emplace(std::move(opts), backend);
    auto failure = gateway_->start();
    ASSERT_FALSE(failure) << *failure;
  }
  static answer parse(const std::string& text) {
    answer a;
    a.head = text.substr(0, text.find("\r\n\r\n") + 2);
    a.body = text.size() > a.head.size() + 2 ? text.substr(a.head.size() + 2) : "";
    a.status = a.head.size() > 12 ? std::stoi(a.head.substr(9, 3)) : 0;
    return a;
  }
  answer send(const std::string& bytes) {
    test_client client(gateway_->http_port());
    client.send(bytes);
    return parse(client.receive_all());
  }
  /// @param headers each with its line end.
  answer ask(const std::string& method, const std::string& path, const std::string& body = "",
             const std::string& headers = "") {
    auto length = body.empty() && method != "PUT" ? "" : "Content-Length: " + std::to_string(body.size()) + "\r\n";
    return send(method + " " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + length + headers +
                "\r\n" + body);
  }
  answer ask_many(const json& operations) {
    return ask("POST", "/buckets/default/keys", operations.dump(), "Content-Type: application/json\r\n");
  }

  memory_backend backend;
  std::optional<gateway> gateway_;
};

TEST_F(HttpData, AValueIsWrittenReadAndDeleted) {
  std::string value("any\0bytes\xff\r\n", 12);
  auto put = ask("PUT", "/buckets/default/keys/a", value);
  EXPECT_EQ(put.status, 204) << put.body;
  auto got = ask("GET", "/buckets/default/keys/a");
  EXPECT_EQ(got.status, 200);
  EXPECT_EQ(got.body, value);
  EXPECT_EQ(got.header("Content-Type"), "application/octet-stream");
  EXPECT_EQ(got.header("X-Content-Type-Options"), "nosniff");
  EXPECT_EQ(ask("DELETE", "/buckets/default/keys/a").status, 204);
  auto gone = ask("GET", "/buckets/default/keys/a");
  EXPECT_EQ(gone.status, 404);
  EXPECT_EQ(gone.parsed()["code"], "not_found");
}

TEST_F(HttpData, HeadTellsTheSizeAlone) {
  ask("PUT", "/buckets/default/keys/a", "12345");
  auto head = ask("HEAD", "/buckets/default/keys/a");
  EXPECT_EQ(head.status, 200);
  EXPECT_EQ(head.header("Content-Length"), "5");
  EXPECT_EQ(head.body, "");
}

TEST_F(HttpData, KeysAreDecodedAndMayHaveSlashes) {
  EXPECT_EQ(ask("PUT", "/buckets/default/keys/user/7%2F%C3%A9+", "x").status, 204);
  test_client client(gateway_->resp_port());
  EXPECT_EQ(client.call(resp::encoded({"GET", "user/7/\xC3\xA9+"}), 7), "$1\r\nx\r\n");
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a%2").status, 400);
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a%zz").status, 400);
}

TEST_F(HttpData, AnUnchangedValueIsNotSentAgain) {
  ask("PUT", "/buckets/default/keys/a", "x");
  auto etag = ask("GET", "/buckets/default/keys/a").header("ETag");
  ASSERT_FALSE(etag.empty());
  auto same = ask("GET", "/buckets/default/keys/a", "", "If-None-Match: " + etag + "\r\n");
  EXPECT_EQ(same.status, 304);
  EXPECT_EQ(same.body, "");
  ask("PUT", "/buckets/default/keys/a", "y");
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a", "", "If-None-Match: " + etag + "\r\n").body, "y");
}

TEST_F(HttpData, HeadersThatChangeTheMeaningAreHonouredOrRefused) {
  const std::string path = "/buckets/default/keys/a";
  ask("PUT", path, "old");
  for (const std::string header :
       {"Content-Range: bytes 1-1/3", "Content-Encoding: gzip", "Transfer-Encoding: identity", "If-Match: \"\"",
        "If-Match:", "If-Match: W/\"x\"", "If-Unmodified-Since: Sun, 06 Nov 1994 08:49:37 GMT"})
    EXPECT_EQ(ask("PUT", path, "x", header + "\r\n").status, 400) << header;
  EXPECT_EQ(ask("GET", path, "", "If-Match: \"x\"\r\n").status, 412);
  EXPECT_EQ(ask("GET", path, "", "If-Match: " + ask("GET", path).header("ETag") + "\r\n").body, "old");
}

TEST_F(HttpData, NothingInABatchIsIgnored) {
  auto post = [this](const std::string& query, const std::string& fields) {
    return ask("POST", "/buckets/default/keys" + query, R"([{"op": "put", "key": "a", )" + fields + "}]",
               "Content-Type: application/json\r\n")
        .status;
  };
  for (const auto* query : {"?ttl=60", "?w=4", "?r=0"})
    EXPECT_EQ(post(query, R"("value": "1")"), 400) << query;
  for (const auto* fields : {R"("value": "1", "if_match": "")", R"("value": "1", "value_ttl": 5)",
                             R"("value_base64": "QQ==QQ==")", R"("value_base64": "  ==")"})
    EXPECT_EQ(post("", fields), 400) << fields;
  EXPECT_EQ(post("", R"("value_base64": "QQ==")"), 200);
}

TEST_F(HttpData, WhatTheBucketCannotPromiseIsRefused) {
  for (const auto* condition : {"If-Match: \"x\"\r\n", "If-Match: *\r\n", "If-None-Match: *\r\n"}) {
    auto refused = ask("PUT", "/buckets/default/keys/a", "x", condition);
    EXPECT_EQ(refused.status, 409) << condition;
    EXPECT_EQ(refused.parsed()["code"], "needs_strong_bucket");
    EXPECT_NE(refused.parsed().value("message", "").find("needs a strong bucket"), std::string::npos);
  }
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a").status, 404) << "nothing was written";
}

TEST_F(HttpData, SaysWhatIsWrongWithARequest) {
  struct {
    std::string method, path;
    int status;
    std::string code;
  } const cases[] = {{"GET", "/buckets/none/keys/a", 404, "no_such_bucket"},
                     {"GET", "/nothing", 404, "no_such_path"},
                     {"PATCH", "/buckets/default/keys/a", 405, "wrong_method"},
                     {"GET", "/buckets/default/keys/a?r=9", 400, "bad_parameter"},
                     {"GET", "/buckets/default/keys/a?w=1", 400, "bad_parameter"},
                     {"GET", "/buckets/default/keys/a?ttl=1", 400, "bad_parameter"},
                     {"POST", "/buckets/default/keys/a", 415, "wrong_type"},
                     {"PUT", "/buckets/default/keys/a?ttl=-1", 400, "bad_parameter"},
                     {"PUT", "/buckets/default/keys/a?ttl_ms=1x", 400, "bad_parameter"},
                     {"GET", "/buckets/default/keys?limit=0", 400, "bad_parameter"},
                     {"GET", "/buckets/default/keys?cursor=18446744073709551615", 400, "bad_parameter"},
                     {"GET", "/buckets/default/keys/" + std::string(70'000, 'k'), 413, "too_big"}};
  for (const auto& x : cases) {
    auto a = ask(x.method, x.path);
    EXPECT_EQ(a.status, x.status) << x.method << " " << x.path.substr(0, 80);
    EXPECT_EQ(a.parsed().value("code", ""), x.code) << a.body;
    EXPECT_FALSE(a.parsed().value("message", "").empty());
    EXPECT_FALSE(a.parsed().value("cure", "").empty());
  }
  EXPECT_EQ(ask("POST", "/health").header("Allow"), "GET, HEAD");
}

TEST_F(HttpData, TakesWhatRfc9112Allows) {
  ask("PUT", "/buckets/default/keys/a", "x");
  std::string rest = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  EXPECT_EQ(send("\r\n\r\nGET /buckets/default/keys/a" + rest).body, "x") << "empty lines first";
  EXPECT_EQ(send("GET http://127.0.0.1:80/buckets/default/keys/a" + rest).body, "x") << "absolute form";
  EXPECT_EQ(send("GET http://evil.example/buckets/default/keys/a" + rest).status, 403) << "its host counts";
  EXPECT_EQ(send("GET /health HTTP/1.1\r\nConnection: close\r\n\r\n").status, 400) << "no host";
  EXPECT_EQ(send("GET /health HTTP/1.1\r\nConnection: close\r\nHost: a\r\nHost: b\r\n\r\n").status, 400) << "two hosts";
  EXPECT_EQ(send("PUT /buckets/default/keys/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: "
                 "chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n")
                .status,
            204);
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a").body, "abcde");
}

TEST_F(HttpData, ABodyIsAskedForIfItsSenderWaits) {
  test_client client(gateway_->http_port());
  client.send("PUT /buckets/default/keys/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 3\r\n"
              "Expect: 100-continue\r\n\r\n");
  EXPECT_EQ(client.receive(25), "HTTP/1.1 100 Continue\r\n\r\n");
  client.send("abc");
  EXPECT_EQ(parse(client.receive_all()).status, 204);
  EXPECT_EQ(ask("PUT", "/buckets/default/keys/a", "x", "Expect: tea\r\n").status, 417);
  auto refused = ask("PUT", "/buckets/none/keys/a?x", "", "Expect: 100-continue\r\n");
  EXPECT_EQ(refused.status, 404);
}

TEST_F(HttpData, AClientThatSendsTooMuchHearsWhy) {
  EXPECT_EQ(ask("GET", "/health", "", "Long: " + std::string(400'000, 'x') + "\r\n").status, 431);
  auto big = ask("PUT", "/buckets/default/keys/a", std::string(value_bytes_max + 1, 'v'));
  EXPECT_EQ(big.status, 413) << "although its body was on the way";
  EXPECT_EQ(big.parsed()["code"], "too_big");
  EXPECT_EQ(ask("PUT", "/buckets/default/keys/a", std::string(value_bytes_max, 'v')).status, 204);
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a").body.size(), value_bytes_max);
}

TEST_F(HttpData, ManyOperationsInOneRequest) {
  ask("PUT", "/buckets/default/keys/old", "x");
  auto done = ask_many({{{"op", "put"}, {"key", "a"}, {"value", "1"}},
                        {{"op", "put"}, {"key_base64", "/w=="}, {"value_base64", "AP8="}},
                        {{"op", "get"}, {"key", "old"}},
                        {{"op", "get"}, {"key", "none"}},
                        {{"op", "delete"}, {"key", "gone"}}});
  ASSERT_EQ(done.status, 200) << done.body;
  std::vector<int> statuses;
  auto results = done.parsed()["results"];
  for (const auto& x : results)
    statuses.push_back(x["status"]);
  EXPECT_EQ(statuses, (std::vector<int>{204, 204, 200, 404, 204}));
  EXPECT_EQ(results[2]["value"], "x");
  EXPECT_EQ(ask("GET", "/buckets/default/keys/%FF").body, std::string("\0\xff", 2));
}

TEST_F(HttpData, OfAMalformedListNothingIsDone) {
  json good{{"op", "put"}, {"key", "a"}, {"value", "1"}};
  for (const auto& bad : {json{{"op", "put"}, {"key", "b"}}, json{{"op", "eat"}, {"key", "b"}}, json{{"op", "get"}},
                          json{{"op", "get"}, {"key", "a"}}, json{{"op", "get"}, {"key", "b"}, {"ttl", 0}}, json(7)}) {
    auto refused = ask_many({good, bad});
    EXPECT_EQ(refused.status, 400) << bad;
    EXPECT_EQ(refused.parsed()["code"], "bad_request");
  }
  EXPECT_EQ(ask("GET", "/buckets/default/keys/a").status, 404);
  EXPECT_EQ(ask("POST", "/buckets/default/keys", "[]").status, 415) << "as a form of a web page would";
}

TEST_F(HttpData, AMalformedUpdateIsRefused) {
  for (const auto* body :
       {"[]", "{", R"({"op": "put", "value": "1"})", R"({"op": "persist", "key": "b"})", R"({"op": "expire"})",
        R"({"op": "expire", "ttl": 1, "ttl_ms": 1})", R"({"op": "expire", "ttl": 18446744073709551615})",
        R"({"op": "increment", "by": "x"})", R"({"op": "increment", "field": "f", "member": "m"})",
        R"({"op": "add", "members": []})", R"({"op": "add", "members": [1]})",
        R"({"op": "add", "type": "list", "members": ["a"]})", R"({"op": "add", "type": "hash", "members": ["a"]})",
        R"({"op": "add", "members": [{"member": "a", "score": 1}]})",
        R"({"op": "add", "type": "zset", "members": [{"member": "a"}]})"}) {
    auto refused = ask("POST", "/buckets/default/keys/a", body, "Content-Type: application/json\r\n");
    EXPECT_EQ(refused.parsed().value("code", ""), "bad_request") << body;
  }
}

TEST_F(HttpData, AnUpdateNeedsTheRightsOfItsCommand) {
  auto opts = resp::test_options();
  opts.cluster_now.stored = {{"default", "on nopass ~a resetchannels -@all +incrby +expire"}};
  start(std::move(opts));
  auto status_of = [this](const std::string& key, const std::string& body) {
    return ask("POST", "/buckets/default/keys/" + key, body, "Content-Type: application/json\r\n").status;
  };
  EXPECT_EQ(status_of("a", R"({"op": "increment"})"), 409) << "allowed, but the bucket has no counters";
  EXPECT_EQ(status_of("b", R"({"op": "increment"})"), 403);
  EXPECT_EQ(status_of("a", R"({"op": "add", "members": ["x"]})"), 403);
  EXPECT_EQ(status_of("a", R"({"op": "get", "ttl": 5})"), 403) << "it may renew, but not read";
}

TEST_F(HttpData, ListsKeysAndGoesOnWhereItEnded) {
  std::set<std::string> expected;
  for (int i = 0; i < 25; ++i) {
    expected.insert("k" + std::to_string(i));
    ask("PUT", "/buckets/default/keys/k" + std::to_string(i), "x");
  }
  ask("PUT", "/buckets/default/keys/%FF", "x");
  // Its pieces are chunks; with HTTP/1.0 they come as they are.
  auto all = send("GET /buckets/default/keys HTTP/1.0\r\nHost: localhost\r\n\r\n").parsed();
  ASSERT_TRUE(all.is_object());
  EXPECT_EQ(all["keys"].size(), 26U);
  EXPECT_EQ(all["keys"].back(), (json{{"key_base64", "/w=="}}));
  EXPECT_TRUE(all["next"].is_null());

  std::set<std::string> found;
  std::string cursor;
  for (int pages = 0; pages < 100; ++pages) {
    auto page =
        send("GET /buckets/default/keys?limit=3&match=k*" + cursor + " HTTP/1.0\r\nHost: localhost\r\n\r\n").parsed();
    ASSERT_TRUE(page.is_object());
    for (const auto& key : page["keys"])
      found.insert(key.get<std::string>());
    if (page["next"].is_null())
      break;
    cursor = "&cursor=" + page["next"].get<std::string>();
  }
  EXPECT_EQ(found, expected);
  auto chunked = ask("GET", "/buckets/default/keys?limit=1");
  EXPECT_EQ(chunked.header("Transfer-Encoding"), "chunked");
  EXPECT_EQ(chunked.body.substr(chunked.body.size() - 5), "0\r\n\r\n");
}

TEST_F(HttpData, APageOfAnotherSiteMayNotUseTheNode) {
  ask("PUT", "/buckets/default/keys/a", "x");
  auto with = [this](const std::string& host, const std::string& origin) {
    return send("PUT /buckets/default/keys/a HTTP/1.1\r\nHost: " + host + "\r\n" +
                (origin.empty() ? "" : "Origin: " + origin + "\r\n") +
                "Connection: close\r\nContent-Length: 1\r\n\r\ny")
        .status;
  };
  EXPECT_EQ(with("localhost:8101", "http://localhost:8101"), 204);
  EXPECT_EQ(with("[::1]:8101", ""), 204);
  EXPECT_EQ(with("127.0.0.1", "http://127.0.0.1"), 204);
  EXPECT_EQ(with("localhost:8101", "http://evil.example"), 403);
  EXPECT_EQ(with("localhost:8101", "http://localhost:3000"), 403) << "another site on the same machine";
  EXPECT_EQ(with("localhost:8101", "null"), 403);
  EXPECT_EQ(with("evil.example", "http://evil.example"), 403) << "a name that leads here";
  EXPECT_EQ(send("GET /metrics HTTP/1.1\r\nHost: anything\r\nConnection: close\r\n\r\n").status, 200);
}

TEST(HttpGuard, KnowsTheNamesOfTheNode) {
  options opts;
  cluster_view view;
  view.nodes.push_back({"n1", "db1.internal", 6401});
  auto allowed = [&](std::string_view host) { return !http::guard(host, "", opts, view); };
  EXPECT_TRUE(allowed("DB1.internal:8101"));
  EXPECT_TRUE(allowed("n1"));
  EXPECT_FALSE(allowed("kv.example.com"));
  EXPECT_FALSE(allowed(""));
  opts.http_names = {"kv.example.com"};
  EXPECT_TRUE(allowed("kv.example.com."));
  EXPECT_FALSE(allowed("other.example.com"));
  opts.http_names = {"*"};
  EXPECT_TRUE(allowed("other.example.com"));
}

TEST_F(HttpData, ADrainedNodeNamesTheOthers) {
  gateway_->set_condition(drained_for("n2 at h2:6401"));
  auto refused = ask("GET", "/buckets/default/keys/a");
  EXPECT_EQ(refused.status, 503);
  EXPECT_EQ(refused.parsed()["code"], "drained");
  EXPECT_NE(refused.parsed()["message"].get<std::string>().find("n2 at h2:6401"), std::string::npos);
  EXPECT_EQ(ask("GET", "/ready").status, 503);
  EXPECT_EQ(ask("GET", "/live").status, 200);
  EXPECT_EQ(ask("GET", "/topology").status, 200) << "it is for those who want to know why";
}

TEST_F(HttpData, ThePageRunsOnlyWhatIsInIt) {
  auto page = ask("GET", "/");
  EXPECT_EQ(page.status, 200);
  EXPECT_EQ(page.header("Content-Type"), "text/html; charset=utf-8");
  for (const std::string name : {"style.css", "common.js", "replicas.js", "main.js"}) {
    std::ostringstream source;
    source << std::ifstream(source_file("gateway/http/page/" + name)).rdbuf();
    EXPECT_TRUE(!source.str().empty() && page.body.contains(source.str())) << name;
  }
  auto policy = page.header("Content-Security-Policy");
  for (const auto* part : {"default-src 'none'", "script-src 'sha256-", "style-src 'sha256-", "frame-ancestors 'none'"})
    EXPECT_NE(policy.find(part), std::string::npos) << policy;
  EXPECT_EQ(policy.find("unsafe"), std::string::npos) << policy;
}

TEST_F(HttpData, TellsTheTopologyToPagesOfItsOwnAlone) {
  EXPECT_EQ(ask("GET", "/topology").parsed(), json::parse(backend.topology_json));
  for (const auto* path : {"/topology", "/slow"})
    EXPECT_EQ(ask("GET", path, "", "Origin: http://evil.example\r\n").status, 403) << path;
}

TEST_F(HttpData, TellsWhatWasSlow) {
  test_client client(gateway_->resp_port());
  client.call(resp::encoded({"CONFIG", "SET", "slowlog-log-slower-than", "0"}), 5);
  client.call(resp::encoded({"SET", "<b>\xff", "x"}), 5);
  auto told = ask("GET", "/slow").parsed();
  EXPECT_EQ(told["slower_than_us"], 0);
  EXPECT_EQ(told["requests"][0]["arguments"], json({"SET", "<b>\xEF\xBF\xBD", "x"}));
}

/// "/buckets/default/keys/x" for "/buckets/{bucket}/keys/{key}"
std::string example_of(std::string path) {
  for (auto [name, value] : {std::pair{"{bucket}", "default"}, std::pair{"{key}", "x"}})
    if (auto at = path.find(name); at != std::string::npos)
      path.replace(at, std::string(name).size(), value);
  return path.ends_with("/replicas") ? path + "?key=x" : path;
}

TEST_F(HttpData, EveryPathThatIsNotForEverybodyLooksAtTheUser) {
  backend.status_json = R"({"stop_check":{"node":"","cluster":""}})";
  auto opts = resp::test_options();
  auto with_password = "on #" + acl::stored_password(acl::digest_of("secret"));
  opts.cluster_now.stored = {{"default", with_password + " ~* &* +@all"},
                             {"nobody", with_password + " resetchannels -@all"}};
  start(std::move(opts));
  const std::string right = "Authorization: Basic OnNlY3JldA==\r\n";                  // :secret
  const std::string wrong = "Authorization: Basic Onk=\r\n";                          // :y
  const std::string without_rights = "Authorization: Basic bm9ib2R5OnNlY3JldA==\r\n"; // nobody:secret
  const std::set<std::string> shows_no_data{"/", "/buckets"}; // Which lists what the user may use.
  // The key is absent, the range has no prefix, the feed is off, and this backend has no replicas.
  const std::map<http::page, int> admitted{
      {http::page::key, 404}, {http::page::range, 400}, {http::page::changes, 400}, {http::page::replicas, 503}};
  for (const auto& r : http::all_routes()) {
    auto path = example_of(std::string{r.path});
    EXPECT_EQ(ask("GET", path).status, r.open ? 200 : 401) << path;
    EXPECT_EQ(ask("GET", path, "", wrong).status, r.open ? 200 : 401) << path;
    EXPECT_EQ(ask("GET", path, "", without_rights).status, r.open || shows_no_data.contains(path) ? 200 : 403) << path;
    EXPECT_EQ(ask("GET", path, "", right).status, value_or(admitted, r.what, 200)) << path;
  }
  for (const auto* method : {"PUT", "DELETE"}) {
    EXPECT_EQ(ask(method, "/buckets/default/keys/x").status, 401) << method;
    EXPECT_EQ(ask(method, "/buckets/default/keys/x", "", without_rights).status, 403) << method;
    EXPECT_LT(ask(method, "/buckets/default/keys/x", "", right).status, 300) << method;
  }
  auto many = R"([{"method": "GET", "key": "x"}])";
  EXPECT_EQ(ask("POST", "/buckets/default/keys", many, "Content-Type: application/json\r\n").status, 401);
}

/// For each path: the methods that the document names, in capitals.
std::map<std::string, std::set<std::string>> documented() {
  std::map<std::string, std::set<std::string>> result;
  auto paths = json::parse(http::openapi_text)["paths"];
  for (const auto& [path, item] : paths.items())
    for (const auto& [name, what] : item.items())
      if (name != "parameters") {
        std::string method = name;
        std::transform(method.begin(), method.end(), method.begin(), [](char c) { return std::toupper(c); });
        result[path].insert(method);
      }
  return result;
}

TEST_F(HttpData, TheDocumentNamesWhatTheServerAnswers) {
  std::map<std::string, std::set<std::string>> served;
  for (const auto& r : http::all_routes()) {
    std::istringstream words{std::string{r.methods}};
    for (std::string word; words >> word;) {
      word.erase(std::remove(word.begin(), word.end(), ','), word.end());
      if (word != "HEAD") // Wherever there is GET.
        served[std::string{r.path}].insert(word);
    }
  }
  EXPECT_EQ(documented(), served);
  auto document = json::parse(http::openapi_text);
  EXPECT_EQ(ask("GET", "/openapi.json").parsed(), document);
  ask("PUT", "/buckets/default/keys/x", "1");
  for (const auto& [path, methods] : documented())
    for (const auto& method : methods) {
      auto asked = example_of(path);
      auto a = ask(method, asked, method == "POST" ? "[]" : "", "Content-Type: application/json\r\n");
      std::string small = method;
      std::transform(small.begin(), small.end(), small.begin(), [](char c) { return std::tolower(c); });
      EXPECT_TRUE(document["paths"][path][small]["responses"].contains(std::to_string(a.status)))
          << method << " " << asked << " answers " << a.status << ": " << a.body;
    }
}

TEST(HttpProblems, AreAllInTheManual) {
  std::ifstream file(source_file("docs/reference/http.md"));
  std::stringstream manual;
  manual << file.rdbuf();
  for (const auto& x : http::all_problems())
    EXPECT_NE(manual.str().find("`" + std::string(x.code) + "`"), std::string::npos) << x.code;
}

} // namespace
} // namespace crema::gateway::http_data_test
