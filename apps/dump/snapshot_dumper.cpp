#include "apps/dump/snapshot_dumper.hpp"

#include "base/glob.hpp"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <charconv>
#include <thread>

namespace crema::cli {

namespace {

constexpr size_t hash_digits = 20;

unexpected output_has_failed() { return fail(errc::shutting_down, "the dump cannot be written"); }

} // namespace

std::string snapshot_dumper::position::cursor() const {
  return keys == 0 ? "0" : fmt::format("{}{:0{}}", keys, hash, hash_digits);
}

std::optional<snapshot_dumper::position> snapshot_dumper::position::of(const std::string& cursor) {
  if (cursor.size() <= hash_digits)
    return cursor == "0" ? std::optional{position{}} : std::nullopt;
  position x{UINT64_MAX, 0}; // No snapshot begins like this, so a number that is too large begins the bucket again.
  const auto* end = cursor.data() + cursor.size();
  std::from_chars(cursor.data(), end - hash_digits, x.keys);
  std::from_chars(end - hash_digits, end, x.hash);
  return x;
}

void snapshot_dumper::position::add(const snapshot_scan::listed_key& x) {
  ++keys;
  for (const auto* text : {&x.key, &x.version})
    hash = XXH3_64bits_withSeed(text->data(), text->size(), hash);
}

result<void> snapshot_dumper::run(const std::set<uint32_t>& skipped) {
  auto furthest = written_.keys;
  for (auto tries = 1, beginnings = 1;;) {
    auto& scan = scan_.emplace(nodes_, *nodes_.find_bucket(bucket_), skipped);
    auto done = scan.open().and_then([&] { return dump(scan); });
    if (!done && !has_snapshot_ended(done.error()))
      return unexpected{done.error()};
    scan.close();
    if (done && *done == outcome::dumped)
      return {};
    if (done && beginnings++ == snapshot_tries_max)
      return fail(
          fmt::format("its snapshot has ended {} times, and dumped keys have changed each time", snapshot_tries_max));
    if (done) {
      written_ = {};
      out_.begin_bucket_again();
      continue;
    }
    if (written_.keys > furthest) // A long dump may outlast several primaries.
      tries = 1;
    furthest = std::max(furthest, written_.keys);
    if (tries == snapshot_tries_max)
      return unexpected{done.error()};
    std::this_thread::sleep_for(snapshot_pause * tries++);
    if (!nodes_.learn_partitions())
      return fail(errc::shutting_down, nodes_.why());
  }
}

void snapshot_dumper::keep_open() {
  if (scan_)
    static_cast<void>(scan_->keep_open()); // The next request for that snapshot reports a failure.
}

result<snapshot_dumper::outcome> snapshot_dumper::dump(snapshot_scan& scan) {
  auto is_unwanted = [this](const snapshot_scan::listed_key& x) {
    work_meter unlimited;
    return !protocol::glob_matches(match_, x.key, unlimited);
  };
  const auto before = written_;
  position passed;
  while (scan.has_more()) {
    auto reads_few = match_ != "*" || passed.keys + snapshot_scan::page_keys_max < before.keys;
    CREMA_TRY(auto page, scan.next(reads_few ? snapshot_scan::page_keys_max : nodes_.page_keys()));
    std::erase_if(page, is_unwanted);
    auto first_new = page.begin();
    while (first_new != page.end() && passed.keys < before.keys)
      passed.add(*first_new++);
    if (passed.keys == before.keys && passed.hash != before.hash)
      return outcome::changed;
    std::vector<std::string> keys;
    std::transform(first_new, page.end(), std::back_inserter(keys), [](const auto& x) { return x.key; });
    auto read = scan.read(scan.snapshot(), keys, [&](size_t i, resp_reply& item) {
      return write_key(scan, keys[i], item).transform([&] { written_.add(*first_new++); });
    });
    if (!out_.end_page(written_.cursor())) // Also after a failure, because a pipe cannot take keys back.
      return output_has_failed();
    CREMA_CHECK(read);
    if (!nodes_.pace(keys.size()))
      return fail(errc::shutting_down, nodes_.why());
  }
  return passed.keys == before.keys ? outcome::dumped : outcome::changed;
}

result<void> snapshot_dumper::write_key(snapshot_scan& scan, const std::string& key, resp_reply& item) {
  if (!collection_export::applies_to(item)) {
    CREMA_TRY(auto values, values_in_reply(item));
    return out_.write({bucket_, key, std::move(values)}) ? result<void>{} : output_has_failed();
  }
  collection_export parts{nodes_, scan.snapshot(), key, item};
  for (auto more = true; more;) {
    auto part = scan.keep_open().and_then([&parts] { return parts.next(); });
    if (!part) {
      if (auto cancellation = parts.cancellation())
        out_.write({bucket_, key, {}, std::move(cancellation)}); // The next write or page reports a failure.
      if (has_snapshot_ended(part.error()) || is_cluster_lost(part.error()))
        return unexpected{part.error()};
      out_.note_failure(key, part.error().text);
      return {};
    }
    more = !part->last;
    if (!out_.write({bucket_, key, {}, std::move(*part)}))
      return output_has_failed();
  }
  return {};
}

} // namespace crema::cli
