#include "apps/simulation/workloads/crdt_clients.hpp"

#include "base/text.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/range/range_query.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

/// Commas separate requests, and semicolons the commands of a transaction. M is a member, N a new number, and T a TTL.
constexpr std::string_view crdt_mixes[] = {
    "incrby N",
    "incrby N,incrby N,del",
    "incrby N,incrby N,set,pexpire T,persist,incrby N;pexpire T",
    "sadd M,sadd M M M,srem M,srem M M,sadd M;scard",
    "sadd M,srem M,srem a b c d,pexpire T,persist,del;sadd M M",
    "hset M N,hset M N M N,hdel M,hincrby M N,hincrby M N,del,pexpire T,hset a N;hincrby b N;hdel c",
    "hincrby M N,hincrby M N,hdel M M",
    "zadd N M,zincrby N M,zincrby N M,zrem M,zremrangebyscore -inf 0,pexpire T",
    "zadd N M N M N M,zadd N M N M,zincrby N M;zrank M,zremrangebyrank 0 0,zrem M;zrange 0 1",
    "zadd gt N M,zadd gt N a N b,zadd gt N M,zadd lt N M,zadd N M,zincrby N M,zrem M,pexpire T",
    "zadd gt N M,zadd gt N a N b N c,zadd gt N M;zrank M,zadd gt N M,zrem M,del",
    "set,incrby N,sadd M,srem M M,hset M N,hincrby M N,hdel M M,zadd N M,del,del,del;hset M N,pexpire T",
};

bool is_crdt(const protocol::bucket& b) { return b.is_convergent(); }

} // namespace

crdt_clients::crdt_clients(world& w, history& h, random_stream random, const workload::options& opts)
    : w_(w), h_(h), random_(random), operations_max_(opts.operations_max), stories_(w, h, random_, opts) {
  for (size_t i = 0; i < opts.clients; ++i)
    clients_.emplace_back(w, h, opts.clients + i, random_, opts.acknowledged);
  for (auto count = random_.between(1, 3); count > 0; --count)
    if (auto mix = random_.below(std::size(crdt_mixes));
        !w.may_lack_newest_version() || crdt_mixes[mix].find("zadd gt") != 0)
      mixes_.push_back(mix);
    else
      mixes_.push_back(0); // ZADD with GT or LT would rule out a downgrade.
}

void crdt_clients::start() {
  const auto& all = w_.cluster().buckets;
  auto count = static_cast<size_t>(count_if(all, is_crdt));
  if (count == 0)
    return;
  auto pause_ms_max = 1200 * all.size() / count; // Beside other buckets, they take only their share of the run's cost.
  w_.after(std::chrono::milliseconds{random_.between(1, pause_ms_max)}, [this] {
    if (stopped_)
      return;
    burst();
    start();
  });
}

void crdt_clients::burst() {
  std::vector<bucket_id> buckets;
  for (const auto& b : w_.newest_ring().buckets)
    if (b.is_convergent())
      buckets.push_back(b.id);
  auto mix = mixes_[random_.below(mixes_.size())];
  target at{buckets[random_.below(buckets.size())], fmt::format("mix{}-{}", mix, w_.now() / std::chrono::minutes{1}),
            mix};
  used_.emplace(at.bucket, at.key);
  if (auto key = random_.one_in(4) ? stories_.begin(at.bucket) : std::nullopt)
    used_.emplace(at.bucket, *key);
  for (auto count = random_.between(1, 4); count > 0; --count) {
    auto& client = clients_[random_.below(clients_.size())];
    if (random_.one_in(4))
      client.move();
    if (w_.newest_ring().find_bucket(at.bucket)->has_sessions() && random_.one_in(8))
      client.merge_next(clients_[random_.below(clients_.size())]);
    send(client, at, random_.between(1, 3));
  }
}

void crdt_clients::send(client_connection& client, const target& at, uint64_t count) {
  w_.after(std::chrono::microseconds{random_.below(5000)}, [this, &client, at, count] {
    if (stopped_ || count == 0 || (operations_max_ != 0 && h_.operations().size() >= operations_max_))
      return;
    std::vector<client_connection::asking> together(random_.one_in(8) ? 3 : 1);
    for (auto& [request, next] : together) {
      request = random_.one_in(3) ? random_read(at) : random_write(at);
      request.bucket = at.bucket;
      request.key = at.key;
      if (request.what == client_request::kind::get && random_.one_in(5)) { // A range with only this key.
        request.is_range = true;
        request.sizes_only = false;
        request.value = protocol::range_query{{at.key, at.key + '\0', random_.one_in(2)}, 1, true}.encode();
      }
      if (random_.one_in(3)) { // Such requests succeed on both sides of a partition.
        request.write.level = protocol::quorum_level::kind::one;
        if (!request.reads_for_write() || random_.one_in(2))
          request.read = request.write;
      } else if (random_.one_in(10))
        request.read.level = protocol::quorum_level::kind::all;
      next = [](const client_reply*) {};
    }
    together.back().next = [this, &client, at, count](const client_reply*) { send(client, at, count - 1); };
    client.send(std::move(together), false);
  });
}

client_request crdt_clients::random_read(const target& at) {
  client_request r;
  auto member = argument_for("M");
  auto has = [&at](std::string_view command) { return crdt_mixes[at.mix].contains(command); };
  auto query = !has("zadd") ? "smembers" : random_.one_in(2) ? "zrange 0 1" : "zrank " + member;
  if ((has("zadd") || has("sadd")) && random_.one_in(2))
    r.value = protocol::convergent::selection{{}, false, false, false, crdt_program(at.key, query)}.encode();
  else if (random_.one_in(3))
    r.value = protocol::convergent::selection{{member}, random_.one_in(2), false, false}.encode();
  else
    r.sizes_only = random_.one_in(3);
  if (random_.one_in(8))
    r.repair = protocol::read_repair::foreground;
  return r;
}

client_request crdt_clients::random_write(const target& at) {
  auto patterns = split(crdt_mixes[at.mix], ',');
  auto pattern = patterns[random_.below(patterns.size())];
  client_request r;
  r.read_first = pattern == "set" || pattern == "del";
  r.what = !r.read_first      ? client_request::kind::amend
           : pattern == "set" ? client_request::kind::put
                              : client_request::kind::remove;
  if (pattern == "set") {
    r.value = argument_for("N");
    r.ttl_ms = random_.one_in(2) ? std::stoull(argument_for("T")) : 0;
  }
  if (r.read_first)
    return r;
  auto filled = [this](std::string_view command) {
    return joined(split(command, ' '), " ", [this](std::string_view word) { return argument_for(word); });
  };
  r.value = crdt_program(at.key, joined(split(pattern, ';'), ";", filled));
  return r;
}

std::string crdt_clients::argument_for(std::string_view placeholder) {
  constexpr uint64_t year_ms = uint64_t{365} * 24 * 3600 * 1000;
  if (placeholder == "M")
    return {static_cast<char>('a' + random_.below(4))};
  if (placeholder == "N")
    return std::to_string(++numbers_ * (random_.one_in(3) ? -1 : 1));
  if (placeholder == "T")
    return std::to_string(random_.one_in(4) ? year_ms : random_.between(1, random_.one_in(2) ? 10 : 3000));
  return std::string{placeholder};
}

void crdt_clients::read_everything() {
  auto members = w_.members();
  for (const auto& [bucket, key] : used_) {
    if (w_.newest_ring().find_bucket(bucket) == nullptr)
      continue;
    client_request r;
    r.bucket = bucket;
    r.key = key;
    r.read.level = protocol::quorum_level::kind::all;
    clients_.front().use(members[random_.below(members.size())]);
    clients_.front().send({{std::move(r), [](const client_reply*) {}}}, true);
  }
}

} // namespace crema::simulation
