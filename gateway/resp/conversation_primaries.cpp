// What a conversation asks of the primaries of strong buckets.
//
// Commands line up, and leave in their order. One leaves when no earlier one is under way that it conflicts with; in a
// bucket with one partition, when none is under way at all. Those behind it that are for the same primary leave with
// it, as one transaction. So they happen in their order whichever primary gets them, and share one commit.
#include "gateway/acl/rights.hpp"
#include "gateway/resp/commands.hpp"
#include "gateway/resp/conversation.hpp"
#include "gateway/resp/replies.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::gateway::resp {

namespace strong = protocol::strong;

namespace {

constexpr size_t together_bytes_max = size_t{512} << 10;
constexpr std::ptrdiff_t together_max = 256;

std::optional<strong::reply> said_in(const client_reply& reply) {
  return reply.values.empty() ? std::nullopt : strong::decode_reply(reply.values.front().value);
}

/// Nothing, unless a primary has answered with a list.
std::optional<strong::reply> list_in(const client_reply& reply) {
  auto said = said_in(reply);
  if (said && said->what != strong::reply::kind::array)
    said.reset();
  return said;
}

} // namespace

bool conversation::lines_up(const command& c) const {
  return bucket_->has_primaries() && !transaction_.open && !explaining_ &&
         (c.run == run_eval || (c.first_key > 0 && strong::is_command(c.name)));
}

void conversation::ask_primary(client_request&& request, const key_list& keys, shape how) {
  auto sequence = push(how);
  others_wait_ = others_wait_ || keys.empty() || how == shape::watched;
  auto& command = queue_.at(sequence);
  command.explained = request.explain = explaining_;
  command.key_bytes = request.key.size();
  if (auto partitions = env_.opts().partitions; !request.only_looks && command.write && how != shape::watched)
    replicas_.note_write({request.bucket, bucket_->partition_of(request.key, partitions)}, partitions);
  if (current_->run == run_eval)
    command.by = user_;
  command.hash = hash_of(request.key);
  for (size_t i = 1; i < keys.size(); ++i)
    command.more_hashes.push_back(hash_of(keys[i]));
  if (how == shape::strong && !explaining_) {
    line_.push_back({sequence, request.bucket, std::move(request.key), std::move(request.value), request.only_looks,
                     bucket_->in_one_partition});
    return;
  }
  lock(command);
  submit_to_primary(sequence, std::move(request));
}

void conversation::lock(pending_command& command) {
  command.locked = true;
  locks_.acquire(command.hash, command.write);
  for (auto hash : command.more_hashes)
    locks_.acquire(hash, command.write);
}

void conversation::submit_to_primary(uint64_t sequence, client_request&& request) {
  ++outstanding_;
  request.explain_after_us = env_.slow.explain_after_us();
  port_.submit(*this, sequence, 0, std::move(request));
}

bool conversation::may_leave(const lined_up& x) {
  const auto& command = queue_.at(x.sequence);
  auto conflicts = [&](uint64_t hash) { return locks_.conflicts(hash, command.write); };
  return x.in_one_partition ? locks_.empty()
                            : !conflicts(command.hash) &&
                                  std::none_of(command.more_hashes.begin(), command.more_hashes.end(), conflicts);
}

void conversation::send_line() {
  auto first = line_.begin();
  while (first != line_.end() && may_leave(*first)) {
    auto bytes = first->request.size();
    auto end = std::find_if_not(first + 1, first + std::min(line_.end() - first, together_max), [&](const lined_up& x) {
      return !first->alone && !x.alone && x.bucket == first->bucket &&
             (x.in_one_partition || protocol::slot_of(x.key) == protocol::slot_of(first->key)) && may_leave(x) &&
             (bytes += x.request.size()) <= together_bytes_max;
    });
    send_together(first, end);
    first = end;
  }
  line_.erase(line_.begin(), first);
}

void conversation::send_together(std::vector<lined_up>::iterator first, std::vector<lined_up>::iterator end) {
  auto sequence = first->sequence;
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = first->bucket;
  request.only_looks = std::all_of(first, end, [](const lined_up& x) { return x.only_looks; });
  std::for_each(first, end, [this](const lined_up& x) { lock(queue_.at(x.sequence)); });
  if (end - first == 1) {
    request.key = std::move(first->key);
    request.value = std::move(first->request);
  } else {
    auto& all = queue_.at(sequence).together = {std::make_move_iterator(first), std::make_move_iterator(end)};
    std::vector<std::string_view> requests(all.size());
    std::transform(
        all.begin(), all.end(), requests.begin(), [](const lined_up& x) -> auto& { return x.request; });
    request.key = all.front().key;
    request.value = strong::encode_together(requests);
  }
  submit_to_primary(sequence, std::move(request));
}

void conversation::on_reply_to_all(std::vector<lined_up> all, client_reply&& reply) {
  auto said = list_in(reply);
  if (reply.status == errc::ok && (!said || said->items.size() != all.size())) {
    // Nothing was changed, for the sake of one of them or for the size or time of all. Each is to hear of its own.
    for (auto& x : all) {
      x.alone = true;
      unlock(queue_.at(x.sequence));
    }
    line_.insert(line_.begin(), std::make_move_iterator(all.begin()), std::make_move_iterator(all.end()));
    return;
  }
  reply.values.clear();
  for (size_t i = 0; i < all.size(); ++i) {
    auto own = reply;
    if (said)
      own.values.push_back({strong::encode(said->items[i])});
    take_reply(all[i].sequence, 0, std::move(own));
  }
}

/// Nothing was run since WATCH, so its keys are the last ones that are watched.
void conversation::on_watched(const client_reply& reply) {
  auto versions = list_in(reply);
  auto& watched = transaction_.watched;
  if (!versions || versions->items.size() > watched.size()) {
    transaction_.outdated = true;
    return;
  }
  auto at = watched.size() - versions->items.size();
  for (auto& version : versions->items)
    watched[at++].version = std::move(version.text);
}

void conversation::on_executed(writer& out, const pending_command& command, const client_reply& reply) {
  if (auto replies = list_in(reply)) {
    for (const auto& x : replies->items)
      publish_for_script(x, user_, bucket_->name);
    return finish_transaction(*this, out, *replies);
  }
  transaction_.own.clear();
  write_reply(out, command, reply, 0);
}

void conversation::on_evaluated(writer& out, const pending_command& command, const client_reply& reply) {
  auto said = said_in(reply);
  if (said)
    publish_for_script(*said, command.by, stats_.by_bucket.name_of(command.timed_as));
  if (said && !command.explained)
    return write_strong(out, *said);
  write_reply(out, command, reply, 0);
}

/// By the rights that the client had when it sent the script.
void conversation::publish_for_script(const strong::reply& x, const acl::user_ptr& by, std::string_view bucket) {
  for (size_t i = 1; x.what == strong::reply::kind::published && by != nullptr && i < x.items.size(); i += 2) {
    std::vector<std::string_view> args{"publish", x.items[i].text, x.items[i + 1].text};
    if (acl::judge(*by, *find_command(args), args, bucket).why == acl::denial::none)
      send_to_channel(x.items[i].text, x.items[i + 1].text);
    else
      note_denied("channel", x.items[i].text, by->name);
  }
}

} // namespace crema::gateway::resp
