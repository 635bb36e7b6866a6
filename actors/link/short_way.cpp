#include "actors/link/short_way.hpp"

#include "actors/link/batch_frame.hpp"
#include "actors/link/wide_scribe.hpp"
#include "messages/register.hpp"

namespace crema {

namespace {

template <class Batch>
void send_by_either_way(loop_actor& from, const caf::actor& to, Batch& batch) {
  auto* receiver = caf::actor_cast<caf::actor_control_block*>(to);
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

bool deliver_batch(links_loop& loop, wide_scribe& link, protocol::basp_gate::actors between, std::string_view payload) {
  auto ends = loop.routes().ends_of(link, between);
  return ends.receiver && (deliver_as<replica_batch>(loop, ends, payload) ||
                           deliver_as<answer_batch>(loop, ends, payload) || deliver_as<log_batch>(loop, ends, payload));
}

} // namespace crema
