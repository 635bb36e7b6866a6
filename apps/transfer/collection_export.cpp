#include "apps/transfer/collection_export.hpp"

#include "apps/transfer/interrupt.hpp"

#include <algorithm>
#include <thread>
#include <utility>

namespace crema::cli {

result<std::vector<resp_reply>> ask_for_snapshots(pipeline& nodes, std::vector<command_words> commands) {
  auto replies = interrupted() ? std::nullopt : nodes.ask_all(std::move(commands), true);
  if (!replies)
    return fail(errc::shutting_down, interrupted() ? "interrupted" : nodes.why());
  for (const auto& x : *replies)
    if (x.is_error())
      return fail(without_code(x.text));
  return std::move(*replies);
}

result<resp_reply> ask_for_snapshot(pipeline& nodes, const std::string& partition, const command_words& arguments) {
  command_words words{"KV.SNAPSHOT", partition};
  words.insert(words.end(), arguments.begin(), arguments.end());
  CREMA_TRY(auto replies, ask_for_snapshots(nodes, {std::move(words)}));
  return std::move(replies.front());
}

/// Partition 0 also exists after the bucket has been sharded, but then holds only some of its keys. So the same node is
/// asked for partition 1 next, which it must not know.
result<open_snapshot> open_only_partition(pipeline& nodes) {
  auto told = interrupted() ? std::nullopt
                            : nodes.ask_all({{"KV.SNAPSHOT", "0", "OPEN"}, {"KV.SNAPSHOT", "1", "CLOSE", "0-0"}}, true);
  if (!told)
    return fail(errc::shutting_down, interrupted() ? "interrupted" : nodes.why());
  if (told->front().is_error())
    return fail(without_code(told->front().text));
  if (told->back().text == "ERR there is no such partition")
    return open_snapshot{"0", std::move(told->front().text)};
  nodes.ask({"KV.SNAPSHOT", "0", "CLOSE", told->front().text}); // Otherwise it ends after a minute.
  return fail("NOSNAPSHOT the bucket has been sharded");
}

result<open_snapshot> open_partition_of(pipeline& nodes, const std::string& bucket, const std::string& key) {
  constexpr std::chrono::milliseconds between{50};
  auto end = std::chrono::steady_clock::now() + nodes.patience();
  const auto& facts = *nodes.find_bucket(bucket);
  for (; facts.one_partition; std::this_thread::sleep_for(between)) {
    auto opened = open_only_partition(nodes);
    if (opened || !has_snapshot_ended(opened.error()) || std::chrono::steady_clock::now() > end)
      return opened;
    if (!nodes.learn_partitions())
      return fail(errc::shutting_down, nodes.why());
  }
  auto partition = facts.partition_of(key);
  CREMA_TRY(auto opened, ask_for_snapshot(nodes, partition, {"OPEN"}));
  return open_snapshot{partition, std::move(opened.text)};
}

bool is_cluster_lost(const failure& x) { return x.why == errc::shutting_down; }

bool is_not_allowed(const failure& x) {
  auto has = [&x](const char* words) { return x.text.contains(words); };
  return has("NOPERM") || has("unknown command") || has("unknown subcommand") || has("rename-command");
}

bool has_snapshot_ended(const failure& x) { return x.text.starts_with("NOSNAPSHOT") || x.text.starts_with("TRYAGAIN"); }

/// [version, type, [expiry]], and from FETCH also the first part.
bool collection_export::applies_to(const resp_reply& read) {
  const auto& fields = read.elements;
  return fields.size() >= 3 && fields[1].what == resp_reply::kind::text && fields[2].elements.size() == 1;
}

bool collection_export::is_whole(const resp_reply& read) {
  return applies_to(read) && read.elements.size() > 3 && read.elements[3].elements.size() == 2 &&
         read.elements[3].elements[0].integer == 0;
}

collection_export::collection_export(pipeline& nodes, open_snapshot from, std::string key, resp_reply& read)
    : nodes_(nodes), from_(std::move(from)), key_(std::move(key)), type_(read.elements[1].text),
      expires_at_(static_cast<uint64_t>(std::max<int64_t>(read.elements[2].elements[0].integer, 0))) {
  if (read.elements.size() > 3)
    first_part_ = std::move(read.elements[3]);
}

result<collection_part> collection_export::next() {
  constexpr const char* unreadable = "the reply to KV.SNAPSHOT cannot be read: the node is of another release";
  resp_reply told;
  if (parts_ == 0 && first_part_) {
    told = std::move(*first_part_);
  } else {
    CREMA_TRY(told, ask_for_snapshot(nodes_, from_.partition, {"EXPORT", from_.id, key_, std::to_string(cursor_)}));
  }
  if (told.elements.size() != 2 || told.elements[0].what != resp_reply::kind::integer)
    return fail(unreadable);
  auto before = std::exchange(cursor_, told.elements[0].integer);
  if (cursor_ != 0 && cursor_ <= before) // An older node does not notice that.
    return fail("the collection is damaged: its pages have fewer elements than it counts");
  collection_part part{type_, parts_ + 1, cursor_ == 0, false, expires_at_};
  for (auto& command : told.elements[1].elements) {
    auto& words = part.commands.emplace_back();
    for (auto& word : command.elements)
      words.push_back(std::move(word.text));
    if (type_built_by(words) != type_) // This program could not restore it.
      return fail(unreadable);
  }
  ++parts_;
  return part;
}

std::optional<collection_part> collection_export::cancellation() const {
  return parts_ > 0 ? std::optional{collection_part{type_, parts_ + 1, true, true}} : std::nullopt;
}

} // namespace crema::cli
