#include "base/saved_text.hpp"

#include "base/text.hpp"

#include <cctype>

namespace crema {

namespace {

constexpr std::string_view blanks = " \t\r\n";

result<std::string_view> without_byte_order_mark(std::string_view bytes) {
  constexpr std::string_view mark = "\xef\xbb\xbf";
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff"))
    return fail("is UTF-16 text: save it as UTF-8");
  return bytes.substr(bytes.starts_with(mark) ? mark.size() : 0);
}

std::vector<saved_line> lines_with_text(const std::vector<std::string_view>& all) {
  std::vector<saved_line> lines;
  for (size_t i = 0; i < all.size(); ++i)
    if (!without_blanks(all[i]).empty())
      lines.push_back({i + 1, all[i]});
  return lines;
}

template <class Condition>
std::vector<saved_line> without_lines(std::vector<saved_line> lines, Condition is_left_out) {
  auto fits = [&is_left_out](const saved_line& x) { return is_left_out(without_blanks(x.text)); };
  std::erase_if(lines, fits);
  return lines;
}

bool is_one_word(std::string_view text) {
  return text.find_first_of(blanks) == std::string_view::npos &&
         any_of(text, [](unsigned char c) { return std::isalnum(c) != 0; });
}

} // namespace

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

result<std::vector<saved_line>> content_lines(std::string_view bytes) {
  CREMA_TRY(auto text, without_byte_order_mark(bytes));
  return without_lines(lines_with_text(split_lines(text)), [](std::string_view line) { return line.front() == '#'; });
}

result<std::vector<saved_line>> secret_lines(std::string_view bytes) {
  CREMA_TRY(auto text, without_byte_order_mark(bytes));
  auto lines = lines_with_text(split(text, '\n'));
  for (auto& line : lines)
    line.text = line.text.substr(0, line.text.find_last_not_of('\r') + 1);
  auto is_comment = [is_alone = lines.size() == 1](std::string_view line) {
    if (line.front() == '#')
      return !is_alone || !is_one_word(line);
    return (line.front() == ';' || line.starts_with("//")) && !is_one_word(line);
  };
  return without_lines(std::move(lines), is_comment);
}

result<saved_password> read_password(std::string_view bytes) {
  CREMA_TRY(auto lines, secret_lines(bytes));
  if (lines.empty() && !bytes.empty() && bytes.find_first_of("\r\n") == std::string_view::npos)
    lines.push_back({1, bytes});
  if (lines.empty())
    return fail("is empty, or has only comments");
  auto first = lines.front();
  saved_password x{std::string{first.text}, {}};
  if (x.text.find_first_of(std::string_view{"\r\0", 2}) != std::string::npos)
    return fail("has a carriage return or a null byte in line " + std::to_string(first.number));
  if (any_of(lines, [&first](const auto& line) { return line.text != first.text; }))
    x.doubt = "has several lines, and only line " + std::to_string(first.number) + " is the password";
  else if (without_blanks(first.text) != first.text)
    x.doubt = "begins or ends with a space, which is a part of the password";
  return x;
}

std::vector<std::string> passwords_to_try(std::string_view bytes) {
  std::vector<std::string> all{std::string{bytes}};
  if (auto read = read_password(bytes); read && read->text != bytes)
    all.insert(all.begin(), std::move(read->text));
  return all;
}

} // namespace crema
