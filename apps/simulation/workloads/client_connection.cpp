#include "apps/simulation/workloads/client_connection.hpp"

#include "apps/simulation/checkers/needless_waits.hpp"
#include "apps/simulation/checkers/range_parts.hpp"
#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "protocol/convergent/object.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::simulation {

namespace {

/// True if a vnode holds the key with the removal of writes that it lacks.
bool is_removed_ahead(const world& w, vnode_id vnode, const std::string& key) {
  for (size_t n = 0; n < w.nodes() && w.removed_ahead_at(key) != sim_time{}; ++n)
    if (auto store = w.store(n))
      for (auto place : {vnode, other_place(vnode)})
        if (auto seen = protocol::convergent::context_of(store->get(place, key).object.value_or(""));
            seen && !seen->empty())
          for (const auto& x : vnodes_of(*store))
            if (x.place == place && !x.clock.covers(*seen))
              return true;
  return false;
}

} // namespace

client_connection::client_connection(world& w, history& h, size_t client, random_stream& random,
                                     std::function<void(size_t node)> acknowledged)
    : w_(w), h_(h), client_(client), random_(random), acknowledged_(std::move(acknowledged)), node_(some_node()) {}

void client_connection::send(std::vector<asking> together, bool must_succeed) {
  if (!w_.running(node_)) { // The connection is refused, so no operation takes place.
    node_ = some_node();
    for (auto& a : together)
      a.next(nullptr);
    return;
  }
  auto node = node_;
  std::vector<waiting> all;
  std::vector<world::submission> batch;
  for (auto& a : together) {
    std::optional<size_t> merged_client;
    if (!must_succeed) { // The writes that the session has seen may be lost.
      merged_client = merge_session(a.request);
      take_session(a.request);
    }
    all.push_back(invoke(a.request, std::move(a.next), must_succeed, merged_client));
    batch.push_back(submission_of(all.back(), std::move(a.request)));
  }
  if (!w_.submit_together(node, std::move(batch))) {
    for (const auto& x : all) {
      h_.lose(x.operation, w_.now(), w_.time_ms(node));
      x.answer(nullptr);
    }
    return;
  }
  if (!must_succeed)
    for (const auto& x : all)
      lose_patience(x);
}

void client_connection::move() {
  ++life_;
  node_ = some_node();
}

size_t client_connection::some_node() {
  auto present = w_.present_nodes();
  return present[random_.below(present.size())];
}

client_connection::waiting client_connection::invoke(const client_request& r, next_fn next, bool must_succeed,
                                                     std::optional<size_t> merged_client) {
  operation op;
  op.client = client_;
  op.node = node_;
  op.request = r;
  op.in_session = !must_succeed && in_session(r);
  op.merged_client = merged_client;
  op.must_succeed = must_succeed;
  op.has_wider_context = is_removed_ahead(w_, vnode_of(r), r.key);
  op.invoked = w_.now();
  op.wall_invoked = w_.time_ms(node_);
  auto open = std::make_shared<bool>(true);
  return {h_.invoke(std::move(op)), open, [open, next = std::move(next)](const client_reply* reply) {
            if (std::exchange(*open, false))
              next(reply);
          }};
}

world::submission client_connection::submission_of(const waiting& x, client_request r) {
  auto node = node_;
  auto index = x.operation;
  auto able = r.what == client_request::kind::get && !r.is_range ? able_to_serve(w_, vnode_of(r), r) : able_owners{};
  return {std::move(r),
          [this, index, node, able, answer = x.answer](const client_reply& reply) {
            check_refusal(w_, able, h_[index], reply);
            h_.complete(index, reply, w_.now(), w_.time_ms(node));
            if (w_.removed_ahead_at(h_[index].request.key) >= h_[index].invoked)
              h_.widen_context(index);
            if (h_[index].in_session)
              for (const auto* past : {&reply.past, &reply.shown})
                session_.take(reply.latest, *past);
            trace(index);
            if (h_[index].request.is_range && reply.status == errc::ok)
              record_page(index);
            if (h_[index].acknowledged() && acknowledged_)
              acknowledged_(node);
            answer(&reply);
          },
          [this, index, node, life = life_, answer = x.answer] {
            h_.lose(index, w_.now(), w_.time_ms(node));
            trace(index);
            if (life_ == life)
              move();
            answer(nullptr);
          }};
}

void client_connection::record_page(size_t operation) {
  auto is_convergent = find_bucket(w_.cluster(), h_[operation].request.bucket)->is_convergent();
  if (auto fault = add_range_parts(h_, operation, !is_convergent); !fault.empty())
    w_.report({"keys are listed in order", describe(h_[operation], w_.cluster()) + ": " + fault, w_.now()});
}

/// The client usually waits longer than a request takes, and sometimes shorter.
void client_connection::lose_patience(const waiting& x) {
  auto patience = random_.one_in(20) ? random_.between(5, 500) : random_.between(1500, 6000);
  w_.after(std::chrono::milliseconds{patience}, [this, x, life = life_] {
    if (!*x.open)
      return;
    if (life_ == life)
      move();
    x.answer(nullptr);
  });
}

/// Adds the session to the request as the gateway does (causal_session.hpp). Sometimes a token carries it there.
void client_connection::take_session(client_request& r) {
  if (!in_session(r) || r.seen.follows)
    return;
  auto reads = r.what == client_request::kind::get;
  if (random_.one_in(8)) {
    carry_session();
    r.seen.pause_ms = reads ? 8 : 0; // As a part of an MGET whose keys keep changing.
  }
  auto& seen = session_.seen();
  w_.settle(node_, seen);
  r.seen.latest = session_.latest();
  if (!reads)
    r.seen.past = session_.encoded_past();
  r.seen.of_key = (r.is_range ? seen.excerpt_of_prefix(vnode_of(r), r.key) : seen.excerpt(vnode_of(r), r.key)).encode();
}

void client_connection::carry_session() {
  if (auto resumed = resume_token_of(*this))
    session_ = std::move(*resumed);
}

/// @returns the client whose session was merged before this request, if any.
std::optional<size_t> client_connection::merge_session(const client_request& r) {
  if (to_merge_ == nullptr || !in_session(r) || r.seen.follows)
    return std::nullopt;
  auto& other = *std::exchange(to_merge_, nullptr);
  auto resumed = resume_token_of(other);
  if (!resumed)
    return std::nullopt;
  session_.merge(*resumed);
  w_.trace(fmt::format("client {} merges the session of client {}", client_, other.client_));
  return other.client_;
}

std::optional<protocol::causal::session> client_connection::resume_token_of(client_connection& client) {
  std::string why;
  auto here = w_.founding(node_);
  auto token = client.session_.token({"simulated", 0, client.founding_});
  auto resumed = protocol::causal::session::resume({"simulated", 0, here}, token, why);
  if (!resumed)
    w_.report({"token refused", "a token of this cluster is said to be " + why, w_.now()});
  founding_ = here != 0 ? here : founding_;
  return resumed;
}

bool client_connection::in_session(const client_request& r) const {
  const auto* b = find_bucket(w_.cluster(), r.bucket);
  return b != nullptr && b->has_sessions();
}

vnode_id client_connection::vnode_of(const client_request& r) const {
  return {r.bucket, protocol::partition_of(r.key, w_.cluster().partitions)};
}

void client_connection::trace(size_t operation) { w_.trace(describe(h_[operation], w_.cluster())); }

} // namespace crema::simulation
