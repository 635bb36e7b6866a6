#include "protocol/modes/strong/log/logged_names.hpp"

#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/planted.hpp"

#include <xxhash.h>

#include <unordered_map>
#include <utility>

namespace crema::protocol::strong {

namespace {

/// Visits the names of an encoded log_record without copying them, until `visit` returns false.
template <class Visit>
bool all_names(std::string_view record, Visit visit) {
  byte_reader in{record};
  for (auto count = in.varint(); count > 0 && in.ok(); --count)
    if (!visit(in.bytes()))
      return false;
  return true;
}

/// Replies are left out, because they are dropped from old entries. 0: the entry has been trimmed.
uint32_t seal_of(const log_copy& copy, position at) {
  auto record = copy.record_at(at);
  if (record.empty())
    return 0;
  auto hash = counts_in_record(record).value_or(partition_counts{}).bytes;
  all_names(record, [&hash](std::string_view name) {
    hash = XXH3_64bits_withSeed(name.data(), name.size(), hash);
    return true;
  });
  return static_cast<uint32_t>(hash) | 1U;
}

} // namespace

log_place place_after(const log_copy& copy, position at) { return {at, 0, at, seal_of(copy, at)}; }

feed_loss loss_at(const log_copy& copy, const log_place& place) {
  if (place.after < copy.trimmed())
    return planted(bug::feed_passes_trimmed) ? feed_loss::none : feed_loss::trimmed;
  if (planted(bug::feed_ignores_lost_write))
    return feed_loss::none;
  if (!copy.runs().contains(place.after) || !copy.runs().contains(place.seen))
    return feed_loss::lost_write;
  auto seal = place.seal != 0 ? seal_of(copy, place.seen) : 0;
  return seal == 0 || seal == place.seal ? feed_loss::none : feed_loss::lost_write;
}

logged_names read_logged_names(const log_copy& copy, const log_place& from, position upto, size_t names_max,
                               bool with_pages) {
  constexpr size_t scanned_bytes_per_name = 2048;
  logged_names read{{}, from};
  std::unordered_map<std::string, size_t> indexes;
  size_t scanned = 0;
  copy.scan_log(from.after, [&](position at, std::string_view record) {
    if (upto < at || scanned >= names_max * scanned_bytes_per_name)
      return false;
    scanned += record.size();
    read.has_flush =
        !all_names(record, [](auto name) { return name != flush_mark_name; }) && !planted(bug::feed_passes_flush);
    read.has_repair = !all_names(record, [](auto name) { return name != repair_mark_name; });
    uint64_t number = 0;
    auto take = [&](std::string_view name) {
      if (number++ < read.end.names)
        return true;
      if (with_pages || !is_page_name(name)) {
        auto [known, is_new] = indexes.emplace(name, read.names.size());
        if (is_new && read.names.size() == names_max)
          return false;
        auto& mention = is_new ? read.names.emplace_back() : read.names[known->second];
        mention = logged_names::mention{known->first, at, read.end};
      }
      ++read.end.names;
      return true;
    };
    if (read.has_flush || read.has_repair || !all_names(record, take))
      return false;
    read.end.after = at;
    read.end.names = 0;
    return true;
  });
  std::sort(read.names.begin(), read.names.end(), [](const auto& a, const auto& b) {
    return std::pair{a.entry, a.place.names} < std::pair{b.entry, b.place.names};
  });
  return read;
}

} // namespace crema::protocol::strong
