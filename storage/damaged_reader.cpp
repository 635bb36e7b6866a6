#include "storage/damaged_reader.hpp"

#include "storage/read_watch.hpp"

#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>

#include <set>

namespace crema::storage {

namespace {

/// Moves `low` and `high` together. `is_low` holds up to some key between them, and not behind it. The search finds
/// that key byte by byte, so no result is much longer than a stored key, and each can begin the next search.
void narrow(std::string& low, std::string& high, const std::function<bool(const std::string&)>& is_low) {
  constexpr size_t highest_bytes_max = 64; // If `is_low` holds for all keys in front of some key, none is the last.
  auto holds = [&](const std::string& key) {
    if (low < key && key < high)
      (is_low(key) ? low : high) = key;
    return key < high;
  };
  std::string key;
  for (size_t highest_bytes = 0;
       highest_bytes < highest_bytes_max && key.size() < 2 * key_bytes_max && holds(key + '\0');) {
    unsigned byte = 0;
    for (unsigned bit = 0x80; bit > 0; bit >>= 1)
      byte |= holds(key + static_cast<char>(byte | bit)) ? bit : 0;
    key.push_back(static_cast<char>(byte));
    highest_bytes = byte == 0xff ? highest_bytes + 1 : 0;
  }
}

} // namespace

damaged_reader::damaged_reader(database& db, column_family which) : db_(db), family_(db.families[which]) {
  rocksdb::ColumnFamilyMetaData data;
  db_.db->GetColumnFamilyMetaData(family_, &data);
  for (const auto& level : data.levels)
    for (const auto& file : level.files)
      files_[file.file_number] = {file.smallestkey, file.largestkey + '\0'};
}

rocksdb::Status damaged_reader::walk(const std::string& first, const std::string& end, const visitor& visit) const {
  rocksdb::Slice bound{end};
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &bound;
  // A seek reads the first block of each file of level 0, even of one that begins behind the end.
  options.table_filter = [&](const rocksdb::TableProperties& x) {
    auto file = files_.find(x.orig_file_number);
    return (file == files_.end() || file->second.begin()->first < end) && (!reads_ || reads_(x.orig_file_number));
  };
  rocksdb::Status fault;
  std::unique_ptr<rocksdb::Iterator> it;
  {
    read_watch watch{fault, read_watch::call::new_iterator};
    it.reset(db_.db->NewIterator(options, family_));
  }
  auto step = [&](auto move) {
    read_watch watch{fault, read_watch::call::iterator_step};
    if (fault.ok())
      move();
    return fault.ok() && it->Valid();
  };
  for (auto is_valid = step([&] { it->Seek(first); });
       is_valid && visit(it->key().ToStringView(), it->value().ToStringView());)
    is_valid = step([&] { it->Next(); });
  return fault.ok() ? it->status() : fault;
}

/// A walk that ends before a damaged value or file does not read it. So the beginning is found by halving.
std::pair<std::string, std::string> damaged_reader::find_damage(std::string first, std::string high,
                                                                const visitor& visit) const {
  auto goes_on = true;
  auto take = [&](std::string_view key, std::string_view value) {
    first.assign(key).push_back('\0');
    return goes_on = visit(key, value);
  };
  auto low = first;
  narrow(low, high, [&](const std::string& key) {
    auto is_sound = goes_on && (key <= first || walk(std::string{first}, key, take).ok());
    if (is_sound && goes_on)
      first = std::max(first, key);
    return is_sound;
  });
  if (!goes_on)
    return {first, first};
  return {std::move(first), end_of_damage(high)};
}

/// Tries ever shorter prefixes of `bad`, and then halves the last step. A probe that meets another error is behind this
/// damage: the keys in between are sound.
std::string damaged_reader::end_of_damage(const std::string& bad) const {
  auto error_at = [this](const std::string& key) { return walk(key, key + '\0', [](auto, auto) { return false; }); };
  auto error = error_at(bad);
  if (error.ok()) // A damaged large value covers only its own key.
    return bad;
  auto is_behind = [&, text = error.ToString()](const std::string& key) { return error_at(key).ToString() != text; };
  auto low = bad, high = after_all_keys();
  for (auto size = bad.size(); size > 0 && high == after_all_keys(); --size)
    if (auto key = prefix_end(bad.substr(0, size)); key && *key < high)
      (is_behind(*key) ? high : low) = *key;
  narrow(low, high, [&](const std::string& key) { return !is_behind(key); });
  return high;
}

void damaged_reader::walk_around_damage(const std::string& first, const std::string& end, const visitor& visit) const {
  std::map<uint64_t, key_ranges> damaged; // By the number of the file.
  std::set<std::string> bounds{end};
  auto part = *this;
  for (const auto& [number, spanned] : files_)
    for (const auto& [next, last] : spanned.common_with({first, end})) {
      part.reads_ = [only = number](uint64_t file) { return file == only; };
      auto at = next;
      auto pass = [&at](std::string_view key, std::string_view) {
        at.assign(key).push_back('\0');
        return true;
      };
      while (at < last && !part.walk(std::string{at}, last, pass).ok()) {
        auto [began, ended] = part.find_damage(at, last, pass);
        at = ended > at ? std::min(ended, last) : last;
        damaged[number].add(began, at);
        bounds.insert({began, at});
      }
    }
  auto from = first;
  part.reads_ = [&](uint64_t file) { return !damaged[file].contains(from); };
  for (const auto& bound : bounds) {
    if (from < bound)
      part.walk(from, bound, visit).PermitUncheckedError(); // The range counts as lost in any case.
    from = bound;
  }
}

} // namespace crema::storage
