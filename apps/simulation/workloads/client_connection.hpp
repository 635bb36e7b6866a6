// The connection of one simulated client of eventual and causal buckets. It records each request in the history,
// carries the causal session from node to node, and reconnects when a node fails or an answer takes too long.
#pragma once

#include "apps/simulation/checkers/history.hpp"
#include "protocol/modes/causal/session.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace crema::simulation {

class client_connection {
public:
  /// Called exactly once: with the reply, or with null if the request was refused, lost or given up.
  using next_fn = std::function<void(const client_reply*)>;
  struct asking {
    client_request request;
    next_fn next;
  };

  /// @param random belongs to the client and must outlive the connection.
  /// @param acknowledged is called for each write that a node acknowledged. May be empty.
  client_connection(world& w, history& h, size_t client, random_stream& random,
                    std::function<void(size_t node)> acknowledged);

  /// Submits all requests at once, as a pipeline does.
  /// @param must_succeed such requests are outside the session, and the client waits for them without a limit.
  void send(std::vector<asking> together, bool must_succeed);
  /// Opens a new connection to some node.
  void move();
  void use(size_t node) { node_ = node; }
  /// Resumes the session from a token of the last node that could tell its cluster from others.
  void carry_session();
  /// Merges the token of `other` into the session when the next request of the session is sent.
  void merge_next(client_connection& other) { to_merge_ = &other; }
  size_t node() const { return node_; }
  /// Clients know of new members soon, and of removed ones for as long as those run.
  size_t some_node();

private:
  struct waiting {
    size_t operation;           // Its index in the history.
    std::shared_ptr<bool> open; // The client still waits.
    next_fn answer;             // Passes on only the first call.
  };

  waiting invoke(const client_request& r, next_fn next, bool must_succeed, std::optional<size_t> merged_client);
  world::submission submission_of(const waiting& x, client_request r);
  void record_page(size_t operation);
  void lose_patience(const waiting& x);
  std::optional<size_t> merge_session(const client_request& r);
  std::optional<protocol::causal::session> resume_token_of(client_connection& client);
  void take_session(client_request& r);
  bool in_session(const client_request& r) const;
  vnode_id vnode_of(const client_request& r) const;
  void trace(size_t operation);

  world& w_;
  history& h_;
  size_t client_;
  random_stream& random_;
  std::function<void(size_t node)> acknowledged_;
  size_t node_;
  uint64_t life_ = 0; // Counts the connections. The failure of an earlier one does not move the client again.
  protocol::causal::session session_;
  uint64_t founding_ = 0; // The cluster that the session's tokens name.
  client_connection* to_merge_ = nullptr;
};

} // namespace crema::simulation
