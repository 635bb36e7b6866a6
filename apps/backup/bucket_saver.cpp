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
  has_found_import_ = false;
  next_known_ = known_.next();
}

bool bucket_saver::finish() {
  for (; next_known_ && goes_on(); next_known_ = known_.next())
    write_gone(next_known_->key);
  return known_.error().empty() ? goes_on() : fail(known_.error());
}

bool bucket_saver::save_snapshots(const bucket_scan& survey) {
  begin(survey.bucket().name, survey.gaps());
  snapshot_scan scan{nodes_, survey.bucket(), survey.skipped()};
  auto done = scan.open();
  while (done && scan.has_more())
    done = save_page(scan);
  return end_snapshots(scan, done) && finish();
}

bool bucket_saver::end_snapshots(snapshot_scan& scan, const result<void>& done) {
  if (done || has_snapshot_ended(done.error()))
    scan.close();
  if (done)
    return true;
  setback_ = has_snapshot_ended(done.error()) ? setback::snapshot_ended
             : is_not_allowed(done.error())   ? setback::no_snapshots
             : tells_of_repair(done.error())  ? setback::data_repaired
                                              : setback::none;
  return fail(done.error().text);
}

result<void> bucket_saver::checked(bool has_succeeded) {
  return goes_on() && has_succeeded ? result<void>{} : crema::fail(error_);
}

result<void> bucket_saver::save_page(snapshot_scan& scan) {
  CREMA_TRY(auto listed, scan.next(nodes_.page_keys()));
  std::vector<std::string> keys;
  for (auto& x : listed)
    keys.push_back(std::move(x.key));
  CREMA_CHECK(checked(compare(keys)));
  keys.clear();
  std::vector<looked_at*> changed;
  auto now = listed.begin();
  for (auto& x : page_)
    if (x.listed && now++->version != x.before) {
      changed.push_back(&x);
      keys.push_back(x.key);
    }
  keys_ += listed.size();
  CREMA_CHECK(scan.read(scan.snapshot(), keys, [&](size_t i, resp_reply& item) {
    if (collection_export::applies_to(item))
      return save_collection(&scan, *changed[i], item);
    write_reply(*changed[i], item);
    return checked(true);
  }));
  write_gone(page_.size());
  return checked(goes_on() && after_page_(listed.size()) && (nodes_.pace(listed.size()) || lost_nodes()));
}

result<void> bucket_saver::save_collection(snapshot_scan* from, const looked_at& x, resp_reply& read) {
  write_gone(static_cast<size_t>(&x - page_.data()));
  auto write = [&](collection_part&& part) {
    auto is_last = part.last;
    return out_.write({x.key, read.elements[0].text, {}, std::move(part)}) && (is_last || after_page_(0));
  };
  CREMA_TRY(auto fault,
            read_parts({nodes_, from != nullptr ? from->snapshot() : open_snapshot{}, x.key, read}, from, write));
  if (fault)
    could_not_read(x, fault->text);
  else
    ++changed_;
  return {};
}

result<std::optional<failure>> bucket_saver::read_parts(collection_export parts, snapshot_scan* scan,
                                                        const std::function<bool(collection_part&&)>& take) {
  for (auto more = true; more;) {
    auto part = parts.next();
    if (!part && (has_snapshot_ended(part.error()) || is_cluster_lost(part.error())))
      return unexpected{part.error()};
    if (!part)
      return std::optional{part.error()};
    more = !part->last;
    CREMA_CHECK(checked(take(std::move(*part))));
    if (more && scan != nullptr)
      CREMA_CHECK(scan->keep_open());
  }
  return std::nullopt;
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
    has_found_import_ = has_found_import_.value_or(false) || key == importer::marker_key;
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
    if (is_cluster_lost(found.error()) || scan.has_lost_owner())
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
    for (auto i = first; i < keys.size() && !large->contains(keys[i]); ++i)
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
  if (gaps_->contains(order_.partition_of(key)))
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
  if (told.is_error() && told.text.starts_with("WRONGTYPE"))
    return could_not_read(x, "a collection can only be saved with KV.SNAPSHOT");
  if (told.is_error())
    return could_not_read(x, without_code(told.text));
  if (collection_export::is_whole(told)) {
    if (auto saved = save_collection(nullptr, x, told); !saved)
      fail(saved.error().text);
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
