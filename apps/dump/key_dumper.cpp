#include "apps/dump/key_dumper.hpp"

#include "apps/transfer/collection_scan.hpp"

#include <algorithm>
#include <utility>

namespace crema::cli {

/// A strong bucket gives many keys per request. Each remaining key takes a request, and a collection takes several.
bool key_dumper::dump(std::vector<std::string> keys) {
  std::vector<std::string> collections;
  collection_dumper dumper{nodes_, *nodes_.find_bucket(scan_.bucket().name),
                           [this](record&& x) { return put(std::move(x)); }};
  if (scan_.bucket().strong) {
    auto rest = dumper.dump_small(keys);
    if (!rest)
      return false;
    keys = std::move(*rest);
  }
  if (!dump_by_scan(keys))
    return false;
  std::vector<bucket_scan::request> requests;
  requests.reserve(keys.size());
  for (const auto& key : keys)
    requests.push_back({key, {{"KV.VERSION", key, "VALUES"}}});
  auto done = scan_.read(requests, [&](size_t i, std::vector<resp_reply>& replies) {
    if (auto& told = replies.front(); told.is_error() && told.text.starts_with("WRONGTYPE"))
      collections.push_back(keys[i]);
    else
      write_values(keys[i], told);
    return is_writable_;
  });
  return done && is_writable_ && dump_collections(dumper, collections) && is_writable_;
}

/// Writes the large collections of a crdt bucket, and removes them from `keys`.
bool key_dumper::dump_by_scan(std::vector<std::string>& keys) {
  auto large = keys_to_scan(scan_, keys);
  if (!large)
    return false;
  for (const auto& key : *large) {
    auto found = scan_collection(scan_, key);
    if (!found && is_cluster_lost(found.error()))
      return false;
    if (!found)
      note_failure_(key, found.error().text);
    for (size_t i = 0; found && i < found->parts.size(); ++i)
      if (!put({scan_.bucket().name, key, {}, std::move(found->parts[i])}))
        return false;
    if (!found || !found->parts.empty())
      keys.erase(std::find(keys.begin(), keys.end(), key));
  }
  return true;
}

bool key_dumper::dump_collections(collection_dumper& dumper, const std::vector<std::string>& keys) {
  for (const auto& key : keys) {
    auto done = dumper.dump(key);
    if (!is_writable_ || (!done && is_cluster_lost(done.error())))
      return false;
    if (!done)
      note_failure_(key, done.error().text);
  }
  auto closed = dumper.close();
  return closed || !is_cluster_lost(closed.error());
}

void key_dumper::write_values(const std::string& key, resp_reply& told) {
  if (told.is_error())
    return note_failure_(key, without_code(told.text));
  if (told.elements.empty()) // The key has just gone.
    return;
  record x{scan_.bucket().name, key, {}};
  auto read =
      collection_export::is_whole(told)
          ? collection_export{nodes_, {}, key, told}.next().transform([&x](auto part) { x.part = std::move(part); })
          : values_in_reply(told).transform([&x](auto values) { x.values = std::move(values); });
  if (read)
    put(std::move(x));
  else
    note_failure_(key, read.error().text);
}

} // namespace crema::cli
