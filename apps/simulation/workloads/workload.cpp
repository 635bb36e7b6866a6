#include "apps/simulation/workloads/workload.hpp"

#include "apps/simulation/workloads/leaderless_clients.hpp"
#include "protocol/modes/strong/request.hpp"

#include <utility>

namespace crema::simulation {

using protocol::dot_clock;
using std::chrono::milliseconds;

namespace {

constexpr size_t set_elements_max = 60;

} // namespace

struct workload::impl : leaderless_clients {
  using leaderless_clients::leaderless_clients;

  void loop(client& c) {
    if (stopped || (opts.operations_max != 0 && h.operations().size() >= opts.operations_max))
      return;
    uint64_t think = 0;
    if (c.burst_left > 0) {
      --c.burst_left;
      think = c.random.between(0, 30'000); // Microseconds: often several clients at a key.
    } else {
      c.burst_left = c.random.between(1, 20);
      think = c.random.between(200'000, 30'000'000);
    }
    w.after(std::chrono::microseconds{think}, [this, &c] {
      if (stopped)
        return;
      if (c.random.one_in(30))
        c.connection.move();
      act(c);
    });
  }

  /// Clients hear of a new bucket as soon as there is one, and not always that one was dropped.
  const protocol::bucket* some_bucket(client& c) const {
    const auto& all = w.cluster().buckets;
    const auto& present = w.newest_ring().buckets;
    const auto& from = all.size() > present.size() && c.random.one_in(20) ? all : present;
    std::vector<const protocol::bucket*> eventual;
    for (const auto& b : from)
      if (!b.has_primaries() && !b.is_convergent())
        eventual.push_back(&b);
    return eventual.empty() ? nullptr : eventual[c.random.below(eventual.size())];
  }

  void act(client& c) {
    const auto* found = some_bucket(c);
    if (found == nullptr)
      return loop(c);
    const auto& b = *found;
    auto lww = b.conflict == conflict_rule::lww;
    if (b.has_sessions() && c.random.one_in(8))
      c.connection.merge_next(clients[c.random.below(clients.size())].connection);
    if (c.random.one_in(12))
      return pipeline(c, {b.id, c.random.one_in(2) ? "hot" : name("r", c.random.below(8))});
    if (c.random.one_in(7))
      return series(c, b.id, c.random.between(1, 3));
    if (b.has_sessions() && c.random.one_in(4))
      return chain(c, b.id);
    if (!lww && c.random.one_in(50))
      return short_lived_batch(c, b.id, 0);
    if (c.random.one_in(12) && (lww || may_use_new_formats()))
      return sliding_session(c, {b.id, name("s", c.random.below(3))}, c.random.between(5, 25));
    auto dice = c.random.below(lww ? 6 : 9);
    switch (dice) {
    case 0:
      return delete_and_create(c, {b.id, name("d", c.random.below(4))});
    case 1:
      return expiring(c, {b.id, name("e", c.random.below(4))});
    case 2:
      return several(c, b.id);
    case 3:
      return one_register(c, {b.id, "hot"}, lww);
    case 4:
    case 5:
      return one_register(c, {b.id, name("r", c.random.below(8))}, lww);
    case 6:
      return plain(c, {b.id, name("p", c.random.below(4))});
    default:
      return grow_set(c, {b.id, set_key()}, 3);
    }
  }

  void one_register(client& c, const key_ref& where, bool lww) {
    lww                                            ? lww_register(c, where)
    : c.random.one_in(10) && may_use_new_formats() ? amend(c, where)
                                                   : with_context(c, where);
  }

  /// A new set every minute, so that none grows without end.
  std::string set_key() const {
    return name("set", static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::minutes>(w.now()).count()));
  }

  next_fn go_on(client& c) {
    return [this, &c](const client_reply*) { loop(c); };
  }

  void lww_register(client& c, const key_ref& where) {
    switch (c.random.below(10)) {
    case 0:
      return send(c, request(c, kind::remove, where), go_on(c));
    case 1:
    case 2:
    case 3:
    case 4:
      return put(c, where, c.random.one_in(10), go_on(c));
    case 5:
      return amend(c, where);
    default:
      return send(c, request(c, kind::get, where), go_on(c));
    }
  }

  /// The amendments of siblings and the tombstones of GETDEL would rule out a downgrade.
  bool may_use_new_formats() const { return !w.may_lack_newest_version(); }

  void amend(client& c, const key_ref& where) {
    if (!c.random.one_in(4) || !may_use_new_formats())
      return send(c, renewal(c, where, c.random.between(200, 60'000)), go_on(c));
    auto r = request(c, kind::amend, where);
    r.value = protocol::strong::encode({{{"getdel", where.key}}, false, {}});
    send(c, std::move(r), go_on(c));
  }

  /// Renews a short-lived value through changing nodes, and writes it anew if it is gone. An owner that misses the
  /// renewals soon holds a copy that has expired.
  void sliding_session(client& c, const key_ref& where, uint64_t steps) {
    if (steps == 0 || stopped)
      return loop(c);
    auto next = [this, &c, where, steps](const client_reply*) {
      w.after(milliseconds{c.random.between(30, 300)}, [this, &c, where, steps] {
        c.connection.move();
        sliding_session(c, where, steps - 1);
      });
    };
    if (c.random.one_in(4))
      return send(c, request(c, kind::get, where), next);
    auto ttl_ms = c.random.one_in(5) ? c.random.between(2000, 20'000) : c.random.between(200, 800);
    send(c, renewal(c, where, ttl_ms), [this, &c, where, next](const client_reply* reply) {
      if (reply == nullptr || reply->status != errc::ok || reply->written != dot{} || stopped)
        return next(reply);
      put(c, where, rule(where.bucket) == conflict_rule::siblings, next, c.random.between(200, 800));
    });
  }

  /// A register in a siblings bucket: read it, then write or remove with what was read; or with an older context, or
  /// without any.
  void with_context(client& c, const key_ref& where) {
    auto write = [this, &c, where](const dot_clock* context) {
      auto remove = context != nullptr && c.random.one_in(6);
      auto r = request(c, remove ? kind::remove : kind::put, where);
      if (!remove)
        r.value = fresh_value(c);
      if (context != nullptr)
        r.context = *context;
      send(c, std::move(r), [this, &c, where](const client_reply* reply) {
        if (reply != nullptr && reply->status == errc::ok)
          c.contexts[where] = reply->context;
        loop(c);
      });
    };
    auto known = c.contexts.find(where);
    auto dice = c.random.below(12);
    if (dice == 0)
      return write(nullptr);
    if (dice <= 3 && known != c.contexts.end()) {
      auto context = known->second;
      return write(&context);
    }
    send(c, request(c, kind::get, where), [this, &c, where, write, dice](const client_reply* reply) {
      if (reply == nullptr || reply->status != errc::ok)
        return retry(c);
      c.contexts[where] = reply->context;
      if (dice >= 9)
        return loop(c); // A reader.
      write(&reply->context);
    });
  }

  void retry(client& c) {
    w.after(milliseconds{c.random.between(1, 400)}, [this, &c] { loop(c); });
  }

  /// Reads all siblings and writes their union and one element more, with the context of the read: whatever happens
  /// meanwhile, no acknowledged element may be missing in the end.
  void grow_set(client& c, const key_ref& where, int tries) {
    send(c, request(c, kind::get, where), [this, &c, where, tries](const client_reply* reply) {
      if (reply == nullptr || reply->status != errc::ok)
        return retry(c);
      std::set<std::string> elements;
      for (const auto& v : reply->values)
        for (auto e : elements_of(v.value))
          elements.insert(std::string{e});
      if (elements.size() >= set_elements_max)
        return loop(c);
      auto r = request(c, kind::put, where);
      r.value = fresh_value(c);
      char separator = '|';
      for (const auto& e : elements) {
        r.value += separator + e;
        separator = ',';
      }
      r.context = reply->context;
      send(c, std::move(r), [this, &c, where, tries](const client_reply* written) {
        if ((written == nullptr || written->status != errc::ok) && tries > 0 && !stopped)
          return w.after(milliseconds{c.random.between(1, 400)},
                         [this, &c, where, tries] { stopped ? loop(c) : grow_set(c, where, tries - 1); });
        loop(c);
      });
    });
  }

  /// Writes more keys of one partition than a small page holds, and deletes them while a catch-up may be copying them.
  void short_lived_batch(client& c, bucket_id bucket, uint64_t step) {
    constexpr uint64_t keys = 8;
    if (step == 2 * keys || stopped)
      return loop(c);
    key_ref where{bucket, name("p{batch}", step % keys)};
    auto r = step < keys ? put_request(c, where, true) : request(c, kind::remove, where);
    r.read_first = true;
    send(c, std::move(r), [this, &c, bucket, step](const client_reply*) {
      w.after(std::chrono::milliseconds{step + 1 == keys ? c.random.below(2500) : 0},
              [this, &c, bucket, step] { short_lived_batch(c, bucket, step + 1); });
    });
  }

  /// Writes a key of a series, and may remove it again. A range read follows at once, through another node, so that it
  /// can meet an owner that lacks the last change.
  void series(client& c, bucket_id bucket, uint64_t steps) {
    if (steps == 0 || stopped)
      return loop(c);
    key_ref where{bucket, name(series_prefix, c.random.below(series_keys))};
    auto siblings = rule(bucket) == conflict_rule::siblings;
    auto read = [this, &c, bucket, steps](const client_reply*) {
      c.connection.move();
      read_pages(c, range_request(c, bucket),
                 [this, &c, bucket, steps](const client_reply*) { series(c, bucket, steps - 1); });
    };
    auto remove = [this, &c, where, siblings, read](const client_reply*) {
      auto r = request(c, kind::remove, where);
      r.read_first = siblings;
      send(c, std::move(r), read);
    };
    auto ttl_ms = c.random.one_in(5) ? c.random.between(200, 20'000) : 0;
    put(c, where, siblings && !c.random.one_in(6), c.random.one_in(2) ? next_fn{remove} : next_fn{read}, ttl_ms);
  }

  /// Plain SET and DEL of a siblings bucket: the coordinator reads first.
  void plain(client& c, const key_ref& where) {
    switch (c.random.below(5)) {
    case 0: {
      auto r = request(c, kind::remove, where);
      r.read_first = true;
      return send(c, std::move(r), go_on(c));
    }
    case 1:
    case 2:
      return put(c, where, true, go_on(c));
    default:
      return send(c, request(c, kind::get, where), go_on(c));
    }
  }

  void delete_and_create(client& c, const key_ref& where) {
    auto siblings = rule(where.bucket) == conflict_rule::siblings;
    auto remove = [this, &c, where, siblings](const next_fn& next) {
      auto r = request(c, kind::remove, where);
      r.read_first = siblings || c.random.one_in(2);
      send(c, std::move(r), next);
    };
    auto read = [this, &c, where](const client_reply*) { send(c, request(c, kind::get, where), go_on(c)); };
    if (c.random.one_in(2))
      return remove(read);
    put(c, where, siblings,
        [this, &c, remove, read](const client_reply*) { c.random.one_in(2) ? remove(read) : read(nullptr); });
  }

  void expiring(client& c, const key_ref& where) {
    if (c.random.one_in(2))
      return one_register(c, where, rule(where.bucket) == conflict_rule::lww);
    put(c, where, rule(where.bucket) == conflict_rule::siblings, go_on(c), c.random.between(200, 20'000));
  }

  /// A command over several keys, as the gateway takes it apart.
  void several(client& c, bucket_id bucket) {
    auto count = c.random.between(2, 5);
    auto left = std::make_shared<uint64_t>(count);
    auto writes = c.random.one_in(2);
    auto siblings = rule(bucket) == conflict_rule::siblings;
    auto done = [this, &c, left](const client_reply*) {
      if (--*left == 0)
        loop(c);
    };
    auto first = c.random.below(8);
    std::vector<asking> together;
    for (uint64_t i = 0; i < count; ++i) {
      key_ref where{bucket, name("m", (first + i) % 8)};
      together.push_back({writes ? put_request(c, where, siblings) : request(c, kind::get, where), done});
    }
    send_together(c, std::move(together));
  }

  /// Pipelined writes of a session, or reads of the same keys from the last to the first.
  void chain(client& c, bucket_id bucket) {
    constexpr uint64_t keys = 5;
    if (c.random.one_in(2))
      return read_backwards(c, bucket, keys);
    auto left = std::make_shared<uint64_t>(keys);
    std::vector<asking> together;
    for (uint64_t i = 0; i < keys; ++i) {
      auto r = put_request(c, {bucket, name("c", i)}, rule(bucket) == conflict_rule::siblings || c.random.one_in(10));
      if (!c.random.one_in(8))
        r.write = r.write_owners = {};
      r.seen.follows = i > 0;
      together.push_back({std::move(r), [this, &c, left](const client_reply*) { --*left == 0 ? loop(c) : void(); }});
    }
    send_together(c, std::move(together));
  }

  void read_backwards(client& c, bucket_id bucket, uint64_t keys) {
    if (keys == 0 || stopped)
      return loop(c);
    send(c, request(c, kind::get, {bucket, name("c", keys - 1)}),
         [this, &c, bucket, keys](const client_reply*) { read_backwards(c, bucket, keys - 1); });
  }

  /// Requests for one key, sent together: a coordinator gets them in one message, and deals with them in one batch.
  void pipeline(client& c, const key_ref& where) {
    auto count = c.random.between(2, 8);
    auto left = std::make_shared<uint64_t>(count);
    auto done = [this, &c, where, left](const client_reply* reply) {
      if (reply != nullptr && reply->status == errc::ok)
        c.contexts[where] = reply->context;
      if (--*left == 0)
        loop(c);
    };
    auto siblings = rule(where.bucket) == conflict_rule::siblings;
    auto known = c.contexts.find(where);
    auto writes = !siblings || known != c.contexts.end();
    std::vector<asking> together;
    for (uint64_t i = 0; i < count; ++i) {
      auto dice = c.random.below(6);
      auto what = !writes || dice < 3 ? kind::get : dice == 3 ? kind::remove : kind::put;
      auto r = request(c, what, where);
      if (what == kind::put)
        r.value = fresh_value(c);
      if (what != kind::get && siblings)
        r.context = known->second;
      together.push_back({std::move(r), done});
    }
    send_together(c, std::move(together));
  }

  conflict_rule rule(bucket_id bucket) const {
    const auto* b = find_bucket(w.cluster(), bucket);
    return b != nullptr ? b->conflict : conflict_rule::lww;
  }
};

workload::workload(world& w, history& h, random_stream random, options opts)
    : impl_(std::make_unique<impl>(w, h, random, std::move(opts))) {}
workload::~workload() = default;

void workload::start() {
  for (auto& c : impl_->clients)
    impl_->loop(c);
}

void workload::stop() { impl_->stopped = true; }

void workload::read_everything() { impl_->read_everything(); }

void workload::write_once_more(const std::string& prefix, bool times_are_ahead) {
  impl_->write_through(impl_->w.nodes_where([this](size_t n) { return impl_->w.member(n); }), prefix, times_are_ahead);
}

void workload::write_through(const std::vector<size_t>& nodes, const std::string& prefix) {
  impl_->write_through(nodes, prefix);
}

void workload::use_dropped() { impl_->use_dropped(); }

} // namespace crema::simulation
