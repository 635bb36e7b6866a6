#include "apps/simulation/workloads/crdt_stories.hpp"

#include "apps/simulation/checkers/crdt_promises.hpp"
#include "apps/simulation/checkers/crdt_state.hpp"
#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "base/text.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

constexpr uint64_t story_resets = 20;

} // namespace

std::string crdt_program(const std::string& key, std::string_view text) {
  protocol::strong::request all;
  for (auto command : split(text, ';')) {
    auto words = split(command, ' ');
    auto& args = all.commands.emplace_back(words.begin(), words.end());
    args.insert(args.begin() + 1, key);
    if (commands::hyperloglog_sketch source; args[0] == "pfmerge" && source.add(args[2]))
      args[2] = source.encode();
  }
  all.transaction = all.commands.size() > 1;
  return protocol::strong::encode(all);
}

std::optional<std::string> crdt_stories::begin(bucket_id bucket) {
  using crdt_story::cart, crdt_story::limiter, crdt_story::sketch, crdt_story::burst, crdt_story::record;
  constexpr std::string_view plots[] = {cart,    cart,   cart,  cart,   limiter, limiter,
                                        limiter, sketch, burst, record, "resets"};
  if (!all_use_periods())
    return std::nullopt;
  auto plot = plots[random_.below(std::size(plots))];
  // ZADD with GT or LT rules out a downgrade, and an older dot source counts no causal burst.
  if (w_.may_lack_newest_version() &&
      (plot == record || (plot == burst && w_.newest_ring().find_bucket(bucket)->has_sessions())))
    return std::nullopt;
  auto& s = stories_.emplace_back(
      story{bucket, fmt::format("{}{}", plot, stories_.size()), random_.between(100, 3000), new_client()});
  if (plot == cart)
    send(s.owner, s, fmt::format("hset first 1;pexpire {}", s.ttl_ms), [this, &s](const client_reply*) {
      renew(s, random_.below(6));
      invite_visitors(s);
    });
  else if (plot == limiter || plot == sketch || plot == record)
    invite_visitors(s);
  else if (plot == burst)
    send_burst(s);
  else
    count_and_reset(s);
  return s.key;
}

bool crdt_stories::all_use_periods() const {
  const auto& rings = w_.rings();
  auto first = std::find_if(rings.begin(), rings.end(), [](const auto& x) { return x.ring->uses_periods(); });
  return first != rings.end() &&
         w_.nodes_where([&](size_t n) { return w_.present(n) && w_.epoch(n) < first->ring->epoch; }).empty();
}

client_connection& crdt_stories::new_client() {
  return clients_.emplace_back(w_, h_, 2 * options_.clients + clients_.size(), random_, options_.acknowledged);
}

void crdt_stories::send(client_connection& client, const story& s, std::string_view text,
                        client_connection::next_fn next) {
  if (stopped_ || (options_.operations_max != 0 && h_.operations().size() >= options_.operations_max))
    return;
  client_request r;
  r.bucket = s.bucket;
  r.key = s.key;
  if (!text.empty()) {
    r.what = client_request::kind::amend;
    r.value = crdt_program(s.key, text);
  }
  if (&client != &s.owner && !random_.one_in(3))
    r.read.level = r.write.level = protocol::quorum_level::kind::one;
  client.send({{std::move(r), std::move(next)}}, false);
}

/// In the end the cart becomes permanent, lasts for a year, or is left to expire.
void crdt_stories::renew(story& s, uint64_t times) {
  w_.after(std::chrono::milliseconds{random_.between(s.ttl_ms / 4, s.ttl_ms)}, [this, &s, times] {
    if (times > 0)
      send(s.owner, s, fmt::format("pexpire {}", s.ttl_ms),
           [this, &s, times](const client_reply*) { renew(s, times - 1); });
    else if (!random_.one_in(3))
      send(s.owner, s, random_.one_in(2) ? "persist" : "pexpire 31536000000", [](const client_reply*) {});
  });
}

/// Each visitor has a new session. Half of them come together with the previous one.
void crdt_stories::invite_visitors(const story& s) {
  constexpr uint64_t visitors = 24;
  for (uint64_t i = 0, at_ms = 0; i < visitors; ++i) {
    at_ms += random_.below(random_.one_in(2) ? 3 : s.ttl_ms);
    w_.after(std::chrono::milliseconds{at_ms}, [this, &s, i] {
      send(new_client(), s, random_.one_in(3) ? "" : visit(s, i), [](const client_reply*) {});
    });
  }
}

std::string crdt_stories::visit(const story& s, uint64_t number) {
  if (is_key_of(s.key, crdt_story::sketch))
    return fmt::format("{} e{}", random_.one_in(3) ? "pfmerge" : "pfadd", number);
  if (is_key_of(s.key, crdt_story::record))
    return fmt::format("zadd {0} {1} {0}", random_.one_in(2) ? "gt" : "lt", random_.below(1000));
  if (is_key_of(s.key, crdt_story::cart))
    return random_.one_in(4) ? fmt::format("hdel f{}", random_.below(number + 1))
                             : fmt::format("{} f{} 1;pexpiretime", random_.one_in(2) ? "hset" : "hincrby", number);
  auto expire = fmt::format("pexpire {}", s.ttl_ms);
  if (random_.one_in(3))
    return random_.one_in(2) ? "get;del" : expire;
  return fmt::format("incrby {};{}", uint64_t{1} << number, random_.one_in(4) ? expire : "pexpiretime");
}

void crdt_stories::send_burst(const story& s) {
  constexpr uint64_t visitors = 16;
  auto members = w_.members();
  auto busy = members[random_.below(members.size())];
  for (uint64_t i = 0; i < visitors; ++i)
    w_.after(std::chrono::microseconds{random_.below(2000)}, [this, &s, i, busy] {
      auto& client = new_client();
      if (!random_.one_in(3))
        client.use(busy);
      send(client, s, fmt::format("incrby {}{}", uint64_t{1} << i, random_.one_in(3) ? ";pexpiretime" : ""),
           [](const client_reply*) {});
    });
}

/// The story ends at the first request that fails.
void crdt_stories::count_and_reset(story& s) {
  if (s.written.size() == 2 * story_resets)
    return check_size(s);
  send(s.owner, s, s.written.size() % 2 == 0 ? "incrby 1" : "del", [this, &s](const client_reply* reply) {
    if (reply != nullptr && reply->status == errc::ok && s.written.add(reply->written))
      w_.after(std::chrono::milliseconds{1}, [this, &s] { count_and_reset(s); });
  });
}

/// Each dot source may leave its last runs, and a replica that lacks some of the writes may keep more.
void crdt_stories::check_size(const story& s) {
  constexpr auto runs_max = story_resets * 3 / 4;
  vnode_id vnode{s.bucket, protocol::partition_of(s.key, w_.cluster().partitions)};
  for (auto node : w_.nodes_where([this](size_t n) { return w_.running(n); }))
    for (const auto& x : vnodes_of(*w_.store(node))) {
      if (!(x.id == vnode) || !x.clock.covers(s.written))
        continue;
      auto state = crdt_state::decode(stored_object(*w_.store(node), x.place, s.key).value_or(""));
      if (state && state->runs.size() > runs_max)
        w_.report({"size follows content",
                   fmt::format("{} holds {} runs of {} after {} resets", w_.cluster().nodes[node].name,
                               state->runs.size(), s.key, story_resets),
                   w_.now()});
    }
}

} // namespace crema::simulation
