#include "storage/damaged_files.hpp"

#include "storage/ballast.hpp"
#include "storage/files.hpp"
#include "storage/identity_file.hpp"
#include "storage/write_witness.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <unistd.h>

namespace crema::storage {

namespace fs = std::filesystem;

namespace {

/// Turns the exceptions of std::filesystem into a failure.
template <class Work>
auto with_file_errors(Work work) -> decltype(work()) {
  try {
    return work();
  } catch (const fs::filesystem_error& e) {
    return fail(e.path1().string() + ": " + e.code().message());
  }
}

constexpr const char* unfinished_copy = "/db.copying";
constexpr const char* finished_copy = "/db.copied";
constexpr const char* copied_mark = "/damaged/COPIED";

bool is_table(const std::string& path) { return fs::path{path}.extension() == ".sst"; }

bool fails_at_both_ends(const std::string& path) {
  const descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  char byte = 0;
  return ::pread(file.get(), &byte, 1, 0) < 0 && ::pread(file.get(), &byte, 1, ::lseek(file.get(), -1, SEEK_END)) < 0;
}

bool can_be_read(const std::string& path) {
  const descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  std::vector<char> buffer(size_t{1} << 20);
  for (off_t at = 0; file.valid();) {
    auto got = ::pread(file.get(), buffer.data(), buffer.size(), at);
    if (got == 0 || (got < 0 && errno != EINTR))
      return got == 0;
    at += std::max<ssize_t>(got, 0);
  }
  return false;
}

result<void> change_identity(const std::string& directory, const std::function<void(identity_record&)>& change) {
  auto found = read_identity(directory);
  if (!found.record)
    return fail(found.what.ok() ? identity_path(directory) + ": is missing" : found.what.error);
  change(*found.record);
  return to_result(write_identity(directory, *found.record));
}

bool has_all_writes(const identity_record& record, const std::string& boot_id, uint64_t written) {
  auto witness = !boot_id.empty() && boot_id == record.boot_id ? write_witness::find(record.witness) : nullptr;
  return record.clean || (witness && witness->written() <= written);
}

/// The next start takes a new replica id, unless the run is marked as clean once the copy is in place.
void prepare_for_copy(identity_record& record, const std::string& directory) {
  record.clean = false;
  write_witness::remove(std::exchange(record.witness, 0));
  if (is_a_copy(directory, record)) // An operator has put older files here, which the next start has to see.
    record.replica = 0;
  record.born.erase("db");
}

void discard_unfinished_copy(const std::string& directory) {
  if (!has_consumed_original(directory + unfinished_copy))
    fs::remove_all(directory + unfinished_copy);
}

result<void> swap_in_copy(const std::string& directory) {
  if (has_consumed_original(directory + finished_copy)) {
    CREMA_CHECK(delete_database(directory));
    CREMA_CHECK(to_result(forget_original(directory + finished_copy)));
  }
  if (fs::exists(directory + "/db")) {
    fs::create_directories(directory + "/damaged");
    fs::remove(directory + "/damaged/" + redundant_mark);
    auto old = read_identity(directory).record.value_or(identity_record{});
    old.replica = 0; // It counts as an old copy should it be put back.
    CREMA_CHECK(to_result(write_identity(directory + "/damaged", old)));
    CREMA_CHECK(to_result(write_file_atomically(directory + copied_mark, "")));
    fs::rename(directory + "/db", directory + "/damaged/db");
    CREMA_CHECK(to_result(sync_directory(directory + "/damaged")));
  }
  fs::rename(directory + finished_copy, directory + "/db");
  CREMA_CHECK(to_result(sync_directory(directory)));
  return forget_damage(directory);
}

} // namespace

bool is_set_aside_folder(const std::string& name) { return name == "damaged" || name.starts_with("damaged."); }

result<damaged_files> measure_damaged_files(const std::string& directory) {
  return with_file_errors([&]() -> result<damaged_files> {
    discard_unfinished_copy(directory);
    release_ballast(directory + "/db"); // The repaired database gets a new one.
    auto space = fs::space(directory);
    damaged_files found{fs::exists(directory + "/db"),
                        fs::exists(directory + finished_copy) || fs::exists(directory + unfinished_copy),
                        bytes_in(directory + "/db"), space.available, space.capacity};
    for (const auto& entry : fs::directory_iterator{directory}) {
      const auto& folder = entry.path();
      if (!is_set_aside_folder(folder.filename()) || !fs::exists(folder / "db"))
        continue;
      if (folder.filename() == "damaged" && fs::exists(folder / redundant_mark))
        found.free_bytes += bytes_in(folder / "db");
      else
        ++found.kept_databases;
    }
    return found;
  });
}

result<void> vacate_damaged_folder(const std::string& directory) {
  return with_file_errors([&]() -> result<void> {
    auto folder = directory + "/damaged";
    if (!fs::exists(directory + "/db") || !fs::exists(folder + "/db"))
      return {};
    fs::remove(directory + copied_mark);
    if (fs::exists(fs::path{folder} / redundant_mark))
      return delete_database(folder);
    size_t number = 1;
    while (fs::exists(folder + "." + std::to_string(number)))
      ++number;
    fs::rename(folder, folder + "." + std::to_string(number));
    return to_result(sync_directory(directory));
  });
}

result<void> delete_database(const std::string& directory) {
  return with_file_errors([&] {
    fs::remove_all(directory + "/db");
    return to_result(sync_directory(directory));
  });
}

result<void> mark_redundant(const std::string& directory) {
  return to_result(write_file_atomically(directory + "/damaged/" + redundant_mark, ""));
}

bool read_files::shows_failed_volume() const {
  auto is_gone = [](const std::string& path) { return is_table(path) && fails_at_both_ends(path); };
  return 2 * static_cast<size_t>(count_if(unreadable, is_gone)) > tables;
}

result<read_files> read_database_files(const std::string& directory) {
  return with_file_errors([&]() -> result<read_files> {
    read_files files;
    for (const auto& entry : fs::directory_iterator{directory + "/db"})
      if (!entry.is_directory())
        files.unreadable.push_back(entry.path());
    files.tables = static_cast<size_t>(count_if(files.unreadable, is_table));
    read_again(files);
    return files;
  });
}

void read_again(read_files& files) {
  auto& all = files.unreadable;
  std::erase_if(all, can_be_read);
}

result<void> forget_damage(const std::string& directory) {
  return change_identity(directory, [](identity_record& x) { x.damage.clear(); });
}

result<size_t> replace_with_sound_copy(const std::string& directory, const std::string& boot_id,
                                       const copy_terms& terms) {
  return with_file_errors([&]() -> result<size_t> {
    if (fs::exists(directory + finished_copy))
      return swap_in_copy(directory).transform([] { return size_t{0}; });
    CREMA_CHECK(vacate_damaged_folder(directory));
    auto copy = copy_sound_data(directory + "/db", directory + unfinished_copy, terms);
    if (!copy) {
      discard_unfinished_copy(directory);
      return unexpected{copy.error()};
    }
    auto before = read_identity(directory).record.value_or(identity_record{});
    auto is_whole =
        copy->lost.log.empty() && !terms.options.gives_up_end_of_log && has_all_writes(before, boot_id, copy->written);
    CREMA_CHECK(change_identity(directory, [&](identity_record& x) { prepare_for_copy(x, directory); }));
    fs::rename(directory + unfinished_copy, directory + finished_copy);
    CREMA_CHECK(to_result(sync_directory(directory)));
    CREMA_CHECK(change_identity(directory, [is_whole](identity_record& x) { x.clean = is_whole; }));
    return swap_in_copy(directory).transform([&copy] { return copy->damaged_vnodes; });
  });
}

result<void> note_losses_repaired(const std::string& directory) {
  return with_file_errors([&]() -> result<void> {
    if (fs::exists(directory + copied_mark))
      fs::rename(directory + copied_mark, directory + "/damaged/" + redundant_mark);
    return {};
  });
}

} // namespace crema::storage
