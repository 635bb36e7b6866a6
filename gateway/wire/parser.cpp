#include "gateway/wire/parser.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <cassert>
#include <cctype>
#include <utility>

namespace crema::gateway::resp {

namespace {

// Longer than any number that is allowed, with sign and prefix.
constexpr size_t number_bytes_max = 20;
// Ranges beyond this are given back after the command.
constexpr size_t ranges_kept = 1024;

// So many of five digits each stay below command_bytes_max.
constexpr size_t arguments_short_max = 512;

bool ends_line(std::string_view in, size_t at) { return at + 1 < in.size() && in[at] == '\r' && in[at + 1] == '\n'; }

// Reads "<type><one to five digits>\r\n". @returns 0 if something else is there.
size_t short_number(std::string_view in, size_t& at, char type) {
  if (at + 1 >= in.size() || in[at] != type || in[at + 1] == '0')
    return 0;
  size_t number = 0;
  for (auto end = std::min(in.size(), ++at + 5); at < end && in[at] >= '0' && in[at] <= '9'; ++at)
    number = number * 10 + static_cast<size_t>(in[at] - '0');
  return ends_line(in, std::exchange(at, at + 2)) ? number : 0;
}

int hex_digit(char c) {
  if (c >= '0' && c <= '9')
    return c - '0';
  auto lower = static_cast<char>(c | 0x20);
  return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

bool is_space(char c) { return std::isspace(static_cast<unsigned char>(c)) != 0; }

// As Redis quotes: escapes inside double quotes. `i` is at the character after the backslash.
char unescape(std::string_view line, size_t& i) {
  switch (line[i]) {
  case 'n':
    return '\n';
  case 'r':
    return '\r';
  case 't':
    return '\t';
  case 'b':
    return '\b';
  case 'a':
    return '\a';
  case 'x':
    if (i + 2 < line.size() && hex_digit(line[i + 1]) >= 0 && hex_digit(line[i + 2]) >= 0) {
      i += 2;
      return static_cast<char>(hex_digit(line[i - 1]) * 16 + hex_digit(line[i]));
    }
    return 'x';
  default:
    return line[i];
  }
}

} // namespace

request_parser::result request_parser::next(std::string_view input, bool is_logged_in) {
  is_logged_in_ = is_logged_in;
  if (postponed_) {
    assert(input.size() >= position_);
    postponed_ = false;
    update_views(input);
    return {status::command, position_};
  }
  if (finished_)
    reset();
  if (position_ == 0 && left_ == 0 && is_logged_in) {
    if (auto size = read_whole(input); size > 0)
      return {status::command, size};
    arguments_.clear();
  }
  result r{status::incomplete, 0};
  for (;;) {
    auto in = input.substr(r.consumed);
    if (left_ == 0) {
      if (in.empty())
        return r;
      if (in.front() != '*') {
        auto line = read_inline(in);
        r = {line.what, r.consumed + line.consumed};
        if (line.what == status::incomplete && line.consumed > 0)
          continue; // An empty line.
        return r;
      }
      if (!read_header(in, r))
        return r;
      if (left_ == 0)
        continue; // An empty array.
      in = input.substr(r.consumed);
    }
    while (left_ > 0) {
      if (!read_bulk(in, r)) {
        if (skipping_ && r.what == status::incomplete) {
          r.consumed += position_;
          position_ = 0;
        }
        update_views(in);
        return r;
      }
    }
    r.what = skipping_ ? status::oversized : status::command;
    r.consumed += position_;
    update_views(in);
    finished_ = true;
    return r;
  }
}

size_t request_parser::postpone(result last) {
  postponed_ = ranges_.size() > ranges_kept && position_ > 0; // An inline command leaves no position.
  return postponed_ ? last.consumed - position_ : 0;
}

// The views grow as the command arrives, so that its last bytes cost no more than the others.
void request_parser::update_views(std::string_view in) {
  auto address = reinterpret_cast<uintptr_t>(in.data());
  if (std::exchange(viewed_at_, address) != address || skipping_)
    arguments_.clear();
  for (auto i = arguments_.size(); i < ranges_.size(); ++i)
    arguments_.emplace_back(in.data() + ranges_[i].offset, ranges_[i].size);
}

// The usual case in one pass: a command of short arguments that is all there.
// @returns its size; 0 for anything else, which the code that remembers how far it got reads anew.
size_t request_parser::read_whole(std::string_view in) {
  size_t at = 0;
  auto count = short_number(in, at, '*');
  if (count == 0 || count > std::min(arguments_short_max, in.size()))
    return 0;
  arguments_.resize(count);
  for (auto& x : arguments_) {
    auto size = short_number(in, at, '$');
    if (size == 0 || !ends_line(in, at + size))
      return 0;
    x = {in.data() + at, size};
    at += size + 2;
  }
  finished_ = true;
  return at;
}

// Reads "<digits>\r\n" at position_ + 1. The verdict depends on the bytes only, not on how they were split.
request_parser::number_status request_parser::read_number(std::string_view in, int64_t& number) {
  size_t i = position_ + 1;
  bool negative = false;
  if (i < in.size() && in[i] == '-') {
    negative = true;
    ++i;
  }
  auto first = i;
  int64_t value = 0;
  for (; i < in.size() && in[i] >= '0' && in[i] <= '9'; ++i) {
    if (i - first >= number_bytes_max - 2 || (i > first && in[first] == '0'))
      return number_status::invalid; // Too long, or a leading zero.
    value = value * 10 + (in[i] - '0');
  }
  if (i == in.size())
    return number_status::incomplete;
  if (i == first || in[i] != '\r' || (negative && in[first] == '0'))
    return number_status::invalid;
  if (i + 1 == in.size())
    return number_status::incomplete;
  if (in[i + 1] != '\n')
    return number_status::invalid;
  number = negative ? -value : value;
  position_ = i + 2;
  return number_status::ok;
}

// @returns false if `r` is to be returned.
bool request_parser::read_header(std::string_view in, result& r) {
  assert(position_ == 0);
  int64_t count = 0;
  switch (read_number(in, count)) {
  case number_status::incomplete:
    r.what = status::incomplete;
    return false;
  case number_status::invalid:
    r = fail("invalid multibulk length");
    return false;
  case number_status::ok:
    break;
  }
  if (count > static_cast<int64_t>(arguments_max)) {
    r = fail("invalid multibulk length");
    return false;
  }
  if (!is_logged_in_ && count > static_cast<int64_t>(arguments_before_login_max)) {
    r = fail("unauthenticated multibulk length");
    return false;
  }
  if (count <= 0) { // Redis ignores it as well.
    r.consumed += position_;
    position_ = 0;
    return true;
  }
  left_ = static_cast<size_t>(count);
  return true;
}

// Reads the rest of one bulk string. @returns false if `r` is to be returned.
bool request_parser::read_bulk(std::string_view in, result& r) {
  if (!in_bulk_) {
    if (position_ == in.size()) {
      r.what = status::incomplete;
      return false;
    }
    if (in[position_] != '$') {
      auto c = in[position_];
      r = fail(std::string("expected '$', got '") + (std::isprint(static_cast<unsigned char>(c)) != 0 ? c : '?') + "'");
      return false;
    }
    int64_t size = 0;
    auto parsed = read_number(in, size);
    if (parsed == number_status::incomplete) {
      r.what = status::incomplete;
      return false;
    }
    auto is_size = parsed == number_status::ok && size >= 0;
    bulk_size_ = is_size ? static_cast<size_t>(size) : 0;
    payload_ += bulk_size_;
    if (!is_logged_in_ && (bulk_size_ > bulk_bytes_before_login_max || payload_ > inline_bytes_max)) {
      r = fail("unauthenticated bulk length");
      return false;
    }
    if (!is_size || bulk_size_ > command_bytes_max) {
      r = fail("invalid bulk length");
      return false;
    }
    if (payload_ > command_bytes_max) {
      r = fail("command is larger than " + std::to_string(command_bytes_max) + " bytes");
      return false;
    }
    // The payload of RESTORE holds a whole collection, so only the limit of the command applies to it.
    if (bulk_size_ > bulk_bytes_kept_max &&
        !(ranges_.size() == 3 && iequals(in.substr(ranges_[0].offset, ranges_[0].size), "restore"))) {
      skipping_ = true;
      std::vector<range>().swap(ranges_);
    }
    longest_ = std::max(longest_, bulk_size_);
    in_bulk_ = true;
  }
  auto available = in.size() - position_;
  if (skipping_) {
    auto passed = std::min(available, bulk_size_);
    position_ += passed;
    bulk_size_ -= passed;
    available -= passed;
  }
  if (available < bulk_size_ + 2) {
    r.what = status::incomplete;
    return false;
  }
  if (in[position_ + bulk_size_] != '\r' || in[position_ + bulk_size_ + 1] != '\n') {
    r = fail("expected CRLF after bulk string");
    return false;
  }
  if (!skipping_)
    ranges_.push_back({static_cast<uint32_t>(position_), static_cast<uint32_t>(bulk_size_)});
  position_ += bulk_size_ + 2;
  in_bulk_ = false;
  --left_;
  return true;
}

request_parser::result request_parser::read_inline(std::string_view in) {
  auto end = in.find('\n', position_);
  if ((end == std::string_view::npos ? in.size() : end) > inline_bytes_max)
    return fail("too big inline request");
  if (end == std::string_view::npos) {
    position_ = in.size();
    return {status::incomplete, 0};
  }
  auto line = in.substr(0, end);
  if (!line.empty() && line.back() == '\r')
    line.remove_suffix(1);
  if (!split_inline(line))
    return fail("unbalanced quotes in request");
  position_ = 0;
  if (ranges_.empty())
    return {status::incomplete, end + 1};
  for (auto [offset, size] : ranges_)
    arguments_.push_back(std::string_view(inline_).substr(offset, size));
  finished_ = true;
  return {status::command, end + 1};
}

// Words, with 'single' and "double" quotes as redis-cli understands them. @returns false on unbalanced quotes.
bool request_parser::split_inline(std::string_view line) {
  size_t i = 0;
  for (;;) {
    while (i < line.size() && is_space(line[i]))
      ++i;
    if (i == line.size())
      return true;
    auto start = inline_.size();
    char quote = 0;
    for (; i < line.size(); ++i) {
      auto c = line[i];
      if (quote == 0) {
        if (is_space(c))
          break;
        if (c == '"' || c == '\'')
          quote = c;
        else
          inline_.push_back(c);
      } else if (c == quote) {
        if (i + 1 < line.size() && !is_space(line[i + 1]))
          return false; // A closing quote ends its word.
        quote = 0;
      } else if (c == '\\' && i + 1 < line.size() && (quote == '"' || line[i + 1] == '\'')) {
        ++i;
        inline_.push_back(quote == '"' ? unescape(line, i) : '\'');
      } else {
        inline_.push_back(c);
      }
    }
    if (quote != 0)
      return false;
    ranges_.push_back({static_cast<uint32_t>(start), static_cast<uint32_t>(inline_.size() - start)});
  }
}

request_parser::result request_parser::fail(std::string text) {
  error_ = std::move(text);
  return {status::error, 0};
}

void request_parser::reset() {
  position_ = left_ = bulk_size_ = payload_ = longest_ = 0;
  in_bulk_ = skipping_ = finished_ = false;
  ranges_.clear();
  arguments_.clear();
  inline_.clear();
  if (ranges_.capacity() > ranges_kept || arguments_.capacity() > ranges_kept) {
    std::vector<range>().swap(ranges_);
    std::vector<std::string_view>().swap(arguments_);
  }
  if (inline_.capacity() > ranges_kept)
    std::string().swap(inline_);
}

size_t request_parser::memory() const {
  return ranges_.capacity() * sizeof(range) + arguments_.capacity() * sizeof(std::string_view) + inline_.capacity() +
         error_.capacity();
}

} // namespace crema::gateway::resp
