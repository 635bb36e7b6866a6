#include "apps/simulation/workloads/lock_clients.hpp"

#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema::simulation {

namespace strong = protocol::strong;
using std::chrono::milliseconds;

namespace {

constexpr const char* key = "lock";

} // namespace

lock_clients::lock_clients(world& w, random_stream random, hooks h) : w_(w), random_(random), hooks_(std::move(h)) {
  for (const auto& b : w.cluster().buckets)
    if (b.has_primaries() && keeps_its_keys(b.id) && b.durability == durability::fsync)
      clients_.push_back({b.id});
}

void lock_clients::start() {
  for (auto& c : clients_)
    go_on(c);
}

/// It looks just after the lock has expired, before the primary has removed it by itself.
void lock_clients::go_on(client& c) {
  sim_time pause = milliseconds{random_.between(200, 4000)};
  auto watches = !c.held.empty() && w_.now() < c.expires && c.expires < w_.now() + pause;
  w_.after(watches ? c.expires - w_.now() : pause, [this, &c, watches] {
    if (stopped_)
      return;
    if (c.held.empty() && random_.one_in(3))
      return acquire(c);
    !watches&& random_.one_in(4) ? list(c) : read(c);
  });
}

void lock_clients::acquire(client& c) {
  auto value = fmt::format("lock-{}", ++locks_);
  milliseconds ttl{random_.one_in(2) ? random_.between(500, 5000) : random_.between(20'000, 40'000)};
  send(c, {"SET", key, value, "NX", "PX", std::to_string(ttl.count())},
       [this, &c, value, ttl, invoked = w_.now()](const strong::reply& r) {
         if (r.text != "OK")
           return;
         c.held = value;
         c.safe_until = invoked + ttl - clocks_apart;
         c.expires = w_.now() + ttl;
       });
}

void lock_clients::read(client& c) {
  send(c, {"GET", key}, [this, &c](const strong::reply& r) { saw(c, r.text); });
}

/// A page that covers the key and does not name it shows that the lock is gone.
void lock_clients::list(client& c) {
  auto command = random_.one_in(2) ? strong::internal::page(random_.one_in(2) ? "" : "loc")
                                   : strong::internal::range(range_of_pattern("loc*"), 3, 0);
  send(c, command, [this, &c](const strong::reply& r) {
    auto covers = r.items.at(0).what == strong::reply::kind::nil || r.items[0].text >= key;
    if (covers && std::none_of(r.items.begin() + 1, r.items.end(), [](const auto& x) { return x.text == key; }))
      saw(c, "");
  });
}

void lock_clients::saw(client& c, const std::string& value) {
  if (c.gone.contains(value))
    w_.report({"expired keys stay expired", fmt::format("{} was seen gone, and is back", value), w_.now()});
  if (c.held.empty() || value == c.held)
    return;
  if (w_.now() < c.safe_until && !hooks_.most_clocks_were_touched())
    w_.report({"locks last for their time",
               fmt::format("{} is gone, and was to last until {}", c.held, show(c.expires)), w_.now()});
  c.gone.insert(std::exchange(c.held, {}));
  hooks_.found_expired();
}

void lock_clients::send(client& c, strong::arguments command, reply_fn then) {
  strong::request what{{std::move(command)}, false, {}};
  client_request r;
  r.what = client_request::kind::run;
  r.bucket = c.bucket;
  r.key = key;
  r.value = strong::encode(what);
  r.read_only = strong::read_only(what);
  auto answered = [this, &c, then = std::move(then)](const client_reply& reply) {
    auto said = reply.values.empty() ? std::nullopt : strong::decode_reply(reply.values.front().value);
    w_.after({}, [this, &c, then, said] { // Not from within an actor: faults may strike.
      if (said && said->what != strong::reply::kind::error)
        then(*said);
      go_on(c);
    });
  };
  if (!w_.submit(random_.below(w_.nodes()), std::move(r), answered, [this, &c] { go_on(c); }))
    go_on(c);
}

} // namespace crema::simulation
