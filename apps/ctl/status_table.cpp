#include "apps/ctl/status_table.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"
#include "config/loose_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>

namespace crema::cli {

namespace {

using nlohmann::json;
using row = std::vector<std::string>;

/// The names in `first`, then all others: what the reader looks for comes first.
row ordered_names(const row& names, const row& first) {
  row result;
  for (const auto& name : first)
    if (contains(names, name))
      result.push_back(name);
  for (const auto& name : names)
    if (!contains(first, name))
      result.push_back(name);
  return result;
}

/// The columns that do not fit are left out.
std::string format_list(const json& list, size_t width) {
  row names;
  for (const auto& element : list)
    if (element.is_object())
      for (const auto& [name, value] : element.items())
        if (!contains(names, name))
          names.push_back(name);
  names = ordered_names(names, {"name",      "state",      "db",          "mode",        "keys",      "bytes",
                                "share",     "requests/s", "primary",     "live_copies", "maxmemory", "rules",
                                "n",         "r",          "w",           "next",        "address",   "host",
                                "peer_port", "resp_port",  "zone",        "weight",      "bucket",    "partitions",
                                "primaries", "peer",       "repairs_24h", "restarts_1h"});
  std::vector<row> rows{names};
  for (const auto& element : list) {
    auto& cells = rows.emplace_back();
    if (!element.is_object()) {
      cells.push_back(config::text_of(element));
      continue;
    }
    for (const auto& name : names)
      cells.push_back(element.contains(name) ? config::text_of(element[name]) : "-");
  }
  if (names.empty())
    rows.erase(rows.begin());
  auto is_too_wide = [&] {
    auto text = format_table(rows);
    return any_of(split_lines(text), [width](std::string_view line) { return line.size() > width; });
  };
  while (names.size() > 1 && names.back() != "waits_for" && is_too_wide()) { // That text is wrapped instead.
    names.pop_back();
    for (auto& cells : rows)
      cells.resize(std::min(cells.size(), names.size()));
  }
  return format_table(rows);
}

std::string format_lines(const json& object) {
  std::vector<row> rows;
  for (const auto& [name, value] : object.items())
    rows.push_back({name, config::text_of(value)});
  return format_table(rows);
}

/// The end of the first part of a line that is too long: after a clause if possible, and never inside a command.
size_t end_of_part(std::string_view line, size_t width) {
  size_t clause = 0, word = 0;
  auto is_quoted = false;
  for (size_t i = 1; i <= width; ++i) {
    is_quoted = is_quoted != (line[i - 1] == '`');
    if (line[i] == ' ' && line[i - 1] != ' ' && !is_quoted && i > width / 4)
      (std::string_view{";:,."}.contains(line[i - 1]) || line.substr(i + 1, 1) == "(" ? clause : word) = i;
  }
  return clause != 0 ? clause : word != 0 ? word : width;
}

} // namespace

std::string wrapped(const std::string& text, size_t width) {
  std::string all;
  for (auto whole : split_lines(text)) {
    std::string line{whole};
    while (line.size() > width) {
      auto end = end_of_part(line, width);
      all += line.substr(0, end) + "\n";
      line = "    " + line.substr(std::min(line.find_first_not_of(' ', end), line.size()));
    }
    all += line + "\n";
  }
  return all;
}

std::string format_verdict(const json& verdict) {
  auto text = to_upper(config::text_in(verdict, "level")) + ": " + harmless(config::text_in(verdict, "summary")) + "\n";
  for (const auto& x : config::list_in(verdict, "findings")) {
    text += (config::text_in(x, "level") == "note" ? "  - " : "  ! ") + harmless(config::text_in(x, "text"));
    if (auto age = config::number_in(x, "age_ms"); x.contains("age_ms"))
      text += fmt::format(" (for {})", format_duration(age));
    text += "\n";
  }
  return wrapped(text, screen_width);
}

std::string harmless(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }, '?');
  return text;
}

std::string format_table(const std::vector<row>& rows, const std::string& indent) {
  std::vector<size_t> widths;
  for (const auto& cells : rows)
    for (size_t i = 0; i < cells.size(); ++i) {
      widths.resize(std::max(widths.size(), i + 1));
      widths[i] = std::max(widths[i], cells[i].size());
    }
  std::string text;
  for (const auto& cells : rows) {
    std::string line;
    for (size_t i = 0; i < cells.size(); ++i)
      line += i + 1 < cells.size() ? fmt::format("{:<{}}  ", harmless(cells[i]), widths[i]) : harmless(cells[i]);
    line.erase(line.find_last_not_of(' ') + 1);
    text.append(indent).append(line).append("\n");
  }
  return text;
}

std::string moment_in_words(uint64_t ms) {
  auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm fields{};
  char text[32];
  return ::localtime_r(&seconds, &fields) != nullptr && std::strftime(text, sizeof text, "%F %T", &fields) > 0 ? text
                                                                                                               : "";
}

std::string format_hints(const json& hints) {
  std::vector<row> rows{{"on", "for", "bucket", "partition", "keys", "writes", "bytes", "age"}};
  for (const auto& h : hints) {
    auto& cells = rows.emplace_back();
    for (const char* name : {"on", "for", "bucket", "partition", "keys", "writes", "bytes"})
      cells.push_back(config::text_of(h.value(name, json{})));
    auto age = h.value("age_ms", json{});
    cells.push_back(age.is_number_unsigned() ? format_duration(age.get<uint64_t>()) : config::text_of(age));
  }
  return format_table(rows);
}

std::string format_status(const json& status, size_t width) {
  if (!status.is_object())
    return harmless(config::text_of(status)) + "\n";
  row plain, nested;
  for (const auto& [name, value] : status.items())
    if (name != "hints")
      (value.is_structured() ? nested : plain).push_back(name);
  std::vector<row> rows;
  for (const auto& name :
       ordered_names(plain, {"node", "cluster", "epoch", "change", "progress", "sharding", "partitions"})) {
    const auto& value = status[name];
    if (name == "uptime_ms" && value.is_number_unsigned())
      rows.push_back({"uptime", format_duration(value.get<uint64_t>())});
    else
      rows.push_back({name, config::text_of(value)});
  }
  auto text = format_table(rows);
  for (const auto& name : ordered_names(
           nested, {"incidents", "members", "vacating", "zones", "zone_risks", "buckets", "strong", "sync"})) {
    const auto& value = status[name];
    text += "\n" + harmless(name) + "\n" + (value.is_array() ? format_list(value, width) : format_lines(value));
  }
  return wrapped(text, width);
}

} // namespace crema::cli
