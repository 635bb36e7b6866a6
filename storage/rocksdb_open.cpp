#include "storage/rocksdb_open.hpp"

#include "storage/blob_files.hpp"
#include "storage/damage.hpp"
#include "storage/database_format.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <filesystem>

namespace crema::storage {

namespace fs = std::filesystem;
using rocksdb::WALRecoveryMode;

namespace {

status damaged(const std::string& path, const std::string& what) {
  return {damage_error(path, what + advice_at_opening)};
}

status not_ours(const std::string& path, const std::string& what) {
  return {path + ": is not a database of this version of crema: " + what +
          ". Choose another data_dir, or move this directory away."};
}

/// RocksDB looks for a missing table file under its old name as well, and reports only that.
std::string to_text(const rocksdb::Status& s) {
  auto text = s.ToString();
  for (auto at = text.find(".ldb"); at != std::string::npos; at = text.find(".ldb", at))
    text.replace(at, 4, ".sst");
  return text;
}

/// RocksDB has no code for it, only words, which stand before the path of the file. That it may not open the file
/// ("While open a file for lock") is something else.
bool is_used_by_another(const std::string& path, const rocksdb::Status& s) {
  auto words = s.ToString();
  words.resize(std::min(words.find(path), words.size()));
  return s.IsIOError() && (words.contains("While lock file") || words.contains("lock hold by current process"));
}

status cannot_open(const std::string& path, const std::string& why) {
  return {path + ": the database cannot be opened: " + why};
}

/// RocksDB calls every failed stat of a table file corruption, and then reports the error of another name.
status explain_stat(const std::string& path, const std::string& file, const std::string& text) {
  std::error_code code;
  auto is_there = fs::file_size(file, code) != static_cast<uintmax_t>(-1);
  if (code == std::errc::no_such_file_or_directory)
    return damaged(path, text);
  auto why = file + ": " + (is_there ? "its size could not be read for a moment" : code.message());
  return is_media_error(why) ? damaged(path, why) : cannot_open(path, why);
}

status explain(const std::string& path, const rocksdb::Status& s) {
  constexpr std::string_view failed_stat = "Can't access ";
  auto text = to_text(s);
  if (auto at = text.find(failed_stat); at != std::string::npos) {
    at += failed_stat.size();
    return explain_stat(path, path + text.substr(at, text.find(':', at) - at), text);
  }
  if (s.IsCorruption() && text.contains("VersionEdit: ")) // The record's checksum was right.
    return cannot_open(path, "its MANIFEST is intact, but was written by a newer RocksDB than " +
                                 rocksdb::GetRocksVersionAsString() +
                                 ". The data was left as it is. Start it on the system that wrote it, or move the data "
                                 "with a backup or by replacing the node (" +
                                 text + ")");
  if (is_used_by_another(path, s))
    return {path + ": the database is used by another process: " + text};
  if (s.IsInvalidArgument() || s.IsNotSupported())
    return not_ours(path, text);
  if (s.IsCorruption() || s.IsNotFound() || s.IsPathNotFound())
    return damaged(path, text);
  return cannot_open(path, text);
}

rocksdb::Status open_with(database& target, rocksdb::DBOptions options, const rocksdb_options& sizes,
                          uint64_t first_write) {
  target.check = std::make_unique<wal_check>(first_write);
  options.wal_filter = target.check.get();
  if (target.how == database::use::read_what_is_sound) { // RocksDB then ignores the errors of the logs too.
    options.paranoid_checks = false;
    target.check->stop_at_gap();
  }
  target.guard = std::make_shared<write_guard>(target.path);
  options.env = target.guard->environment();
  target.health = std::make_shared<database_health>(target.path);
  options.listeners = {target.guard, target.health};
  rocksdb::DB* db = nullptr;
  auto families = column_families(sizes);
  auto s = target.is_read_only() ? rocksdb::DB::OpenForReadOnly(options, target.path, families, &target.families, &db)
                                 : rocksdb::DB::Open(options, target.path, families, &target.families, &db);
  target.db.reset(db);
  return s;
}

status fill_new_database(const std::string& path, const rocksdb_options& sizes) {
  database made;
  made.path = path;
  auto options = database_options(sizes);
  options.create_if_missing = true;
  options.create_missing_column_families = true;
  options.error_if_exists = true;
  auto s = open_with(made, options, sizes, 1);
  rocksdb::WriteOptions synced;
  synced.sync = true;
  if (s.ok())
    s = made.db->Put(synced, made.families[cf_meta], rocksdb::Slice{format_key.data(), format_key.size()},
                     rocksdb::Slice{format_version.data(), format_version.size()});
  if (!s.ok())
    return {path + ": the database cannot be created: " + s.ToString()};
  return made.synced.open(path, {{}, made.db->GetLatestSequenceNumber(), 0});
}

/// Makes the database under another name and renames it when it is whole, so that a directory with the final name but
/// without CURRENT is always damage and never a creation that was cut short.
status create_database(const std::string& path, const rocksdb_options& sizes) {
  auto unfinished = path + ".new";
  std::error_code code;
  fs::remove_all(unfinished, code);
  auto filled = fill_new_database(unfinished, sizes);
  if (!filled.ok())
    return filled;
  fs::rename(unfinished, path, code); // Replaces an empty directory.
  if (code)
    return {path + ": the database cannot be created: " + code.message()};
  return sync_directory(parent_of(path));
}

/// Explains an error of check_logs(), which only reads. Files that another process is changing can look damaged.
status explain_logs(const database& target, const rocksdb::Status& s) {
  if (!target.is_read_only()) {
    rocksdb::FileLock* lock = nullptr;
    auto locked = rocksdb::Env::Default()->LockFile(target.path + "/LOCK", &lock);
    if (locked.ok())
      locked = rocksdb::Env::Default()->UnlockFile(lock);
    if (is_used_by_another(target.path, locked))
      return explain(target.path, locked);
  }
  return is_media_error(s.ToString()) ? damaged(target.path, s.ToString()) : explain(target.path, s);
}

/// Replays the write-ahead log. A crash of the machine or of the volume can leave what was not synced cut, zeroed or
/// written in any order, so the log counts up to its first flaw (kPointInTimeRecovery). All that was synced must be
/// before that flaw, or in table files already. kAbsoluteConsistency is tried first, because it changes nothing on disk
/// when it fails, and tells how far the log is good.
status replay(database& target, const rocksdb_options& sizes, const synced_state& synced) {
  uint64_t first_write = 0;
  if (auto s = check_logs(target.path, synced.sequence, first_write); !s.ok())
    return explain_logs(target, s);
  auto options = database_options(sizes);
  options.wal_recovery_mode = WALRecoveryMode::kAbsoluteConsistency;
  auto s = open_with(target, options, sizes, first_write);
  if (s.IsCorruption() && target.check->started()) {
    auto first = s;
    if (target.check->last() >= synced.sequence) {
      options.wal_recovery_mode = WALRecoveryMode::kPointInTimeRecovery;
      s = open_with(target, options, sizes, first_write);
    }
    if (s.IsCorruption())
      return damaged(target.path, target.check->describe_end(synced.sequence) + " (" + first.ToString() + ")");
    if (s.ok() && sizes.warn)
      sizes.warn(target.path +
                 ": the last writes before the crash were incomplete in the write-ahead log and are dropped; none of "
                 "them had been synced (" +
                 first.ToString() + ")");
  }
  return s.ok() ? status{} : explain(target.path, s);
}

status check_opened(database& opened) {
  std::string format;
  auto s = opened.db->Get({}, opened.families[cf_meta], rocksdb::Slice{format_key.data(), format_key.size()}, &format);
  if (!s.ok() && !s.IsNotFound())
    return explain(opened.path, s);
  if (format != format_version)
    return other_format(opened.path, format);
  if (opened.how == database::use::read_what_is_sound)
    return {};
  auto blobs = check_blob_files(opened);
  if (blobs.ok())
    return {};
  return blobs.IsCorruption() ? damaged(opened.path, blobs.getState()) : cannot_open(opened.path, blobs.getState());
}

database_result open_checked(const std::string& path, const rocksdb_options& options, bool create, database::use how) {
  std::error_code code;
  auto kind = fs::status(path, code);
  if (fs::exists(kind) && !fs::is_directory(kind))
    return {nullptr, not_ours(path, "it is not a directory")};
  auto there = fs::exists(kind);
  if (there)
    there = !fs::is_empty(path, code);
  if (!fs::status_known(kind) || (fs::exists(kind) && code))
    return {nullptr, cannot_open(path, code.message())};
  if (!there && !create)
    return {nullptr, damaged(path, "it is missing")};
  if (!there) {
    auto created = create_database(path, options);
    if (!created.ok())
      return {nullptr, created};
  }
  auto is_rocksdb = fs::exists(path + "/CURRENT", code);
  if (code)
    return {nullptr, cannot_open(path, code.message())};
  auto mark = read_file(synced_mark::path_in(path));
  if (!mark.what.ok() && !is_media_error(mark.what.error))
    return {nullptr, cannot_open(path, mark.what.error)};
  synced_state synced;
  auto marked = synced_mark::parse(path, mark, synced);
  if (!is_rocksdb && !marked.ok())
    return {nullptr, not_ours(path, "it holds neither the file CURRENT nor the file SYNCED")};
  if (!is_rocksdb)
    return {nullptr, damaged(path, path + "/CURRENT: is missing")};
  if (!marked.ok())
    return {nullptr, damaged(path, marked.error)};
  if (auto format = unfamiliar_format(path, options)) {
    auto of_another = !format->empty() && *format != format_version;
    return {nullptr, of_another ? other_format(path, *format)
                                : damaged(path, "its manifest does not name the column families that it should")};
  }

  if (options.gives_up_end_of_log && how == database::use::read_what_is_sound)
    synced.sequence = synced.opened;
  auto opened = std::make_unique<database>();
  opened->path = path;
  opened->how = how;
  auto what = replay(*opened, options, synced);
  if (what.ok())
    what = check_opened(*opened);
  // What RocksDB replayed it has flushed to synced files: all of it is on disk now.
  auto last = what.ok() ? opened->db->GetLatestSequenceNumber() : 0;
  if (what.ok() && !opened->is_read_only())
    what = opened->synced.open(path, {{}, last, last});
  if (!what.ok())
    return {nullptr, what};
  return {std::move(opened), {}};
}

} // namespace

database::~database() {
  synced.sync().ok(); // Only to be of more use at the next start.
  for (auto* family : families)
    db->DestroyColumnFamilyHandle(family).PermitUncheckedError();
}

database_result open_database(const std::string& path, const rocksdb_options& options, bool create) {
  return open_checked(path, options, create, database::use::write);
}

database_result open_database_to_read(const std::string& path) {
  return open_checked(path, {}, false, database::use::read);
}

database_result open_damaged_database(const std::string& path, const rocksdb_options& options) {
  return open_checked(path, options, false, database::use::read_what_is_sound);
}

} // namespace crema::storage
