#include "apps/dump/dump_report.hpp"

#include "apps/ctl/status_table.hpp"
#include "base/counted_noun.hpp"
#include "config/json_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <iostream>
#include <sstream>

namespace crema::cli {

namespace {

std::string cursor_fields(const std::string& name, std::vector<std::string> marks) {
  constexpr size_t marks_max = 8, mark_bytes_max = 300;
  if (marks.size() > marks_max) {
    marks.resize(marks_max);
    marks.back() = "an earlier run of this dump has printed more";
  }
  std::string text;
  for (const auto& mark : marks) {
    text += "," + name + "=";
    for (auto c : mark.size() <= mark_bytes_max ? mark : mark.substr(0, mark_bytes_max - 3) + "...") {
      auto byte = static_cast<unsigned char>(c);
      text += c == ' ' ? "_" : std::isalnum(byte) != 0 ? std::string{c} : fmt::format("%{:02X}", byte);
    }
  }
  return text;
}

std::optional<std::string> mark_in_cursor(std::string_view text) {
  std::string mark;
  for (size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i] == '_' ? ' ' : text[i]);
    if (byte == '%') {
      auto digits = text.substr(i + 1, 2);
      if (std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr - digits.data() != 2)
        return std::nullopt;
      i += 2;
    }
    mark += static_cast<char>(byte);
  }
  return mark;
}

} // namespace

std::string dump_cursor::text() const {
  return bucket + ":" + position + cursor_fields("error", errors) + cursor_fields("warning", warnings);
}

std::optional<dump_cursor> dump_cursor::parse(const std::string& text) {
  auto colon = text.rfind(':');
  if (colon == std::string::npos || colon == 0)
    return std::nullopt;
  dump_cursor x{text.substr(0, colon), {}};
  std::istringstream fields{text.substr(colon + 1)};
  std::getline(fields, x.position, ',');
  if (x.position.empty() || x.position.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  for (std::string field; std::getline(fields, field, ',');) {
    auto name = field.substr(0, field.find('=') + 1);
    auto mark = mark_in_cursor(field.substr(name.size()));
    if (!mark || (name != "error=" && name != "warning="))
      return std::nullopt;
    (name == "error=" ? x.errors : x.warnings).push_back(std::move(*mark));
  }
  return x;
}

void dump_report::continue_from(const dump_cursor& earlier) {
  for (const auto& why : earlier.errors)
    fail(harmless(why));
  warnings_ = earlier.warnings;
}

void dump_report::warn(const std::string& why) {
  if (!contains(warnings_, why))
    warnings_.push_back(why);
}

void dump_report::drop_siblings(const record& x, const char* format) {
  ++siblings_.try_emplace(x.bucket, dropped_siblings{x.key, format}).first->second.keys;
}

std::vector<std::string> dump_report::warnings() const {
  auto all = warnings_;
  for (const auto& lines : {coverage_.warnings(), accepts_gaps_ ? coverage_.gaps() : std::vector<std::string>{}})
    all.insert(all.end(), lines.begin(), lines.end());
  return all;
}

failures dump_report::gaps() const {
  failures all;
  for (const auto& line : accepts_gaps_ ? std::vector<std::string>{} : coverage_.gaps())
    all.add(harmless(line));
  return all;
}

dump_cursor dump_report::cursor(const std::string& bucket, const std::string& position) const {
  dump_cursor x{bucket, position, gaps().shown(), warnings()};
  x.errors.insert(x.errors.end(), failures_.shown().begin(), failures_.shown().end());
  if (accepts_gaps_)
    x.warnings.insert(x.warnings.begin(), left_out_.begin(), left_out_.end());
  return x;
}

std::vector<std::string> dump_report::marks() const {
  auto all = cursor({}, {});
  all.errors.insert(all.errors.end(), all.warnings.begin(), all.warnings.end());
  return std::move(all.errors);
}

int dump_report::tell(bool quiet) const {
  for (const auto& line : left_out_)
    std::cerr << line << "\n";
  for (const auto& line : quiet ? std::vector<std::string>{} : coverage_.notes())
    std::cerr << harmless(line) << "\n";
  for (const auto& [bucket, lost] : siblings_)
    std::cerr << fmt::format("bucket {} has siblings in {}, such as {}: {} holds only the newest value of each, "
                             "and --format json keeps all\n",
                             bucket, protocol::number(lost.keys, "key"), config::quoted(lost.first_key), lost.format);
  for (const auto& line : warnings())
    std::cerr << "warning: " << harmless(line) << "\n";
  auto code = failures_.tell();
  return std::max(code, gaps().tell());
}

} // namespace crema::cli
