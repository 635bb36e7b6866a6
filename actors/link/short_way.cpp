#include "actors/link/short_way.hpp"

#include "actors/link/links_loop.hpp"
#include "messages/register.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman.hpp>

#include <string>

namespace crema {

namespace {

/// What a frame has before the fields of a batch: no stops on its way, no number for its type, and the name of that.
template <class Batch>
const std::string& preamble() {
  static const auto bytes = [] {
    auto name = std::string{"@<>+"} + caf::type_name<Batch>::value;
    return std::string(3, '\0') + static_cast<char>(name.size()) + name;
  }();
  return bytes;
}

/// @returns null if the broker has messages to handle, or has ended.
caf::io::basp_broker* idle_broker(caf::actor_system& system) {
  auto handle = system.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP")); // The middleman keeps it.
  auto* broker = static_cast<caf::io::basp_broker*>(caf::actor_cast<caf::abstract_actor*>(handle));
  return broker->mailbox().blocked() ? broker : nullptr;
}

template <class Batch>
bool write_frame(loop_actor& from, const caf::actor& to, Batch& batch) {
  namespace basp = caf::io::basp;
  auto& system = from.system();
  if (!from.on_loop() || !to || to->node() == system.node() || from.context() != &loop_of(system) ||
      to->getf(caf::abstract_actor::is_cleaned_up_flag)) // Its link was lost: the next one is not for it.
    return false;
  auto* broker = idle_broker(system);
  auto link = broker != nullptr ? broker->instance.tbl().lookup_direct(to->node()) : caf::none;
  if (!link)
    return false;
  from.let_peers_answer();
  basp::header header{basp::message_type::direct_message,     0,         0,
                      caf::make_message_id().integer_value(), from.id(), to.id()};
  auto fields = caf::make_callback([&batch](caf::serializer& out) {
    const auto& first = preamble<Batch>();
    return caf::error::eval([&] { return out.apply_raw(first.size(), const_cast<char*>(first.data())); },
                            [&] { return out(batch); });
  });
  basp::instance::write(from.context(), broker->get_buffer(*link), header, &fields);
  broker->flush(*link);
  return true;
}

template <class Batch>
void send_by_either_way(loop_actor& from, const caf::actor& to, Batch& batch) {
  if (!write_frame(from, to, batch))
    from.send(to, std::move(batch));
}

template <class Batch>
bool deliver_as(caf::actor_system& system, caf::io::connection_handle link, caf::actor_id from, caf::actor_id to,
                std::string_view payload) {
  const auto& first = preamble<Batch>();
  if (payload.substr(0, first.size()) != first)
    return false;
  auto* broker = idle_broker(system);
  auto peer = broker != nullptr ? broker->instance.tbl().lookup_direct(link) : caf::node_id{};
  auto sender = peer ? broker->proxies().get(peer, from) : nullptr;
  auto receiver = system.registry().get(to);
  Batch batch;
  caf::binary_deserializer in{system, payload.data() + first.size(), payload.size() - first.size()};
  if (!sender || !receiver || in(batch))
    return false;
  receiver->enqueue(caf::make_mailbox_element(std::move(sender), caf::make_message_id(), {}, std::move(batch)),
                    &loop_of(system));
  return true;
}

} // namespace

void send_batch(loop_actor& from, const caf::actor& to, replica_batch batch) { send_by_either_way(from, to, batch); }
void send_batch(loop_actor& from, const caf::actor& to, answer_batch batch) { send_by_either_way(from, to, batch); }
void send_batch(loop_actor& from, const caf::actor& to, log_batch batch) { send_by_either_way(from, to, batch); }

bool deliver_batch(caf::actor_system& system, caf::io::connection_handle link, caf::actor_id from, caf::actor_id to,
                   std::string_view payload) {
  return deliver_as<replica_batch>(system, link, from, to, payload) ||
         deliver_as<answer_batch>(system, link, from, to, payload) ||
         deliver_as<log_batch>(system, link, from, to, payload);
}

} // namespace crema
