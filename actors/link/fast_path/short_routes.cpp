#include "actors/link/fast_path/short_routes.hpp"

#include "actors/link/wide_scribe.hpp"

#include <caf/io/basp_broker.hpp>

namespace crema {

bool has_ended(caf::actor_control_block& actor) { return actor.get()->getf(caf::abstract_actor::is_cleaned_up_flag); }

void short_routes::enter(wide_scribe& link) {
  broker_ = static_cast<caf::io::basp_broker*>(link.parent());
  links_[link.hdl().id()] = &link;
}

void short_routes::leave(const wide_scribe& link) {
  if (auto found = links_.find(link.hdl().id()); found != links_.end() && found->second == &link)
    links_.erase(found);
  forget();
}

void short_routes::forget() {
  outward_.clear();
  inward_.clear();
}

void short_routes::has_run(const caf::resumable* actor) {
  if (!links_.empty() && actor == broker_)
    forget();
}

bool short_routes::is_open(caf::actor_control_block& there) const {
  return broker_->mailbox().blocked() && !has_ended(there);
}

wide_scribe* short_routes::link_to(caf::actor_control_block& receiver) {
  if (links_.empty())
    return nullptr;
  auto& known = outward_[&receiver];
  if (!known.receiver)
    known = {&receiver, look_up(receiver)};
  return known.link != nullptr && is_open(receiver) ? known.link : nullptr;
}

wide_scribe* short_routes::look_up(caf::actor_control_block& receiver) const {
  auto handle = broker_->instance.tbl().lookup_direct(receiver.node());
  auto found = handle ? links_.find(handle->id()) : links_.end();
  return found == links_.end() ? nullptr : found->second;
}

short_routes::ends short_routes::ends_of(wide_scribe& link, protocol::basp_gate::actors between) {
  auto& known = inward_[{&link, between.from}];
  if (!known.sender)
    if (auto node = broker_->instance.tbl().lookup_direct(link.hdl()))
      known.sender = broker_->proxies().get(node, between.from);
  if (!known.sender || !is_open(*known.sender))
    return {};
  if (!known.receiver || known.receiver->id() != between.to)
    known.receiver.reset(broker_->system().registry().get(between.to).get());
  return {known.sender, known.receiver.lock()};
}

} // namespace crema
