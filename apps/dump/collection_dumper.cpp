#include "apps/dump/collection_dumper.hpp"

#include "protocol/ring/slot.hpp"

#include <utility>

namespace crema::cli {

result<void> collection_dumper::dump(const std::string& key) {
  constexpr int tries_max = 5;
  for (auto tries = 1;; ++tries) {
    auto outcome = try_key(key);
    if (outcome || !has_snapshot_ended(outcome.error()))
      return outcome;
    snapshot_.reset();
    if (tries == tries_max)
      return outcome;
  }
}

result<void> collection_dumper::close() {
  if (auto x = std::exchange(snapshot_, std::nullopt))
    CREMA_CHECK(ask_for_snapshot(nodes_, x->partition, {"CLOSE", x->id}));
  return {};
}

result<void> collection_dumper::open_for(const std::string& key) {
  auto partition = std::to_string(bucket_.one_partition ? 0 : protocol::partition_of(key, nodes_.partitions()));
  if (snapshot_ && snapshot_->partition == partition)
    return {};
  CREMA_CHECK(close());
  CREMA_TRY(auto opened, ask_for_snapshot(nodes_, partition, {"OPEN"}));
  snapshot_ = {partition, opened.text};
  return {};
}

result<void> collection_dumper::try_key(const std::string& key) {
  CREMA_CHECK(open_for(key));
  CREMA_TRY(auto told, ask_for_snapshot(nodes_, snapshot_->partition, {"READ", snapshot_->id, key}));
  if (told.elements.size() != 1)
    return fail("the reply to KV.SNAPSHOT cannot be read");
  auto& read = told.elements.front();
  if (read.what == resp_reply::kind::nil) // The key was deleted after it was listed.
    return {};
  if (collection_export::applies_to(read))
    return write_parts(key, {nodes_, *snapshot_, key, read});
  CREMA_TRY(auto values, values_in_reply(read));
  write_({bucket_.name, key, std::move(values)});
  return {};
}

result<void> collection_dumper::write_parts(const std::string& key, collection_export parts) {
  for (;;) {
    auto part = parts.next();
    if (!part) {
      if (auto cancellation = parts.cancellation())
        write_({bucket_.name, key, {}, std::move(cancellation)});
      return unexpected{part.error()};
    }
    auto last = part->last;
    if (!write_({bucket_.name, key, {}, std::move(*part)}) || last)
      return {};
  }
}

} // namespace crema::cli
