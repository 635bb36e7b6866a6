#include "actors/modes/strong/strong_operation.hpp"

#include "base/bytes.hpp"
#include "base/error_words.hpp"
#include "base/text.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/primary/waiting_requests.hpp"
#include "protocol/modes/strong/script_digests.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/pipelines/lasting_outage.hpp"
#include "protocol/planted.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>

#include <cassert>

namespace crema {

namespace {

/// Reads only the name of the first command, because a push-back may have millions of elements.
bool pushes_back(const client_request& x) {
  protocol::byte_reader in{x.value};
  in.u8();
  return in.varint() > 0 && in.varint() > 0 && in.bytes() == protocol::strong::internal::name::put_back;
}

/// The partitions of the keys that the commands name, in ascending order.
std::vector<uint32_t> declared_partitions(const client_request& x, uint32_t partitions) {
  constexpr size_t decoded_bytes_max = size_t{256} << 10;
  std::set<uint32_t> all;
  if (auto decoded = x.value.size() <= decoded_bytes_max ? protocol::strong::decode_request(x.value) : std::nullopt)
    for (const auto& args : decoded->commands)
      if (const auto* row = commands::data_commands().find_for(args); row != nullptr && row->accepts(args.size()))
        row->for_each_key(args,
                          [&](size_t i, unsigned /*use*/) { all.insert(protocol::partition_of(args[i], partitions)); });
  return {all.begin(), all.end()};
}

void insert_scripts(client_request& x) {
  auto what = protocol::strong::decode_request(x.value).value();
  size_t next = 0;
  [[maybe_unused]] auto is_resolved = protocol::strong::resolve_digests(
      what, [&](const std::string&) { return x.scripts.at(next++); }, [](const std::string&) {});
  assert(is_resolved);
  x.value = encode(what);
  x.scripts.clear();
}

} // namespace

strong_operation::~strong_operation() {
  if (protocol::strong::is_awaited(number_))
    context_.env->shared.write().awaited.locked()->close({request.bucket, partition}, number_,
                                                         context_.env->own_time());
}

const protocol::strong::partition_roles* strong_operation::roles() const {
  const auto& all = context_.peers.ring().roles;
  return find_value(all, {bucket->id, partition});
}

bool strong_operation::is_outdated(const protocol::ring& ring) const {
  auto found = ring.roles.find({bucket->id, partition});
  return is_retired() || ring.since_of(partition) > epoch_ ||
         (found != ring.roles.end() && found->second.since > epoch_);
}

/// Chooses the request's home. That must not change once a copy may have run, because only home keeps the reply.
void strong_operation::follow_hint() {
  auto bytes_max = hints_.empty() ? size_t{16} << 10 : size_t{256} << 10;
  auto may_cross = request.crosses || (request.needs_outcome && !bucket->in_one_partition); // It may be a script.
  if (!may_cross || request.read_only || request.partition || request.value.size() > bytes_max)
    return;
  auto what = protocol::strong::decode_request(request.value);
  if (!what)
    return;
  script_ = protocol::strong::writing_script_of(*what);
  if (hints_.scripts.has(script_) && is_common_home_writable())
    partition = partition_of(protocol::strong::hot_keys::common_home);
  else if (const auto* key = request.crosses ? hints_.choose(*what, context_.now, !is_common_home_writable()) : nullptr)
    partition = partition_of(*key);
}

partition_id strong_operation::partition_of(const std::string& key) const {
  return bucket->partition_of(key, context_.peers.ring().partitions());
}

bool strong_operation::is_common_home_writable() const {
  const auto& ring = context_.peers.ring();
  auto found = ring.roles.find({bucket->id, partition_of(protocol::strong::hot_keys::common_home)});
  if (found == ring.roles.end())
    return false;
  const auto& in_sync = found->second.in_sync;
  return in_sync.size() >= protocol::min_in_sync(ring, found->first) &&
         all_of(in_sync, [this](node_id x) { return context_.peers.reachable(x); });
}

/// A request that the common home has refused begins again at the partition of its first key, as do the next ones.
/// @returns false if it has to stay.
bool strong_operation::leave_common_home() {
  auto own = request.partition.value_or(partition_of(request.key));
  if (may_have_run() || inquires_ || context_.now + last_answer_time >= deadline_ || partition == own ||
      partition != partition_of(protocol::strong::hot_keys::common_home))
    return false;
  if (protocol::strong::is_awaited(number_))
    context_.env->shared.write().awaited.locked()->close({request.bucket, partition}, std::exchange(number_, id),
                                                         context_.env->own_time());
  hints_ = {};
  partition = own;
  start();
  return true;
}

void strong_operation::start() {
  follow_hint();
  if (request.needs_outcome) {
    auto awaited = context_.env->shared.write().awaited.locked();
    if (!awaited->takes_pops() && !pushes_back(request))
      return context_.refuse(*this, errc::shutting_down,
                             "this node leaves the cluster: ask another one; nothing was done");
    client_ = awaited->client();
    number_ = awaited->open({request.bucket, partition});
  }
  if (!request.read_only || request.crosses || !read_here())
    ask_primary();
}

/// @returns whether this node may, and was asked.
bool strong_operation::read_here() {
  constexpr size_t bytes_max = size_t{256} << 10; // Only a primary can decode a request in slices.
  auto may = permits_.find({bucket->id, partition});
  if (may == permits_.end() || request.value.size() > bytes_max || may->second.backup != context_.env->self ||
      context_.env->own_time() >= may->second.until)
    return false;
  reads_here_ = true;
  epoch_ = context_.peers.ring().epoch;
  set_nodes({context_.env->self});
  replica_op op;
  op.what = replica_op::kind::follower_read;
  op.key = request.key;
  op.data = request.value;
  op.set_committed(may->second.committed);
  ask(0, std::move(op), false);
  return true;
}

/// A pop is not sent if the partition cannot go on without an owner that stops. Its outcome might stay unknown until
/// that owner returns. An owner that is not in sync counts too: the primary depends on it as soon as it has proposed to
/// take it back, and only a majority can end that.
bool strong_operation::would_be_left_open(const protocol::strong::partition_roles& known) const {
  if (!request.needs_outcome || may_have_run())
    return false;
  auto stays = [this](node_id node) { return !context_.env->shared->awaited.locked()->stops(node); };
  auto staying = static_cast<size_t>(count_if(known.in_sync, stays));
  const auto& ring = context_.peers.ring();
  auto stopping = context_.env->shared->awaited.locked()->still_stopping(context_.env->own_time());
  auto may_rejoin = any_of(stopping, [&](node_id node) { return ring.holds(node, partition, *bucket); });
  if ((staying == known.in_sync.size() && !may_rejoin) || pushes_back(request))
    return false;
  auto is_up = [&](node_id node) { return context_.peers[node].usable && stays(node); };
  return staying < protocol::min_in_sync(ring, {request.bucket, partition}) ||
         !protocol::cure_of_minority(ring, is_up).empty();
}

/// A primary that cannot serve refuses a waiting pop in the end, but answers no inquiry. So a copy that was sent late
/// gets the time for that refusal before an inquiry replaces it.
bool strong_operation::may_yet_be_refused() const {
  return request.needs_outcome && unanswered_ && !may_have_run_ && !is_outdated(context_.peers.ring()) &&
         context_.env->own_time() + last_answer_time / 2 < asked_at_ + primary_timeout(context_.env->config);
}

bool strong_operation::has_silenced_primary(const protocol::strong::partition_roles& known) const {
  return long_at_ && *long_at_ != known.primary &&
         (known.deposed.contains(*long_at_) || !context_.peers[*long_at_].usable);
}

/// For a request that cannot be sent now. A waiting pop would hold up this node's stop, and a node that its peers have
/// left out stays so for longer than any deadline.
bool strong_operation::would_wait_in_vain() const {
  if (may_have_run() || pushes_back(request))
    return false;
  const auto& env = *context_.env;
  auto holds_up_stop = request.needs_outcome && env.shared->awaited.locked()->note(false, env.own_time()).stops;
  return holds_up_stop || !env.shared->condition.avoided_by().empty();
}

bool strong_operation::needs_partition_in_lasting_outage() const {
  const auto& ring = context_.peers.ring();
  auto may_return = [this](node_id x) { return !context_.peers.is_down_for(x, primary_timeout(context_.env->config)); };
  if (may_have_run() || inquires_ || pushes_back(request) ||
      all_of(ring.members, [&](const auto& m) { return may_return(m.id); }))
    return false;
  auto needed = request.crosses ? declared_partitions(request, bucket->partition_count(ring.partitions()))
                                : std::vector<uint32_t>{};
  needed.push_back(partition);
  return any_of(needed, [&](uint32_t x) {
    return protocol::is_in_lasting_outage(ring, {bucket->id, static_cast<partition_id>(x)}, !request.read_only,
                                          may_return);
  });
}

void strong_operation::wait_or_give_up() {
  if (needs_partition_in_lasting_outage())
    return context_.reply_failure(
        *this, {.why = errc::no_quorum,
                .text = cause_of_delay() + "; too many owners have been down for long; nothing was done",
                .is_immediate = true});
  try_again_later();
}

void strong_operation::ask_primary() {
  if (context_.now >= deadline_) // The reply to an earlier copy may have been forgotten.
    return on_deadline();
  if (is_retired() && (!may_have_run() || request.read_only || protocol::planted(protocol::bug::retry_skips_source)))
    return context_.move_to_successor(*this);
  if (protocol::planted(protocol::bug::retry_follows_hint) && !request.needs_outcome)
    follow_hint();
  const auto* known = roles();
  if (known != nullptr && has_silenced_primary(*known))
    return abandon("its primary fell silent while it ran");
  settle_with_all();
  probes_ = false;
  reads_here_ = false;
  may_have_run_ = may_have_run();
  unanswered_ = false;
  round_ += inquires_ ? 0 : 1; // The answer to any inquiry counts, also if it takes longer than the next deadline.
  epoch_ = context_.peers.ring().epoch;
  set_nodes(known != nullptr ? std::vector<node_id>{known->primary} : std::vector<node_id>{});
  if (known == nullptr || !context_.peers.reachable(known->primary) || would_be_left_open(*known))
    return would_wait_in_vain() ? give_up(cause_of_delay()) : wait_or_give_up();
  waits_ = false;
  if (!inquires_) // A permit counts from the earliest question that the answer may belong to.
    asked_at_ = context_.env->own_time();
  if (!request.scripts.empty() && (asked_ > 0 || context_.peers[known->primary].version < first_with_script_digests))
    insert_scripts(request);
  replica_op op;
  op.what = replica_op::kind::run;
  op.key = request.key;
  op.data = inquires_ ? protocol::strong::internal::inquiry() : request.value;
  op.set_request({client_, number_}, asked_);
  if (request.needs_outcome)
    op.settled_below = context_.env->shared->awaited.locked()->lowest_open({request.bucket, partition});
  unanswered_ = true;
  ask(0, std::move(op), asked_++ > 0);
}

/// The request itself may be what ends primaries. One that is only silent, or was stopped in good order, has not
/// crashed.
void strong_operation::on_lost(node_id node) {
  auto may_have_crashed = context_.peers[node].loss == link_loss::broken;
  if (context_.peers[node].loss != link_loss::silent)
    long_at_.reset();
  may_have_run_ = may_have_run();
  if (!std::exchange(unanswered_, false) || !may_have_crashed || inquires_ || ++lost_primaries_ < 2)
    return try_again_later();
  request.needs_outcome ? inquire() : give_up(cause_of_delay());
}

void strong_operation::inquire() {
  has_client_left(); // The result is needed with the answer.
  round_ += std::exchange(inquires_, true) ? 0 : 1;
  ask_primary();
}

/// The inquiry also ends the request, if it is waiting or running.
void strong_operation::abandon(const char* why) {
  long_at_.reset();
  not_sent_again_ = why;
  inquire();
}

void strong_operation::try_again_later() {
  if (!std::exchange(waits_, true))
    context_.hedge_later(*this, context_.now, false);
}

void strong_operation::hedge(bool /*soon*/) {
  if (std::exchange(probes_, false) && unanswered_)
    return probe();
  if (!std::exchange(waits_, false))
    return;
  if (asked_ == 0 || may_have_run() || context_.now + last_answer_time < deadline_)
    ask_primary();
  else if (std::max(deadline_, context_.now) > began + primary_timeout(context_.env->config))
    give_up(cause_of_delay()); // The request table would tell it much later.
}

/// Returns the result of the earlier checks, and starts another one.
bool strong_operation::has_client_left() {
  if (!has_left_)
    has_left_ = std::make_shared<std::atomic<bool>>(false);
  if (*has_left_)
    return true;
  if (sink)
    sink->check_client(request.id, [flag = has_left_] { *flag = true; });
  return false;
}

void strong_operation::probe() {
  // A wait for locks mostly ends soon. The gateway closes its connections three seconds after the stop has begun.
  constexpr std::chrono::milliseconds stop_patience{2300};
  auto since = context_.env->shared->awaited.locked()->stops_since();
  auto stops = since && (long_at_ || context_.env->own_time() >= *since + stop_patience);
  if (stops && not_sent_again_ == nullptr && !pushes_back(request)) // The stop waits for push-backs.
    return abandon("this node is stopping");
  // Thousands of workers may wait at once, and frequent probes would cost more than their pops.
  auto renewed = deadline_ - primary_timeout(context_.env->config);
  probes_ =
      request.needs_outcome && !long_at_ && context_.now < renewed + protocol::strong::waiting_requests::wait_max() / 3;
  if (probes_)
    return context_.hedge_later(*this, context_.now, false);
  if (has_client_left())
    return;
  replica_op op;
  op.what = replica_op::kind::probe;
  op.key = request.key;
  op.set_probe({client_, number_}, context_.now);
  ask(0, std::move(op), true);
}

/// Only the first copy gets more time, so a request that is refused again and again still ends.
bool strong_operation::on_sending() {
  if (asked_ != 1 || !unanswered_)
    return false;
  deadline_ = context_.now + primary_timeout(context_.env->config);
  return true;
}

/// The deadline counts from the probe, not from its answer: the request can take effect at any time after the probe.
void strong_operation::on_progress(const replica_answer& answer) {
  if (!unanswered_)
    return;
  if (!answer.data.empty())
    waits_for_ = answer.data;
  if (answer.is_long)
    long_at_ = nodes_.front();
  deadline_ = std::max<protocol::monotonic>(deadline_, answer.probed_at() + primary_timeout(context_.env->config));
  constexpr std::chrono::minutes commit_max{1};
  if (answer.durable)
    commits_until_ =
        std::min<protocol::monotonic>(context_.now + primary_timeout(context_.env->config), deadline_ + commit_max);
  if (!std::exchange(probes_, true))
    context_.hedge_later(*this, context_.now, false);
}

void strong_operation::on_answer(node_id /*from*/, replica_answer answer) {
  if (answer.what == replica_answer::kind::progress)
    return on_progress(answer);
  unanswered_ = false;
  long_at_.reset();
  if (answer.what == replica_answer::kind::ran) {
    if (auto& gate = context_.env->shared.write().formats.at(protocol::stored_format::transactions);
        answer.has_crossed && !gate.is_enabled())
      gate.set({}); // This node lacks the ring. A listing must learn that it needs locks before it takes this page.
    if (answer.permit_time().count() != 0)
      permits_[{bucket->id, partition}] = {context_.env->self, asked_at_, answer.permit_time(), answer.committed()};
    if (answer.hot_key != 0)
      hints_.add(answer.hot_key, context_.now);
    if (script_ != 0)
      hints_.scripts.on_run(script_, answer.hot_key == protocol::strong::hot_keys::undeclared);
    return inquires_ ? on_inquiry_answer(std::move(answer.data)) : finish(std::move(answer.data), answer.hot_key);
  }
  if (reads_here_ || (answer.status == errc::behind && !request.scripts.empty()))
    return ask_primary();
  may_have_run_ = may_have_run_ || !answer.not_run;
  refusal_ = std::move(answer.data);
  if (answer.status == errc::moved) {
    may_have_run_ = inquires_ = false;
    if (is_retired())
      return context_.move_to_successor(*this);
    context_.port.want_ring();
  } else if (answer.status == errc::not_owner || answer.status == errc::stale_epoch) // Another one is by now.
    context_.port.want_ring();
  else if (leave_common_home())
    return;
  else if (answer.status != errc::late && !(answer.status == errc::busy && may_have_run_))
    return context_.refuse(*this, answer.status, std::move(refusal_));
  wait_or_give_up();
}

void strong_operation::finish(std::string encoded, uint64_t hot_key) {
  client_reply r;
  r.hot_key = hot_key;
  r.values.push_back({std::move(encoded)});
  context_.reply(*this, std::move(r));
}

void strong_operation::on_inquiry_answer(std::string encoded) {
  auto has_not_run = encoded == protocol::strong::encode(protocol::strong::internal::not_run_reply());
  auto is_error = !encoded.empty() && encoded.front() == static_cast<char>(commands::reply::kind::error);
  // A script can write and then return an error of its own.
  auto rejects_inquiry = is_error && encoded.contains(protocol::strong::internal::name::outcome);
  if (rejects_inquiry || ((is_error || has_not_run) && context_.env->shared->awaited.locked()->has_older_peer()))
    return give_up(fmt::format("the primary of partition {} has not kept the reply", partition));
  if (!has_not_run)
    return finish(std::move(encoded));
  inquires_ = may_have_run_ = false;
  constexpr size_t repeated_bytes_max = size_t{1} << 20; // On a slow link, each copy of a larger script may come late.
  if (request.value.size() > repeated_bytes_max)
    return give_up(cause_of_delay());
  lost_primaries_ < 2 && not_sent_again_ == nullptr && !has_client_left() ? ask_primary() : give_up(cause_of_delay());
}

void strong_operation::give_up(const std::string& why) {
  if (request.needs_outcome && may_have_run())
    context_.env->log->error("a pop or script ends with an unknown outcome, so its elements may be lost: {}", why);
  if (may_have_run() && !request.read_only)
    return context_.reply_failure(*this, with_unknown_outcome({errc::no_quorum, why}));
  context_.refuse(*this, errc::no_quorum, why + "; nothing was done");
}

void strong_operation::on_deadline() {
  if (context_.now < deadline_ || (unanswered_ && context_.now < commits_until_) || may_yet_be_refused())
    return;
  deadline_ = context_.now + primary_timeout(context_.env->config);
  if (request.needs_outcome && may_have_run() && !protocol::planted(protocol::bug::pop_given_up))
    return inquire();
  give_up(cause_of_delay());
}

std::string strong_operation::cause_of_delay() const {
  const auto* known = roles();
  if (lost_primaries_ >= 2)
    return fmt::format("partition {} has lost its primary twice during this request, which is not sent again",
                       partition);
  if (not_sent_again_ != nullptr)
    return fmt::format("a request for partition {} took long, and {}, so it is not sent again", partition,
                       not_sent_again_);
  if (known == nullptr)
    return fmt::format("partition {} has no primary yet", partition);
  auto primary = fmt::format("the primary of partition {}, {}, ", partition, context_.env->name_of(known->primary));
  if (const auto& x = context_.peers[known->primary]; !context_.peers.reachable(known->primary))
    return primary + (x.usable ? "has too many requests in flight" : "cannot be reached: " + x.why);
  if (would_be_left_open(*known))
    return primary + "cannot go on without an owner that stops";
  auto down = context_.peers.ring().owners_of(partition, *bucket);
  std::erase_if(down, [this](node_id x) { return x == context_.peers.self() || context_.peers[x].usable; });
  auto name_of_down = [this](node_id x) { return context_.env->name_of(x) + " down"; };
  auto who_is_down = down.empty() ? "" : " (" + joined(down, ", ", name_of_down) + ")";
  if (!refusal_.empty())
    return primary + "refuses: " + refusal_ + who_is_down;
  if (!waits_for_.empty())
    return primary + "waits for " + waits_for_;
  return primary + "has not answered in time: it is busy, as with slow scripts, or waits for its disk" +
         (known->in_sync.size() > 1 ? " or for another owner that is in sync" : "") + who_is_down;
}

void strong_operation::explain(explanation::fields& summary) const {
  summary.emplace_back("epoch", std::to_string(context_.peers.ring().epoch));
  summary.emplace_back("asked_primary", std::to_string(asked_));
  if (request.crosses)
    summary.emplace_back("partitions", protocol::ranges(declared_partitions(
                                           request, bucket->partition_count(context_.peers.ring().partitions()))));
  if (!waits_for_.empty())
    summary.emplace_back("waited_for", waits_for_);
  if (const auto* known = roles()) {
    summary.emplace_back("primary", context_.env->name_of(known->primary));
    summary.emplace_back("primary_since_epoch", std::to_string(known->term));
  }
}

} // namespace crema
