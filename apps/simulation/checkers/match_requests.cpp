// Finds the request of each write and the write of each acknowledged request, and reports those that do not fit.
#include "apps/simulation/checkers/check_renewals.hpp"
#include "apps/simulation/checkers/model.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

/// True if the write replaces all of its request's context, and beyond that no value that was still there.
bool has_context_of(const key_model& k, const operation& op, const write_record& w) {
  protocol::dot_clock asked = op.request.context.value_or(protocol::dot_clock{});
  if (op.request.begins_with_read() && !op.request.context) {
    if (op.result != outcome::ok)
      return true; // The result of its read is unknown.
    asked = op.context;
    asked.remove(w.id);
  }
  // A client cannot have seen later writes of the dot source than this one (protocol/data/vnode.cpp).
  if (asked.highest(w.id.replica) >= w.id.counter) {
    protocol::dot_clock later;
    later.add(protocol::dot_range{w.id.replica, w.id.counter, protocol::counter_max});
    asked.subtract(later);
  }
  auto is_unseen_value = [&](const write_record& x) {
    auto is_earlier = [&](size_t j) { return k.writes[j].id != w.id && k.writes[j].at <= w.at; };
    return w.replaces.contains(x.id) && !asked.contains(x.id) && !x.remove && !x.closed && !x.may_expire() &&
           none_of(x.replaced_by, is_earlier);
  };
  return w.replaces.covers(asked) && none_of(k.writes, is_unseen_value);
}

/// @returns why the write does not fit the request, or an empty text if it does.
std::string difference(const key_model& k, const operation& op, const write_record& w, conflict_rule rule,
                       bool clocks_right) {
  if (op.result == outcome::not_done)
    return fmt::format("the request was refused ({}), and yet it was written", to_string(op.status));
  if (w.at < op.invoked)
    return "it was written before it was asked for";
  if ((op.request.ttl_ms == 0) != (w.expires_at == 0))
    return fmt::format("it was to live for {} ms and expires at {}", op.request.ttl_ms, w.expires_at);
  // Its life begins between the request and the write.
  auto latest = op.wall_invoked + milliseconds_of(w.at - op.invoked) + 1;
  auto begins = w.expires_at - op.request.ttl_ms;
  if (w.expires_at != 0 && clocks_right && (begins < op.wall_invoked || begins > latest))
    return fmt::format("it was to live for {} ms and expires {} ms after the request", op.request.ttl_ms,
                       static_cast<int64_t>(w.expires_at - op.wall_invoked));
  if (rule == conflict_rule::siblings && !has_context_of(k, op, w))
    return "it leaves out a part of its context, or replaces a value that its client has not seen";
  return {};
}

} // namespace

bool may_leave_nothing(const key_model& k, const write_record& w, sim_time until) {
  return any_of(k.writes, [&](const write_record& x) {
    return !x.is_older(w) && x.at <= until && (x.remove || x.expires_at != 0);
  });
}

bool may_be_of(const evidence& e, const key_model& k, const operation& op, const write_record& w) {
  if (!w.remove || w.is_amendment() || w.at < op.invoked || (op.result == outcome::ok && w.at > op.completed))
    return false;
  if (e.bucket(k.bucket).conflict == conflict_rule::lww)
    return true;
  return (op.result != outcome::ok || op.context.contains(w.id)) && has_context_of(k, op, w);
}

namespace {

/// The deadline names the request, because no two ask for the same one. The tombstone of a GETDEL has no name.
void find_request_of_amendment(const evidence& e, const key_model& k, write_record& w, findings& out) {
  auto is_request = [&](size_t i) {
    const auto& op = e.operations[i];
    if (op.result == outcome::ok || op.result == outcome::not_done)
      return op.written == w.id;
    return op.invoked <= w.at && (w.expires_at == op.request.expires_at || w.expires_at == 0);
  };
  auto has_value = [&w](const write_record& x) { return x.id == w.amends.id && x.value == w.value; };
  const auto* found = first_where(k.amending, is_request);
  // While a member runs an older release, a removal is an amendment that expires at once.
  auto may_have_removed = [&](size_t i) {
    const auto& op = e.operations[i];
    return op.result != outcome::ok && op.invoked <= w.at &&
           w.expires_at <=
               std::max(op.wall_invoked + milliseconds_of(w.at - op.invoked) + 1, e.faults.highest_wall_ms({}, w.at));
  };
  auto may_be_removal = !w.remove && any_of(k.amending, may_have_removed);
  if ((found == nullptr && !may_be_removal) || (!w.remove && none_of(k.writes, has_value)))
    out.push_back({"writes are what was asked for",
                   fmt::format("{}: no client asked for the amendment {}", name_of(k, e), name_of(w, e)), w.at});
  else if (found != nullptr && w.expires_at == e.operations[*found].request.expires_at && w.expires_at != 0)
    w.operation = *found;
}

/// Was there a reason to write `first` once more, as `second`: a write that was there, and newer?
bool beaten_between(const key_model& k, const write_record& first, const write_record& second) {
  return any_of(k.writes, [&](const write_record& w) {
    return w.at <= second.at && first.is_older(w) && w.time < second.time && w.id != second.id;
  });
}

} // namespace

void model::assign(const evidence& e, key_model& k, findings& out) {
  auto rule = e.bucket(k.bucket).conflict;
  std::map<size_t, size_t> written; // Operation -> its write, the second of two.
  std::map<size_t, int> times;      // How often it was written again.
  for (size_t i = 0; i < k.writes.size(); ++i) {
    auto& w = k.writes[i];
    if (w.is_amendment())
      find_request_of_amendment(e, k, w, out);
    if (w.remove || w.is_amendment())
      continue;
    auto op = e.operations.writer_of(w.value);
    if (op == history::none || e.operations[op].request.key != k.key || e.operations[op].request.bucket != k.bucket) {
      out.push_back({"nothing invented", fmt::format("{}: no client wrote {}", name_of(k, e), name_of(w, e)), w.at});
      continue;
    }
    w.operation = op;
    auto [earlier, first] = written.emplace(op, i);
    if (!first && (times[op]++ > 0 || rule != conflict_rule::lww || !beaten_between(k, k.writes[earlier->second], w)))
      out.push_back({"one write per request",
                     fmt::format("{} became two writes: {} and {}", describe(e.operations[op], e.cluster),
                                 name_of(k.writes[earlier->second], e), name_of(w, e)),
                     w.at});
    earlier->second = i;
    auto wrong = difference(k, e.operations[op], w, rule, e.faults.jumps.empty());
    if (!wrong.empty())
      out.push_back({"writes are what was asked for",
                     fmt::format("{} became {}: {}", describe(e.operations[op], e.cluster), name_of(w, e), wrong),
                     w.at});
  }
  for (auto i : k.confirmed) {
    const auto& op = e.operations[i];
    if (op.request.what == client_request::kind::remove) {
      assign_remove(e, k, i);
    } else if (op.request.what == client_request::kind::amend) {
      assign_amendment(e, k, i, out);
    } else if (auto w = written.find(i); w != written.end()) {
      k.acknowledged.push_back({i, w->second, w->second});
    } else {
      out.push_back({"no acknowledged write lost",
                     fmt::format("{}, but no node ever wrote it", describe(op, e.cluster)), op.completed});
    }
  }
}

/// Removes have no value that names them: any that was written meanwhile, and replaces the right things, may be the
/// one. The weakest of them is taken, which asks least of later reads.
void model::assign_remove(const evidence& e, key_model& k, size_t operation) {
  const auto& op = e.operations[operation];
  auto best = history::none, newest = history::none;
  for (size_t i = 0; i < k.writes.size(); ++i) {
    const auto& w = k.writes[i];
    if (!may_be_of(e, k, op, w))
      continue;
    if (best == history::none || w.is_older(k.writes[best]))
      best = i;
    if (newest == history::none || k.writes[newest].is_older(w))
      newest = i;
  }
  if (best != history::none)
    k.acknowledged.push_back({operation, best, newest});
}

/// A GETEX or GETDEL that returns a value must have amended or removed that value. A GETEX removes it if the deadline
/// has passed.
void model::assign_amendment(const evidence& e, key_model& k, size_t operation, findings& out) {
  const auto& op = e.operations[operation];
  auto value = value_in_reply(op);
  if (!value)
    return;
  const auto* own = first_where(k.writes, [&op](const write_record& w) { return w.id == op.written; });
  auto has_deadline = [&](const write_record& w) { return w.value == *value && w.expires_at == op.request.expires_at; };
  if (op.written == dot{} && op.request.expires_at != 0 &&
      any_of(k.writes, has_deadline)) // Its put chose the same one.
    return;
  auto is_changed = [&](const write_record& w) {
    return w.value == *value &&
           (own->amends.id == w.id || contains(own->amended_siblings, w.id) || own->replaces.contains(w.id));
  };
  expiry_clock clock{e, op};
  auto may_remove = op.request.expires_at == 0 || clock.may_have_passed(op.request.expires_at, op.invoked);
  auto is_removal = [&] {
    return own->expires_at == 0 ? own->remove : clock.may_have_passed(own->expires_at, own->at);
  };
  if (own == nullptr || none_of(k.writes, is_changed) ||
      !((own->expires_at != 0 && own->expires_at == op.request.expires_at) || (may_remove && is_removal())))
    return out.push_back({"writes are what was asked for",
                          fmt::format("{}: {} did not get this expiry", describe(op, e.cluster), write_name(*value)),
                          op.completed});
  auto index = static_cast<size_t>(own - k.writes.data());
  k.acknowledged.push_back({operation, index, index});
}

} // namespace crema::simulation
