#include "gateway/dispatch/reply_scan.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/dispatch/actions.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>

namespace crema::gateway::resp {

reply_scan::reply_scan(client_state& client, requester& requests, client_reply& reply, size_t offset, size_t count,
                       acl::user_ptr by)
    : client_(client), requests_(requests), by_(std::move(by)),
      encoded_(std::make_shared<const std::string>(std::move(reply.values.front().value))),
      in_(std::string_view{*encoded_}.substr(offset)), count_(count) {
  replies_.reserve(std::min(count, in_.left()));
}

bool reply_scan::start(uint64_t sequence) {
  if (!requests_.has_steps() && step()) // Messages must not overtake those of an earlier script.
    return true;
  requests_.run_in_steps({sequence, 0}, [self = shared_from_this()] { return self->step(); });
  return false;
}

/// @returns true at the end. Work is counted in skipped items.
bool reply_scan::step() {
  constexpr size_t work_max = 200'000;
  for (size_t work = 0; in_.ok() && (replies_.size() < count_ || !is_between_replies()); ++work) {
    if (work >= work_max)
      return false;
    if (items_left_ > 0)
      items_left_ += protocol::strong::read_reply_head(in_, 0).items - 1;
    else if (messages_left_ > 0)
      work += publish_next();
    else
      begin_reply();
    if (is_between_replies())
      replies_.back().remove_suffix(in_.left());
  }
  return true;
}

void reply_scan::begin_reply() {
  replies_.push_back(protocol::byte_reader{in_}.rest());
  auto head = protocol::strong::read_reply_head(in_, 0);
  auto has_messages = head.what == commands::reply::kind::published;
  items_left_ = has_messages ? 1 : head.items;
  messages_left_ = has_messages ? head.items / 2 : 0;
  if (has_messages && before_messages_)
    before_messages_(replies_.size() - 1);
}

const commands::reply* reply_scan::read_report(size_t position) const {
  auto found = reports_.find(position);
  return found != reports_.end() ? &found->second : nullptr;
}

/// @returns the work, including that of the delivery to a subscriber.
size_t reply_scan::publish_next() {
  using kind = commands::reply::kind;
  constexpr size_t work_per_message = 1000, bytes_per_work = 8;
  --messages_left_;
  auto channel = protocol::strong::read_reply_head(in_, 0);
  auto message = protocol::strong::read_reply_head(in_, 0);
  if (message.what == kind::integer && message.number > 0) // See script_keys::keep().
    record_script_flush(client_, by_->name, static_cast<uint16_t>(message.number - 1));
  else if (messages_left_ == 0 && message.what != kind::bulk)
    reports_[replies_.size() - 1] = {message.what, 0, std::string{message.text}, {}};
  if (!in_.ok() || channel.what == kind::nil)
    return 0;
  auto is_sharded = channel.what == kind::status;
  argument_views args{is_sharded ? "spublish" : "publish", channel.text, message.text};
  if (acl::judge(*by_, *find_command(args), args, {}).why == acl::denial::none)
    requests_.port().send_to_channel(std::string{channel.text}, std::string{message.text}, is_sharded);
  else
    client_.note_denied("channel", std::string{channel.text}, by_->name);
  return work_per_message + (channel.text.size() + message.text.size()) / bytes_per_work;
}

} // namespace crema::gateway::resp
