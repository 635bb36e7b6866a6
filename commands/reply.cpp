#include "commands/reply.hpp"

#include "commands/arguments.hpp"
#include "commands/collections/pages.hpp"
#include "commands/metered.hpp"

namespace crema::commands {

namespace {

/// As reply::bytes(). Charges for the bytes, and `units` for each item.
size_t metered_bytes(work_meter& meter, const reply& x, uint64_t units) {
  auto sum = reply{}.bytes() + x.text.size();
  meter.charge(sum / 2);
  for (const auto& item : x.items) {
    meter.charge(units);
    sum += metered_bytes(meter, item, 0);
  }
  return sum;
}

} // namespace

void discard_reply(work_meter& meter, reply& x) {
  for (; !x.items.empty(); x.items.pop_back()) {
    meter.charge(move_units<reply>);
    discard_reply(meter, x.items.back());
  }
}

void reply_items::check_count(uint64_t count) {
  if (count > exchange_bytes_max / reply{}.bytes())
    throw request_aborted{too_large_a_reply().error().text};
}

void reply_items::reserve(uint64_t count) {
  check_count(count);
  items_.reserve(count);
}

void reply_items::add(reply x) {
  meter_.charge(x.what == reply::kind::real ? 200 : 30);
  bytes_ += metered_bytes(meter_, x, 100);
  if (bytes_ > exchange_bytes_max) {
    auto all = take();
    discard_reply(meter_, all);
    discard_reply(meter_, x);
    throw request_aborted{too_large_a_reply().error().text};
  }
  metered_push(meter_, items_, std::move(x));
}

} // namespace crema::commands
