#include "storage/openable_view.hpp"

#include "base/bytes.hpp"
#include "storage/damaged_reader.hpp"
#include "storage/files.hpp"
#include "storage/manifest.hpp"
#include "storage/read_watch.hpp"
#include "storage/record_file.hpp"

#include <rocksdb/sst_file_reader.h>

#include <filesystem>

namespace crema::storage {

namespace {

/// A record of the MANIFEST (rocksdb/db/version_edit.cc).
std::string edit_that_drops(uint32_t family, int level, uint64_t file) {
  constexpr uint64_t column_family_tag = 200, deleted_file_tag = 6;
  std::string edit;
  protocol::byte_writer out{edit};
  for (auto number : {column_family_tag, uint64_t{family}, deleted_file_tag, static_cast<uint64_t>(level), file})
    out.varint(number);
  return edit;
}

result<void> make_view_folder(const std::string& database, const std::string& folder,
                              const std::vector<std::string>& edits) {
  namespace fs = std::filesystem;
  manifest original;
  std::string records;
  auto read = read_manifest(database, original);
  if (read.ok())
    read = read_records(original.path, [&records](std::string_view record) {
             append_record(records, record);
             return true;
           }).outcome;
  if (!read.ok())
    return fail(database + ": cannot be read: " + read.ToString());
  for (const auto& edit : edits)
    append_record(records, edit);
  std::error_code code;
  fs::remove_all(folder, code);
  if (!code)
    fs::create_directory(folder, code);
  auto target = code ? fs::path{} : fs::absolute(database, code);
  for (auto x = code ? fs::directory_iterator{} : fs::directory_iterator{target, code};
       !code && x != fs::directory_iterator{}; code ? x : x.increment(code))
    fs::create_symlink(x->path(), folder / x->path().filename(), code);
  if (code)
    return fail(folder + ": cannot be made: " + code.message());
  return to_result(write_file_atomically(folder / fs::path{original.path}.filename(), records)); // Replaces its link.
}

} // namespace

result<openable_view> open_view(database& damaged, const std::string& folder, const rocksdb_options& options) {
  auto* family = damaged.families[cf_data];
  const auto table_options = damaged.db->GetOptions(family);
  rocksdb::ColumnFamilyMetaData data;
  damaged.db->GetColumnFamilyMetaData(family, &data);
  openable_view view;
  std::vector<std::string> edits;
  for (const auto& level : data.levels)
    for (const auto& file : level.files) {
      auto opened = watched([&] { return rocksdb::SstFileReader{table_options}.Open(damaged.path + file.name); });
      if (opened.ok())
        continue;
      if (!is_unreadable(opened))
        return fail(damaged.path + ": cannot be read: " + opened.ToString());
      edits.push_back(edit_that_drops(family->GetID(), level.level, file.file_number));
      view.doubtful.add(file.smallestkey, file.largestkey + '\0');
    }
  if (edits.empty())
    return view;
  CREMA_CHECK(make_view_folder(damaged.path, folder, edits));
  auto reduced = open_damaged_database(folder, options);
  CREMA_CHECK(to_result(reduced.what));
  view.opened = std::move(reduced.opened);
  return view;
}

} // namespace crema::storage
