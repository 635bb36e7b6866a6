#include "apps/backup/moment.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>

namespace crema::cli {

namespace {

/// Reads lower-case text from the front. A function that fails has taken nothing but spaces.
class time_text {
public:
  explicit time_text(std::string_view text) : text_(to_lower(text)) {}

  bool is_done() { return skip_spaces(), at_ == text_.size(); }
  bool take(std::string_view word) {
    skip_spaces();
    auto is_there = text_.compare(at_, word.size(), word) == 0;
    at_ += is_there ? word.size() : 0;
    return is_there;
  }
  std::optional<int64_t> number(size_t digits_min, size_t digits_max) {
    skip_spaces();
    size_t digits = 0;
    int64_t value = 0;
    for (; digits < digits_max && at_ + digits < text_.size() && is_between(text_[at_ + digits], '0', '9'); ++digits)
      value = value * 10 + (text_[at_ + digits] - '0');
    if (digits < digits_min)
      return std::nullopt;
    at_ += digits;
    return value;
  }
  std::string letters() {
    skip_spaces();
    auto first = at_;
    while (at_ < text_.size() && is_between(text_[at_], 'a', 'z'))
      ++at_;
    return text_.substr(first, at_ - first);
  }
  /// The fraction of a second, if one follows.
  int64_t milliseconds() {
    int64_t ms = 0, unit = 100;
    if (take("."))
      for (; auto digit = number(1, 1); unit /= 10)
        ms += *digit * unit;
    return ms;
  }

private:
  static bool is_between(char c, char first, char last) { return first <= c && c <= last; }
  void skip_spaces() { at_ = std::min(text_.find_first_not_of(' ', at_), text_.size()); }

  std::string text_;
  size_t at_ = 0;
};

std::optional<uint64_t> take_duration(time_text& in) {
  constexpr std::array<std::pair<std::string_view, uint64_t>, 5> units{
      {{"seconds", 1}, {"minutes", 60}, {"hours", 3600}, {"days", 86'400}, {"weeks", 604'800}}};
  std::optional<uint64_t> sum;
  while (auto count = in.number(1, 9)) {
    auto word = in.letters();
    word = word == "secs" || word == "mins" ? word.substr(0, 3) : word == "hr" || word == "hrs" ? "h" : word;
    auto is_meant = [&word](const auto& unit) { return !word.empty() && unit.first.starts_with(word); };
    const auto* unit = std::find_if(units.begin(), units.end(), is_meant);
    if (unit == units.end())
      return std::nullopt;
    sum = sum.value_or(0) + static_cast<uint64_t>(*count) * unit->second * 1000;
  }
  return sum;
}

struct typed_moment {
  std::optional<std::array<int64_t, 3>> date;
  std::optional<int> days_back;
  int64_t hour = 0, minute = 0, second = 0, ms = 0;
  std::optional<int64_t> offset_s; ///< East of UTC.
};

bool take_time_of_day(time_text& in, typed_moment& x) {
  auto hour = in.number(1, 2);
  auto has_minute = hour && in.take(":");
  x.minute = has_minute ? in.number(2, 2).value_or(60) : 0;
  if (has_minute && in.take(":")) {
    x.second = in.number(2, 2).value_or(60);
    x.ms = in.milliseconds();
  }
  auto is_pm = in.take("pm"), has_half = is_pm || in.take("am");
  if (!hour || !(has_minute || has_half) || (has_half && (*hour == 0 || *hour > 12)))
    return false;
  x.hour = has_half ? *hour % 12 + (is_pm ? 12 : 0) : *hour;
  return x.hour < 24 && x.minute < 60 && x.second < 60;
}

bool take_zone(time_text& in, typed_moment& x) {
  if (auto printed = in; !printed.letters().empty() && printed.take("(")) { // As from moment_with_zone().
    in = printed;
    return take_zone(in, x) && x.offset_s && in.take(")");
  }
  if (in.take("z") || in.take("utc") || in.take("gmt"))
    x.offset_s = 0;
  if (auto is_west = in.take("-"); is_west || in.take("+")) {
    auto hours = in.number(1, 2).value_or(24);
    auto minutes = in.take(":") ? in.number(2, 2).value_or(60) : in.number(2, 2).value_or(0);
    x.offset_s = (is_west ? -1 : 1) * (hours * 3600 + minutes * 60);
    return hours < 24 && minutes < 60;
  }
  return true;
}

std::optional<typed_moment> take_moment(time_text in) {
  typed_moment x;
  if (auto dated = in; auto year = dated.number(4, 4)) {
    auto take_field = [&dated] { return dated.take("-") || dated.take("/") ? dated.number(1, 2).value_or(0) : 0; };
    x.date = {*year, take_field(), take_field()};
    in = dated;
    in.take("t");
  } else if (in.take("yesterday")) {
    x.days_back = 1;
  } else if (in.take("today")) {
    x.days_back = 0;
  }
  auto is_valid = (in.is_done() ? x.date.has_value() : take_time_of_day(in, x) && take_zone(in, x)) && in.is_done();
  return is_valid ? std::optional{x} : std::nullopt;
}

/// Nothing: there is no such day, or the clocks skip that time.
std::optional<uint64_t> ms_of(const typed_moment& x, uint64_t now_ms, int days_back) {
  auto now = static_cast<std::time_t>(now_ms / 1000) + x.offset_s.value_or(0);
  std::tm fields{};
  x.offset_s ? ::gmtime_r(&now, &fields) : ::localtime_r(&now, &fields);
  fields.tm_mday -= days_back;
  if (x.date) {
    fields.tm_year = static_cast<int>((*x.date)[0] - 1900);
    fields.tm_mon = static_cast<int>((*x.date)[1] - 1);
    fields.tm_mday = static_cast<int>((*x.date)[2]);
  }
  fields.tm_hour = static_cast<int>(x.hour);
  fields.tm_min = static_cast<int>(x.minute);
  fields.tm_sec = static_cast<int>(x.second);
  fields.tm_isdst = -1;
  auto typed = fields;
  auto seconds = x.offset_s ? ::timegm(&fields) - *x.offset_s : std::mktime(&fields);
  if (seconds < 0 || fields.tm_hour != typed.tm_hour ||
      (x.date && (fields.tm_mday != typed.tm_mday || fields.tm_mon != typed.tm_mon)))
    return std::nullopt;
  return static_cast<uint64_t>(seconds * 1000 + x.ms);
}

} // namespace

std::optional<uint64_t> parse_duration_ms(std::string_view text) {
  time_text in{text};
  auto ms = take_duration(in);
  return in.is_done() ? ms : std::nullopt;
}

std::optional<uint64_t> parse_moment_ms(std::string_view text, uint64_t now_ms) {
  if (time_text in{text}; in.take("@")) {
    auto seconds = in.number(1, 11);
    auto ms = in.milliseconds();
    return seconds && in.is_done() ? std::optional{static_cast<uint64_t>(*seconds * 1000 + ms)} : std::nullopt;
  }
  if (time_text in{text}; in.take("now") && in.is_done())
    return now_ms;
  time_text back{text};
  auto has_sign = back.take("-") || (back.take("now") && back.take("-"));
  if (auto ms = take_duration(back); ms && (has_sign || back.take("ago")) && back.is_done())
    return now_ms - std::min(now_ms, *ms);
  auto typed = take_moment(time_text{text});
  auto ms = typed ? ms_of(*typed, now_ms, typed->days_back.value_or(0)) : std::nullopt;
  return ms > now_ms && !typed->date && !typed->days_back ? ms_of(*typed, now_ms, 1) : ms;
}

std::string moment_with_zone(uint64_t ms) {
  auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm fields{};
  std::array<char, 64> text{};
  ::localtime_r(&seconds, &fields);
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T %Z (%z)", &fields)};
}

} // namespace crema::cli
