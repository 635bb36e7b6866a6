#include "apps/dump/collection_dumper.hpp"

#include "apps/transfer/interrupt.hpp"

#include <map>
#include <utility>

namespace crema::cli {

result<std::vector<std::string>> collection_dumper::dump_small(const std::vector<std::string>& keys) {
  std::map<std::string, std::vector<std::string>> left; // By partition.
  for (const auto& key : keys)
    left[bucket_.partition_of(key)].push_back(key);
  std::vector<std::string> others;
  while (!left.empty()) {
    auto sent = true;
    size_t written = 0;
    for (auto& [partition, some] : left) {
      command_words words{"KV.SNAPSHOT", partition, "FETCH", "*"};
      auto count = std::min<size_t>(some.size(), nodes_.page_keys());
      words.insert(words.end(), some.begin(), some.begin() + static_cast<std::ptrdiff_t>(count));
      auto answered = [this, asked = &some, &others, &written](auto& replies) {
        written += take_fetched(replies.front(), *asked, others);
      };
      sent = sent && !interrupted() && nodes_.send({{std::move(words)}, answered}) &&
             nodes_.pace(std::exchange(written, 0));
    }
    if (!sent || !nodes_.finish() || !nodes_.pace(written) || interrupted())
      return fail(errc::shutting_down, nodes_.why());
    std::erase_if(left, [](const auto& x) { return x.second.empty(); });
  }
  // After a sharding, partition 0 lacks most keys. They would all be read one by one.
  if (bucket_.one_partition && !others.empty() && !nodes_.learn_partitions())
    return fail(errc::shutting_down, nodes_.why());
  return others;
}

size_t collection_dumper::take_fetched(resp_reply& fetched, std::vector<std::string>& keys,
                                       std::vector<std::string>& others) {
  auto& items = fetched.elements;
  auto others_before = others.size();
  // The primary is of an older release, the user may not take snapshots, or a collection is damaged.
  if (items.empty() || items.size() > keys.size())
    items.assign(keys.size(), {});
  for (size_t i = 0; i < items.size(); ++i)
    if (auto values = values_in_reply(items[i]))
      write_({bucket_.name, keys[i], std::move(*values)});
    else if (!collection_export::is_whole(items[i]) || !write_parts(keys[i], {nodes_, {}, keys[i], items[i]}))
      others.push_back(keys[i]);
  keys.erase(keys.begin(), keys.begin() + static_cast<std::ptrdiff_t>(items.size()));
  return std::max<size_t>(items.size() - (others.size() - others_before), 1) - 1;
}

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
  if (snapshot_ && snapshot_->partition == bucket_.partition_of(key))
    return {};
  CREMA_CHECK(close());
  CREMA_TRY(snapshot_, open_partition_of(nodes_, bucket_.name, key));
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
