#include "actors/link/fast_path/short_way.hpp"

#include "actors/link/fast_path/batch_frame.hpp"
#include "actors/link/fast_path/lane_socket.hpp"
#include "actors/link/wide_scribe.hpp"
#include "messages/register.hpp"

namespace crema {

namespace {

/// On the thread of the lane.
template <class Batch>
void send_from_lane(links_loop& lane, const caf::actor& from, const caf::actor& to, Batch& batch) {
  auto link = lane.own_links().find(to->ctrl()->node());
  if (link == lane.own_links().end() || has_ended(*to->ctrl()))
    return caf::send_as(from, to, std::move(batch));
  append_frame(link->second->output(), {from.id(), to.id()}, batch);
}

/// Also while the actor is away: by CAF's link the batch could overtake others, or be overtaken.
template <class Batch>
void send_by_lane(loop_actor& from, const caf::actor& to, Batch& batch) {
  auto& lane = *from.loop();
  from.let_peers_answer();
  if (from.on_loop())
    return send_from_lane(lane, &from, to, batch);
  lane.post([&lane, sender = caf::actor{&from}, to, later = std::move(batch)]() mutable {
    send_from_lane(lane, sender, to, later);
  });
}

template <class Batch>
void send_by_either_way(loop_actor& from, const caf::actor& to, Batch& batch) {
  auto* receiver = caf::actor_cast<caf::actor_control_block*>(to);
  auto has_own_thread = from.loop() != nullptr && from.loop() != &loop_of(from.system());
  if (has_own_thread && receiver != nullptr && receiver->node() != from.ctrl()->node())
    return send_by_lane(from, to, batch);
  auto* link = from.on_loop() && receiver != nullptr ? from.loop()->routes().link_to(*receiver) : nullptr;
  if (link == nullptr)
    return from.send(to, std::move(batch));
  from.let_peers_answer();
  append_frame(link->wr_buf(), {from.id(), receiver->id()}, batch);
  link->flush();
}

template <class Batch>
bool deliver_as(links_loop& loop, short_routes::ends& ends, std::string_view payload) {
  Batch batch;
  if (!read_payload(payload, batch))
    return false;
  auto message = caf::make_mailbox_element(std::move(ends.sender), caf::make_message_id(), {}, std::move(batch));
  ends.receiver->get()->enqueue(std::move(message), &loop);
  return true;
}

} // namespace

void send_batch(loop_actor& from, const caf::actor& to, replica_batch batch) { send_by_either_way(from, to, batch); }
void send_batch(loop_actor& from, const caf::actor& to, answer_batch batch) { send_by_either_way(from, to, batch); }
void send_batch(loop_actor& from, const caf::actor& to, log_batch batch) { send_by_either_way(from, to, batch); }

bool deliver_batch(links_loop& loop, short_routes::ends ends, std::string_view payload) {
  return deliver_as<replica_batch>(loop, ends, payload) || deliver_as<answer_batch>(loop, ends, payload) ||
         deliver_as<log_batch>(loop, ends, payload);
}

} // namespace crema
