// The clients of eventual and causal buckets, and the requests that they can send. workload.cpp decides what they do.
#pragma once

#include "apps/simulation/workloads/client_connection.hpp"
#include "apps/simulation/workloads/workload.hpp"

#include <deque>
#include <map>
#include <set>

namespace crema::simulation {

struct leaderless_clients {
  using kind = client_request::kind;
  using next_fn = client_connection::next_fn;
  using asking = client_connection::asking;
  static constexpr const char* series_prefix = "{t}";
  static constexpr uint64_t series_keys = 7;

  struct key_ref {
    bucket_id bucket;
    std::string key;
    friend bool operator<(const key_ref& a, const key_ref& b) {
      return std::tie(a.bucket, a.key) < std::tie(b.bucket, b.key);
    }
  };
  struct client {
    client(world& w, history& h, size_t number, random_stream r, const workload::options& opts)
        : index(number), random(r), connection(w, h, number, random, opts.acknowledged) {}

    size_t index;
    random_stream random;
    client_connection connection;
    uint64_t writes = 0;
    uint64_t burst_left = 0;
    std::map<key_ref, protocol::dot_clock> contexts; // The last one seen of a key; may be stale by the time it is used.
  };

  leaderless_clients(world& world, history& history, random_stream random, workload::options o);

  static std::string name(std::string_view prefix, uint64_t i) { return std::string{prefix} + std::to_string(i); }
  protocol::quorum_level level(client& c) const;
  std::string fresh_value(client& c) const;
  /// A request with random quorums.
  client_request request(client& c, kind what, const key_ref& where) const;
  client_request put_request(client& c, const key_ref& where, bool read_first, uint64_t ttl_ms = 0) const;
  /// GETEX, with a deadline that no other request has.
  client_request renewal(client& c, const key_ref& where, uint64_t ttl_ms);
  client_request range_request(client& c, bucket_id bucket) const;

  /// Submits `r` on the client's connection. `next` is called exactly once: with the reply, or with null.
  void send(client& c, client_request r, next_fn next, bool must_succeed = false);
  /// Submits all of them at once, as a pipeline does.
  void send_together(client& c, std::vector<asking> together, bool must_succeed = false);
  void put(client& c, const key_ref& where, bool read_first, next_fn next, uint64_t ttl_ms = 0);
  /// Follows the cursor to the end of the range, or to the first failure.
  void read_pages(client& c, const client_request& r, const next_fn& done, bool must_succeed = false);

  // As in the class workload.
  void read_everything();
  void write_through(const std::vector<size_t>& nodes, const std::string& prefix, bool times_are_ahead = false);
  void use_dropped();

  world& w;
  history& h;
  workload::options opts;
  std::deque<client> clients; // Callbacks refer to them, so they must not move.
  std::set<key_ref> used;
  std::set<uint64_t> moments; // At which clients had values expire.
  bool stopped = false;
};

} // namespace crema::simulation
