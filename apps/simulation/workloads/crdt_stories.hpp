// Short uses of one crdt key each, in which a read tells which writes it contains (checkers/crdt_promises.hpp).
// Visitors come to any node, and mostly ask one replica, so they are also served where a renewal was missed.
//
//   cart     one client slides the expiry, and visitors add and remove fields of their own
//   limiter  visitors add a bit of their own, set the expiry, and delete the key
//   sketch   visitors add or merge elements into a HyperLogLog
//   burst    visitors add a bit of their own at the same time, many of them at one node
//   record   visitors raise one score with ZADD GT, and lower another with ZADD LT
//   resets   one client increments and deletes a counter many times, and the replicas must stay small
#pragma once

#include "apps/simulation/workloads/client_connection.hpp"
#include "apps/simulation/workloads/workload.hpp"

#include <deque>

namespace crema::simulation {

/// Encodes commands without their key, such as "incrby 1;pexpire 50". Several are a transaction.
std::string crdt_program(const std::string& key, std::string_view text);

class crdt_stories {
public:
  /// @param random must outlive the stories.
  crdt_stories(world& w, history& h, random_stream& random, workload::options opts)
      : w_(w), h_(h), random_(random), options_(std::move(opts)) {}

  /// @returns the key of a new story, or nothing while some node may not use expiry periods yet.
  std::optional<std::string> begin(bucket_id bucket);
  void stop() { stopped_ = true; }

private:
  struct story {
    bucket_id bucket;
    std::string key;
    uint64_t ttl_ms;
    client_connection& owner;
    protocol::dot_clock written{}; // By the owner of a counter.
  };

  bool all_use_periods() const;
  client_connection& new_client();
  /// @param text empty for a read.
  void send(client_connection& client, const story& s, std::string_view text, client_connection::next_fn next);
  void renew(story& s, uint64_t times);
  void invite_visitors(const story& s);
  std::string visit(const story& s, uint64_t number);
  void send_burst(const story& s);
  void count_and_reset(story& s);
  void check_size(const story& s);

  world& w_;
  history& h_;
  random_stream& random_;
  workload::options options_;
  std::deque<client_connection> clients_;
  std::deque<story> stories_;
  bool stopped_ = false;
};

} // namespace crema::simulation
