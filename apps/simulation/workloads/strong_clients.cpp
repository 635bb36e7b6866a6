#include "apps/simulation/workloads/strong_clients.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

#include <set>
#include <utility>

namespace crema::simulation {

namespace strong = protocol::strong;
using std::chrono::milliseconds;

namespace {

/// A command, and what its reply says of the key.
struct asked {
  enum class tells : uint8_t { nothing, list, count, counted, done, range };
  strong::arguments command;
  tells what = tells::nothing;
  size_t key = 0; ///< Its place among those of the step.
};

/// @returns false if the step did not take place, as far as the reply says.
bool note(const asked& a, const strong::reply& r, ordered_step& step) {
  using tells = asked::tells;
  switch (a.what) {
  case tells::list:
    step.keys[a.key].list = r.text; // Empty: there is none.
    step.keys[a.key].before = length_of(r.text);
    return true;
  case tells::count:
    step.keys[a.key].before = r.text.empty() ? 0 : std::stoull(r.text);
    return true;
  case tells::counted:
    step.keys[a.key].before = static_cast<uint64_t>(r.number) - 1;
    return true;
  case tells::range: // It tells nothing of the keys behind the end of its page.
    for (size_t i = 0; i < step.keys.size(); ++i) {
      auto key = step.keys[i].key.substr(step.keys[i].key.find('/') + 1);
      if (auto value = value_in_range(a.command, r, key))
        note({{}, key.back() == 'n' ? tells::count : tells::list, i}, *value, step);
    }
    return true;
  case tells::done: // KV.CAS and SET NX.
    return r.number == 1 || r.text == "OK";
  default:
    return true;
  }
}

} // namespace

struct strong_clients::impl {
  struct client {
    size_t index = 0;
    random_stream random{0};
    size_t node = 0;
    uint64_t elements = 0;
    uint64_t burst_left = 0;
  };
  struct where {
    bucket_id bucket;
    std::string tag; // Of the keys of one slot.
  };
  /// @param reply null: there was none.
  using done_fn = std::function<void(const ordered_step& step, const strong::reply* reply)>;
  struct sending {
    where at;
    ordered_step step;
    std::vector<asked> all;
    std::vector<strong::watched_key> watched{};
    std::optional<std::string> only_if{}; // The first key held this.
    bool must_succeed = false;
  };

  impl(world& world, const fault_log& log, random_stream r, size_t count)
      : w(world), faults(log), random(r), clients(count) {
    for (const auto& b : w.cluster().buckets)
      if (b.has_primaries() && keeps_its_keys(b.id))
        buckets.push_back(b.id);
    for (size_t i = 0; i < clients.size(); ++i) {
      clients[i].index = 100 + i; // Apart from those of other buckets.
      clients[i].random = random.split();
      move(clients[i]);
    }
  }

  void move(client& c) {
    std::vector<size_t> present;
    for (size_t n = 0; n < w.nodes(); ++n)
      if (w.present(n))
        present.push_back(n);
    c.node = present[c.random.below(present.size())];
  }

  // -- One step -------------------------------------------------------------------------------------------------------

  /// The commands are one transaction, or one command alone. `done` is called exactly once.
  void send(client& c, sending x, done_fn done) {
    x.step.client = c.index;
    x.step.node = c.node;
    x.step.invoked = w.now();
    x.step.must_succeed = x.must_succeed;
    client_request r;
    r.what = client_request::kind::run;
    r.bucket = x.at.bucket;
    r.key = x.step.keys.front().key;
    strong::request what;
    for (const auto& a : x.all)
      what.commands.push_back(a.command);
    what.transaction = x.all.size() > 1 || !x.watched.empty();
    what.watched = x.watched;
    r.value = strong::encode(what);
    r.read_only = strong::read_only(what);
    for (auto& k : x.step.keys) {
      used.insert({x.at.bucket, k.key});
      k.key = fmt::format("{}/{}", x.at.bucket, k.key); // Two buckets have keys of one name.
    }
    auto index = steps.size();
    steps.push_back(x.step);
    buckets_of_steps.push_back(x.at.bucket);
    auto open = std::make_shared<bool>(true);
    auto end = [this, index, open, done = std::move(done)](const strong::reply* reply) {
      if (std::exchange(*open, false))
        done(ordered_step{steps[index]}, reply);
    };
    auto must_succeed = x.must_succeed;
    auto answered = [this, index, x = std::move(x), transaction = what.transaction, end](const client_reply& reply) {
      auto decoded = reply.values.empty() ? std::nullopt : strong::decode_reply(reply.values.front().value);
      auto good = reply.status == errc::ok && decoded && decoded->what != strong::reply::kind::error;
      if (good)
        on_reply(steps[index], x, transaction, *decoded);
      else
        steps[index].error = decoded ? decoded->text : reply.error;
      w.trace(describe(steps[index]));
      end(good ? &*decoded : nullptr);
    };
    auto lost = [this, &c, index, end] {
      steps[index].error = "the connection was lost";
      move(c);
      end(nullptr);
    };
    if (!w.submit(c.node, std::move(r), answered, lost)) {
      steps[index].keys.clear(); // Refused: nothing happened.
      steps[index].error = "the node does not run";
      move(c);
      return end(nullptr);
    }
    if (must_succeed)
      return;
    auto patience = c.random.one_in(20) ? c.random.between(5, 500) : c.random.between(1500, 6000);
    w.after(milliseconds{patience}, [this, &c, open, end] {
      if (*open)
        move(c);
      end(nullptr);
    });
  }

  void on_reply(ordered_step& step, const sending& x, bool transaction, const strong::reply& reply) {
    step.answered = w.now();
    auto took_place = !transaction || reply.what == strong::reply::kind::array; // Else a watched key had changed.
    for (size_t i = 0; i < x.all.size() && took_place; ++i)
      took_place = note(x.all[i], transaction ? reply.items[i] : reply, step);
    if (!took_place) {
      step.keys.clear();
    } else if (x.only_if) {
      step.keys.front().list = x.only_if;
      step.keys.front().before = length_of(*x.only_if);
    }
    if (took_place && !step.element.empty())
      check_copies(w, faults, x.at.bucket, x.all.front().command.at(1), step.element);
  }

  std::string describe(const ordered_step& x) const {
    return simulation::describe(x, [this](size_t n) { return w.cluster().nodes[n].name; });
  }

  // -- What they do ---------------------------------------------------------------------------------------------------

  void loop(client& c) {
    if (stopped)
      return;
    uint64_t think = 0;
    if (c.burst_left > 0) {
      --c.burst_left;
      think = c.random.between(0, 30'000); // Microseconds: often several clients at a key.
    } else {
      c.burst_left = c.random.between(1, 20);
      think = c.random.between(200'000, 30'000'000);
    }
    w.after(pause_amid_sharding(w, std::chrono::microseconds{think}), [this, &c] {
      if (stopped)
        return;
      if (c.random.one_in(30))
        move(c);
      act(c);
    });
  }

  /// New lists every minute, so that none grows without end.
  where some_place(client& c) const {
    auto minute = std::chrono::duration_cast<std::chrono::minutes>(w.now()).count();
    return {buckets[c.random.below(buckets.size())], fmt::format("{{{}-{}}}", minute, c.random.below(3))};
  }

  static touched_key list_of(const where& at, char which, bool changed) { return {at.tag + which, changed, {}, {}}; }

  void act(client& c) {
    auto at = some_place(c);
    auto go_on = [this, &c](const ordered_step&, const strong::reply*) { loop(c); };
    auto which = c.random.one_in(3) ? 'b' : 'a';
    switch (c.random.below(10)) {
    case 0:
    case 1:
      return send(c, reading(at, which), go_on);
    case 2:
      return send(c, counting(at, !c.random.one_in(3)), go_on);
    case 3:
    case 4:
      return send(c, several(c, at, true), go_on);
    case 5:
      return send(c, c.random.one_in(3) ? several(c, at, false) : ranging(c, at), go_on);
    case 6:
      return send(c, reading(at, which), [=, this, &c](const ordered_step& x, const strong::reply* reply) {
        reply != nullptr ? send(c, comparing(c, at, which, *x.keys.front().list), go_on) : loop(c);
      });
    case 7:
      return send(c, watching(at, which), [=, this, &c](const ordered_step& x, const strong::reply* reply) {
        if (reply == nullptr)
          return loop(c);
        send(c, setting(c, at, which, *x.keys.front().list, reply->items.front().items.front().text), go_on);
      });
    default:
      return send(c, appending(c, at, which), go_on);
    }
  }

  static touched_key key_of(const where& at, char which, bool changed) { return {at.tag + which, changed, {}, {}}; }
  static std::string fresh_element(client& c) { return fmt::format("c{}-{}", c.index, ++c.elements); }

  static sending reading(const where& at, char which) {
    sending x{at, {}, {}};
    x.step.keys = {key_of(at, which, false)};
    x.all = {{{"GET", x.step.keys[0].key}, asked::tells::list}};
    return x;
  }

  static sending counting(const where& at, bool changes) {
    sending x{at, {}, {}};
    x.step.keys = {key_of(at, 'n', changes)};
    x.all = {{{changes ? "INCR" : "GET", x.step.keys[0].key}, changes ? asked::tells::counted : asked::tells::count}};
    return x;
  }

  static sending appending(client& c, const where& at, char which) {
    sending x{at, {}, {}};
    x.step.element = fresh_element(c);
    x.step.keys = {key_of(at, which, true)};
    const auto& key = x.step.keys[0].key;
    x.all = {{{"GET", key}, asked::tells::list}, {{"APPEND", key, x.step.element + ","}}};
    return x;
  }

  /// Both lists and the counter at one moment.
  static sending several(client& c, const where& at, bool changes) {
    sending x{at, {}, {}};
    if (changes)
      x.step.element = fresh_element(c);
    for (size_t i = 0; i < 2; ++i) {
      x.step.keys.push_back(key_of(at, i == 0 ? 'a' : 'b', changes));
      x.all.push_back({{"GET", x.step.keys[i].key}, asked::tells::list, i});
      if (changes)
        x.all.push_back({{"APPEND", x.step.keys[i].key, x.step.element + ","}});
    }
    auto counts = counting(at, changes);
    counts.all[0].key = 2;
    x.step.keys.push_back(counts.step.keys[0]);
    x.all.push_back(counts.all[0]);
    return x;
  }

  /// The same in one range read.
  static sending ranging(client& c, const where& at) {
    auto x = several(c, at, false);
    x.all = {{range_command({at.tag, at.tag + 'z', c.random.one_in(2)}, c.random.between(2, 4)), asked::tells::range}};
    return x;
  }

  static sending comparing(client& c, const where& at, char which, const std::string& old) {
    auto x = appending(c, at, which);
    const auto& key = x.step.keys[0].key;
    auto next = old + x.step.element + ",";
    x.all = {{old.empty() ? strong::arguments{"SET", key, next, "NX"} : strong::arguments{"KV.CAS", key, old, next},
              asked::tells::done}};
    x.only_if = old;
    return x;
  }

  /// WATCH, GET; then MULTI, SET, EXEC.
  static sending watching(const where& at, char which) {
    auto x = reading(at, which);
    x.all.insert(x.all.begin(), {strong::internal::watch({x.step.keys[0].key})});
    return x;
  }
  static sending setting(client& c, const where& at, char which, const std::string& old, const std::string& version) {
    auto x = appending(c, at, which);
    const auto& key = x.step.keys[0].key;
    x.all = {{{"SET", key, old + x.step.element + ","}}};
    x.watched = {{key, version}};
    x.only_if = old;
    return x;
  }

  world& w;
  const fault_log& faults;
  random_stream random;
  std::vector<bucket_id> buckets;
  std::vector<client> clients;
  std::vector<ordered_step> steps;
  std::vector<bucket_id> buckets_of_steps;
  std::set<std::pair<bucket_id, std::string>> used;
  bool stopped = false;
};

strong_clients::strong_clients(world& w, const fault_log& faults, random_stream random, size_t clients)
    : impl_(std::make_unique<impl>(w, faults, random, clients)) {}
strong_clients::~strong_clients() = default;

void strong_clients::start() {
  if (impl_->buckets.empty())
    return;
  for (auto& c : impl_->clients)
    impl_->loop(c);
}

void strong_clients::stop() { impl_->stopped = true; }

void strong_clients::use_everything(const std::vector<size_t>& nodes) {
  auto& c = impl_->clients.front();
  auto next = nodes.begin();
  auto send = [&](impl::sending x) {
    c.node = *next;
    if (++next == nodes.end())
      next = nodes.begin();
    x.must_succeed = true;
    impl_->send(c, std::move(x), [](const ordered_step&, const strong::reply*) {});
  };
  for (auto bucket : impl_->buckets)
    for (size_t i = 0; i < nodes.size(); ++i)
      send(impl::appending(c, {bucket, "last"}, 'a'));
  for (const auto& [bucket, key] : std::set<std::pair<bucket_id, std::string>>{impl_->used}) {
    impl::where at{bucket, key.substr(0, key.size() - 1)};
    send(key.back() == 'n' ? impl::counting(at, false) : impl::reading(at, key.back()));
  }
}

std::vector<ordered_step> strong_clients::steps() const {
  auto steps = impl_->steps;
  for (auto bucket : impl_->buckets) {
    auto from = may_forget_from(impl_->w, impl_->faults, bucket);
    for (size_t i = 0; from && i < steps.size(); ++i) {
      auto& x = steps[i];
      if (impl_->buckets_of_steps[i] != bucket || x.answered.value_or(*from) < *from)
        continue;
      x.read_later = false;
      for (auto& k : x.keys) // As if there had been no reply.
        k = {k.key, k.changed, {}, {}};
    }
  }
  return steps;
}

} // namespace crema::simulation
