#include "gateway/dispatch/primary_line.hpp"

#include "gateway/dispatch/requester.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::gateway::resp {

namespace {

constexpr size_t batch_bytes_max = size_t{512} << 10;

} // namespace

void primary_line::send_ready(requester& requests) {
  auto& sent = requests.in_flight();
  auto may_leave = [&sent](const batched_command& x) {
    return x.within != batched_command::scope::slot ? !sent.has_locks() : !sent.conflicts(sent.at(x.sequence));
  };
  auto first = waiting_.begin();
  while (first != waiting_.end() && may_leave(*first)) {
    auto bytes = first->bytes();
    auto joins = [&](const batched_command& x) {
      auto has_one_slot = x.within == batched_command::scope::slot || x.within == batched_command::scope::ordered_slot;
      return x.batch_size_max == first->batch_size_max && x.bucket == first->bucket &&
             (!has_one_slot || protocol::slot_of(x.key) == protocol::slot_of(first->key)) && may_leave(x) &&
             (bytes += x.bytes()) <= batch_bytes_max;
    };
    auto end = std::find_if_not(first + 1, first + std::min(waiting_.end() - first, first->batch_size_max), joins);
    send(first, end, requests);
    first = end;
  }
  waiting_.erase(waiting_.begin(), first);
}

void primary_line::send(batch::iterator first, batch::iterator end, requester& requests) {
  auto sequence = first->sequence;
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = first->bucket;
  request.pipelined = static_cast<uint16_t>(end - first);
  request.read_only = std::all_of(first, end, [](const batched_command& x) { return x.follower_read; });
  request.needs_outcome = std::any_of(first, end, [](const batched_command& x) { return x.pops; });
  request.crosses = first->crosses || std::any_of(first + 1, end, [first](const batched_command& x) {
                      return x.crosses || (x.within == batched_command::scope::bucket &&
                                           protocol::slot_of(x.key) != protocol::slot_of(first->key));
                    });
  for (auto x = first; x != end; ++x) {
    requests.in_flight().lock(requests.in_flight().at(x->sequence));
    if (x->script)
      request.scripts.push_back(x->script);
  }
  if (end - first == 1) {
    request.key = std::move(first->key);
    request.value = std::move(first->request);
  } else {
    auto& all = in_flight_[sequence] = {std::make_move_iterator(first), std::make_move_iterator(end)};
    std::vector<std::string_view> encoded(all.size());
    std::transform(all.begin(), all.end(), encoded.begin(), [](const auto& x) { return std::string_view{x.request}; });
    request.key = all.front().key;
    request.value = protocol::strong::encode_together(encoded);
  }
  requests.send({sequence, 0}, std::move(request), false);
}

bool primary_line::take_batch_reply(uint64_t sequence, client_reply& reply, requester& requests) {
  auto found = in_flight_.extract(sequence);
  if (!found)
    return false;
  auto& all = found.mapped();
  auto encoded = reply.values.empty() ? std::string{} : std::move(reply.values.front().value);
  auto answers = protocol::strong::items_of_array(encoded);
  if (reply.status == errc::ok && answers.size() != all.size()) {
    if (requests.abandoned())
      return true;
    // The primary changed nothing, because of one command or of the size or duration of all. Each is sent alone now.
    // Commits across partitions are dear, so such a batch is first tried in quarters.
    auto quarter = static_cast<std::ptrdiff_t>(all.size() + 3) / 4;
    for (auto& x : all) {
      x.batch_size_max = x.within == batched_command::scope::bucket ? quarter : 1;
      requests.in_flight().unlock(requests.in_flight().at(x.sequence));
    }
    waiting_.insert(waiting_.begin(), std::make_move_iterator(all.begin()), std::make_move_iterator(all.end()));
    return true;
  }
  for (size_t i = 0; i < all.size(); ++i) {
    reply.values.resize(reply.status == errc::ok ? 1 : 0);
    if (reply.status == errc::ok)
      reply.values.front().value = answers[i];
    requests.complete({all[i].sequence, 0}, reply);
  }
  return true;
}

} // namespace crema::gateway::resp
