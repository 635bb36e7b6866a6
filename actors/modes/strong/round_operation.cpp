#include "actors/modes/strong/round_operation.hpp"

#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>

namespace crema {

void round_operation::start() {
  read_ =
      protocol::strong::divided_read::of(request.value, bucket->partition_count(context_.peers.ring().partitions()));
  read_ ? next_round() : strong_operation::start();
}

void round_operation::next_round() {
  constexpr protocol::tunable<unsigned> rounds_max{3, 1, 5}, settling_rounds_max{12, 1, 5};
  parts_.clear();
  if (answered || !read_)
    return;
  if (rounds_ == rounds_max() + std::min<unsigned>(settling_rounds_, settling_rounds_max()))
    return use_locks();
  settle_with_all();
  keep_nodes(0);
  if (settling_rounds_ == 0 && !protocol::planted(protocol::bug::round_keeps_answers))
    answers_.clear();
  counts_.repeated += rounds_++ > 0 ? 1 : 0;
  round_began_ = context_.env->own_time();
  deadlines_ = {};
  open_pieces_ = static_cast<size_t>(read_->pieces().end() - read_->first_open());
  if (!std::all_of(read_->first_open(), read_->pieces().end(), [this](piece& x) { return place(x); }))
    return use_locks();
  for (auto& x : parts_) {
    replica_op op;
    op.what = replica_op::kind::round_read;
    op.key = "-";
    op.data = std::move(x.encoded);
    ask_about(x.questions.front().partition, index_of(x.node), std::move(op), rounds_ > 1);
  }
}

void round_operation::use_locks() {
  ++counts_.locked;
  parts_.clear();
  answers_.clear();
  read_.reset();
  strong_operation::start();
}

// -- Questions --------------------------------------------------------------------------------------------------------

/// A relay may run an older release.
bool round_operation::takes_rounds(node_id node) const {
  const auto& x = context_.peers[node];
  return context_.peers.reachable(node) && !x.relayed && x.version >= first_with_read_rounds &&
         (nodes_.size() < request_peers::nodes_max || may_ask(node));
}

/// A primary in this zone is as near as another node's backup, and refuses less.
node_id round_operation::nearest_backup(const protocol::strong::partition_roles& roles) const {
  const auto& peers = context_.peers;
  if (peers.distances().is_remote(roles.primary) && !roles.in_sync.contains(peers.self()))
    for (auto node : roles.in_sync)
      if (!peers.distances().is_remote(node) && !peers[node].is_straggler && !peers[node].drained && takes_rounds(node))
        return node;
  return peers.self();
}

/// Only the first round asks backups, because they cannot tell whether a recent change is committed. Permits are
/// renewed ahead of time. Otherwise most reads of many partitions would lack one, and wait for a distant primary.
bool round_operation::place(piece& x) {
  auto& known = permits_[{bucket->id, x.partition}];
  auto is_valid = round_began_ < known.until || protocol::planted(protocol::bug::round_without_permit);
  if (rounds_ > 1 || !is_valid || !takes_rounds(known.backup))
    return place_at_primary({x.partition, known.committed}, &x);
  add(known.backup, {x.partition, known.committed, true, known.backup}, &x);
  if (round_began_ >= known.renew_at && place_at_primary({x.partition}, nullptr))
    known.renew_at = known.until;
  return true;
}

bool round_operation::place_at_primary(protocol::strong::round_question what, piece* x) {
  const auto& all = context_.peers.ring().roles;
  auto found = all.find({bucket->id, what.partition});
  if (found == all.end() || !takes_rounds(found->second.primary))
    return false;
  what.backup = nearest_backup(found->second);
  add(found->second.primary, what, x);
  return true;
}

void round_operation::add(node_id node, const protocol::strong::round_question& what, piece* x) {
  constexpr size_t usual_questions = 16, usual_bytes = 512;
  auto lane = context_.port.request_group(node, what.partition);
  auto to = std::find_if(parts_.begin(), parts_.end(), [&](const part& y) { return y.node == node && y.lane == lane; });
  if (to == parts_.end()) {
    if (!may_ask(node))
      add_node(node);
    to = parts_.insert(to, part{node, lane});
    to->questions.reserve(usual_questions);
    to->encoded.reserve(usual_bytes);
    protocol::byte_writer head{to->encoded};
    head.varint(parts_.size() - 1);
    head.u8(read_ && read_->no_touch() ? 1 : 0);
  }
  protocol::byte_writer out{to->encoded};
  what.write(out);
  x != nullptr ? x->append_command_to(to->encoded) : out.varint(0);
  to->questions.push_back({x, what.partition, what.backup});
}

// -- Answers ----------------------------------------------------------------------------------------------------------

/// A round with a newer value still awaits all answers, because the next one needs their positions.
void round_operation::on_answer(node_id from, replica_answer answer) {
  if (!read_)
    return strong_operation::on_answer(from, std::move(answer));
  if (answer.status == errc::late && !answered && request.pipelined > 1) {
    // Locks on its other keys would hold up their writers. The line sends smaller parts of a refused batch instead.
    parts_.clear();
    return finish(protocol::strong::encode(commands::reply{}));
  }
  if (answer.what != replica_answer::kind::ran)
    return answered || answer.status == errc::behind ? next_round() : use_locks();
  protocol::byte_reader in{answers_.emplace_front(std::move(answer.data))};
  auto number = in.varint();
  if (number >= parts_.size() || !take_results(in, parts_[number]))
    return next_round();
  if (answered || open_pieces_ > 0 || !read_)
    return;
  if (!deadlines_.overlap() && read_->settle())
    ++settling_rounds_;
  if (!read_->is_settled())
    return next_round();
  auto joined = read_->join_replies();
  if (!joined)
    return use_locks();
  ++counts_.unlocked;
  answers_.clear();
  finish(std::move(*joined));
}

bool round_operation::take_results(protocol::byte_reader& in, part& asked) {
  auto elapsed = context_.env->own_time() - round_began_;
  for (const auto& x : std::exchange(asked.questions, {})) {
    auto told = protocol::strong::round_result::read(in);
    if (!in.ok())
      return false;
    if (told.committed)
      permits_[{request.bucket, x.partition}] = {x.backup, round_began_, told.permit_time, *told.committed};
    if (x.asks == nullptr)
      continue;
    assert(open_pieces_ > 0);
    --open_pieces_;
    deadlines_.merge(told.deadlines);
    x.asks->is_newer = !told.predates(elapsed);
    if (!protocol::planted(protocol::bug::round_keeps_answers) || x.asks->reply.empty())
      x.asks->reply = told.reply;
  }
  return true;
}

bool round_operation::done() const {
  return all_of(parts_, [](const part& x) { return x.questions.empty(); });
}

void round_operation::on_deadline() {
  if (!read_)
    return strong_operation::on_deadline();
  for (const auto& x : parts_)
    for (const auto& open : x.questions)
      if (open.asks != nullptr)
        return give_up(fmt::format("{} has not answered a read of partition {} in time", context_.env->name_of(x.node),
                                   open.partition));
}

void round_operation::explain(explanation::fields& summary) const {
  strong_operation::explain(summary);
  summary.emplace_back("rounds_without_locks", std::to_string(rounds_));
}

} // namespace crema
