#include "apps/backup/merged_keys.hpp"

#include "apps/backup/part_writer.hpp"
#include "config/json_reader.hpp"
#include "config/loose_json.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <utility>

namespace crema::cli {

partition_id key_order::partition_of(std::string_view key) const {
  if (auto holder = has_pages ? partition_of_page(key) : std::nullopt)
    return static_cast<partition_id>(*holder);
  return one_partition ? partition_id{0} : protocol::partition_of(key, partitions);
}

uint32_t key_order::section_of(std::string_view key) const {
  return 2U * partition_of(key) + (has_pages && partition_of_page(key) ? 0 : 1);
}

bool key_order::before(std::string_view a, std::string_view b) const {
  auto of_a = section_of(a), of_b = section_of(b);
  return of_a != of_b ? of_a < of_b : a < b;
}

key_order order_of(const saved_bucket& bucket, const backup_point& point) {
  return {static_cast<uint32_t>(bucket.partitions != 0 ? bucket.partitions : point.partitions),
          config::text_in(bucket.settings, "transactions") == "bucket", bucket.has_pages};
}

merged_keys::merged_keys(backup_target& target, const bucket_chain& chain, content what, const key_order& order)
    : target_(target), content_(what), order_(order) {
  for (const auto* bucket : chain) {
    auto& x = sources_.emplace_back();
    for (const auto& part : bucket->parts)
      x.files.push_back((what == content::keys || what == content::names ? part.keys : part.values).name);
  }
}

bool merged_keys::is_later(size_t a, size_t b) const {
  const auto &x = sources_[a], &y = sources_[b];
  if (x.section != y.section)
    return x.section > y.section;
  auto order = x.head.key.compare(y.head.key);
  return order != 0 ? order > 0 : a < b;
}

bool merged_keys::read_head(source& x) {
  while (error_.empty()) {
    if (!x.reader) {
      if (x.at == x.files.size())
        return false;
      x.reader = std::make_unique<packed_reader>();
      x.reader->open(target_, x.files[x.at]);
    }
    auto key = x.reader->error().empty() ? key_at_start_of(x.reader->peek_at_long_line()) : std::nullopt;
    x.has_only_key = key.has_value();
    if (key)
      x.head = {std::move(*key), {}, {}};
    if (key || read_line(x)) {
      x.section = order_.section_of(x.head.key);
      return true;
    }
    x.reader.reset();
    ++x.at;
  }
  return false;
}

bool merged_keys::read_line(source& x) {
  auto line = x.reader->error().empty() ? x.reader->next() : std::nullopt;
  auto read = line ? saved_key_in(*line) : std::nullopt;
  if (read)
    x.head = std::move(*read);
  else if (error_.empty())
    error_ = line ? target_.path_of(x.files[x.at]) + ": a line is damaged" : x.reader->error();
  return read.has_value();
}

void merged_keys::advance(size_t number) {
  if (!read_head(sources_[number]))
    return;
  heap_.push_back(number);
  std::push_heap(heap_.begin(), heap_.end(), [this](size_t a, size_t b) { return is_later(a, b); });
}

size_t merged_keys::take_first() {
  std::pop_heap(heap_.begin(), heap_.end(), [this](size_t a, size_t b) { return is_later(a, b); });
  auto first = heap_.back();
  heap_.pop_back();
  if (sources_[first].has_only_key)
    read_line(sources_[first]); // A failure ends next().
  return first;
}

std::optional<saved_key> merged_keys::next() {
  while (!unfinished_) {
    auto x = next_line();
    if (!x || !order_.has_pages || (content_ != content::keys && content_ != content::values))
      return x;
    auto is_page = partition_of_page(x->key).has_value();
    if (!is_page && x->record.empty())
      return x;
    if (!is_page)
      unfinished_ = std::make_unique<paged_key>(std::move(*x), *pages_);
    else if (auto kept = content_ == content::values ? pages_->add(*x) : result<void>{}; !kept)
      error_ = kept.error().text;
  }
  auto line = unfinished_->next();
  if (!line || line->ends_key())
    unfinished_.reset();
  if (!line)
    error_ = line.error().text;
  return line ? std::optional{std::move(*line)} : std::nullopt;
}

std::optional<saved_key> merged_keys::take_line() {
  if (!std::exchange(has_begun_, true))
    for (size_t i = 0; i < sources_.size(); ++i)
      advance(i);
  if (heap_.empty() || !error_.empty())
    return std::nullopt;
  auto first = take_first();
  auto found = std::exchange(sources_[first].head, {});
  while (!found.patch && has_line_of(found.key))
    advance(take_first());
  advance(first); // Only now, because its next line may be another part of the same key.
  return error_.empty() ? std::optional{std::move(found)} : std::nullopt;
}

std::optional<saved_key> merged_keys::next_line() {
  while (error_.empty()) {
    auto is_patched = patched_.has_value();
    auto found = is_patched ? next_patched_line() : take_line();
    if (!found || !error_.empty())
      break;
    if (found->patch && !is_patched)
      gather_patches(std::move(*found));
    else if (!found->gone() || content_ == content::changes)
      return found;
  }
  return std::nullopt;
}

/// The base of a patch can lie before the chain, if only the changes of its backups are joined.
void merged_keys::gather_patches(saved_key newest) {
  auto& x = patched_.emplace(std::move(newest));
  auto& patch = *x.changes.patch;
  while (!x.base && has_line_of(x.changes.key) && error_.empty())
    if (auto older = take_line(); older && older->patch && older->patch->type == patch.type)
      patch.members.merge(older->patch->members);
    else
      x.base = std::move(older);
  x.has_base = x.base.has_value();
  if (error_.empty() && (x.base ? !x.base->part || x.base->part->type != patch.type : content_ != content::changes))
    error_ =
        "the older backups lack the collection " + config::quoted(x.changes.key) + ", of which a later one has changes";
}

/// The parts of the base come first, without the members of the patch.
saved_key merged_keys::next_patched_line() {
  auto& x = *patched_;
  auto& patch = *x.changes.patch;
  saved_key line{x.changes.key, x.changes.version, {}};
  collection_part part{patch.type, x.parts + 1, false, false, patch.expires_at};
  while (x.base && part.commands.empty()) {
    auto base = std::exchange(x.base, std::nullopt).value().part.value_or(collection_part{});
    if (!base.last && has_line_of(line.key))
      x.base = take_line();
    if (!base.last && !x.base && error_.empty())
      error_ = "an older backup has only a part of the collection " + config::quoted(line.key);
    patch.remove_from(base);
    part.commands = std::move(base.commands);
  }
  if (!x.has_base)
    line.patch = patch.take_some();
  while (x.has_base && part.commands.empty() && !patch.members.empty())
    if (auto words = patch.take_some().command(); !words.empty())
      part.commands.push_back(std::move(words));
  part.last = !x.base && patch.members.empty();
  auto has_ended = part.last;
  ++x.parts;
  if (x.has_base)
    line.part = std::move(part);
  if (has_ended)
    patched_.reset();
  return line;
}

result<uint64_t> count_saved_keys(backup_target& target, const bucket_chain& chain, const key_order& order) {
  merged_keys all{target, chain, merged_keys::content::keys, order};
  uint64_t keys = 0;
  while (auto x = all.next())
    keys += x->version != unfinished_version ? 1 : 0;
  return all.error().empty() ? result<uint64_t>{keys} : fail(all.error());
}

} // namespace crema::cli
