#include "commands/reply.hpp"

#include "commands/arguments.hpp"
#include "commands/collections/pages.hpp"

namespace crema::commands {

void reply_items::check_count(uint64_t count) {
  if (count > exchange_bytes_max / reply{}.bytes())
    throw request_aborted{too_large_a_reply().value().text};
}

void reply_items::reserve(uint64_t count) {
  check_count(count);
  items_.reserve(count);
}

void reply_items::add(reply x) {
  bytes_ += x.bytes();
  if (bytes_ > exchange_bytes_max)
    throw request_aborted{too_large_a_reply().value().text};
  items_.push_back(std::move(x));
}

} // namespace crema::commands
