#include "protocol/health/event_list.hpp"

#include "base/containers.hpp"

#include <algorithm>

namespace crema::protocol {

event printable(event x) {
  for (auto* field : {&x.text, &x.user, &x.address, &x.node}) {
    if (auto limit = field == &x.text ? event_list::text_bytes_max : event_list::name_bytes_max; field->size() > limit)
      *field = field->substr(0, limit - 3) + "...";
    std::replace_if(field->begin(), field->end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  }
  return x;
}

bool event_list::add(event x) {
  x = printable(std::move(x));
  if (any_of(events_, [&x](const event& y) { return y.time_us == x.time_us && y.node == x.node; }))
    return false;
  // Room is made first, so that events from a clock that ran ahead cannot keep new ones out.
  auto make_room = [this](size_t limit, auto is_alike) {
    if (static_cast<size_t>(count_if(events_, is_alike)) >= limit)
      events_.erase(std::find_if(events_.begin(), events_.end(), is_alike));
  };
  make_room(repetitions_max, [&x](const event& y) { return y.kind == x.kind && y.text == x.text && y.user == x.user; });
  make_room(per_kind_max, [&x](const event& y) { return y.kind == x.kind; });
  auto later =
      std::partition_point(events_.begin(), events_.end(), [&x](const event& y) { return y.time_us <= x.time_us; });
  events_.insert(later, std::move(x));
  return true;
}

} // namespace crema::protocol
