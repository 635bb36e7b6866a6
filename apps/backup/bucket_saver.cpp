#include "apps/backup/bucket_saver.hpp"

#include "apps/transfer/collection_scan.hpp"
#include "apps/transfer/import_marker.hpp"
#include "apps/transfer/interrupt.hpp"
#include "config/json_reader.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::cli {

namespace {

using reply_kind = resp_reply::kind;

/// [version, [value ...], [moment ...]]
std::optional<saved_key> saved_key_of(std::string key, resp_reply& told) {
  if (told.what != reply_kind::array || told.elements.size() != 3)
    return std::nullopt;
  auto& values = told.elements[1].elements;
  const auto& moments = told.elements[2].elements;
  saved_key x{std::move(key), told.elements[0].text, {}};
  if (x.gone() || values.empty() || values.size() != moments.size())
    return std::nullopt;
  for (size_t i = 0; i < values.size(); ++i)
    x.values.push_back({std::move(values[i].text), static_cast<uint64_t>(std::max<int64_t>(moments[i].integer, 0))});
  return x;
}

} // namespace

bool bucket_saver::fail(std::string why) {
  if (error_.empty())
    error_ = std::move(why);
  return false;
}

bool bucket_saver::lost_nodes() { return fail(interrupted() ? "interrupted" : nodes_.why()); }

bool bucket_saver::goes_on() {
  if (interrupted())
    return fail("interrupted");
  return out_.error().empty() || fail(out_.error());
}

void bucket_saver::begin(const std::string& bucket, const bucket_scan::partition_gaps& gaps) {
  bucket_ = bucket;
  gaps_ = &gaps;
  next_known_ = known_.next();
}

bool bucket_saver::finish() {
  for (; next_known_ && goes_on(); next_known_ = known_.next())
    write_gone(next_known_->key);
  return known_.error().empty() ? goes_on() : fail(known_.error());
}

bool bucket_saver::save_snapshots(const std::string& bucket, const bucket_scan::partition_gaps& skipped) {
  begin(bucket, skipped);
  if (skipped.empty() && !(order_.one_partition ? open_whole() : open_cut()))
    return false;
  for (uint32_t partition = 0; partition < (order_.one_partition ? 1 : order_.partitions); ++partition)
    if (skipped.count(partition) == 0 && !save_partition(partition))
      return false;
  return finish();
}

std::optional<resp_reply> bucket_saver::ask_snapshot(const std::vector<std::string>& words) {
  auto told = goes_on() ? nodes_.ask(words) : std::nullopt;
  if (!told)
    return lost_nodes(), std::nullopt;
  return check_snapshot_reply(*told) ? std::move(told) : std::nullopt;
}

bool bucket_saver::check_snapshot_reply(const resp_reply& told) {
  return !told.is_error() || fail_snapshot(without_code(told.text));
}

bool bucket_saver::fail_snapshot(std::string error) {
  if (ends_snapshot(error))
    setback_ = setback::snapshot_ended;
  else if (error.rfind("NOPERM", 0) == 0 || error.find("unknown command") != std::string::npos)
    setback_ = setback::no_snapshots;
  return fail(std::move(error));
}

bool bucket_saver::open_whole() {
  auto opened = open_only_partition(nodes_);
  if (!opened)
    return fail_snapshot(opened.error().text);
  cut_.push_back(std::move(*opened));
  return true;
}

/// A cluster with an older member has no cuts, but no transactions across partitions either.
bool bucket_saver::open_cut() {
  auto told = nodes_.ask({"KV.SNAPSHOT", "0", "CUT"});
  if (!told)
    return lost_nodes();
  if (told->is_error())
    return told->text == "ERR syntax error" || told->text.rfind("CROSSSLOT", 0) == 0 || check_snapshot_reply(*told);
  if (told->elements.size() != order_.partitions)
    return fail("the reply to KV.SNAPSHOT cannot be read");
  for (auto& id : told->elements)
    cut_.push_back({std::to_string(cut_.size()), std::move(id.text)});
  cut_used_at_ = std::chrono::steady_clock::now();
  return true;
}

/// A primary ends a snapshot that is not used for a minute.
bool bucket_saver::keep_cut_open() {
  constexpr std::chrono::seconds idle_max{20};
  auto now = std::chrono::steady_clock::now();
  if (cut_.empty() || now - cut_used_at_ < idle_max)
    return true;
  cut_used_at_ = now;
  std::vector<command_words> reads; // They count as one request for --rate.
  reads.reserve(cut_.size());
  for (const auto& x : cut_)
    reads.push_back({"KV.SNAPSHOT", x.partition, "READ", x.id});
  auto replies = nodes_.ask_all(std::move(reads), true);
  if (!replies)
    return lost_nodes();
  return std::all_of(replies->begin(), replies->end(), [this](const resp_reply& x) { return check_snapshot_reply(x); });
}

bool bucket_saver::save_partition(uint32_t partition) {
  auto number = std::to_string(partition);
  if (cut_.empty()) {
    auto opened = ask_snapshot({"KV.SNAPSHOT", number, "OPEN"});
    if (!opened)
      return false;
    cut_.push_back({number, std::move(opened->text)});
  }
  auto id = std::move(cut_.front().id);
  cut_.pop_front();
  for (std::optional<std::string> after{""}; after;) {
    auto listed = ask_snapshot({"KV.SNAPSHOT", number, "LIST", id, *after, std::to_string(nodes_.page_keys())});
    if (!listed)
      return false;
    auto& parts = listed->elements;
    if (parts.size() != 3 || parts[1].elements.size() != parts[2].elements.size())
      return fail("the reply to KV.SNAPSHOT cannot be read");
    std::vector<std::string> keys;
    for (auto& x : parts[1].elements)
      keys.push_back(std::move(x.text));
    if (!compare(keys))
      return false;
    auto version = parts[2].elements.begin();
    for (auto& x : page_)
      if (x.listed) {
        x.changed = version++->text != x.before;
        ++keys_;
      }
    if (!read_from_snapshot({number, id}) || !keep_cut_open() || !after_page_(keys.size()))
      return fail(out_.error());
    if (!nodes_.pace(keys.size()))
      return lost_nodes();
    after = parts[0].what == reply_kind::nil ? std::nullopt : std::optional{parts[0].text};
  }
  return ask_snapshot({"KV.SNAPSHOT", number, "CLOSE", id}).has_value();
}

bool bucket_saver::read_from_snapshot(const open_snapshot& from) {
  const command_words command{"KV.SNAPSHOT", from.partition, "FETCH", from.id};
  std::vector<looked_at*> changed;
  for (auto& x : page_)
    if (x.changed)
      changed.push_back(&x);
  for (auto next = changed.begin(); next != changed.end();) {
    auto words = command;
    std::transform(next, changed.end(), std::back_inserter(words), [](const looked_at* x) { return x->key; });
    auto values = goes_on() ? nodes_.ask(words) : std::nullopt;
    if (!values)
      return lost_nodes();
    words[2] = "READ";
    if (values->is_error()) // The primary is of an older release, or one of the collections is damaged.
      values = ask_snapshot(words);
    if (!values)
      return false;
    if (values->elements.empty() || values->elements.size() > words.size() - command.size())
      return fail("the reply to KV.SNAPSHOT cannot be read");
    if (std::any_of(values->elements.begin(), values->elements.end(),
                    [](const auto& x) { return x.what == reply_kind::nil; })) {
      setback_ = setback::snapshot_ended;
      return fail("the primary's replica may be damaged: its snapshot lacks a key that it has listed");
    }
    for (auto& value : values->elements)
      if (auto& x = **next++; !collection_export::applies_to(value))
        write_reply(x, value);
      else if (!save_collection(from, x, value))
        return false;
  }
  write_gone(page_.size());
  return goes_on();
}

bool bucket_saver::save_collection(const open_snapshot& from, const looked_at& x, resp_reply& read) {
  write_gone(static_cast<size_t>(&x - page_.data()));
  collection_export parts{nodes_, from, x.key, read};
  for (auto more = true; more;) {
    auto part = parts.next();
    if (!part) {
      if (has_snapshot_ended(part.error()))
        setback_ = setback::snapshot_ended;
      if (has_snapshot_ended(part.error()) || is_cluster_lost(part.error()))
        return fail(part.error().text);
      could_not_read(x, part.error().text);
      return true;
    }
    more = !part->last;
    if (!out_.write({x.key, read.elements[0].text, {}, std::move(*part)}) || !keep_cut_open() ||
        (more && !after_page_(0)))
      return fail(out_.error());
  }
  ++changed_;
  return true;
}

bool bucket_saver::save_key_by_key(bucket_scan& scan) {
  begin(scan.bucket().name, scan.gaps());
  do {
    auto listed = scan.next();
    if (!listed)
      return fail(listed.error().text);
    if (!compare(*listed) || !ask_versions(scan) || !read_changed(scan) || !after_page_(listed->size()))
      return fail(out_.error());
  } while (scan.cursor() != "0");
  return finish();
}

/// What is saved and not listed any more is gone.
bool bucket_saver::compare(const std::vector<std::string>& listed) {
  page_.clear();
  written_ = 0;
  const std::string* before = nullptr;
  for (const auto& key : listed) {
    if (before != nullptr && order_.before(key, *before)) // Others would be taken for ones that are gone.
      return fail("the node lists keys in an order that this program does not know: it is of another release");
    before = &key;
    has_found_import_ = has_found_import_ || key == importer::marker_key;
    if (!last_.empty() && !order_.before(last_, key)) // Another node has begun its partition anew.
      continue;
    for (; next_known_ && order_.before(next_known_->key, key); next_known_ = known_.next())
      page_.push_back({std::move(next_known_->key), std::move(next_known_->version), false, false});
    auto& now = page_.emplace_back(looked_at{key, {}, true, true});
    if (next_known_ && next_known_->key == key) {
      now.before = std::move(next_known_->version);
      next_known_ = known_.next();
    }
    last_ = key;
  }
  return known_.error().empty() || fail(known_.error());
}

bool bucket_saver::ask_versions(bucket_scan& scan) {
  std::vector<looked_at*> known;
  std::vector<bucket_scan::request> requests;
  for (auto& x : page_)
    if (x.listed && !x.before.empty()) {
      known.push_back(&x);
      requests.push_back({x.key, {{"KV.VERSION", x.key}}});
    }
  auto done = scan.read(requests, [&known](size_t i, const std::vector<resp_reply>& replies) {
    known[i]->changed = replies.front().text != known[i]->before;
    return true;
  });
  return done ? goes_on() : fail(done.error().text);
}

bool bucket_saver::save_by_scan(bucket_scan& scan, const looked_at& x) {
  auto found = scan_collection(scan, x.key);
  if (!found) {
    if (is_cluster_lost(found.error()))
      fail(found.error().text);
    else
      could_not_read(x, found.error().text);
    return true;
  }
  if (found->parts.empty())
    return false;
  write_gone(static_cast<size_t>(&x - page_.data()));
  for (auto& part : found->parts)
    out_.write({x.key, found->version, {}, std::move(part)}); // An error is seen by goes_on().
  ++changed_;
  return true;
}

bool bucket_saver::read_changed(bucket_scan& scan) {
  std::vector<looked_at*> changed;
  std::vector<std::string> keys;
  for (auto& x : page_) {
    keys_ += x.listed ? 1 : 0;
    if (x.changed) {
      changed.push_back(&x);
      keys.push_back(x.key);
    }
  }
  auto large = keys_to_scan(scan, keys);
  if (!large)
    return fail(large.error().text);
  for (size_t first = 0; first < keys.size() && error_.empty() && goes_on();) {
    if (large->erase(keys[first]) > 0 && save_by_scan(scan, *changed[first])) {
      ++first;
      continue;
    }
    std::vector<bucket_scan::request> requests; // Up to the next large collection.
    for (auto i = first; i < keys.size() && large->count(keys[i]) == 0; ++i)
      requests.push_back({keys[i], {{"KV.VERSION", keys[i], "VALUES"}}});
    auto done = scan.read(requests, [&](size_t i, std::vector<resp_reply>& replies) {
      write_reply(*changed[first + i], replies.front());
      return goes_on();
    });
    if (!done)
      return fail(done.error().text);
    first += requests.size();
  }
  if (!error_.empty())
    return false;
  write_gone(page_.size());
  return goes_on();
}

void bucket_saver::write_gone(size_t until) {
  for (; written_ < until; ++written_)
    if (const auto& x = page_[written_]; !x.listed)
      write_gone(x.key);
}

void bucket_saver::write_gone(const std::string& key) {
  if (gaps_->count(order_.partition_of(key)) > 0)
    return;
  out_.write({key, {}, {}}); // An error is seen by goes_on().
  ++gone_;
}

/// Replies come in the order of the page.
void bucket_saver::write_reply(looked_at& x, resp_reply& told) {
  write_gone(static_cast<size_t>(&x - page_.data()));
  if (told.what == reply_kind::nil) { // Some owners had not seen its deletion, or it was deleted since.
    --keys_;
    x.listed = x.before.empty();
    return;
  }
  if (told.is_error() && told.text.rfind("WRONGTYPE", 0) == 0)
    return could_not_read(x, "a collection can only be saved with KV.SNAPSHOT");
  if (told.is_error())
    return could_not_read(x, without_code(told.text));
  if (collection_export::is_whole(told)) {
    save_collection({}, x, told); // An error is seen by goes_on().
    return;
  }
  auto now = saved_key_of(x.key, told);
  if (!now)
    return could_not_read(x, "the reply to KV.VERSION cannot be read");
  out_.write(*now);
  ++changed_;
}

void bucket_saver::could_not_read(const looked_at& x, const std::string& why) {
  ++missing_;
  failures_.add("key " + config::quoted(x.key) + " of " + bucket_ + " is not in the backup" +
                (x.before.empty() ? "" : " as it is now") + ": " + why);
}

} // namespace crema::cli
