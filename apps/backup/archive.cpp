#include "apps/backup/archive.hpp"

#include "base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iostream>
#include <set>

namespace crema::cli {

namespace {

constexpr const char* manifest_name = "backup.json";
/// Marks a folder while its backup is removed, so that the missing manifest is not taken for damage.
constexpr const char* removal_mark = "removal.unfinished";

/// 0: it is no folder of a backup.
uint64_t number_of(const std::string& name) {
  uint64_t number = 0;
  auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  return error == std::errc{} && end == name.data() + name.size() && name == folder_of(number) ? number : 0;
}

std::string file_of(uint64_t number, const std::string& name) { return folder_of(number) + "/" + name; }

bool is_unfinished(std::string_view name) {
  return name.substr(name.size() - std::min(name.size(), unfinished_ending.size())) == unfinished_ending;
}

} // namespace

std::string folder_of(uint64_t number) { return fmt::format("{:04}", number); }

bool archive::fail(const std::string& why) {
  error_ = why;
  return false;
}

bool archive::check(const result<void>& outcome) { return outcome || fail(outcome.error().text); }

bool archive::open(const std::string& place, use what) {
  target_.reset();
  auto opened = open_target(place, what).transform([this](auto x) { target_ = std::move(x); });
  is_in_use_ = !opened && opened.error().why == errc::busy;
  return check(opened) && reload() && (what == use::read || check(remove_leftovers()));
}

std::string archive::manifest_of(uint64_t number) { return folder_of(number) + "/" + manifest_name; }

bool archive::reload() { return check(load()); }

bool archive::reload(uint64_t number) {
  std::erase_if(points_, [number](const auto& x) { return x.number == number; });
  auto highest = last_;
  auto loaded = load_point(number);
  last_ = std::max(last_, highest);
  leftovers_.clear();
  if (auto is_later = [number](const auto& x) { return x.number > number; };
      !points_.empty() && points_.back().number == number)
    std::rotate(std::find_if(points_.begin(), points_.end() - 1, is_later), points_.end() - 1, points_.end());
  return check(loaded);
}

result<void> archive::load() {
  points_.clear();
  damaged_.clear();
  leftovers_.clear();
  CREMA_TRY(auto names, target_->list(""));
  std::set<uint64_t> numbers;
  auto others = false;
  for (const auto& name : names)
    if (number_of(name) > 0)
      numbers.insert(number_of(name));
    else
      others = others || (name != "lost+found" && name != "locks");
  if (numbers.empty() && others)
    return crema::fail(target_->path_of("") +
                       " has other files, and no backup (allowed: an empty or new directory, or one with backups)");
  for (auto number : numbers) {
    CREMA_CHECK(load_point(number));
    if (number == *numbers.rbegin() && damaged_.erase(number) > 0) // A writer may just have made or removed the folder.
      CREMA_CHECK(load_point(number));
  }
  return {};
}

result<void> archive::load_point(uint64_t number) {
  auto manifest = file_of(number, manifest_name);
  auto text = target_->read(manifest);
  if (!text && text.error().why != errc::storage_failure)
    return unexpected{text.error()};
  if (text && !*text) {
    CREMA_TRY(auto files, target_->list(folder_of(number)));
    // The manifest is the first file of a folder to be finished.
    if (all_of(files, is_unfinished) || contains(files, removal_mark)) {
      leftovers_.push_back(number);
      return {};
    }
  }
  last_ = number;
  if (!text)
    damaged_[number] = manifest + " cannot be read: " + text.error().text;
  else if (auto point = point_in(text->value_or("")); point && point->number == number)
    points_.push_back(std::move(*point));
  else
    damaged_[number] = manifest + (*text ? " is damaged" : " is missing");
  return {};
}

template <class Predicate>
result<void> archive::remove_in(uint64_t number, Predicate is_unused) {
  CREMA_TRY(auto files, target_->list(folder_of(number)));
  for (const auto& name : files)
    if (is_unused(name))
      CREMA_CHECK(target_->remove(file_of(number, name)));
  return {};
}

result<void> archive::remove_folder(uint64_t number) {
  CREMA_TRY(auto files, target_->list(folder_of(number)));
  // The manifest goes first, so that no backup is listed without its files, and the mark last.
  auto rank = [](const std::string& name) { return name == manifest_name ? 0 : name == removal_mark ? 2 : 1; };
  std::sort(files.begin(), files.end(), [&rank](const auto& a, const auto& b) { return rank(a) < rank(b); });
  for (const auto& name : files)
    CREMA_CHECK(target_->remove(file_of(number, name)));
  return target_->remove(folder_of(number));
}

/// Removes what a killed run has left. Only a folder whose number will be used again stands in the way of a backup.
result<void> archive::remove_leftovers() {
  for (auto number : leftovers_)
    if (auto removed = remove_folder(number); !removed && number > last_)
      return removed;
    else if (!removed)
      std::cerr << "warning: the rest of an old backup stays: " << removed.error().text << "\n";
  for (const auto& x : points_)
    CREMA_CHECK(remove_in(x.number, is_unfinished));
  return {};
}

const backup_point* archive::find(uint64_t number) const {
  auto found =
      std::partition_point(points_.begin(), points_.end(), [number](const auto& x) { return x.number < number; });
  return found != points_.end() && found->number == number ? &*found : nullptr;
}

const backup_point* archive::newest_complete() const {
  auto found = std::find_if(points_.rbegin(), points_.rend(), [](const auto& x) { return x.complete; });
  return found != points_.rend() ? &*found : nullptr;
}

std::string archive::complete_ones() const {
  constexpr size_t named_max = 30;
  std::vector<std::string> numbers;
  for (const auto& x : points_)
    if (x.complete)
      numbers.push_back(std::to_string(x.number));
  if (numbers.size() > named_max)
    return fmt::format("{} from {} to {}, as --list shows", numbers.size(), numbers.front(), numbers.back());
  return joined(numbers, ", ");
}

bucket_chain archive::chain_of(const backup_point& point, const std::string& bucket, uint64_t after) {
  bucket_chain chain;
  for (const auto* x = &point;;) {
    const auto* found = x->find_bucket(bucket);
    if (found == nullptr) {
      fail(folder_of(x->number) + " has no bucket " + bucket);
      return {};
    }
    chain.push_back(found);
    if (found->whole || (after != 0 && x->base() <= after))
      break;
    auto before = x->base();
    x = find(before);
    if (x == nullptr) {
      fail(damaged_.contains(before) ? damaged_.at(before) : folder_of(before) + "/" + manifest_name + " is missing");
      return {};
    }
  }
  std::reverse(chain.begin(), chain.end());
  return chain;
}

bool archive::save(const backup_point& x) {
  return check(target_->write(file_of(x.number, manifest_name), to_text(x)));
}

bool archive::drop(uint64_t number) {
  // A full disk has no room for the mark, and the removal is what makes room.
  if (auto marked = target_->write(file_of(number, removal_mark), "");
      !marked && marked.error().why != errc::storage_failure)
    return check(marked);
  return check(remove_folder(number));
}

bool archive::remove_unused(const backup_point& x) {
  std::set<std::string> used{file_of(x.number, manifest_name)};
  for (const auto& b : x.buckets)
    for (const auto& part : b.parts)
      used.insert({part.keys.name, part.values.name});
  return check(remove_in(x.number, [&](const auto& name) { return !used.contains(file_of(x.number, name)); }));
}

} // namespace crema::cli
