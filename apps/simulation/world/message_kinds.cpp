#include "apps/simulation/world/message_kinds.hpp"

#include "messages/peer.hpp"
#include "messages/register.hpp"
#include "protocol/modes/strong/transactions/transaction_message.hpp"

namespace crema::simulation {

namespace {

message_kind kind_of_message(const protocol::strong::transaction_message& m) {
  using step = protocol::strong::transaction_message::kind;
  static const std::map<step, message_kind> by_step{
      {step::lock, message_kind::lock},       {step::granted, message_kind::granted},
      {step::prepare, message_kind::prepare}, {step::confirm, message_kind::confirm},
      {step::vote, message_kind::vote},       {step::commit, message_kind::decision},
      {step::abort, message_kind::decision},  {step::resolved, message_kind::resolved},
      {step::ask, message_kind::ask}};
  return value_or(by_step, m.what, message_kind::other);
}

message_kind kind_of_message(const protocol::strong::log_message& m) {
  using step = protocol::strong::log_message::kind;
  if (auto inner = transaction_in(m))
    return kind_of_message(*inner);
  if (m.what == step::copy_batch || m.what == step::copy_answer)
    return message_kind::copy;
  if (m.what == step::entries || m.what == step::states)
    return message_kind::entries;
  return m.what == step::taken ? message_kind::taken : message_kind::other;
}

message_kind kind_of_message(const replica_op& op) {
  switch (op.what) {
  case replica_op::kind::apply:
    return message_kind::apply;
  case replica_op::kind::run:
    return message_kind::run;
  case replica_op::kind::round_read:
    return message_kind::round_read;
  case replica_op::kind::get:
  case replica_op::kind::digest:
  case replica_op::kind::outline:
  case replica_op::kind::range:
    return message_kind::read;
  default:
    return op.gives() ? message_kind::put : message_kind::other;
  }
}

message_kind kind_of_message(const caf::message& m) {
  if (m.match_elements<replica_batch>() && !m.get_as<replica_batch>(0).ops.empty())
    return kind_of_message(m.get_as<replica_batch>(0).ops.front());
  if (m.match_elements<answer_batch>())
    return message_kind::answer;
  if (m.match_elements<ring_message>())
    return message_kind::agreement;
  if (m.match_elements<page_message>() || m.match_elements<fill_page>())
    return message_kind::sync_page;
  return m.match_elements<sync_state>() ? message_kind::sync_report : message_kind::other;
}

} // namespace

std::vector<message_part> parts_of(const caf::message& whole) {
  std::vector<message_part> parts;
  if (whole.match_elements<log_batch>()) {
    const auto& batch = whole.get_as<log_batch>(0);
    protocol::byte_reader in{batch.messages};
    protocol::strong::log_message m;
    for (auto count = in.varint(); count > 0 && read_message(in, m); --count) // A piece begins with 0.
      parts.push_back({kind_of_message(m), caf::make_message(log_batch{batch.version, batch.epoch, batch.from,
                                                                       encode_as_batch(m.vnode, m)})});
  }
  if (parts.empty())
    parts.push_back({kind_of_message(whole), whole});
  return parts;
}

} // namespace crema::simulation
