#include "storage/sound_copy.hpp"

#include "protocol/convergent/large/rows.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/page.hpp"
#include "protocol/data/vnode_record.hpp"
#include "storage/copied_blobs.hpp"
#include "storage/copied_tables.hpp"
#include "storage/damage.hpp"
#include "storage/damaged_reader.hpp"
#include "storage/files.hpp"
#include "storage/openable_view.hpp"
#include "storage/read_watch.hpp"
#include "storage/rocksdb_open.hpp"

#include <deque>
#include <filesystem>

namespace crema::storage {

namespace {

/// On disk: u8 column family | bytes its next key | key_ranges lost of data, log and due entries | copied_blobs.
std::string progress_path(const std::string& copy) { return copy + "/PROGRESS"; }

/// Frees the original behind the copy.
struct consumption {
  explicit consumption(database& original) : blobs(original) {
    for (auto which : {cf_log, cf_due, cf_data})
      tables.try_emplace(which, original, which);
  }

  /// Sizes the copy's files and steps for the room, because its write-ahead logs and a compaction of its level 0 take
  /// some twenty memtables.
  result<void> plan(const std::string& original, uint64_t room, bool resumes, rocksdb_options& options) {
    constexpr uint64_t memtables_in_room = 32, memtable_bytes_min = 64 << 10, memtables_in_step = 4;
    auto freed = blobs.freed_bytes();
    for (const auto& [which, x] : tables)
      freed += x.freed_bytes();
    auto all = bytes_in(original);
    auto kept = resumes ? 0 : all - std::min(all, freed); // Its holes would count too.
    auto needed = kept + memtables_in_room * memtable_bytes_min;
    if (!resumes && room < needed)
      return fail("the disk has " + std::to_string(room >> 20) + " MB free, and the copy needs " +
                  std::to_string((needed >> 20) + 1));
    auto memtable_bytes = std::max((room - std::min(room, kept)) / memtables_in_room, memtable_bytes_min);
    options.memtable_bytes = std::min<uint64_t>(options.memtable_bytes, memtable_bytes);
    options.table_file_bytes = std::min(options.table_file_bytes, memtables_in_step * options.memtable_bytes);
    step_bytes = memtables_in_step * options.memtable_bytes;
    return {};
  }

  std::map<column_family, copied_tables> tables;
  copied_blobs blobs;
  uint64_t step_bytes = 0;
};

class copier {
public:
  /// @param frees null if the original stays as it is.
  copier(database& from, const openable_view& view, database& to, consumption* frees, const copy_terms& terms)
      : from_(from), view_(view), to_(to), frees_(frees), terms_(terms) {}

  result<database_losses> run() {
    key_ranges none;
    if (has_consumed_original(to_.path))
      CREMA_CHECK(load_progress());
    for (auto [which, lost] :
         {std::pair{cf_meta, &none}, {cf_log, &lost_.log}, {cf_due, &lost_.due_entries}, {cf_data, &lost_.data}}) {
      if (family_.value_or(which) != which)
        continue;
      CREMA_CHECK(copy(which, *lost));
      CREMA_CHECK(write());
      family_.reset();
      next_.clear();
    }
    CREMA_CHECK(checked(to_.db->Flush({}, to_.families)));
    return lost_;
  }

private:
  result<void> copy(column_family which, key_ranges& lost) {
    constexpr size_t ranges_of_vnode_max = 256; // The rest of such a vnode counts as lost.
    const auto after_all_keys = damaged_reader::after_all_keys();
    damaged_reader original{which == cf_data && view_.opened ? *view_.opened : from_, which};
    if (which == cf_data)
      lost.add(new_losses_ = view_.doubtful.common_with({next_, after_all_keys}));
    std::map<std::string, size_t> ranges_by_vnode;
    std::string last_end; // Adjacent bad blocks are one range.
    auto can_free_space = [&] { return frees_ != nullptr && which != cf_meta && unfreed_bytes_ > frees_->step_bytes; };
    auto take = [&](std::string_view key, std::string_view value) {
      next_.assign(key).push_back('\0');
      return (new_losses_.contains(key) ? put_in_doubt(key, value) : put(which, key, value)) && !can_free_space();
    };
    while (next_ < after_all_keys) {
      if (can_free_space())
        CREMA_CHECK(free_passed(which));
      auto began = next_;
      auto outcome = original.walk(began, take);
      CREMA_CHECK(failure_);
      if (outcome.ok() && !can_free_space())
        break;
      if (!outcome.ok() && !is_unreadable(outcome))
        return fail(from_.path + ": cannot be read: " + outcome.ToString());
      if (next_ != began) // Only an error that repeats itself counts.
        continue;
      if (which == cf_meta)
        return fail(damage_error(from_.path, "the node's own records are unreadable: " + outcome.ToString()));
      std::tie(began, next_) = original.find_damage(began, take);
      CREMA_CHECK(failure_);
      if (began == next_)
        continue;
      auto vnode = began.substr(0, vnode_prefix_bytes);
      if (began != last_end && ++ranges_by_vnode[vnode] > ranges_of_vnode_max)
        next_ = std::max(next_, prefix_end(vnode).value_or(after_all_keys));
      lost.add(began, last_end = next_);
      if (which == cf_data) {
        new_losses_.add(began, next_);
        original.walk_around_damage(began, next_, [this](auto key, auto value) { return put_in_doubt(key, value); });
      }
      CREMA_CHECK(write()); // It notices a request to stop, even if no record is left to fill a batch.
    }
    next_ = after_all_keys;
    return frees_ != nullptr && which != cf_meta ? free_passed(which) : rescue_keys();
  }

  result<void> free_passed(column_family which) {
    CREMA_CHECK(rescue_keys());
    CREMA_CHECK(write());
    CREMA_CHECK(checked(to_.db->SyncWAL()));
    std::string progress;
    protocol::byte_writer out{progress};
    out.u8(which);
    out.bytes(next_);
    for (const auto* ranges : {&lost_.data, &lost_.log, &lost_.due_entries})
      ranges->encode(out);
    if (which == cf_data)
      frees_->blobs.pass(next_);
    frees_->blobs.encode(out);
    CREMA_CHECK(to_result(write_file_atomically(progress_path(to_.path), progress)));
    unfreed_bytes_ = 0;
    CREMA_CHECK(frees_->tables.at(which).free_before(next_));
    return frees_->blobs.free_passed();
  }

  result<void> load_progress() {
    auto file = read_file(progress_path(to_.path));
    CREMA_CHECK(to_result(file.what));
    auto bytes = file.bytes.value_or("");
    protocol::byte_reader in{bytes};
    auto which = in.u8();
    next_ = in.bytes();
    lost_ = {key_ranges::decode(in), key_ranges::decode(in), key_ranges::decode(in)};
    frees_->blobs.resume(in);
    if (!in.finished() || (which != cf_log && which != cf_due && which != cf_data))
      return fail(damage_error(to_.path, "the progress of the copy does not decode"));
    family_ = static_cast<column_family>(which);
    return {};
  }

  /// A lookup reads a key of a lost range if a newer record hides the bad block, or the filter of its file excludes the
  /// key. The keys that the logs name come first, because no other replica may have their writes yet.
  result<void> rescue_keys() {
    auto lost = new_losses_.common_with({"", next_});
    if (lost.empty())
      return failure_;
    new_losses_.remove(lost);
    CREMA_CHECK(write());
    auto wanted = std::exchange(in_doubt_, {});
    std::unique_ptr<rocksdb::Iterator> log{to_.db->NewIterator({}, to_.families[cf_log])};
    for (log->SeekToFirst(); log->Valid(); log->Next()) {
      auto vnode = parse_log_key(log->key().ToStringView()).value_or(log_entry_id{}).vnode;
      for (auto& key : keys_named_in(vnode, log->value().ToStringView()))
        if (lost.contains(key)) {
          auto& keys = wanted[key.substr(0, vnode_prefix_bytes)];
          keys.push_back(std::move(key));
          if (keys.size() > rescues_of_vnode_max)
            keys.pop_front();
        }
    }
    if (!log->status().ok())
      return fail(to_.path + ": cannot be read: " + log->status().ToString());
    for (const auto& [prefix, keys] : wanted)
      for (const auto& key : keys) {
        std::string value;
        auto found = watched([&] { return from_.db->Get({}, from_.families[cf_data], key, &value); });
        if (found.ok())
          put(cf_data, key, value);
        else if (found.IsNotFound())
          CREMA_CHECK(checked(batch_.Delete(to_.families[cf_data], key)));
        if (found.ok() || found.IsNotFound())
          lost_.data.remove_key(key);
      }
    return failure_;
  }

  /// A large convergent key keeps nothing in doubt, because an older head or row would not fit the others. The row of
  /// ids only tells that there were such keys. A place that is not in use keeps nothing either, because its deletion
  /// may have been in the damaged file.
  bool put_in_doubt(std::string_view key, std::string_view value) {
    auto prefix = std::string{key.substr(0, vnode_prefix_bytes)};
    if (auto& keys = in_doubt_[prefix]; keys.size() < rescues_of_vnode_max)
      keys.emplace_back(key);
    auto place = parse_vnode_key({}, prefix).value_or(vnode_id{});
    auto has_pages = place == place_of_pages(place);
    place.partition ^= has_pages ? place_of_pages({}).partition : 0;
    const auto& record = record_of(vnode_at(place));
    if (!record || record->role == protocol::vnode_role::none || record->place_of(vnode_at(place)) != place)
      return true;
    auto is_strong = !record->copying && !record->copied.empty(); // It has the state of a log.
    namespace convergent = protocol::convergent;
    auto name = key.substr(prefix.size());
    auto is_small_convergent = convergent::has_form(value, convergent::form::object) && convergent::examine(value) &&
                               !record->losses.remnants.contains(std::string{name});
    auto is_kept = !has_pages  ? protocol::decode_lww(value) || protocol::view_siblings(value) || is_small_convergent
                   : is_strong ? protocol::decode_page(value).has_value()
                               : name == convergent::row_store::ids_row;
    return !is_kept || put(cf_data, key, value);
  }

  const std::optional<protocol::vnode_record>& record_of(vnode_id id) {
    auto [known, is_new] = records_.try_emplace(id);
    std::string bytes;
    auto found = is_new ? to_.db->Get({}, to_.families[cf_meta], record_key(id), &bytes) : rocksdb::Status::NotFound();
    if (found.ok())
      known->second = protocol::decode_vnode_record(bytes);
    else if (failure_ && !found.IsNotFound())
      failure_ = fail(to_.path + ": cannot be read: " + found.ToString());
    return known->second;
  }

  bool put(column_family which, std::string_view key, std::string_view value) {
    constexpr uint64_t batch_bytes = 1 << 20;
    unfreed_bytes_ += key.size() + value.size();
    if (failure_)
      failure_ = checked(batch_.Put(to_.families[which], key, value));
    if (failure_ &&
        batch_.GetDataSize() >= std::min(batch_bytes, frees_ != nullptr ? frees_->step_bytes / 8 : batch_bytes))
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

  static constexpr size_t rescues_of_vnode_max = 1024; // Each splits a range, and the vnode's record lists the ranges.

  database& from_;
  const openable_view& view_;
  database& to_;
  consumption* frees_;
  const copy_terms& terms_;
  std::optional<column_family> family_; // The one in which a resumed copy goes on.
  std::string next_;                    // The first key of the present family that is not copied.
  database_losses lost_;
  key_ranges new_losses_;                                   // Of the data, where no key was rescued yet.
  std::map<std::string, std::deque<std::string>> in_doubt_; // Some keys of those ranges, by the prefix of their place.
  std::map<vnode_id, std::optional<protocol::vnode_record>> records_;
  uint64_t unfreed_bytes_ = 0;
  rocksdb::WriteBatch batch_;
  result<void> failure_;
};

result<sound_copy> copy_families(const std::string& from, const std::string& to, const copy_terms& terms) {
  auto original = open_damaged_database(from, terms.options);
  CREMA_CHECK(to_result(original.what));
  auto options = terms.options;
  std::optional<consumption> frees;
  if (auto resumes = has_consumed_original(to); resumes || terms.room)
    CREMA_CHECK(frees.emplace(*original.opened).plan(from, terms.room.value_or(UINT64_MAX), resumes, options));
  auto copy = open_database(to, options, true);
  CREMA_CHECK(to_result(copy.what));
  CREMA_TRY(auto view, open_view(*original.opened, to + "/VIEW", terms.options));
  copier all{*original.opened, view, *copy.opened, frees ? &*frees : nullptr, terms};
  CREMA_TRY(auto lost, all.run());
  std::error_code code;
  if (std::filesystem::remove_all(to + "/VIEW", code); code)
    return fail(to + "/VIEW: cannot be removed: " + code.message());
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
