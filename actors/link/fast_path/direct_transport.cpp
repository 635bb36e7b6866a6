#include "actors/link/fast_path/direct_transport.hpp"

#include "actors/link/fast_path/batch_frame.hpp"
#include "actors/link/fast_path/lane_socket.hpp"
#include "actors/link/wide_scribe.hpp"
#include "messages/register.hpp"

namespace crema {

namespace {

/// On the thread of the lane.
template <class Batch>
void send_from_lane(links_loop& lane, const caf::actor& from, const caf::actor& to, Batch& batch) {
  auto& own_links = direct_transport::of(lane).own_links;
  auto link = own_links.find(to->ctrl()->node());
  if (link == own_links.end() || has_ended(*to->ctrl()))
    return caf::send_as(from, to, std::move(batch));
  append_frame(link->second->output(), {from.id(), to.id()}, batch);
}

/// Also while the actor is away: by CAF's link the batch could overtake others, or be overtaken.
template <class Batch>
void send_by_lane(loop_actor& from, const caf::actor& to, Batch& batch) {
  auto& lane = *from.loop();
  from.let_peers_answer();
  if (from.running_loop() != nullptr)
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
  auto* loop = from.running_loop();
  auto* link = loop != nullptr && receiver != nullptr ? direct_transport::of(*loop).routes.link_to(*receiver) : nullptr;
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

std::unique_ptr<fast_path> make_fast_path(links_loop& loop) { return std::make_unique<direct_transport>(loop); }

void direct_transport::send(loop_actor& from, const caf::actor& to, replica_batch& batch) {
  send_by_either_way(from, to, batch);
}

void direct_transport::send(loop_actor& from, const caf::actor& to, answer_batch& batch) {
  send_by_either_way(from, to, batch);
}

void direct_transport::send(loop_actor& from, const caf::actor& to, log_batch& batch) {
  send_by_either_way(from, to, batch);
}

bool direct_transport::deliver(wide_scribe& link, protocol::basp_gate::actors between, std::string_view payload) {
  auto ends = routes.ends_of(link, between);
  return ends.receiver && deliver_batch(loop_, std::move(ends), payload);
}

void direct_transport::flush() {
  for (auto x = own_links.begin(); x != own_links.end();)
    (x++)->second->send(); // A socket that fails removes itself.
}

bool deliver_batch(links_loop& loop, short_routes::ends ends, std::string_view payload) {
  return deliver_as<replica_batch>(loop, ends, payload) || deliver_as<answer_batch>(loop, ends, payload) ||
         deliver_as<log_batch>(loop, ends, payload);
}

} // namespace crema
