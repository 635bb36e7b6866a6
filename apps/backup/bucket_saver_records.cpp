// How a strong bucket with a change feed is saved: as the records of its partitions, of which the log names the changed
// ones.
#include "apps/backup/bucket_saver.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "base/whole_number.hpp"
#include "protocol/modes/strong/primary/record_version.hpp"
#include "protocol/modes/strong/records.hpp"

#include <ranges>
#include <utility>

namespace crema::cli {

namespace {

using protocol::change;
using protocol::strong::is_page_name;

constexpr const char* unreadable_records = "the reply to KV.SNAPSHOT cannot be read";

uint32_t number_of_partition(const open_snapshot& x) {
  return protocol::parse_whole<uint32_t>(x.partition).value_or(0);
}

std::string saved_name(const open_snapshot& from, const std::string& name) {
  return is_page_name(name) ? saved_page_name(number_of_partition(from), name) : name;
}

/// Within one partition.
bool is_saved_before(const std::string& a, const std::string& b) {
  return is_page_name(a) != is_page_name(b) ? is_page_name(a) : a < b;
}

} // namespace

bool bucket_saver::save_records(const bucket_scan& survey, std::vector<std::string>& places) {
  bucket_ = survey.bucket().name;
  gaps_ = &survey.gaps();
  places.resize(order_.one_partition ? 1 : order_.partitions);
  snapshot_scan scan{nodes_, survey.bucket(), survey.skipped()};
  auto done = scan.open_all().and_then([&](const std::vector<open_snapshot>& all) -> result<void> {
    for (const auto& from : all)
      CREMA_CHECK(save_partition(scan, from, places.at(number_of_partition(from))));
    return {};
  });
  return end_snapshots(scan, done);
}

result<void> bucket_saver::save_partition(snapshot_scan& scan, const open_snapshot& from, std::string& place) {
  std::set<std::string, decltype(&is_saved_before)> names{is_saved_before};
  auto has_place = !place.empty();
  auto told = ask_for_snapshot(nodes_, from.partition, {"CHANGED", from.id, place});
  for (; told; told = ask_for_snapshot(nodes_, from.partition, {"CHANGED", from.id, place})) {
    if (told->elements.size() < 4)
      return crema::fail(unreadable_records);
    place = std::move(told->elements[0].text);
    for (auto& name : told->elements[2].elements)
      names.insert(std::move(name.text));
    if (told->elements[1].integer == 0)
      break;
    CREMA_CHECK(scan.keep_open());
  }
  if (!told && has_place && told.error().text.starts_with("TOOOLD") && !tells_of_repair(told.error())) {
    place.clear();
    return save_partition(scan, from, place);
  }
  if (!told)
    return unexpected{told.error()};
  keys_ += static_cast<uint64_t>(told->elements[3].integer);
  if (!has_place)
    return compare_records(scan, from);
  CREMA_CHECK(save_named(scan, from, {names.begin(), names.end()}, false));
  return checked(after_page_(names.size()));
}

/// A record that is gone is asked for like a changed one, which keeps the lines in their order.
result<void> bucket_saver::compare_records(snapshot_scan& scan, const open_snapshot& from) {
  auto partition = number_of_partition(from);
  while ((next_known_ = next_known_ ? std::move(next_known_) : known_.next()) &&
         order_.partition_of(next_known_->key) < partition)
    next_known_.reset();
  std::vector<std::string> differing;
  auto take_gone_before = [&](const std::string* saved) {
    for (; next_known_ && order_.partition_of(next_known_->key) == partition &&
           (saved == nullptr || order_.before(next_known_->key, *saved));
         next_known_ = known_.next())
      differing.push_back(partition_of_page(next_known_->key) ? page_name_in_partition(next_known_->key)
                                                              : next_known_->key);
  };
  for (std::optional<std::string> cursor{""}; cursor;) {
    CREMA_TRY(auto page, ask_for_snapshot(nodes_, from.partition, {"NAMES", from.id, *cursor}));
    auto& fields = page.elements;
    if (fields.size() != 3 || fields[1].elements.size() != fields[2].elements.size())
      return crema::fail(unreadable_records);
    cursor = fields[0].what == resp_reply::kind::nil ? std::nullopt : std::optional{std::move(fields[0].text)};
    for (size_t i = 0; i < fields[1].elements.size(); ++i) {
      auto& name = fields[1].elements[i].text;
      auto saved = saved_name(from, name);
      take_gone_before(&saved);
      auto is_known = next_known_ && next_known_->key == saved;
      if (!is_known || next_known_->version != fields[2].elements[i].text)
        differing.push_back(std::move(name));
      if (is_known)
        next_known_ = known_.next();
    }
    if (!cursor)
      take_gone_before(nullptr);
    CREMA_CHECK(checked(known_.error().empty() || fail(known_.error())));
    CREMA_CHECK(save_named(scan, from, std::exchange(differing, {}), true));
    auto listed = fields[1].elements.size();
    CREMA_CHECK(checked(after_page_(listed) && (nodes_.pace(listed) || lost_nodes())));
    CREMA_CHECK(scan.keep_open());
  }
  return {};
}

result<void> bucket_saver::save_named(snapshot_scan& scan, const open_snapshot& from,
                                      const std::vector<std::string>& names, bool checks_pages) {
  for (auto next = names.begin(); next != names.end();) {
    CREMA_CHECK(scan.keep_open());
    command_words words{"RECORDS", from.id};
    words.insert(words.end(), next, next + std::min<std::ptrdiff_t>(names.end() - next, nodes_.page_keys()));
    CREMA_TRY(auto told, ask_for_snapshot(nodes_, from.partition, words));
    if (told.elements.empty() || told.elements.size() > words.size() - 2)
      return crema::fail(unreadable_records);
    std::vector<std::optional<protocol::lww_view>> heads; // Nothing: a page, or a record that is gone.
    std::vector<std::string> paged;
    for (const auto& [name, item] : std::views::zip(std::ranges::subrange{next, names.end()}, told.elements)) {
      const auto& head = heads.emplace_back(is_page_name(name) ? std::nullopt : protocol::decode_lww(item.text));
      if (checks_pages && head && head->head_type && protocol::strong::needs_pages(*head))
        paged.push_back(name);
    }
    CREMA_TRY(auto broken, find_broken_keys(scan, from, paged));
    for (auto&& [item, stored] : std::views::zip(told.elements, heads)) {
      const auto& name = *next++;
      auto version = protocol::strong::version_of_record(name, item.text);
      if (version.empty() && item.what != resp_reply::kind::nil)
        return crema::fail(unreadable_records);
      if (auto why = broken.find(name); why != broken.end()) {
        could_not_read({name, {}}, why->second);
        out_.write({name, {}, {}}); // An older head would not fit these pages either.
      } else if (version.empty()) {
        write_change({change::kind::gone, saved_name(from, name)}, {});
      } else if (stored && !stored->head_type) {
        write_change({change::kind::string, name, {}, 0, {{std::string{stored->value}, stored->expires_at}}}, version);
      } else if (stored && !protocol::strong::needs_pages(*stored)) {
        write_change(protocol::change_of_record(name, item.text), version);
      } else {
        changed_ += stored ? 1 : 0;
        out_.write({saved_name(from, name), std::move(version), {}, {}, std::move(item.text)});
      }
    }
    CREMA_CHECK(checked(after_page_(0)));
  }
  return {};
}

/// A salvage can leave a head without some of its pages, which only a read of all elements shows.
result<std::map<std::string, std::string>>
bucket_saver::find_broken_keys(snapshot_scan& scan, const open_snapshot& from, const std::vector<std::string>& keys) {
  std::map<std::string, std::string> broken;
  CREMA_CHECK(scan.read(from, keys, [&](size_t i, resp_reply& item) -> result<void> {
    if (item.is_error())
      broken[keys[i]] = without_code(item.text);
    if (!collection_export::applies_to(item))
      return {};
    CREMA_TRY(auto fault, read_parts({nodes_, from, keys[i], item}, &scan, [](collection_part&&) { return true; }));
    if (fault)
      broken[keys[i]] = fault->text;
    return {};
  }));
  return broken;
}

} // namespace crema::cli
