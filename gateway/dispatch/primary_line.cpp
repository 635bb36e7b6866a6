#include "gateway/dispatch/primary_line.hpp"

#include "gateway/dispatch/requester.hpp"
#include "messages/line_request.hpp"

#include <utility>

namespace crema::gateway::resp {

bool primary_line::take_batch_reply(uint64_t sequence, const client_reply& reply) {
  client_reply share;
  share.explained = reply.explained;
  share.hot_key = reply.hot_key;
  share_ = &share;
  auto encoded = reply.values.empty() ? std::string_view{} : reply.values.front().value;
  auto is_batch = reply.status == errc::ok ? line_.take_reply(sequence, encoded, *this)
                                           : line_.take_reply(sequence, unexpected{reply.to_failure()}, *this);
  share_ = nullptr;
  return is_batch;
}

void primary_line::set_in_flight(uint64_t sequence, bool is_in_flight) {
  if (auto& sent = requests_.in_flight(); !requests_.abandoned())
    is_in_flight ? sent.lock(sent.at(sequence)) : sent.unlock(sent.at(sequence));
}

bool primary_line::has_any_in_flight() const { return requests_.in_flight().has_locks(); }

bool primary_line::conflicts(uint64_t sequence) const {
  return requests_.in_flight().conflicts(requests_.in_flight().at(sequence));
}

void primary_line::send(protocol::line_request&& x) {
  auto sequence = x.sequence;
  requests_.send({sequence, 0}, request_for(std::move(x)), false);
}

void primary_line::answer(uint64_t sequence, const result<std::string_view>& told) {
  share_->values.resize(told ? 1 : 0);
  if (told)
    share_->values.front().value = *told;
  else
    share_->set_failure(told.error());
  requests_.complete({sequence, 0}, *share_);
}

} // namespace crema::gateway::resp
