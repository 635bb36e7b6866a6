#include "apps/transfer/collection_scan.hpp"

#include "apps/transfer/staged_collection.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

result<std::vector<resp_reply>> ask_in_scan(bucket_scan& scan, std::vector<command_words> commands) {
  auto key = commands.front()[1];
  CREMA_TRY(auto replies, scan.read(key, std::move(commands)));
  CREMA_CHECK(check_transaction(replies));
  return replies;
}

command_words command_for_page(const std::string& type, std::vector<resp_reply>& items) {
  command_words words{type == "hash" ? "hset" : type == "zset" ? "zadd" : "sadd"};
  for (auto& x : items)
    words.push_back(std::move(x.text));
  for (size_t i = 2; type == "zset" && i < words.size(); i += 2)
    std::swap(words[i - 1], words[i]);
  return words;
}

result<scanned_collection> scan_once(bucket_scan& scan, const std::string& key) {
  constexpr size_t page_members_max = 2000, page_weight = size_t{256} << 10;
  CREMA_TRY(auto head, ask_in_scan(scan, {command_words{"KV.VERSION", key}, command_words{"TYPE", key}}));
  const auto& type = head[1].text;
  scanned_collection found{head[0].text};
  if (type != "hash" && type != "set" && type != "zset")
    return found;
  std::string cursor = "0";
  size_t count = 1; // Each page shows how large the members are.
  for (auto more = true; more;) {
    auto page = ask_in_scan(
        scan, {{type.substr(0, 1) + "scan", key, cursor, "COUNT", std::to_string(count)}, {"KV.VERSION", key}});
    if (!page && page.error().text.starts_with("TOOBIG") && count > 1) {
      count /= 2;
      continue;
    }
    CREMA_TRY(auto replies, std::move(page));
    auto& fields = replies[0].elements;
    if (fields.size() != 2)
      return fail("the reply to a scan of the collection cannot be read");
    if (found.version.empty() || replies[1].text != found.version)
      found.version = "changing";
    cursor = fields[0].text;
    more = cursor != "0";
    auto words = command_for_page(type, fields[1].elements);
    count = std::clamp<size_t>(count * page_weight / weight_of(words), 1, page_members_max);
    if (words.size() > 1)
      found.parts.emplace_back(collection_part{type, found.parts.size() + 1, false})
          .commands.push_back(std::move(words));
  }
  CREMA_TRY(auto expiry, ask_in_scan(scan, {command_words{"PEXPIRETIME", key}}));
  if (expiry[0].integer == -2)
    found.parts.clear();
  for (auto& part : found.parts) {
    part.expires_at = static_cast<uint64_t>(std::max<int64_t>(expiry[0].integer, 0));
    part.last = part.number == found.parts.size();
  }
  return found;
}

} // namespace

/// A key whose size is refused is read in one request, which reports any other error.
result<std::set<std::string>> keys_to_scan(bucket_scan& scan, const std::vector<std::string>& keys) {
  constexpr int64_t whole_bytes_max = int64_t{64} << 10;
  std::set<std::string> large;
  const auto& bucket = scan.bucket();
  if (!bucket.convergent)
    return large;
  std::vector<bucket_scan::request> questions; // Those of a partition count as one request for --rate.
  for (const auto& key : keys) {
    if (questions.empty() || bucket.partition_of(key) != bucket.partition_of(questions.back().key))
      questions.push_back({key, {}});
    questions.back().commands.push_back({"MEMORY", "USAGE", key});
  }
  CREMA_CHECK(scan.read(questions, [&](size_t index, const std::vector<resp_reply>& sizes) {
    for (size_t i = 0; i < sizes.size(); ++i)
      if (sizes[i].integer > whole_bytes_max)
        large.insert(questions[index].commands[i].back());
    return true;
  }));
  return large;
}

result<scanned_collection> scan_collection(bucket_scan& scan, const std::string& key) {
  constexpr int type_changes_max = 4;
  for (auto changes = 0;; ++changes)
    if (auto found = scan_once(scan, key);
        found || !found.error().text.starts_with("WRONGTYPE") || changes == type_changes_max)
      return found;
}

} // namespace crema::cli
