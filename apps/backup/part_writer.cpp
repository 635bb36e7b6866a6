#include "apps/backup/part_writer.hpp"

#include <utility>

namespace crema::cli {

namespace {

/// Lost at most if the process is killed.
constexpr uint64_t part_bytes = uint64_t{128} << 20;

} // namespace

bool part_writer::fail(const open_part& x) {
  error_ = x.keys.error().empty() ? x.values.error() : x.keys.error();
  open_.reset(); // And its files.
  return false;
}

bool part_writer::write(const saved_key& x) {
  if (!error_.empty())
    return false;
  if (!open_) {
    open_ = std::make_unique<open_part>(is_whole_);
    auto name = name_ + "-" + std::to_string(parts_.size() + 1);
    if (!open_->keys.create(target_, name + ".keys.zst") || !open_->values.create(target_, name + ".values.zst"))
      return fail(*open_);
  }
  auto is_listed = x.patch && std::exchange(patched_key_, x.key) == x.key;
  auto good = (!x.begins_key() || list_unfinished_key()) && open_->values.write(to_line(x)) &&
              (!x.ends_key() || is_listed || open_->keys.write(to_line({x.key, x.version, {}})));
  unfinished_key_ = x.ends_key() ? "" : x.key;
  using feature = saved_bucket::feature;
  if (x.part)
    needs_ = std::max(needs_, x.part->earliest_deadline() != 0 ? feature::field_deadlines : feature::collections);
  if (x.patch)
    needs_ = feature::patches;
  else if (bases_)
    update_bases(x);
  return good || fail(*open_);
}

/// A collection that is read in one request is cheap to save again.
void part_writer::update_bases(const saved_key& x) {
  if (x.begins_key()) {
    bases_->remove(x.key);
    collection_bytes_ = 0;
  }
  collection_bytes_ += x.part ? x.part->bytes() : 0;
  if (x.part && x.part->last && x.part->number > 1)
    bases_->add(x.key, x.part->type, collection_bytes_);
}

/// Lists a collection that was cut off under a version that no key has. The next backup then saves it again, or
/// records that it is gone.
bool part_writer::list_unfinished_key() {
  return unfinished_key_.empty() ||
         open_->keys.write(to_line({std::exchange(unfinished_key_, {}), unfinished_version, {}}));
}

bool part_writer::is_long() const { return open_ && unfinished_key_.empty() && open_->facts().bytes() >= part_bytes; }

bool part_writer::finish() {
  if (!open_)
    return error_.empty();
  if (!list_unfinished_key() || !open_->values.finish() || !open_->keys.finish())
    return fail(*open_);
  parts_.push_back(open_->facts());
  open_.reset();
  return true;
}

uint64_t part_writer::bytes() const {
  uint64_t sum = open_ ? open_->facts().bytes() : 0;
  for (const auto& part : parts_)
    sum += part.bytes();
  return sum;
}

} // namespace crema::cli
