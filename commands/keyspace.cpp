#include "commands/keyspace.hpp"

#include "base/split_mix.hpp"
#include "commands/collections/hash_meta.hpp"
#include "commands/collections/head.hpp"
#include "commands/collections/paged_string.hpp"
#include "commands/metered.hpp"

#include <algorithm>
#include <utility>

namespace crema::commands {

namespace {

constexpr uint64_t key_lookup_units = 150;
constexpr size_t key_overhead_bytes = 160; // A node of a map with a key and an entry.

size_t value_bytes_of(const std::optional<entry>& x) { return x ? x->value.size() : 0; }

} // namespace

std::string_view type_name(value_type type) {
  constexpr std::string_view names[] = {"string", "list", "set", "zset", "hash", "stream"};
  return names[static_cast<size_t>(type)];
}

unsigned event_class_of(value_type type) {
  constexpr unsigned classes[] = {event_class::string, event_class::list, event_class::set,
                                  event_class::zset,   event_class::hash, event_class::stream};
  return classes[static_cast<size_t>(type)];
}

unexpected wrong_type() { return fail("WRONGTYPE Operation against a key holding the wrong kind of value"); }

/// A damaged head leaks its pages, so that the key can still be deleted.
void discard_pages(const entry& x, page_overlay& pages) {
  if (auto head = x.is_head() ? collection_head::decode(x.value) : std::nullopt)
    for (auto& root : head->as_garbage())
      pages.discard(std::move(root));
}

/// The bias of the remainder is negligible for the sizes of collections.
uint64_t keyspace::random_below(uint64_t bound) { return next_split_mix(options_.seed) % bound; }

bool keyspace::has_read_too_much() const {
  constexpr size_t read_keys_max = 10'000;
  return read_bytes_ > read_bytes_max() || read_.size() > read_keys_max;
}

const std::optional<entry>& keyspace::at(const std::string& key) {
  auto& work = meter();
  work.charge(key_lookup_units + key.size());
  if (auto changed = changed_.find(key); changed != changed_.end())
    return changed->second;
  auto found = read_.find(key);
  // An omitted value is asked for again, because this command may need it.
  if (found == read_.end() || (found->second && found->second->omitted_bytes > 0)) {
    if (has_read_too_much()) {
      auto last = read_.extract(last_read_);
      read_.clear();
      read_.insert(std::move(last));
      read_bytes_ = 0;
    }
    found = read_.insert_or_assign(key, is_flushed_ ? std::nullopt : stored_.read(key)).first;
    read_bytes_ += value_bytes_of(found->second);
    work.charge(stored_read_units + value_bytes_of(found->second) / 4);
  }
  if (has_read_too_much())
    last_read_ = key;
  return found->second;
}

void keyspace::change(const std::string& key, std::optional<entry> x) {
  if (read_.contains(key) || may_have_pages(key))
    if (const auto& old = at(key))
      discard_pages(*old, pages_);
  update(key, std::move(x));
}

void keyspace::update(const std::string& key, std::optional<entry> x) {
  if (x && x->is_head() && expired(x->expires_at, now_ms_)) { // No later command could find it to free its pages.
    discard_pages(*x, pages_);
    x.reset();
  }
  if (x && (options_.events & event_class::new_key) != 0 && find(key) == nullptr)
    notify(event_class::new_key, "new", key);
  store(key, std::move(x));
}

void keyspace::store(const std::string& key, std::optional<entry> x) {
  meter().charge(4 * key_lookup_units + key.size() + value_bytes_of(x) / 4);
  if (keys_added_) {
    auto old = changed_.find(key);
    auto existed = old != changed_.end() ? is_live(old->second) : is_stored(key);
    *keys_added_ += (is_live(x) ? 1 : 0) - (existed ? 1 : 0);
  }
  auto count = changed_.size();
  auto read = read_.extract(key);
  if (read)
    read.mapped().reset();
  changed_.insert(std::move(read));
  auto& holds = changed_[key];
  key_bytes_ += changed_.size() > count ? key_overhead_bytes + key.size() : 0;
  changed_bytes_ += value_bytes_of(x) - value_bytes_of(holds);
  holds = std::move(x);
}

bool keyspace::is_live(const std::optional<entry>& x) const { return x && !expired(deadlines_of(*x).ends_at, now_ms_); }

const entry* keyspace::find(const std::string& key) {
  const auto& x = at(key);
  return is_live(x) ? &*x : nullptr;
}

bool keyspace::is_known_missing(const std::string& key) const {
  for (const auto* known : {&changed_, &read_})
    if (auto found = known->find(key); found != known->end())
      return !is_live(found->second);
  return false;
}

result<const entry*> keyspace::find_as(const std::string& key, value_type type) {
  const auto* found = find(key);
  if (found != nullptr && found->type != type)
    return wrong_type();
  return found;
}

result<const entry*> keyspace::find_string(const std::string& key) {
  CREMA_TRY(const auto* found, find_as(key, value_type::string));
  meter().charge_bytes(found != nullptr ? found->value.size() : 0);
  if (found == nullptr || !found->paged)
    return found;
  assembled_.resize(2);
  return &(assembled_[assembled_count_++ % 2] = {read_string(*this, found, 0, SIZE_MAX), found->expires_at});
}

void keyspace::put(const std::string& key, entry x) {
  auto is_large = !x.is_head() && x.value.size() >= paged_when_set_bytes() && x.value.size() <= value_bytes_max;
  change(key, is_large && options_.collections == collection_support::enabled ? to_paged(*this, x) : std::move(x));
}

void keyspace::set_expiry(const std::string& key, expiry_ms at) {
  constexpr size_t factor = 8; // Paging pays only if the expiry changes again, so the string must be that much larger.
  const auto& old = *find(key);
  auto changed = !old.is_head() && is_worth_paging(*this, old.value.size() / factor) ? to_paged(*this, old) : old;
  changed.expires_at = at;
  update(key, std::move(changed));
}

bool keyspace::erase(const std::string& key) {
  if (find(key) == nullptr)
    return false;
  change(key, std::nullopt);
  notify(event_class::generic, "del", key);
  return true;
}

void keyspace::notify(unsigned event_class, std::string_view name, const std::string& key) {
  if ((options_.events & event_class) == 0)
    return;
  key_bytes_ += sizeof(key_event) + key.size();
  metered_push(meter(), events_, {std::string{name}, key});
}

bool keyspace::is_stored(const std::string& key) {
  auto old = is_flushed_ ? std::nullopt : stored_.read(key);
  meter().charge(stored_read_units + value_bytes_of(old) / 4);
  return old.has_value();
}

/// A read may remove an expired key, so the stored keys are counted last.
std::optional<uint64_t> keyspace::count() {
  if (!keys_added_) {
    int64_t added = 0;
    for (const auto& [key, holds] : changed_)
      added += (is_live(holds) ? 1 : 0) - (is_stored(key) ? 1 : 0);
    keys_added_ = added;
  }
  auto stored = is_flushed_ ? 0 : stored_.count();
  return stored ? std::optional{*stored + static_cast<uint64_t>(*keys_added_)} : std::nullopt;
}

/// Changed keys stay as removals, because a client may watch them.
void keyspace::flush() {
  is_flushed_ = true;
  keys_added_ = 0;
  for (auto& change : changed_) {
    meter().charge_items();
    change.second.reset();
  }
  read_.clear();
  read_bytes_ = changed_bytes_ = 0;
  pages_.take_changes();
  pages_.take_garbage();
}

void keyspace::absorb(keyspace& upper) {
  if (upper.is_flushed_)
    flush();
  // A key that has come and gone is stored too, because a client may watch it.
  for (auto changes = upper.take(); !changes.empty(); changes.erase(changes.begin()))
    store(changes.begin()->first, std::move(changes.begin()->second));
  pages_.absorb(upper.pages_);
  for (auto& x : upper.take_events())
    metered_push(meter(), events_, std::move(x));
}

listed_page keyspace::list(const listed_range& range, size_t count) {
  auto page = is_flushed_ ? listed_page{} : stored_.list(range, count);
  auto& keys = page.keys;
  meter().charge_items(keys.size());
  std::erase_if(keys, [this](const auto& key) { return changed_.contains(key); });
  auto unchanged = keys.size();
  listed_range covered{range.after, page.ended.value_or(range.until)};
  for (auto x = changed_.upper_bound(range.after);
       x != changed_.end() && !covered.ends_before(x->first) && keys.size() - unchanged <= count; ++x)
    if (find(x->first) != nullptr)
      keys.push_back(x->first);
  std::inplace_merge(keys.begin(), keys.begin() + static_cast<ptrdiff_t>(unchanged), keys.end());
  if (keys.size() > count) {
    keys.resize(count);
    page.ended = keys.back();
  }
  return page;
}

std::map<std::string, std::optional<entry>> keyspace::take() {
  keys_added_.reset();
  read_.clear();
  read_bytes_ = changed_bytes_ = key_bytes_ = 0;
  return std::exchange(changed_, {});
}

} // namespace crema::commands
