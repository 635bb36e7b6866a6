#include "actors/modes/strong/round_reader.hpp"

#include "actors/modes/strong/request_budgets.hpp"

#include <algorithm>
#include <cassert>

namespace crema {

namespace {

constexpr std::chrono::seconds round_load_time_max{1};

} // namespace

void round_reader::handle(size_t source, replica_op& op, const answer_fn& answer) {
  part x{source, std::move(op)};
  if (has_time())
    run(std::move(x), answer);
  else
    wait(ready_, std::move(x), answer);
}

void round_reader::run(part x, const answer_fn& answer) {
  constexpr unsigned tries_max = 12; // Each try gets one level deeper into a tree.
  auto told = read_all(x);
  if (!told)
    return context_.refuse(x.source, x.op, told.error().why, std::move(told.error().text), answer);
  if (!x.loads.empty() && ++x.tries == tries_max)
    return context_.refuse(x.source, x.op, errc::late, "the read needs many records from the disk", answer);
  if (!x.loads.empty())
    return wait(loading_, std::move(x), answer);
  replica_answer a;
  a.request = x.op.request;
  a.what = replica_answer::kind::ran;
  a.data = std::move(*told);
  answer(x.source, std::move(a));
}

/// The answer to another node must fit into one message, because it does not travel in pieces.
result<std::string> round_reader::read_all(part& x) {
  constexpr size_t loads_max = 256, usual_bytes = 1000;
  constexpr uint64_t units_max = 15'000'000;
  const auto& env = context_.env();
  auto bytes_max = x.op.from == env.self ? size_t{8} << 20 : size_t{512} << 10;
  auto wall = wall_time_of(env);
  x.tried = env.own_time();
  x.loads = {};
  protocol::byte_reader in{x.op.data};
  std::string told;
  told.reserve(usual_bytes);
  protocol::byte_writer out{told};
  out.varint(in.varint());
  protocol::strong::request command;
  command.no_touch = in.u8() != 0;
  auto& args = command.commands.emplace_back();
  auto is_counted = x.tries > 0;
  for (auto began = units_; in.left() > 0 && x.loads.size() < loads_max;) {
    auto what = protocol::strong::round_question::read(in);
    auto count = in.varint();
    args.resize(std::min<uint64_t>(count, in.left() + 1));
    for (auto& argument : args)
      argument = in.bytes();
    if (!in.ok())
      return fail(errc::unknown_version, "the commands do not decode");
    CREMA_CHECK(read_one(x, what, command, wall, out));
    if (told.size() > bytes_max || units_ - began > units_max)
      return fail(errc::late, "the read is large");
    if (!what.is_permitted && !args.empty() && !std::exchange(is_counted, true))
      held_.origins[x.op.bucket].count(x.op.from, x.tried);
  }
  return told;
}

result<void> round_reader::read_one(part& x, const protocol::strong::round_question& what,
                                    const protocol::strong::request& command, protocol::strong::wall_time wall,
                                    protocol::byte_writer& out) {
  auto* at = held_.find({x.op.bucket, what.partition});
  auto* primary = at != nullptr ? at->primary() : nullptr;
  protocol::strong::round_result told;
  std::optional<protocol::strong::stamped_reply> found;
  auto has_command = !command.commands.front().empty();
  if (has_command && at != nullptr) {
    held_.note_event(*at);
    inline_budget budget{at->store};
    try {
      auto permit = what.is_permitted ? std::optional{what.known} : std::nullopt;
      found = at->partition->round_read(command, permit, wall, x.tried, budget);
    } catch (const script_runner::too_long&) {
      units_ += budget.spent();
      return fail(errc::late, "the read takes long");
    } catch (const strong_store::not_loaded& record) {
      x.loads.add(record.loads);
    }
    units_ += budget.spent();
  }
  if (!x.loads.empty())
    return {};
  if (has_command && (at == nullptr || !found || at->store.has_failed()))
    return fail(what.is_permitted ? errc::behind : errc::late, "a key may be changing");
  auto encoded = found ? protocol::strong::encode(found->told) : std::string{};
  told.reply = encoded;
  if (found)
    told.deadlines = found->deadlines;
  if (primary != nullptr && primary->serves()) {
    auto& leader = primary->leader();
    if (found && what.known < found->newest)
      told.age = leader.commits().age_of(found->newest, x.tried);
    told.committed =
        protocol::planted(protocol::bug::round_position_uncommitted) ? primary->open().newest() : leader.committed();
    if (leader.let_read(what.backup, x.tried))
      told.permit_time = leader.permit_time();
  }
  assert(!found || found->newest <= what.known || told.age || protocol::planted(protocol::bug::reads_uncommitted));
  told.write(out);
  return {};
}

// -- Waiting ----------------------------------------------------------------------------------------------------------

bool round_reader::has_time() const {
  constexpr protocol::tunable<uint64_t> turn_units_max{10'000'000, 1, 3000};
  return units_ - turn_began_ < turn_units_max();
}

void round_reader::wait(std::deque<part>& queue, part x, const answer_fn& answer) {
  constexpr protocol::tunable<size_t> waiting_bytes_max{size_t{32} << 20, 1, 2000};
  if (waiting_bytes_ >= waiting_bytes_max())
    return context_.refuse(x.source, x.op, errc::late, "too many reads wait", answer);
  waiting_bytes_ += sizeof(part) + x.op.data.size();
  queue.push_back(std::move(x));
}

round_reader::part round_reader::take_first(std::deque<part>& queue) {
  auto x = std::move(queue.front());
  queue.pop_front();
  waiting_bytes_ -= sizeof(part) + x.op.data.size();
  return x;
}

bool round_reader::has_loaded() const { return !loading_.empty() && loading_.front().loads.have_ended(); }

void round_reader::on_flush(const answer_fn& answer) {
  turn_began_ = units_;
  for (; has_loaded(); loading_.pop_front())
    ready_.push_back(std::move(loading_.front()));
  while (!loading_.empty() && context_.env().own_time() >= loading_.front().tried + round_load_time_max) {
    auto x = take_first(loading_);
    context_.refuse(x.source, x.op, errc::late, "its disk is slow", answer);
  }
  while (!ready_.empty() && has_time())
    run(take_first(ready_), answer);
}

std::optional<lease_instant> round_reader::poll_due() const {
  if (!owes_answers())
    return std::nullopt;
  if (!ready_.empty() || has_loaded())
    return lease_instant{};
  return std::min<lease_instant>(context_.env().own_time() + std::chrono::microseconds{250},
                                 loading_.front().tried + round_load_time_max);
}

} // namespace crema
