#include "gateway/context/node_statistics.hpp"

namespace crema::gateway::resp {

namespace {

void add(command_totals& sum, const command_counts& x, int64_t sign = 1) {
  auto factor = static_cast<uint64_t>(sign);
  sum.calls += factor * x.calls.get();
  sum.failed += factor * x.failed.get();
  sum.rejected += factor * x.rejected.get();
  sum.micros += factor * x.micros.get();
  for (size_t i = 0; i < sum.took.size(); ++i)
    sum.took[i] += factor * x.took[i].get();
}

} // namespace

node_statistics::node_statistics(size_t threads) : at_reset_(every_command().size()) {
  threads_.reserve(threads);
  for (size_t i = 0; i < threads; ++i)
    threads_.push_back(std::make_unique<statistics>(every_command().size()));
}

uint64_t node_statistics::total(counter statistics::* field) const {
  uint64_t sum = 0;
  for (const auto& one : threads_)
    sum += ((*one).*field).get();
  return sum;
}

uint64_t node_statistics::per_second(pace statistics::* field, uint64_t now_us) const {
  uint64_t sum = 0;
  for (const auto& one : threads_)
    sum += ((*one).*field).per_second(now_us);
  return sum;
}

command_totals node_statistics::total_of(const command& x) const {
  command_totals sum;
  for (const auto& one : threads_)
    add(sum, one->by_command[x.number]);
  return sum;
}

command_totals node_statistics::recent_of(const command& x) const {
  auto sum = total_of(x);
  add(sum, at_reset_.by_command[x.number], -1);
  return sum;
}

std::map<std::string, uint64_t, std::less<>> node_statistics::recent_errors() const {
  std::map<std::string, uint64_t, std::less<>> sum;
  for (const auto& one : threads_)
    one->by_error.add_to(sum);
  return sum;
}

times_by_bucket node_statistics::all_times() const {
  times_by_bucket sum;
  for (const auto& one : threads_)
    one->by_bucket.add_to(sum);
  return sum;
}

error_counts::by_command node_statistics::all_errors() const {
  error_counts::by_command sum;
  for (const auto& one : threads_)
    one->by_error.add_to(sum);
  return sum;
}

void node_statistics::reset(node_facts& facts) {
  static constexpr counter statistics::* fields[] = {
      &statistics::commands, &statistics::requests,  &statistics::batches,
      &statistics::errors,   &statistics::found,     &statistics::missing,
      &statistics::bytes_in, &statistics::bytes_out, &statistics::slow_clients};
  for (auto field : fields)
    (at_reset_.*field).set(total(field));
  expired_at_reset = facts.expired_keys();
  evicted_at_reset = facts.evicted_keys();
  expired_fields_at_reset = facts.expired_fields();
  for (const auto& x : every_command()) {
    auto sum = total_of(x);
    auto& before = at_reset_.by_command[x.number];
    before.calls.set(sum.calls);
    before.failed.set(sum.failed);
    before.rejected.set(sum.rejected);
    before.micros.set(sum.micros);
    for (size_t i = 0; i < sum.took.size(); ++i)
      before.took[i].set(sum.took[i]);
  }
  for (auto& one : threads_)
    one->by_error.clear();
}

} // namespace crema::gateway::resp
