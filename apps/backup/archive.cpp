#include "apps/backup/archive.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include <fcntl.h>
#include <sys/file.h>

namespace crema::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* manifest_name = "backup.json";

/// 0: it is no folder of a backup.
uint64_t number_of(const fs::path& folder) {
  auto name = folder.filename().string();
  uint64_t number = 0;
  auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  return error == std::errc{} && end == name.data() + name.size() && name == folder_of(number) ? number : 0;
}

/// The manifest is the first file of a folder to be finished.
bool has_only_begun(const fs::path& folder) {
  std::error_code error;
  fs::directory_iterator files{folder, error};
  return !error &&
         std::all_of(begin(files), end(files), [](const auto& x) { return x.path().extension() == unfinished_ending; });
}

} // namespace

std::string folder_of(uint64_t number) { return fmt::format("{:04}", number); }

std::string damage_in(const std::string& directory, const bucket_chain& chain, bool thorough) {
  for (const auto* bucket : chain)
    for (const auto& part : bucket->parts)
      for (const auto* file : {&part.keys, &part.values})
        if (auto why = damage_of(directory, *file, thorough || file == &part.keys); !why.empty())
          return file->name + " " + why;
  return "";
}

bool archive::fail(const std::string& why) {
  error_ = why;
  return false;
}

bool archive::open(const std::string& directory, use what) {
  directory_ = directory;
  std::error_code error;
  if (what == use::write)
    fs::create_directories(directory, error);
  if (error)
    return fail("cannot make the directory " + directory + ": " + error.message());
  lock_ = storage::descriptor{::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!lock_.valid())
    return fail(storage::system_error(directory, "open").error);
  // Some network file systems have no locks.
  if (::flock(lock_.get(), (what == use::write ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return fail(directory + " is in use by another backup or restore (allowed: one at a time)");
  if (!reload())
    return false;
  if (what == use::write)
    remove_unfinished();
  return true;
}

/// What a backup that was killed has left.
void archive::remove_unfinished() const {
  std::error_code ignored;
  std::vector<fs::path> found;
  for (const auto& folder : fs::directory_iterator{directory_, ignored})
    if (number_of(folder.path()) > 0)
      for (const auto& entry : fs::directory_iterator{folder.path(), ignored})
        if (entry.path().extension() == unfinished_ending)
          found.push_back(entry.path());
  for (const auto& path : found)
    fs::remove(path, ignored);
}

bool archive::reload() {
  points_.clear();
  damaged_.clear();
  std::error_code error;
  std::vector<fs::path> folders;
  auto others = false;
  for (const auto& entry : fs::directory_iterator{directory_, error})
    if (number_of(entry.path()) > 0)
      folders.push_back(entry.path());
    else
      others = others || entry.path().filename() != "lost+found";
  if (error)
    return fail("cannot read " + directory_ + ": " + error.message());
  if (folders.empty() && others)
    return fail(directory_ +
                " has other files, and no backup (allowed: an empty or new directory, or one with backups)");
  std::sort(folders.begin(), folders.end(), [](const auto& a, const auto& b) { return number_of(a) < number_of(b); });
  for (const auto& folder : folders) {
    std::ifstream file{folder / manifest_name, std::ios::binary};
    if (!file && has_only_begun(folder))
      continue;
    std::string text{std::istreambuf_iterator<char>{file}, {}};
    last_ = number_of(folder);
    auto point = point_in(text);
    if (point && point->number == last_)
      points_.push_back(std::move(*point));
    else
      damaged_[last_] = folder_of(last_) + "/" + manifest_name + (file.is_open() ? " is damaged" : " is missing");
  }
  return true;
}

const backup_point* archive::find(uint64_t number) const {
  auto found = std::find_if(points_.begin(), points_.end(), [&](const auto& x) { return x.number == number; });
  return found != points_.end() ? &*found : nullptr;
}

const backup_point* archive::newest_complete() const {
  auto found = std::find_if(points_.rbegin(), points_.rend(), [](const auto& x) { return x.complete; });
  return found != points_.rend() ? &*found : nullptr;
}

std::string archive::complete_ones() const {
  std::string text;
  for (const auto& x : points_)
    if (x.complete)
      text += (text.empty() ? "" : ", ") + std::to_string(x.number);
  return text;
}

bucket_chain archive::chain_of(const backup_point& point, const std::string& bucket) {
  bucket_chain chain;
  for (const auto* x = &point;;) {
    const auto* found = x->find_bucket(bucket);
    if (found == nullptr) {
      fail(folder_of(x->number) + " has no bucket " + bucket);
      return {};
    }
    chain.push_back(found);
    if (found->whole)
      break;
    auto before = x->number - 1;
    x = find(before);
    if (x == nullptr) {
      fail(damaged_.count(before) > 0 ? damaged_.at(before) : folder_of(before) + "/" + manifest_name + " is missing");
      return {};
    }
  }
  std::reverse(chain.begin(), chain.end());
  return chain;
}

bool archive::save(const backup_point& x) {
  auto folder = directory_ + "/" + folder_of(x.number);
  std::error_code error;
  if (fs::create_directory(folder, error))
    error_ = storage::sync_directory(directory_).error;
  if (error)
    return fail("cannot make the directory " + folder + ": " + error.message());
  if (error_.empty())
    error_ = storage::write_file_atomically(folder + "/" + manifest_name, to_text(x)).error;
  return error_.empty();
}

void archive::drop(uint64_t number) {
  std::error_code ignored; // What is left of it is in nobody's way.
  auto folder = directory_ + "/" + folder_of(number);
  fs::remove(folder + "/" + manifest_name, ignored); // First: without it the folder says nothing.
  fs::remove_all(folder, ignored);
}

bool archive::forget_before(const backup_point& first) {
  std::error_code error;
  // The newest first: what is left of the others can be restored.
  for (auto x = points_.rbegin(); x != points_.rend(); ++x)
    if (x->number < first.number)
      drop(x->number);
  std::set<std::string> used{folder_of(first.number) + "/" + manifest_name};
  for (const auto& b : first.buckets)
    for (const auto& part : b.parts)
      used.insert({part.keys.name, part.values.name});
  auto folder = folder_of(first.number);
  std::vector<fs::path> unused;
  for (const auto& entry : fs::directory_iterator{directory_ + "/" + folder, error})
    if (used.count(folder + "/" + entry.path().filename().string()) == 0)
      unused.push_back(entry.path());
  for (const auto& path : unused)
    fs::remove(path, error);
  return !error || fail("cannot remove old files in " + directory_ + ": " + error.message());
}

} // namespace crema::cli
