#include "actors/link/batch_pieces.hpp"

#include "actors/link/fast_path.hpp"
#include "base/large_buffer.hpp"

#include <algorithm>

namespace crema {

namespace {

template <class Batch>
std::string write_for_pieces(Batch& x) {
  std::string head;
  protocol::byte_writer out{head};
  out.u8(1);
  out.varint(x.epoch);
  if constexpr (std::is_same_v<Batch, replica_batch>)
    out.u64(static_cast<uint64_t>(x.heard));
  return head + encode(batch_items(x), x.version);
}

template <class Batch>
bool read_joined(std::string_view bytes, Batch& x) {
  protocol::byte_reader in{bytes};
  in.u8();
  x.epoch = in.varint();
  if constexpr (std::is_same_v<Batch, replica_batch>) {
    auto packed = static_cast<int64_t>(in.u64());
    x.heard = x.heard > 0 ? x.heard : packed; // The last piece may have renewed it.
  }
  return in.ok() && decode(in.rest(), batch_items(x), x.version);
}

} // namespace

template <class Out, class In>
void batch_pieces<Out, In>::send(loop_actor& self, const node_env& env, const caf::actor& to, node_id node, Out batch,
                                 size_t bytes, std::optional<uint64_t> renewable) {
  const auto* known = find(to);
  if (bytes <= env.pages.piece_bytes && (known == nullptr || known->outgoing.empty()))
    return send_batch(self, to, std::move(batch));
  auto& x = open(env, to, node, batch.version);
  if (renewable)
    x.renewable.emplace(x.added, *renewable);
  ++x.added;
  x.outgoing.add({0, write_for_pieces(batch)});
}

template <class Out, class In>
void batch_pieces<Out, In>::send_due(loop_actor& self, const node_env& env, channel& x, const renew_fn& renew) {
  std::map<uint64_t, int64_t> heard; // By the number of the batch.
  for (auto [number, request] : x.renewable)
    heard[number] = renew(x.node, request);
  auto now = env.own_time();
  for (auto number = x.first_unsent(); auto next = x.outgoing.take(now); number = x.first_unsent())
    send_piece(self, env, x, std::move(next->bytes), heard[number]);
  env.shared.write().condition.count_backlog(x.node, x.outgoing.take_backlog_bytes());
  x.renewable.erase(x.renewable.begin(), x.renewable.lower_bound(x.first_unsent()));
}

template <class Out, class In>
void batch_pieces<Out, In>::flush(loop_actor& self, const node_env& env, const renew_fn& renew) {
  if (channels_.empty())
    return;
  auto now = env.own_time();
  channels_.remove_if([&](const channel& x) { return now > x.used + protocol::pieces_unused_max; });
  for (auto& x : channels_) {
    send_due(self, env, x, renew);
    if (!x.outgoing.is_delivering(now))
      x.hold.reset();
    else if (std::is_same_v<Out, answer_batch> && !x.hold)
      x.hold = env.shared.write().awaited.locked()->hold_for_answers(x.node);
  }
}

template <class Out, class In>
bool batch_pieces<Out, In>::receive(loop_actor& self, const node_env& env, In& batch) {
  auto& items = batch_items(batch);
  if (items.empty() || items.front().what != decltype(items.front().what)::piece || !env.speaks.include(batch.version))
    return true;
  auto& from = open(env, caf::actor_cast<caf::actor>(self.current_sender()), batch.from, batch.version);
  auto& bytes = items.front().data;
  if (bytes == protocol::piece_receipt) {
    from.outgoing.on_receipt(from.used, std::chrono::microseconds{env.wall_micros()});
    return false;
  }
  if (protocol::is_piece(bytes))
    send_piece(self, env, from, protocol::piece_receipt);
  auto whole = from.incoming.add(std::move(bytes));
  if (!whole)
    return false;
  auto decodes = read_joined(*whole, batch);
  if (!decodes)
    env.log->error("{} sent pieces of a batch that does not decode", env.name_of(batch.from));
  return decodes;
}

template <class Out, class In>
bool batch_pieces<Out, In>::is_piece_of_large(In& batch) {
  const auto& items = batch_items(batch);
  return !items.empty() && items.front().what == decltype(items.front().what)::piece &&
         protocol::whole_size_of(items.front().data) >= off_lane_bytes();
}

template <class Out, class In>
auto batch_pieces<Out, In>::find(const caf::actor& peer) -> channel* {
  auto found = std::find_if(channels_.begin(), channels_.end(), [&peer](const channel& x) { return x.peer == peer; });
  return found != channels_.end() ? &*found : nullptr;
}

template <class Out, class In>
auto batch_pieces<Out, In>::open(const node_env& env, const caf::actor& peer, node_id node, uint16_t version)
    -> channel& {
  auto* x = find(peer);
  if (x == nullptr)
    x = &channels_.emplace_back(channel{peer, node, version, {env.pages.piece_bytes, true}});
  x->peer = peer; // An equal handle of an earlier connection leads nowhere.
  x->used = env.own_time();
  return *x;
}

template <class Out, class In>
void batch_pieces<Out, In>::send_piece(loop_actor& self, const node_env& env, const channel& to, std::string bytes,
                                       [[maybe_unused]] int64_t heard) {
  Out carrier;
  if constexpr (std::is_same_v<Out, replica_batch>)
    carrier.heard = heard;
  carrier.version = to.version;
  carrier.from = env.self;
  auto& item = batch_items(carrier).emplace_back();
  item.what = decltype(item.what)::piece;
  std::string& data = item.data;
  data = std::move(bytes);
  send_batch(self, to.peer, std::move(carrier));
}

template class batch_pieces<replica_batch, answer_batch>;
template class batch_pieces<answer_batch, replica_batch>;

} // namespace crema
