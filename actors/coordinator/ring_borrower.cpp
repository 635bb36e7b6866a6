#include "actors/coordinator/ring_borrower.hpp"

#include "protocol/ring/ring_encoding.hpp"

namespace crema {

void ring_borrower::on_tick(const node_env& env, const request_peers& nodes, protocol::monotonic now,
                            const std::function<void(node_id, const ring_message&)>& ask) {
  constexpr std::chrono::milliseconds pause{500};
  if (now < next_question_)
    return;
  next_question_ = now + pause;
  if (env.shared->condition.fault().why.empty())
    return;
  ring_message question;
  question.from = env.self;
  question.set(ring_note::borrowed_ring);
  question.number = nodes.ring().epoch;
  for (const auto& member : nodes.ring().members) {
    question.version = nodes[member.id].version;
    if (nodes[member.id].epoch > nodes.ring().epoch)
      ask(member.id, question);
  }
}

protocol::ring_ptr ring_borrower::ring_in(const node_env& env, const ring_message& answer, uint64_t epoch) {
  if (!env.speaks.include(answer.version) || !answer.is(ring_note::borrowed_ring) || answer.number <= epoch)
    return nullptr;
  auto ring = protocol::decode_ring(answer.value);
  if (!ring) {
    env.log->error("{} sent a ring that does not decode", env.name_of(answer.from));
    return nullptr;
  }
  env.shared.write().later_names.learn(*ring);
  return std::make_shared<const protocol::ring>(std::move(*ring));
}

} // namespace crema
