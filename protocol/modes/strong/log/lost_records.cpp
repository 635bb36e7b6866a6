#include "protocol/modes/strong/log/lost_records.hpp"

#include "base/pause_point.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/log_copy.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::strong {

key_ranges unchanged_since(const log_copy& copy, position since, key_ranges ranges) {
  if (since < copy.trimmed() || !copy.runs().contains(since))
    return {};
  if (planted(bug::changed_record_fetched))
    return ranges;
  copy.scan_log(since, [&ranges](position, std::string_view record) {
    pause_point(record.size());
    auto decoded = decode_log_record(record);
    if (!decoded || is_purge(record))
      ranges = {};
    else
      for (const auto& key : decoded->keys)
        ranges.remove_key(point_of_record(key));
    return !ranges.empty();
  });
  return ranges;
}

size_t read_lost_records(log_store& store, const key_ranges& wanted, size_t bytes_max, log_message& page) {
  constexpr size_t step_bytes = 32; // A gap or an empty range is work too.
  size_t bytes = 0;
  for (const auto& range : wanted) {
    if (bytes > bytes_max || range.first.empty())
      break;
    auto end = range.second;
    auto visit = [&](std::string_view name, std::string_view object) {
      pause_point(object.size());
      if (auto point = point_of_record(name); end <= point || (bytes > bytes_max && range.first < point)) {
        end = std::min(end, point);
        return false;
      }
      if (!object.empty())
        page.states.push_back({std::string{name}, std::string{object}});
      bytes += step_bytes + name.size() + object.size();
      return true;
    };
    auto has_pages = range.first.front() == page_tag;
    auto first = has_pages ? full_page_name(range.first.substr(1)) : range.first.substr(1);
    if (range.first.size() > 1 && is_page_name(first) == has_pages) // A scan begins after the name that it is given.
      visit(first, store.read(first));
    has_pages ? store.scan_pages(first, visit) : store.scan(first, visit);
    page.lost.add(range.first, std::move(end));
    bytes += step_bytes;
  }
  return bytes;
}

log_message ask_for_lost_records(const log_copy& own) {
  log_message question;
  question.what = log_message::kind::fetch;
  question.runs = own.runs();
  question.lost = own.lost();
  return question;
}

log_message give_lost_records(const log_copy& own, log_store& store, const log_message& question, size_t bytes_max) {
  log_message answer;
  answer.what = log_message::kind::fetched;
  auto common = own.runs().common(question.runs);
  if (!common || !own.is_explained_by(question.runs))
    return answer;
  auto wanted = question.lost;
  wanted.remove(own.lost());
  answer.at = common;
  read_lost_records(store, unchanged_since(own, *common, std::move(wanted)), bytes_max, answer);
  if (own.has_whole_log())
    answer.until = own.last();
  return answer;
}

bool take_lost_records(log_copy& own, const log_message& answer) {
  if (!answer.at || !own.has_whole_log())
    return false;
  auto found = unchanged_since(own, *answer.at, own.lost().common_with(answer.lost));
  if (!found.empty())
    own.restore(found, answer.states);
  return !found.empty();
}

} // namespace crema::protocol::strong
