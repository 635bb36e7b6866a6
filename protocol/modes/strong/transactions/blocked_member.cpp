#include "protocol/modes/strong/transactions/blocked_member.hpp"

namespace crema::protocol::strong {

blocked_member::blocked_member(remote_waiter waiter, const commands::blocked_on& wait, fetched_records& records)
    : ticket_(waiter.ticket) {
  if (!wait.retry_args.empty())
    waiter.command = wait.retry_args;
  registration_ = {ticket_.order, wait.timeout_ms, {}, waiter.command};
  std::map<partition_id, std::vector<std::string>> keys{{records.home().partition, {}}};
  for (const auto& key : wait.keys)
    keys[records.home().partition_of(key)].push_back(key);
  for (auto& [at, own] : keys) {
    waiter.wait = commands::blocked_on{std::move(own), 0, wait.interest, wait.ends_on_removal};
    records.enter(at, waiter);
  }
}

reply blocked_member::to_reply(const fetched_records& records) const {
  auto told = registration_;
  for (const auto& [at, generations] : records.participants()) {
    auto own = generations.find(ticket_);
    if (own != generations.end() && at == records.home().partition)
      told.generation = own->second;
    else if (own != generations.end())
      told.elsewhere.emplace_back(at, own->second);
  }
  return told.to_reply();
}

} // namespace crema::protocol::strong
