#include "storage/sound_copy.hpp"

#include "storage/copied_blobs.hpp"
#include "storage/damage.hpp"
#include "storage/damaged_reader.hpp"
#include "storage/files.hpp"
#include "storage/read_watch.hpp"
#include "storage/rocksdb_open.hpp"

#include <deque>
#include <filesystem>

namespace crema::storage {

namespace {

bool is_unreadable(const rocksdb::Status& s) { return s.IsCorruption() || s.IsPathNotFound(); }

/// On disk: bytes next key of `data` | key_ranges lost of data, log and due entries | copied_blobs.
std::string progress_path(const std::string& copy) { return copy + "/PROGRESS"; }

class copier {
public:
  copier(database& from, database& to, const copy_terms& terms) : from_(from), to_(to), terms_(terms) {}

  result<database_losses> run() {
    std::string next;
    auto resumes = has_consumed_original(to_.path);
    if (resumes || terms_.room)
      CREMA_CHECK(plan_consumption(resumes));
    if (resumes) {
      CREMA_TRY(next, load_progress());
    } else {
      key_ranges none;
      CREMA_CHECK(copy(cf_meta, {}, none));
      CREMA_CHECK(copy(cf_log, {}, lost_.log));
      CREMA_CHECK(copy(cf_due, {}, lost_.due_entries));
    }
    CREMA_CHECK(copy(cf_data, next, lost_.data));
    CREMA_CHECK(rescue_keys());
    CREMA_CHECK(write());
    CREMA_CHECK(checked(to_.db->Flush({}, to_.families)));
    return lost_;
  }

private:
  result<void> copy(column_family which, std::string next, key_ranges& lost) {
    constexpr size_t ranges_of_vnode_max = 256; // The rest of such a vnode counts as lost.
    const auto after_all_keys = damaged_reader::after_all_keys();
    damaged_reader original{from_, which};
    std::map<std::string, size_t> ranges_by_vnode;
    auto can_free_space = [&] {
      return which == cf_data && ((!consumable_.empty() && consumable_.begin()->first < next) ||
                                  (blobs_.bytes() > 0 && bytes_since_freeing_ > blobs_.bytes() / blob_steps));
    };
    auto take = [&](std::string_view key, std::string_view value) {
      next.assign(key).push_back('\0');
      return put(which, key, value) && !can_free_space();
    };
    while (next < after_all_keys) {
      if (can_free_space())
        CREMA_CHECK(consume_files_before(next));
      auto began = next;
      auto outcome = original.walk(began, take);
      CREMA_CHECK(failure_);
      if (outcome.ok() && !can_free_space())
        break;
      if (!outcome.ok() && !is_unreadable(outcome))
        return fail(from_.path + ": cannot be read: " + outcome.ToString());
      if (next != began) // Only an error that repeats itself counts.
        continue;
      if (which == cf_meta)
        return fail(damage_error(from_.path, "the node's own records are unreadable: " + outcome.ToString()));
      std::tie(began, next) = original.find_damage(began, take);
      CREMA_CHECK(failure_);
      if (began == next)
        continue;
      if (auto vnode = began.substr(0, vnode_prefix_bytes); ++ranges_by_vnode[vnode] > ranges_of_vnode_max)
        next = std::max(next, prefix_end(vnode).value_or(after_all_keys));
      lost.add(began, next);
      if (which == cf_data)
        new_losses_.add(began, next);
    }
    return {};
  }

  /// A read opens every table file of level 0, so these stay until the end.
  result<void> plan_consumption(bool resumes) {
    rocksdb::ColumnFamilyMetaData data;
    from_.db->GetColumnFamilyMetaData(from_.families[cf_data], &data);
    blobs_ = copied_blobs{from_};
    // A file of each level is half copied at any time.
    auto freed = blobs_.bytes(), ahead = blobs_.bytes() / blob_steps + blobs_.largest_bytes();
    for (const auto& level : data.levels) {
      uint64_t largest = 0;
      for (const auto& file : level.level > 0 ? level.files : std::vector<rocksdb::SstFileMetaData>{}) {
        consumable_.emplace(file.largestkey, from_.path + file.name);
        freed += file.size;
        largest = std::max<uint64_t>(largest, file.size);
      }
      ahead += largest;
    }
    constexpr size_t memtables = 6; // The copy's write-ahead logs, and a flush.
    auto all = bytes_in(from_.path);
    auto needed = all - std::min(all, freed) + ahead + memtables * terms_.options.memtable_bytes;
    if (!resumes && *terms_.room < needed)
      return fail("the disk has " + std::to_string(*terms_.room >> 20) + " MB free, and the copy needs " +
                  std::to_string((needed >> 20) + 1));
    return {};
  }

  result<void> consume_files_before(const std::string& next) {
    CREMA_CHECK(rescue_keys());
    CREMA_CHECK(write());
    CREMA_CHECK(checked(to_.db->SyncWAL()));
    std::string progress;
    protocol::byte_writer out{progress};
    out.bytes(next);
    for (const auto* ranges : {&lost_.data, &lost_.log, &lost_.due_entries})
      ranges->encode(out);
    blobs_.pass(next);
    blobs_.encode(out);
    CREMA_CHECK(to_result(write_file_atomically(progress_path(to_.path), progress)));
    for (auto x = consumable_.begin(); x != consumable_.end() && x->first < next; x = consumable_.erase(x)) {
      std::error_code code;
      std::filesystem::resize_file(x->second, 0, code); // RocksDB keeps it open, so removing it would free nothing.
      if (code && code != std::errc::no_such_file_or_directory)
        return fail(x->second + ": cannot be emptied: " + code.message());
    }
    bytes_since_freeing_ = 0;
    return blobs_.free_passed();
  }

  result<std::string> load_progress() {
    auto file = read_file(progress_path(to_.path));
    CREMA_CHECK(to_result(file.what));
    auto bytes = file.bytes.value_or("");
    protocol::byte_reader in{bytes};
    std::string next{in.bytes()};
    lost_ = {key_ranges::decode(in), key_ranges::decode(in), key_ranges::decode(in)};
    blobs_.resume(in);
    if (!in.finished())
      return fail(damage_error(to_.path, "the progress of the copy does not decode"));
    return next;
  }

  /// A lookup reads a key of a lost range if a newer record hides the bad block, or the filter of its file excludes the
  /// key. The keys that the logs name come first, because no other replica may have their writes yet.
  result<void> rescue_keys() {
    constexpr size_t keys_of_vnode_max = 1024; // Each splits a range, and the vnode's record lists the ranges.
    auto lost = std::exchange(new_losses_, {});
    if (lost.empty())
      return {};
    CREMA_CHECK(write());
    std::map<std::string, std::deque<std::string>> wanted; // By the prefix of their place.
    std::unique_ptr<rocksdb::Iterator> log{to_.db->NewIterator({}, to_.families[cf_log])};
    for (log->SeekToFirst(); log->Valid(); log->Next()) {
      auto vnode = parse_log_key(log->key().ToStringView()).value_or(log_entry_id{}).vnode;
      for (auto& key : keys_named_in(vnode, log->value().ToStringView()))
        if (lost.contains(key)) {
          auto& keys = wanted[key.substr(0, vnode_prefix_bytes)];
          keys.push_back(std::move(key));
          if (keys.size() > keys_of_vnode_max)
            keys.pop_front();
        }
    }
    if (!log->status().ok())
      return fail(to_.path + ": cannot be read: " + log->status().ToString());
    damaged_reader{from_, cf_data}.visit_keys_of_files(lost, keys_of_vnode_max, [&](std::string_view key) {
      if (auto& keys = wanted[std::string{key.substr(0, vnode_prefix_bytes)}]; keys.size() < keys_of_vnode_max)
        keys.emplace_back(key);
    });
    for (const auto& [prefix, keys] : wanted)
      for (const auto& key : keys) {
        std::string value;
        auto found = watched([&] { return from_.db->Get({}, from_.families[cf_data], key, &value); });
        if (found.ok())
          put(cf_data, key, value);
        if (found.ok() || found.IsNotFound())
          lost_.data.remove_key(key);
      }
    return failure_;
  }

  bool put(column_family which, std::string_view key, std::string_view value) {
    constexpr size_t batch_bytes = 1 << 20;
    bytes_since_freeing_ += key.size() + value.size();
    if (failure_)
      failure_ = checked(batch_.Put(to_.families[which], key, value));
    if (failure_ && batch_.GetDataSize() >= batch_bytes)
      failure_ = write();
    return failure_.has_value();
  }

  result<void> write() {
    if (!terms_.goes_on())
      return fail("it was interrupted");
    auto written = checked(to_.db->Write({}, &batch_));
    batch_.Clear();
    return written;
  }

  result<void> checked(const rocksdb::Status& s) const {
    return s.ok() ? result<void>{} : fail(to_.path + ": cannot write: " + s.ToString());
  }

  static constexpr uint64_t blob_steps = 64; // Each step visits all blob files.

  database& from_;
  database& to_;
  const copy_terms& terms_;
  database_losses lost_;
  key_ranges new_losses_;                              // Of the data, since the last rescue.
  std::multimap<std::string, std::string> consumable_; // The paths of table files, by their last key.
  copied_blobs blobs_;
  uint64_t bytes_since_freeing_ = 0;
  rocksdb::WriteBatch batch_;
  result<void> failure_;
};

result<sound_copy> copy_families(const std::string& from, const std::string& to, const copy_terms& terms) {
  auto original = open_damaged_database(from, terms.options);
  CREMA_CHECK(to_result(original.what));
  auto copy = open_database(to, terms.options, true);
  CREMA_CHECK(to_result(copy.what));
  copier all{*original.opened, *copy.opened, terms};
  CREMA_TRY(auto lost, all.run());
  return sound_copy{std::move(lost), 0, original.opened->db->GetLatestSequenceNumber()};
}

} // namespace

uint64_t bytes_in(const std::string& directory) {
  uint64_t sum = 0;
  std::error_code code, of_file;
  for (std::filesystem::directory_iterator x{directory, code}, end; !code && x != end; x.increment(code))
    if (auto size = x->file_size(of_file); !of_file)
      sum += size;
  return sum;
}

bool has_consumed_original(const std::string& copy) {
  std::error_code code;
  return std::filesystem::exists(progress_path(copy), code) || code;
}

status forget_original(const std::string& copy) {
  std::error_code code;
  std::filesystem::remove(progress_path(copy), code);
  return code ? status{progress_path(copy) + ": cannot be removed: " + code.message()} : status{};
}

result<sound_copy> copy_sound_data(const std::string& from, const std::string& to, const copy_terms& terms) {
  CREMA_TRY(auto made, copy_families(from, to, terms));
  auto copy = open_rocksdb(to, terms.options, false);
  CREMA_CHECK(to_result(copy.what));
  CREMA_TRY(made.damaged_vnodes, note_losses(*copy.opened, made.lost));
  return made;
}

} // namespace crema::storage
