// The class `program` of write.hpp: what its commands read, and the limits on their work and on the size of the key.
#include "base/pause_point.hpp"
#include "base/whole_number.hpp"
#include "base/work_limit.hpp"
#include "protocol/convergent/recorder.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::convergent {

namespace {

/// Charges the limit, and lets a thread that runs in slices pause.
class program_meter final : public work_meter {
public:
  explicit program_meter(work_meter& limit) : limit_(limit) {}

private:
  void on_step(uint64_t units) override {
    limit_.charge(units);
    if (auto* slices = pause_scope::current)
      slices->charge(units);
  }

  work_meter& limit_;
};

/// A small program is not paused. The limit is higher only for one that handles many members.
uint64_t work_limit_of(const std::vector<commands::arguments>& all, uint64_t members_read) {
  constexpr uint64_t usual_units = 50'000'000, units_per_member = 12'000, payload_bytes_per_member = 2;
  auto members = members_read;
  for (const auto& args : all)
    members += args.size() + (args.size() > 3 ? args[3].size() / payload_bytes_per_member : 0); // As in RESTORE.
  return usual_units +
         units_per_member * std::min(members, commands::replacing_factor * commands::convergent_max.members);
}

/// A key that joins have taken beyond a limit can still be changed, as long as it does not grow.
bool is_too_big(const draft& write, const slot_totals& before, const drafted_intent& after,
                const commands::convergent_limit& limit) {
  auto grown = [&write](uint64_t from, uint64_t to) { return to > from || write.removes_key ? to : 0; };
  return write.kind != slot_kind::string &&
         !limit.admits(grown(before.count, after.members), grown(before.bytes, after.member_bytes), write.removes_key);
}

write_plan failed_plan(std::string error) { return {{}, strong::encode(commands::reply::error(std::move(error)))}; }

/// For commands that have removed the key, although their read lacks some of its runs.
std::optional<write_plan> plan_without_runs(const key_view& view, std::string_view selected, bool is_transaction) {
  constexpr auto runs_max = commands::replacing_factor * selection::usual_runs_max;
  auto next = selection::decode(selected);
  if (!next)
    return std::nullopt;
  if (next->with_runs && !is_transaction)
    return plan_removal_step(view, selected);
  if (next->runs_max == runs_max)
    return failed_plan("TOOBIG a transaction cannot remove a key in which more than " + std::to_string(runs_max) +
                       " members have increments: use DEL outside the transaction");
  next->with_runs = true;
  next->runs_max = is_transaction ? runs_max : next->runs_max;
  return write_plan{{}, {}, view.exists(), next->encode()};
}

commands::reply execute_all(recorder& copy, const std::vector<commands::arguments>& all, bool is_transaction) {
  if (!is_transaction)
    return copy.execute_alone(all.front());
  auto answer = commands::reply::array({});
  for (size_t i = 0, bytes = 0; i < all.size(); ++i)
    if (bytes += answer.items.emplace_back(copy.execute(all[i])).bytes(); bytes > commands::exchange_bytes_max)
      throw commands::request_aborted{commands::too_large_a_reply().error().text};
  return answer;
}

std::vector<planned_increment> increments_of(const draft& write) {
  std::vector<planned_increment> all;
  for (const auto& [member, change] : write.changes)
    if (change.increment && !change.assigns)
      all.push_back({slot_name{write.kind, member}.encode(), change.increment->sum});
  return all;
}

/// True for an increment, and for a read of more than the type and the expiry. @pre The call is valid.
bool shows_counts(const commands::arguments& args) {
  const auto& command = *commands::data_commands().find_for(args);
  auto access = commands::access_of(command, {args, 0});
  return access.what == commands::effect::adds || (!access.writes() && !command.has(commands::flag::metadata_only));
}

} // namespace

std::optional<program> program::decode(std::string_view request, bool ignores_limit) {
  auto asked = strong::decode_request(request);
  if (!asked || !asked->watched.empty() || (!asked->transaction && asked->commands.size() != 1))
    return std::nullopt;
  program x;
  x.commands_ = std::move(asked->commands);
  x.is_transaction_ = asked->transaction;
  x.ignores_limit_ = ignores_limit;
  commands::key_access all;
  for (const auto& args : x.commands_) {
    if (args.empty())
      return std::nullopt;
    if (const auto* command = commands::data_commands().find_for(args);
        command != nullptr && command->accepts(args.size())) {
      auto access = commands::access_of(*command, {args, 0});
      x.is_trim_ = !x.is_transaction_ && access.what == commands::effect::trims;
      x.has_bounds_ = x.has_bounds_ || access.bound != commands::score_bound::none;
      all.append(std::move(access));
    }
  }
  x.wanted_ = select_for(std::move(all), request);
  return x;
}

/// Null if the range has ended, or if other clients fill it as fast as it is removed.
std::shared_ptr<const program> program::after_trim_step() const {
  constexpr auto step = static_cast<int64_t>(selection::trimmed_per_step);
  if (static_cast<uint64_t>(trimmed_) > commands::replacing_factor * commands::convergent_max.members)
    return nullptr;
  auto args = commands_.front();
  if (commands::data_commands().find_for(args)->name == std::string_view{"zremrangebyrank"}) {
    auto start = to_integer(args[2]).value_or(0), stop = to_integer(args[3]).value_or(0);
    if ((start < 0 && start >= -step) || (stop >= 0 && stop < step))
      return nullptr;
    args[2] = std::to_string(start < 0 ? start + step : start);
    args[3] = std::to_string(stop < 0 ? stop : stop - step);
  }
  auto rest = std::make_shared<program>(decode(strong::encode_command({args.begin(), args.end()})).value());
  rest->trimmed_ = trimmed_ + step;
  return rest;
}

std::optional<write_plan> program::run(const std::string& key, std::string_view read, uint64_t now_ms, uint64_t seed,
                                       std::string_view selected) const {
  auto view = key_view::of(read, now_ms);
  if (!view)
    return std::nullopt;
  auto named = selection::decode(wanted_);
  std::optional<write_plan> plan;
  auto work = [&, &before = *view](work_meter& limit) {
    program_meter meter{limit};
    recorder copy{key, before, named ? &*named : nullptr, seed, meter};
    auto answer = execute_all(copy, commands_, is_transaction_);
    if (copy.changes().removes_key && before.omitted.has_runs) {
      plan = plan_without_runs(before, selected.empty() ? wanted_ : selected, is_transaction_);
      return;
    }
    auto may_be_step = is_trim_ && before.omitted.is_large && answer.number == int64_t{selection::trimmed_per_step};
    answer.number += trimmed_;
    const auto& size_max = uses_periods(read) ? commands::convergent_max : commands::convergent_max_in_upgrade;
    auto intent = copy.changes().empty() ? drafted_intent{} : intent_of(copy.changes(), before);
    // The removal of a member from a missing key counts as a removal of the key, but replaces no value.
    auto replaces_values = copy.changes().removes_key && (before.exists() || !named || named->with_runs);
    if (intent && !ignores_limit_ && is_too_big(copy.changes(), before.shown, *intent, size_max))
      plan = failed_plan(size_max.refusal());
    else if (intent)
      plan = {std::move(intent->bytes),
              strong::encode(answer),
              before.exists(),
              {},
              may_be_step ? after_trim_step() : nullptr,
              replaces_values ? std::vector<planned_increment>{} : increments_of(copy.changes())};
  };
  try {
    if (!within_work_limit(work, work_limit_of(commands_, view->shown.count - view->omitted.totals.count)))
      return failed_plan("TOOBIG the request takes too long for a crdt bucket: split it, or use a strong bucket");
  } catch (commands::request_aborted& x) {
    return failed_plan(std::move(x.error));
  }
  return plan;
}

/// The write has happened, so no error replaces a planned reply, as that of an overflow would.
std::string program::recount(const std::string& key, std::string_view read, uint64_t now_ms, uint64_t seed,
                             std::string planned) const {
  auto view = key_view::of(read, now_ms);
  auto answer = strong::decode_reply(planned);
  if (!view || !answer)
    return planned;
  auto named = selection::decode(wanted_);
  auto work = [&](work_meter& meter) {
    recorder copy{key, *view, named ? &*named : nullptr, seed, meter};
    auto again = execute_all(copy, commands_, is_transaction_);
    for (size_t i = 0; i < commands_.size(); ++i) {
      auto& first = is_transaction_ ? answer->items.at(i) : *answer;
      auto& second = is_transaction_ ? again.items.at(i) : again;
      auto error = commands::reply::kind::error;
      if (first.what != error && second.what != error && shows_counts(commands_[i]))
        first = std::move(second);
    }
  };
  try {
    auto is_done = within_work_limit(work, work_limit_of(commands_, view->shown.count - view->omitted.totals.count));
    return is_done ? strong::encode(*answer) : planned;
  } catch (const commands::request_aborted&) { // The reply has grown beyond its limit.
    return planned;
  }
}

} // namespace crema::protocol::convergent
