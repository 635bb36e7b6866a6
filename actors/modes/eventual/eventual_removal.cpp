// A coordinator runs one removal of a key with many counters at a time. Other requests that remove or replace the key
// would reset the same runs, so they wait, and then read what is left.
#include "actors/modes/eventual/eventual_operation.hpp"
#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/upkeep.hpp"

#include <algorithm>

namespace crema {

/// @returns true if the request has begun to wait.
bool eventual_operation::yields_to_removal(std::string_view read) {
  constexpr size_t long_removal_bytes = size_t{16} << 10;
  auto& x = *convergent_;
  if (read.size() < long_removal_bytes || request.what == client_request::kind::get || x.removal)
    return false;
  auto wanted = protocol::convergent::selection::decode(x.selection);
  if (!wanted || !wanted->with_runs || !protocol::convergent::may_have_runs(read))
    return false;
  x.patient_until = context_.now + patience;
  x.awaits_removal = has_rival_removal();
  if (x.awaits_removal) {
    x.leader.reset();
    context_.remind(*this);
    return true;
  }
  auto& all = counts_.removals;
  all.erase(std::remove_if(all.begin(), all.end(), [](const auto& entry) { return entry.expired(); }), all.end());
  x.removal = std::make_shared<const eventual_operation*>(this);
  all.emplace_back(x.removal);
  return false;
}

bool eventual_operation::has_rival_removal() const {
  return std::any_of(counts_.removals.begin(), counts_.removals.end(), [this](const auto& entry) {
    auto held = entry.lock();
    const auto* other = held ? *held : nullptr;
    return other != nullptr && !other->answered && other->bucket->id == bucket->id && other->request.key == request.key;
  });
}

void eventual_operation::await_removal() {
  constexpr std::chrono::minutes wait_max{2};
  convergent_->patient_until = context_.now + patience;
  if (!has_rival_removal())
    read_again();
  else if (context_.now < began + wait_max)
    context_.remind(*this);
  else
    context_.reply_failure(*this, too_busy_to_plan().value());
}

} // namespace crema
